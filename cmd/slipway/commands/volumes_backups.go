package commands

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// volumeBackup is a backup of volumes with what it is of, as JSON output has it.
type volumeBackup struct {
	Volume  api.VolumeID    `json:"volume"`
	Service api.ServiceName `json:"service"`
	Slot    int             `json:"slot"`
	api.VolumeBackup
	owner string
}

func (s CLI) createVolumeBackups(ctx context.Context, rack *client.Client, all []api.VolumeStatus) error {
	made := []volumeBackup{}
	for _, v := range all {
		if v.PerNode && v.Current.Node == "" { // its node was removed
			continue
		}
		b, err := s.backUpVolume(ctx, rack, &v, "")
		if err != nil {
			return err
		}
		made = append(made, volumeBackup{v.ID, v.Service, v.Slot, b, ownerOf(&v)})
	}
	if len(made) == 0 {
		return api.Errorf(api.CodeNotFound, "no service of the app has volumes with data; see: slipway volumes")
	}
	return s.Print(made, shell.Nothing)
}

// namedVolumes returns the records that the argument names: an ID, a service or a resource. Without an argument, it
// returns all records of the app.
func namedVolumes(ctx context.Context, c shell.Call) ([]api.VolumeStatus, error) {
	all, err := c.Rack.VolumeRecords(ctx, c.App)
	if err != nil || len(c.Args) == 0 {
		return all, err
	}
	return volumesNamed(all, c.App, c.Args[0])
}

// ownerOf names the services of a record, and the copy if it is not the first or belongs to a node.
func ownerOf(r *api.VolumeStatus) string {
	if r.PerNode {
		return fmt.Sprintf("%s (%s)", r.Name(), cmp.Or(r.Current.NodeName, "removed node"))
	}
	if r.Slot > 1 {
		return fmt.Sprintf("%s (copy %d)", r.Name(), r.Slot)
	}
	return strings.Join(usersOf(r), ", ")
}

// backUpVolume makes a backup of the volumes of a service, and waits for its end. If it is not usable, it returns an
// error. before is "", or the backup that is about to replace the data.
func (s CLI) backUpVolume(
	ctx context.Context, rack *client.Client, r *api.VolumeStatus, before api.BackupID,
) (b api.VolumeBackup, err error) {
	err = s.Step("Backing up the volumes of "+ownerOf(r), func() (string, error) {
		if b, err = rack.BackUpVolume(ctx, r.App, r.ID, before); err != nil {
			return "", err
		}
		_, err := s.awaitVolume(ctx, rack, &r.VolumeRecord, func(v *api.VolumeStatus) (bool, error) {
			now := v.Backup(b.ID)
			if now == nil {
				return false, api.Errorf(api.CodeNotFound, "backup %s was deleted", b.ID)
			}
			b = *now
			return b.Status == api.BackupRunning, nil
		})
		if err == nil && !b.Status.Kept() {
			err = api.Errorf(api.CodeInternal, "backup %s %s: %s", b.ID, b.Status, b.Message)
		}
		line := fmt.Sprintf("%s %s, %d files, %s, %s added", b.ID, b.Status, b.Files, b.Size, b.Added)
		if b.Frozen > 0 {
			line += ", frozen for " + b.Frozen.Round(time.Millisecond).String()
		}
		if b.Message != "" {
			line += ", " + shell.OneLine(b.Message)
		}
		return line, err
	})
	return b, err
}

func backupsOfVolumes(all []api.VolumeStatus) []volumeBackup {
	list := []volumeBackup{}
	for _, v := range all {
		for _, b := range v.Backups {
			list = append(list, volumeBackup{v.ID, v.Service, v.Slot, b, ownerOf(&v)})
		}
	}
	return list
}

func (s CLI) printVolumeBackups(all []volumeBackup) error {
	head := []string{"ID", "OF", "STATUS", "CREATED", "FILES", "SIZE", "ADDED", "NOTE"}
	return shell.List(s.Shell, all, nil, head, func(b volumeBackup) []string {
		note := b.Message
		if b.Before != "" {
			note = cmp.Or(note, "before the restore of "+string(b.Before))
		}
		if b.Deployment != "" {
			note = cmp.Or(note, "before deployment "+string(b.Deployment))
		}
		return []string{string(b.ID), b.owner, string(b.Status), s.Ago(b.Created), strconv.FormatInt(b.Files, 10),
			b.Size.String(), b.Added.String(), shell.OneLine(note)}
	})
}
