package releases

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// previewIdle is after how long without use a service of a preview sleeps.
const previewIdle = 10 * time.Minute

func isPreview(v *state.View, app api.AppName) bool {
	a, ok := v.App(app)
	return ok && a.Preview != nil
}

// optionsFor is options for the manifest of an app. A preview gets no privileges, and nothing at AWS.
func (mk *Maker) optionsFor(app api.AppName, o manifest.Options) manifest.Options {
	o = mk.Options(o)
	o.Running = RunningResources(mk.cfg.Store.View(), app)
	o.Deployed = deployedReleases(mk.cfg.Store.View(), app)
	o.KeptDefaults = KeptDefaults(mk.cfg.Store.View(), app)
	o.DefaultTag = mk.defaultTags()
	if isPreview(mk.cfg.Store.View(), app) {
		o.AllowPrivileged, o.AWS = false, false
	}
	return o
}

// confine removes from the services of a preview what reaches beyond it, and makes them small. Its manifest is that of
// a pull request, and so decides none of this. testdata/preview_fields.txt lists what stays.
func confine(preview *api.PreviewOf, services []api.ServiceSpec) {
	for i := range services {
		s := &services[i]
		s.Domains, s.Redirects, s.Balancers, s.HostPorts, s.Certificate = nil, nil, nil, nil, ""
		s.HostPortAccess = nil
		s.Paths = slices.DeleteFunc(slices.Clone(s.Paths), func(p api.HostPath) bool { return p.Host != "" })
		s.Allow, s.Priority, s.Canary, s.Rehearse, s.Copies, s.Strict = nil, 1, nil, false, 0, false
		replaceShares(s)
		if asks := s.Security.DisableHostUsers; preview.Fork && asks != nil && !*asks {
			s.Security.DisableHostUsers = nil
		}
		s.Backups, s.BackupSchedule, s.RestoreAfter = -1, "", 0
		if s.Resource != "" {
			s.History = -1
			continue
		}
		n := min(max(s.Scale.Count, s.Scale.Max), 1)
		if s.Agent {
			s.Agent, s.Internal, n = false, true, 1
		}
		s.Scale.Count, s.Scale.Min, s.Scale.Max, s.Scale.Targets, s.Scale.Idle = n, n, n, nil, 0
		switch {
		case preview.Stage == api.PreviewUnmasked:
			s.Scale.Count, s.Scale.Min, s.Scale.Max, s.Hooks, s.Once, s.DependsOn = 0, 0, 0, nil, false, nil
		case s.Routed() && n == 1:
			s.Scale.Min, s.Scale.Idle = 0, previewIdle
		}
	}
}

// replaceShares gives a service an empty volume in the place of each directory of an NFS server. All services that name
// the directory share that volume. An init container or a stateful service cannot, so such a copy gets an empty
// directory of its own.
func replaceShares(s *api.ServiceSpec) {
	var ofInit []api.Mount
	if s.InitContainer != nil {
		own := *s.InitContainer
		ofInit, own.Mounts = own.Mounts, nil
		for _, m := range ofInit {
			own.Mounts = append(own.Mounts, withoutShare(m))
		}
		s.InitContainer = &own
	}
	var mounts []api.Mount
	for _, m := range s.Mounts {
		empty := withoutShare(m)
		prepared := slices.ContainsFunc(ofInit, func(o api.Mount) bool { return o.Share == m.Share })
		if m.Share == "" || prepared || s.Stateful() {
			mounts = append(mounts, empty)
			continue
		}
		s.Volumes = append(slices.Clip(s.Volumes),
			api.Volume{Name: empty.ID, Path: m.Path, ReadOnly: m.ReadOnly, Shared: true})
	}
	s.Mounts = mounts
}

// withoutShare turns a directory of an NFS server into an empty one, whose ID depends only on which it was.
func withoutShare(m api.Mount) api.Mount {
	if m.Share != "" {
		m.ID, m.Share = fmt.Sprintf("nfs-%.6x", sha256.Sum256([]byte(m.Share))), ""
	}
	return m
}

// confineRelease removes from the release of a preview what would reach others, and refuses what endangers its node.
func confineRelease(v *state.View, r *api.Release, secrets *api.ReleaseSecrets) error {
	if a, ok := v.App(r.App); ok && a.Trial { // its node would send these
		r.Alerts, r.Drains, secrets.Drains = nil, nil, nil
	}
	if !isPreview(v, r.App) {
		return nil
	}
	r.Alerts, r.Drains, secrets.Drains = nil, nil, nil
	for i := range r.Services {
		if asked := r.Services[i].Privileges(); len(asked) > 0 {
			return api.Errorf(api.CodeDenied, "service %s asks for %s, which no preview gets", r.Services[i].Name,
				strings.Join(asked, " and "))
		}
	}
	return nil
}

// nobody is a whitelist that no client is on.
const nobody = "0.0.0.0/32"

// LeaveToOthers removes from the services of a clone the host names and ports that other apps have: its manifest is
// that of its origin. A preview gets none at all, see confine.
func LeaveToOthers(v *state.View, app api.AppName, services []api.ServiceSpec) {
	a, ok := v.App(app)
	if ok && a.Preview != nil {
		confine(a.Preview, services)
	}
	if !ok || a.Origin == "" {
		return
	}
	for i := 0; a.Trial && i < len(services); i++ { // a host port of its origin would keep it from starting
		services[i].Balancers, services[i].HostPorts, services[i].Canary = nil, nil, nil
		if services[i].Resource != api.TypeBucket { // the app reaches its bucket through the router, and keys protect it
			services[i].Whitelist = []string{nobody}
		}
		if scale := &services[i].Scale; scale.Idle > 0 { // no request would wake it
			scale.Idle, scale.Min = 0, 1
		}
	}
	taken := func(host string) bool {
		owner, _ := v.OtherOwner(app, strings.ToLower(host))
		return owner != "" || len(v.KeptFrom(app, strings.ToLower(host))) > 0
	}
	for i := range services {
		one := &services[i]
		one.Domains = slices.DeleteFunc(slices.Clone(one.Domains), taken)
		one.Paths = slices.DeleteFunc(slices.Clone(one.Paths), func(p api.HostPath) bool {
			return p.Host != "" && taken(p.Host)
		})
		one.Redirects = slices.DeleteFunc(slices.Clone(one.Redirects), func(r api.Redirect) bool { return taken(r.From) })
		if owner, _ := v.PortConflict(app, services[i:i+1]); owner != "" {
			one.Balancers = nil
		}
	}
}
