package state

import (
	"cmp"
	"fmt"
	"slices"

	"slipway/api"
)

// ShareVolumes records whether several copies of a service may write to the same volumes. The service need not exist
// yet, because its first deployment may depend on the answer.
type ShareVolumes struct {
	Key     api.ServiceKey
	Allowed bool
}

// Type is the name of the command in the log.
func (ShareVolumes) Type() string { return "share_volumes" }

func (cmd ShareVolumes) apply(c *change) *api.Error {
	if _, err := c.app(cmd.Key.App); err != nil {
		return err
	}
	s := c.ServiceFor(cmd.Key.App, &api.ServiceSpec{Name: cmd.Key.Service})
	s.SharesVolumes = cmd.Allowed
	c.saveService(s)
	text := "its copies may share volumes"
	if !cmd.Allowed {
		text = "its copies may not share volumes"
	}
	c.event("service.scaled", s.Key.App, s.Key.String(), text)
	return nil
}

// ServiceFor returns a copy of the record of a service, or the record that its first deployment will create. A new
// record inherits what is known about sharing volumes from the service's former name, or from the origin of a clone.
func (v *View) ServiceFor(app api.AppName, spec *api.ServiceSpec) api.Service {
	key := api.ServiceKey{App: app, Service: spec.Name}
	if s, ok := v.Service(key); ok {
		return *s
	}
	from, ok := v.Service(api.ServiceKey{App: app, Service: cmp.Or(api.ServiceName(spec.RenamedFrom), spec.Name)})
	if a, exists := v.App(app); exists && !ok && a.Origin != "" {
		from, ok = v.Service(api.ServiceKey{App: a.Origin, Service: spec.Name})
	}
	if !ok {
		return api.Service{Key: key}
	}
	return api.Service{Key: key, SharesVolumes: from.SharesVolumes, Inherited: from.Inherited,
		Discardable: from.Discardable}
}

// AsUsed is api.Service.AsUsed for a service of an app.
func (v *View) AsUsed(app api.AppName, spec *api.ServiceSpec) *api.ServiceSpec {
	s, _ := v.Service(api.ServiceKey{App: app, Service: spec.Name})
	return s.AsUsed(spec)
}

// Dispensable reports whether a record can be given up now without any loss, because it has only inherited volumes
// that their service has never written to.
func (v *View) Dispensable(r *api.VolumeRecord) bool {
	sharers := v.Sharers(r.Key())
	if len(sharers) != 1 || r.Resource != "" || keepsVolumes(v.AsUsed(r.App, sharers[0])) {
		return false
	}
	unused := KeptVolumes(sharers[0], r.Slot)
	isDetached := func(dir string) bool { return !slices.Contains(unused, dir) }
	return !slices.ContainsFunc(r.Current.Used, isDetached) && v.refusal(api.OpRevert, r) == nil
}

// keepOneWriter scales a service to one copy if a rollback would give one of its volumes several writers. Other
// deployments are refused for that, but a rollback must always work.
func (c *change) keepOneWriter(d *api.Deployment, spec *api.ServiceSpec) {
	s, rolling := c.ServiceFor(d.App, spec), *spec
	rolling.Canary = nil // a rollback has none
	volume, contested := s.ContestedVolume(&rolling)
	if !contested || c.older().rollbacksKeepWriters() {
		return
	}
	s.Override = (&api.ScaleOverride{Count: new(1), Author: d.Author, At: c.at}).Over(s.Override)
	c.saveService(s)
	c.event("service.scaled", d.App, s.Key.String(),
		fmt.Sprintf("to 1, because its copies may not share the volume at %s", volume.Path))
}
