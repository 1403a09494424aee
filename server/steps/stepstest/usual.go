package stepstest

import (
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// The usual app has a database that all its services link, and a service with a volume, a hook and a timer. These parts
// run on a node of their own, take no time, and are left out of the transcript. So a story shows only what it names.
const (
	usualNode     api.NodeID       = "data"
	usualPool     api.PoolName     = "data"
	usualDatabase api.ResourceName = "usual"
	usualService  api.ServiceName  = "uploads"
	usualTimer    api.TimerName    = "tidy"
)

// NewUsual is New for a rack on which every release has the parts of the usual app.
func NewUsual(decide Decide) *Rack {
	r := New(decide)
	r.usual = true
	r.Join(usualNode)
	return r
}

// addUsual adds the parts of the usual app to a release. The database is the same in all releases.
func addUsual(release *api.Release) {
	database := api.ServiceSpec{Name: usualDatabase.Service(), Resource: "postgres", Singleton: true}
	uploads := api.ServiceSpec{Name: usualService, Hooks: []api.Hook{api.HookBefore}}
	for _, spec := range []api.ServiceSpec{database, uploads} {
		spec.Pool, spec.Maximum, spec.Volumes = usualPool, 100, []api.Volume{{Name: "data", Path: "/data"}}
		spec.Backups = -1 // nothing takes them here, so they would never end
		spec.Scale = api.Scale{Count: 1, Ask: api.Amount{CPU: 100, Memory: 128 * api.MiB}}
		spec.Port, spec.Internal = api.Port{Number: 7000, Scheme: api.SchemeTCP}, true
		spec.Health, spec.Drain, spec.Grace = health, drain, grace
		release.Services = append(release.Services, spec)
	}
	for i := range release.Services {
		if spec := &release.Services[i]; spec.Resource == "" {
			spec.Resources = append(slices.Clone(spec.Resources), string(usualDatabase))
		}
	}
	release.ServiceDigests[database.Name] = "same"
	release.Timers = append(release.Timers,
		api.Timer{Name: usualTimer, Service: usualService, Schedule: "*/2 * * * *", Concurrency: "forbid", Parallel: 1})
}

func isUsual(service api.ServiceName) bool {
	return service == usualService || service == usualDatabase.Service()
}

// isUsualEvent reports whether an event is about a part of the usual app.
func isUsualEvent(v *state.View, e api.Event) bool {
	if p, ok := v.Process(api.ProcessID(e.Object)); ok {
		return isUsual(p.Service)
	}
	return e.Object == string(usualNode) || e.Object == string(usualTimer)
}

// hurry lets the processes of the usual parts do all that they have to, at once.
func (r *Rack) hurry() {
	for before := uint64(0); r.usual && before != r.index; {
		before = r.index
		for p := range r.State.View().ProcessesOn(usualNode) {
			r.process(p, script{})
		}
	}
}
