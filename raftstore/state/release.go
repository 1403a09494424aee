package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync/atomic"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// CreateRelease stores a release; Apply sets Number. Base is the release that it was made from, "" if the app had
// none. If Base is no longer the newest release, the command is refused. A nil Base skips this check.
type CreateRelease struct {
	Release api.Release
	Base    *api.ReleaseID `json:",omitempty"`
}

// Type is the name of the command in the log.
func (CreateRelease) Type() string { return "create_release" }

// Release returns a release.
func (v *View) Release(id api.ReleaseID) (*api.Release, bool) {
	r, ok := table.Get(v.releases, string(id))
	if !ok {
		return nil, false
	}
	return &r.Release, true
}

// Releases iterates over the releases of an app, newest first.
func (v *View) Releases(app api.AppName) iter.Seq[*api.Release] {
	return table.Values(v.releasesOf, string(app)+"\x00")
}

// Spec returns a service as a release describes it.
func (v *View) Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool) {
	r, ok := v.Release(release)
	if !ok {
		return nil, false
	}
	for i := range r.Services {
		if r.Services[i].Name == service {
			return &r.Services[i], true
		}
	}
	return nil, false
}

// ResourceService returns the service that runs a resource in a release, or that would run it.
func (v *View) ResourceService(release api.ReleaseID, name api.ResourceName) api.ServiceName {
	if r, ok := v.Release(release); ok {
		return name.ServiceIn(r.Services)
	}
	return name.Service()
}

// SameProcesses reports whether the processes of a service are the same in two releases: image, command, environment,
// resources, and where they may run. If so, a process of one release can serve as one of the other. Settings that only
// routers and the rollout use may differ; they are read from the current release.
func (v *View) SameProcesses(a, b api.ReleaseID, service api.ServiceName) bool {
	if a == b {
		return true
	}
	x, known := table.Get(v.releases, string(a))
	y, known2 := table.Get(v.releases, string(b))
	if !known || !known2 || x.ServiceDigests[service] == "" || x.ServiceDigests[service] != y.ServiceDigests[service] {
		return false
	}
	xs, described := x.core(service)
	ys, described2 := y.core(service)
	return described && described2 && xs == ys && v.sameImage(&x.Release, &y.Release, service) &&
		v.sameDefaults(a, b, service) && v.sameLinks(&x.Release, &y.Release, service)
}

// release is a release, with what the first comparison computes from it. Steps of the leader compare the same releases
// in each pass, and to compare two services field by field takes longer than all the rest of that.
type release struct {
	api.Release
	cores atomic.Pointer[[][sha256.Size]byte] // digests of core, in the order of Services; nil until one is needed
}

// core returns a digest of core(spec) for a service; false if the release does not describe it.
func (r *release) core(service api.ServiceName) (digest [sha256.Size]byte, described bool) {
	cores := r.cores.Load()
	if cores == nil {
		cores = new(make([][sha256.Size]byte, len(r.Services)))
		for i, s := range r.Services {
			b, err := json.Marshal(core(s))
			if err != nil { // impossible for what came from the log; it then equals no other
				b = []byte(r.ID)
			}
			(*cores)[i] = sha256.Sum256(b)
		}
		r.cores.Store(cores)
	}
	for i := range r.Services {
		if r.Services[i].Name == service {
			return (*cores)[i], true
		}
	}
	return digest, false
}

// sameImage reports whether two releases run a service from the same image, even if it comes from two builds.
func (v *View) sameImage(x, y *api.Release, service api.ServiceName) bool {
	if x.Build == y.Build {
		return true
	}
	a, known := v.Build(v.VersionIn(x.ID, service).Build)
	b, known2 := v.Build(v.VersionIn(y.ID, service).Build)
	same := func(name api.ServiceName) bool { return a.Images[name].Digest == b.Images[name].Digest }
	return known && known2 && a.Images[service].Digest != "" && same(service) && same(api.InitImage(service))
}

// SameProcessSettings is the part of SameProcesses that compares specs, for a release that may not be stored yet.
func SameProcessSettings(x, y *api.ServiceSpec) bool {
	a, err := json.Marshal(core(*x))
	b, err2 := json.Marshal(core(*y))
	return err == nil && err2 == nil && string(a) == string(b) && sameDefaultSizes(x, y)
}

// core returns a service without the settings that do not affect its processes.
func core(s api.ServiceSpec) api.ServiceSpec {
	s.Build, s.Image, s.Environment = nil, "", nil // image and values are compared separately
	s.Domains, s.Sticky, s.Timeout, s.Redirect, s.Whitelist = nil, false, 0, false, nil
	s.Paths, s.Closed, s.Allow, s.Denylist = nil, false, nil, nil
	s.Networks, s.Isolated = nil, false
	s.Hooks, s.Backups, s.Platforms, s.Certificate, s.CertificateLife, s.Balancers = nil, 0, "", "", 0, nil
	s.Redirects, s.HTTP, s.Canary, s.Watch, s.Overlap, s.Rehearse = nil, nil, nil, 0, false, false
	s.BackupSchedule, s.History, s.RestoreAfter = "", 0, 0
	s.DependsOn, s.Aliases, s.ProgressDeadline, s.CrashRestartLimit = nil, nil, 0, 0
	s.Minimum, s.Maximum, s.Scale.Count, s.Scale.Min, s.Scale.Max = 0, 0, 0, 0, 0
	s.Scale.Targets, s.Copies, s.Strict = nil, 0, false
	s.Scale.Defaults = api.DefaultsUnknown // compared separately
	s.RenamedFrom, s.RenamedTo, s.Volumes = "", "", slices.Clone(s.Volumes)
	for i := range s.Volumes {
		s.Volumes[i].RenamedFrom, s.Volumes[i].RenamedTo = "", ""
	}
	return s
}

// TargetRelease returns the release that an app is moving to, or else its active one; "" for none.
func (v *View) TargetRelease(a *api.App) api.ReleaseID {
	if d, ok := v.Deployment(a.Deployment); ok {
		switch d.Status {
		case api.DeployRunning:
			if (d.Waiting || d.DetachBackup.Pending()) && a.Release != "" { // it has not begun
				return a.Release
			}
			return d.Release
		case api.DeployRollingBack:
			return d.Previous
		}
	}
	return a.Release
}

// EffectiveRelease returns the release that a process counts for: the one that its app is moving to, if that changes
// nothing for the process, or else its own.
func (v *View) EffectiveRelease(p *api.Process) api.ReleaseID {
	a, ok := v.App(p.App)
	if !ok || p.Kind != api.KindService && p.Kind != api.KindStandby || p.Desired != api.DesiredRun || !p.Live() {
		return p.Release
	}
	if to := v.TargetRelease(a); v.SameProcesses(p.Release, to, p.Service) {
		return to
	}
	return p.Release
}

// PortConflict returns an error if services ask for a port that the rack or another app has, and that app. The ports of
// an app are those of its active release, and of the one that is being deployed.
func (v *View) PortConflict(app api.AppName, services []api.ServiceSpec) (owner api.AppName, err *api.Error) {
	claims := api.PortClaims(services)
	if err := api.CheckRackPorts(claims, v.rack.HTTPPort, v.rack.HTTPSPort); err != nil || len(claims) == 0 {
		return "", err
	}
	if err := v.checkWireGuardPort(claims); err != nil {
		return "", err
	}
	for a := range v.Apps() {
		for _, id := range []api.ReleaseID{a.Release, v.TargetRelease(a)} {
			if r, ok := v.Release(id); ok && a.Name != app && !a.Deleting {
				if err := api.CheckPortsOf(app, claims, a.Name, r.Services); err != nil {
					return a.Name, err
				}
			}
		}
	}
	return "", nil
}

// saveRelease stores a release.
func (c *change) saveRelease(r api.Release) {
	stored := &release{Release: r}
	put(c, &c.releases, string(r.ID), stored)
	put(c, &c.releasesOf, releaseKey(&r), &stored.Release)
	c.changes.MarkApp(r.App)
}

func releaseKey(r *api.Release) string {
	return fmt.Sprintf("%s\x00%010d", r.App, math.MaxInt32-r.Number)
}

// eraseRelease removes a release.
func (c *change) eraseRelease(r *api.Release) {
	drop(c, &c.releases, string(r.ID))
	drop(c, &c.releasesOf, releaseKey(r))
	drop(c, &c.wasActive, string(r.ID))
}

func (cmd CreateRelease) apply(c *change) *api.Error {
	a, err := c.app(cmd.Release.App)
	if err != nil {
		return err
	}
	if _, ok := c.Release(cmd.Release.ID); ok {
		return api.Errorf(api.CodeConflict, "release %s exists already", cmd.Release.ID)
	}
	if err := c.checkBase(a.Name, cmd.Base); err != nil {
		return err
	}
	r := cmd.Release
	r.Number, r.Created = a.NextRelease, c.at
	a.NextRelease++
	c.saveApp(a)
	c.saveRelease(r)
	c.value = string(r.ID)
	c.event("release.created", r.App, string(r.ID), r.Description)
	return nil
}

// checkBase returns an error if the release that a new one is made from is no longer the newest. The changes in
// between would be lost.
func (c *change) checkBase(app api.AppName, base *api.ReleaseID) *api.Error {
	if base == nil {
		return nil
	}
	from := cmp.Or(string(*base), "none")
	for newest := range c.Releases(app) {
		if newest.ID == *base {
			return nil
		}
		return api.Errorf(api.CodeConflict,
			"the newest release of app %q is %s (v%d) and not %s: somebody changed the app meanwhile; look at it and try again: slipway releases -a %s",
			app, newest.ID, newest.Number, from, app)
	}
	if *base != "" {
		return api.Errorf(api.CodeConflict, "app %q has no release, and this one was made from %s", app, from)
	}
	return nil
}
