package aws

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/aws/smithy-go"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/awsjson"
	"slipway/raftstore/state"
	steps "slipway/server/steps/managed"
)

// files are the file systems of EFS. AWS chooses their IDs; the token that each was created with is its name here.
// Nodes reach a file system through a mount target in their zone.
type files struct{ *account }

const (
	fileSystems  = "/2015-02-01/file-systems"
	mountTargets = "/2015-02-01/mount-targets"
	// backupPolicies follows the path of a file system.
	backupPolicies = "/backup-policy"
)

type fileSystem struct {
	FileSystemID   string `json:"FileSystemId"`
	CreationToken  string
	LifeCycleState string
	Encrypted      bool
	Tags           []struct{ Key, Value string }
}

func (s *fileSystem) tag(name string) string {
	for _, t := range s.Tags {
		if t.Key == name {
			return t.Value
		}
	}
	return ""
}

type mountTarget struct {
	MountTargetID  string `json:"MountTargetId"`
	LifeCycleState string
}

func (f *files) call(ctx context.Context, method, path string, in, out any) error {
	_, err := f.json.Do(ctx, awsjson.Call{Service: "elasticfilesystem", Method: method, Path: path, In: in, Out: out})
	return err
}

// refusedAs reports whether AWS has refused something with a code.
func refusedAs(err error, code string) bool {
	refused, ok := errors.AsType[smithy.APIError](err)
	return ok && refused.ErrorCode() == code
}

// all returns the file systems that racks have created; with a token, only that one.
func (f *files) all(ctx context.Context, token string) (out []fileSystem, err error) {
	for marker, more := "", true; more; more = marker != "" {
		query := url.Values{}
		for name, value := range map[string]string{"CreationToken": token, "Marker": marker} {
			if value != "" {
				query.Set(name, value)
			}
		}
		var page struct {
			FileSystems []fileSystem
			NextMarker  string
		}
		if err := f.call(ctx, http.MethodGet, fileSystems+"?"+query.Encode(), nil, &page); err != nil {
			return nil, err
		}
		for _, s := range page.FileSystems {
			if strings.HasPrefix(s.CreationToken, managed.Prefix) {
				out = append(out, s)
			}
		}
		marker = page.NextMarker
	}
	return out, nil
}

func (f *files) targets(ctx context.Context, id string) ([]mountTarget, error) {
	var page struct{ MountTargets []mountTarget } // one for each zone, which fit into a page
	err := f.call(ctx, http.MethodGet, mountTargets+"?"+url.Values{"FileSystemId": {id}}.Encode(), nil, &page)
	return page.MountTargets, err
}

// List implements service. A file system is usable when nodes can reach it.
func (f *files) List(ctx context.Context) (map[string]steps.Thing, error) {
	systems, err := f.all(ctx, "")
	if err != nil {
		return nil, err
	}
	kind, _ := managed.KindOf("efs", "")
	out := map[string]steps.Thing{}
	for _, s := range systems {
		if s.LifeCycleState == "deleted" {
			continue
		}
		t := steps.Thing{State: s.LifeCycleState, Failed: s.LifeCycleState == "error", Foreign: s.tag(tagRack) != f.rack,
			Address: kind.Address(s.FileSystemID+".efs."+f.Region+"."+awsjson.Domain(f.Region), 0, false)}
		if !t.Foreign {
			t.Holder = s.tag(tagHolder)
		}
		if s.LifeCycleState == "available" {
			targets, err := f.targets(ctx, s.FileSystemID)
			if err != nil && !refusedAs(err, "FileSystemNotFound") {
				return nil, err
			}
			t.Usable = len(targets) > 0
			for _, m := range targets {
				t.Usable = t.Usable && m.LifeCycleState == "available"
			}
			if t.Options, err = f.options(ctx, s.FileSystemID); err != nil {
				return nil, err
			}
		}
		out[s.CreationToken] = t
	}
	return out, nil
}

// backupPolicy says whether AWS Backup takes a backup of a file system each day.
type backupPolicy struct{ BackupPolicy struct{ Status string } }

// options returns those of a file system; nil if the keys have the policy of an older version, and may not read them.
func (f *files) options(ctx context.Context, id string) (map[string]string, error) {
	var has backupPolicy
	switch err := f.call(ctx, http.MethodGet, fileSystems+"/"+id+backupPolicies, nil, &has); {
	case denied(err), refusedAs(err, "FileSystemNotFound"):
		return nil, nil
	case err != nil && !refusedAs(err, "PolicyNotFound"): // which means that it never had backups
		return nil, err
	}
	on := strings.HasPrefix(has.BackupPolicy.Status, "ENABL") // ENABLED or ENABLING
	return map[string]string{managed.FileBackups: strconv.FormatBool(on)}, nil
}

// Create implements service. It waits for the file system, because only then it can have mount targets.
func (f *files) Create(ctx context.Context, r *state.ManagedResource, _ string) error {
	if len(f.Subnets) == 0 {
		return api.Errorf(api.CodeConflict,
			"a file system needs the subnets of your nodes, one in each zone; name them with: slipway rack aws set --subnets")
	}
	tags := []map[string]string{{"Key": "Name", "Value": r.ID}}
	for _, t := range f.tags(r) {
		tags = append(tags, map[string]string{"Key": t[0], "Value": t[1]})
	}
	err := f.call(ctx, http.MethodPost, fileSystems, map[string]any{
		"CreationToken": r.ID, "Encrypted": r.Options["encrypted"] == "true", "Tags": tags,
		"Backup": r.Options[managed.FileBackups] == "true"}, nil)
	if err != nil && !refusedAs(err, "FileSystemAlreadyExists") {
		return err
	}
	id, err := f.await(ctx, r.ID)
	if err != nil {
		return err
	}
	for _, subnet := range f.Subnets {
		in := map[string]any{"FileSystemId": id, "SubnetId": subnet}
		if len(f.SecurityGroups) > 0 {
			in["SecurityGroups"] = f.SecurityGroups
		}
		err := f.call(ctx, http.MethodPost, mountTargets, in, nil)
		if err != nil && !refusedAs(err, "MountTargetConflict") { // the zone of this subnet has one
			return err
		}
	}
	return nil
}

// await waits until a file system is available, and returns its ID.
func (f *files) await(ctx context.Context, token string) (id string, err error) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		found, err := f.all(ctx, token)
		if err != nil {
			return "", err
		}
		for _, s := range found {
			switch {
			case s.tag(tagRack) != f.rack:
				return "", api.Errorf(api.CodeConflict, "AWS has another file system with the token %s; remove it there", token)
			case s.LifeCycleState == "available":
				return s.FileSystemID, nil
			}
		}
		select {
		case <-ctx.Done():
			return "", api.Errorf(api.CodeConflict, "AWS still creates the file system; %s", rackAgain)
		case <-tick.C:
		}
	}
}

// Change implements service. It turns the backups on or off: only new file systems can have other options.
func (f *files) Change(ctx context.Context, r *state.ManagedResource) error {
	id, err := f.await(ctx, r.ID)
	if err != nil {
		return err
	}
	var in backupPolicy
	in.BackupPolicy.Status = "DISABLED"
	if r.Options[managed.FileBackups] == "true" {
		in.BackupPolicy.Status = "ENABLED"
	}
	err = f.call(ctx, http.MethodPut, fileSystems+"/"+id+backupPolicies, in, nil)
	return needs(err, "elasticfilesystem:PutBackupPolicy", "remove "+managed.FileBackups+" from the options")
}

// Delete implements service. AWS deletes a file system only without mount targets, so this takes several calls.
func (f *files) Delete(ctx context.Context, r *state.ManagedResource) error {
	found, err := f.all(ctx, r.ID)
	for _, s := range found {
		if s.tag(tagRack) != f.rack || s.LifeCycleState == "deleting" || s.LifeCycleState == "deleted" {
			continue
		}
		if err := f.detach(ctx, s.FileSystemID); err != nil {
			return err
		}
		err := f.call(ctx, http.MethodDelete, fileSystems+"/"+s.FileSystemID, nil, nil)
		if err != nil && !refusedAs(err, "FileSystemNotFound") {
			return err
		}
	}
	return err
}

// detach deletes the mount targets of a file system, and waits until they are gone.
func (f *files) detach(ctx context.Context, id string) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		targets, err := f.targets(ctx, id)
		if err != nil || len(targets) == 0 {
			return err
		}
		for _, m := range targets {
			if m.LifeCycleState == "deleting" {
				continue
			}
			err := f.call(ctx, http.MethodDelete, mountTargets+"/"+m.MountTargetID, nil, nil)
			if err != nil && !refusedAs(err, "MountTargetNotFound") {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return api.Errorf(api.CodeConflict, "AWS still takes the file system from its network; %s", rackAgain)
		case <-tick.C:
		}
	}
}
