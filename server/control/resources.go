package control

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

// ListResources lists the resources in the manifest of the current release, and earlier ones that still have data.
func (s *Server) ListResources(ctx context.Context, r *pb.AppRequest) ([]api.ResourceInfo, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return s.managedOfDeleted(ctx, r.GetApp(), err)
	}
	out := []api.ResourceInfo{}
	release, ok := currentRelease(v, a)
	if !ok {
		return out, nil
	}
	secrets, err := s.secrets.Release(release)
	if err != nil {
		return nil, err
	}
	m, err := manifest.Load(release.Manifest, s.releases.OptionsOf(release, manifest.Options{
		Env: secrets.Env, Passwords: secrets.Resources, SkipRequired: true, AllowPrivileged: true,
	}))
	if err != nil {
		return nil, err
	}
	for i := range m.Resources {
		info := resourceInfo(v, a, &m.Resources[i])
		if info.Backup != nil {
			info.Backup = s.troubles.Files().Lost.Dump(info.Backup)
		}
		info.Version = s.exactVersion(ctx, v, release.ID, &info)
		if err := s.renewInfo(v, a, &info); err != nil {
			return nil, err
		}
		if !s.cfg.Callers.CanExec(ctx, a.Name) {
			info.URL, info.ReadURL = "", ""
		}
		if spec := sharedResource(v, a); spec != nil && spec.Name == info.Service {
			if info.Apps, _, err = s.visibleAppsUsing(ctx, v, api.ServiceKey{App: a.Name, Service: spec.Name}); err != nil {
				return nil, err
			}
		}
		out = append(out, info)
		maps.DeleteFunc(secrets.Resources, func(name api.ResourceName, _ string) bool {
			return name.Service() == info.Service
		})
	}
	for _, name := range slices.Sorted(maps.Keys(secrets.Resources)) {
		if kept := v.VolumesOf(api.ServiceKey{App: a.Name, Service: name.Service()}); len(kept) > 0 {
			out = append(out,
				api.ResourceInfo{Name: nameInRack(v, a, name), Type: cmp.Or(kept[0].Resource, api.TypeBucket), Status: "detached",
					Place: api.PlaceRack})
		}
	}
	return s.managedResources(ctx, v, a, release, out)
}

// resourceService returns the service of the resource that a request names.
func resourceService(v *state.View, a *api.App, name string) api.ServiceName {
	return v.ResourceService(v.TargetRelease(a), api.ResourceName(name))
}

func resourceInfo(v *state.View, a *api.App, r *manifest.Resource) api.ResourceInfo {
	info := api.ResourceInfo{Name: r.Name, Type: r.Kind(), URL: r.URL, Status: "elsewhere"}
	if info.Type != r.Type {
		info.Written = r.Type
	}
	switch {
	case r.Service == nil && r.As != "": // a volume
		info.Status, info.Place = "running", api.PlaceRack
		return info
	case r.Service == nil && r.URL == "":
		info.Status = "unsupported"
		return info
	case r.Service == nil || r.Given:
		return info
	}
	if r.Hidden {
		info.HiddenBy = r.Variable()
	}
	info.Place = api.PlaceRack
	info.Service, info.Image, info.Status = r.Service.Spec.Name, r.Service.Spec.Image, "starting"
	info.Port = r.Service.Spec.Port.Number
	info.PoolSize = r.PoolSize()
	key := api.ServiceKey{App: a.Name, Service: info.Service}
	if service, ok := v.Service(key); ok {
		info.Waiting = service.Waiting
	}
	if release, ok := currentRelease(v, a); ok && release.Stopped {
		info.Status = "stopped"
	}
	for p := range v.LiveOf(key) {
		if p.Kind == api.KindService && p.Ready {
			info.Status, info.Process, info.Node = "running", p.ID, processInfo(v, p).Node
			info.Killed = p.Observed.Killed()
			info.Problem = reachedLimit(v, p)
		}
	}
	for _, record := range v.RecordedVolumes(key) {
		if info.Copies = v.CopiesOf(record); info.Copies != nil {
			info.ReadURL = r.ReadURL()
		}
		if len(record.Standbys) > 0 {
			info.Losses = inShell(engines.Of(r.Kind()).Tools().Losses)
		}
		if ailment := v.AilmentOf(record); ailment != nil && record.Resource != "" {
			info.Problem = "it cannot commit: " + ailment.Cause
		}
	}
	for _, b := range v.Backups(a.Name, info.Service) {
		if b.Status != api.BackupRunning {
			info.Backup = publicBackup(b)
			break
		}
	}
	tools := engines.Of(r.Kind()).Tools()
	info.Console, info.Export, info.Import = inShell(tools.Console), inShell(tools.Export), inShell(tools.Import)
	info.Connections, info.Activity, info.End = inShell(tools.Connections), inShell(tools.Activity), inShell(tools.End)
	if r.Type == api.TypeMailbox {
		info.Console, info.Export = api.MailCommand("console"), api.MailCommand("export")
	}
	return info
}

// reachedLimit says which limit keeps a running database from serving its clients; "" if none does.
func reachedLimit(v *state.View, database *api.Process) string {
	switch seen := v.Seen(database); {
	case seen == nil:
	case seen.Crowd != nil:
		return "it has no connections left"
	case seen.Full != nil:
		return "it has no memory left for writes"
	}
	for p := range v.LiveOf(api.ServiceKey{App: database.App, Service: database.Service.Pooler()}) {
		if seen := v.Seen(p); seen != nil && seen.Crowd != nil && state.Up(p) {
			return "its pooler has no connections left"
		}
	}
	return ""
}

func inShell(script string) []string {
	if script == "" {
		return nil
	}
	return []string{"sh", "-c", script}
}

// endMax limits the wait until the processes of a removed resource have ended.
const endMax = 2 * time.Minute

// waitStopped waits until a service has no live process, and returns the state at that time.
func (s *Server) waitStopped(ctx context.Context, v *state.View, k api.ServiceKey) (*state.View, error) {
	wait, cancel := context.WithTimeout(ctx, endMax)
	defer cancel()
	last := v
	err := s.follow(wait, v, func(v *state.View) (bool, error) {
		last = v
		for range v.LiveOf(k) {
			return true, nil
		}
		return false, nil
	})
	if err != nil && ctx.Err() == nil {
		err = api.Errorf(api.CodeConflict, "a process of %s has not ended; see: slipway ps -a %s", k.Service, k.App)
	}
	return last, err
}

// DeleteResource deletes the data of a resource that is no longer in the manifest.
func (s *Server) DeleteResource(ctx context.Context, r *pb.ObjectRequest) error {
	if known, err := s.deleteManaged(ctx, r); known || err != nil {
		return err
	}
	req := s.request(ctx, r.GetRequestId())
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return s.repeated(req, "resource", err)
	}
	key := api.ServiceKey{App: a.Name, Service: serviceInRack(v, a, api.ResourceName(r.GetId()))}
	if _, used := v.Spec(v.TargetRelease(a), key.Service); used {
		if loss := releases.LossOf(v, key); loss != nil {
			return api.Errorf(api.CodeConflict, "resource %s is in the manifest, and %s", r.GetId(), loss)
		}
		return api.Errorf(api.CodeConflict,
			"resource %s is in the manifest of app %s, and its data is in use; remove it from the manifest and deploy, then delete it; that deletes its backups too", r.GetId(), a.Name)
	}
	if v, err = s.waitStopped(ctx, v, key); err != nil {
		return err
	}
	records := v.VolumesOf(key)
	if len(records) == 0 {
		return s.repeated(req, "resource",
			api.NotFoundSee("data of resource", r.GetId(), nil, "slipway resources -a "+string(a.Name)))
	}
	cmd := state.PurgeService{Key: key}
	for range state.Directories(records) {
		cmd.Processes = append(cmd.Processes, req.ids.Process())
	}
	_, err = s.propose(ctx, req, "resource", cmd)
	return err
}
