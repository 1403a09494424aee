package sim

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// App creates an app.
func (w *World) App(name api.AppName) {
	w.Apply("ann", state.CreateApp{App: api.App{Name: name}})
}

// Web returns a service with a route.
func Web(count, minimum, maximum int) api.ServiceSpec {
	return api.ServiceSpec{
		Name: "web", Image: "web", Port: api.Port{Number: 80, Scheme: api.SchemeHTTP}, Minimum: minimum, Maximum: maximum,
		Health: api.Health{Path: "/", Grace: 5 * time.Second, Interval: 5 * time.Second, Timeout: 4 * time.Second},
		Drain:  30 * time.Second, Grace: 10 * time.Second,
		Scale: api.Scale{Count: count, Min: count, Max: count, Ask: api.Amount{CPU: 250, Memory: 512 * api.MiB}},
	}
}

// database returns the resource of an app: one process with its own data.
func database() api.ServiceSpec {
	s := Web(1, 0, 100)
	s.Name, s.Image, s.Port, s.Resource, s.Singleton = "resource-db", "db", api.Port{Number: 5432, Scheme: api.SchemeTCP},
		"postgres", true
	s.Internal, s.Volumes = true, []api.Volume{{Name: "data", Path: "/data"}}
	s.Backups = noBackups
	s.Scale.Ask = api.Amount{CPU: 50, Memory: 64 * api.MiB}
	return s
}

// stateful returns a service with a volume for each copy.
func stateful(count int) api.ServiceSpec {
	s := Web(count, 50, 100)
	s.Name, s.Image, s.Port, s.Internal = "store", "store", api.Port{Number: 7000, Scheme: api.SchemeTCP}, true
	s.Volumes = []api.Volume{{Name: "data", Path: "/data", PerCopy: true}}
	s.Backups = noBackups
	s.Scale.Ask = api.Amount{CPU: 50, Memory: 64 * api.MiB}
	return s
}

// withVolume returns a service with one copy and a volume, and with the default limits of a rollout.
func withVolume() api.ServiceSpec {
	s := stateful(1)
	s.Name, s.Image, s.Maximum, s.Volumes[0].PerCopy = "files", "files", 200, false
	return s
}

// uploads returns the service of the usual app that has its volume and its hook.
func uploads() api.ServiceSpec {
	s := withVolume()
	s.Name, s.Image, s.Hooks = "uploads", "uploads", []api.Hook{api.HookBefore}
	return s
}

// hookDuration is how long a hook takes.
const hookDuration = 100 * time.Millisecond

// usual returns a release of the usual app. It has some services, a database that they all link, a volume, a hook and
// timers. The database is the same in all releases.
func usual(id api.ReleaseID, app api.AppName, services ...api.ServiceSpec) api.Release {
	services = append(slices.Clone(services), uploads())
	for i := range services {
		services[i].Resources = []string{"db"}
	}
	return api.Release{
		ID: id, App: app, Services: append(services, database()), Timers: timersOf(services[0].Name),
		ServiceDigests: map[api.ServiceName]string{"resource-db": "same"},
	}
}

// behaviour returns the behaviour of a process: that of its release, except for databases and uploads, which always
// work.
func (w *World) behaviour(a *api.Assignment) Behaviour {
	if a.Spec.Resource != "" || a.Service == "uploads" {
		return good
	}
	b := w.apps[a.Release]
	if b.Job > 0 && a.Service == "worker" && a.Kind == api.KindService {
		b.ExitDelay = b.Job
	}
	return b
}

// Release stores a release of the usual app whose processes have the given behaviour, and returns its ID. A service
// "db" is the same in all releases.
func (w *World) Release(app api.AppName, b Behaviour, services ...api.ServiceSpec) api.ReleaseID {
	id := w.rand.Release()
	w.apps[id] = b
	release := usual(id, app, services...)
	if w.bare {
		release.Services, release.Timers = services, nil
	}
	release.ServiceDigests["db"] = "same"
	w.Apply("ann", state.CreateRelease{Release: release})
	return id
}

// Promote starts a deployment.
func (w *World) Promote(app api.AppName, release api.ReleaseID) api.DeploymentID {
	id := w.rand.Deployment()
	if r := w.Apply("ann",
		state.CreateDeployment{Deployment: api.Deployment{ID: id, App: app, Release: release, Author: "ann"}}); r.Err != nil {
		panic(fmt.Sprintf("promote %s: %v", release, r.Err))
	}
	return id
}

// Await advances the time until a deployment has ended, and returns it.
func (w *World) Await(id api.DeploymentID, limit time.Duration) *api.Deployment {
	w.RunUntil(limit, func(v *state.View) bool {
		d, ok := v.Deployment(id)
		return ok && d.Status.Ended()
	})
	d, _ := w.State.View().Deployment(id)
	return d
}

// Converged reports whether every service has exactly the copies that its app's release asks for, ready and routed,
// and no other process is alive.
func Converged(v *state.View) bool {
	for a := range v.Apps() {
		if d, ok := v.Deployment(a.Deployment); ok && !d.Status.Ended() {
			return false
		}
		r, ok := v.Release(a.Release)
		if !ok {
			continue
		}
		for i := range r.Services {
			key := api.ServiceKey{App: a.Name, Service: r.Services[i].Name}
			svc, _ := v.Service(key)
			want, ready := r.Services[i].Scale.Count, 0
			if svc != nil {
				want = svc.Scaled(r.Services[i].Scale).Count
			}
			for p := range v.LiveOf(key) {
				if p.Kind != api.KindService {
					continue
				}
				if !v.SameProcesses(p.Release, r.ID, key.Service) || !p.Ready {
					return false
				}
				ready++
			}
			if ready != want || r.Services[i].Routed() && targets(v, key) != ready {
				return false
			}
		}
	}
	return true
}

// targets counts the processes in the route of a service.
func targets(v *state.View, key api.ServiceKey) int {
	for _, r := range v.Routes(key.App) {
		if r.Key == key {
			return len(r.Targets)
		}
	}
	return 0
}

// noBackups turns backups off. Nothing takes them in the simulator, so they would never end.
const noBackups = -1
