package steps

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// DeployedBefore reports whether a deployment has succeeded with copies like this one.
func DeployedBefore(v *state.View, q *api.Process) bool {
	return deployedLike(v, q, func(*api.Deployment) bool { return true })
}

func deployedLike(v *state.View, q *api.Process, counts func(*api.Deployment) bool) bool {
	for d := range v.Deployments(q.App) {
		if d.Status == api.DeploySucceeded && v.SameProcesses(d.Release, q.Release, q.Service) && counts(d) {
			return true
		}
	}
	return false
}

// Watched returns how long a new copy must run before it is ready. By default, a worker is watched only until its code
// and its variables have proved that they run.
func Watched(v *state.View, q *api.Process, spec *api.ServiceSpec) time.Duration {
	if spec.Watched() > 0 && spec.Watch == 0 && isWorker(v, q.Release, spec) && isProven(v, q) {
		return 0
	}
	return spec.Watched()
}

// isWorker reports whether nothing connects to a service. For other services, the watch also gives a new copy the time
// to start listening, or to rejoin its cluster, before its clients depend on it.
func isWorker(v *state.View, release api.ReleaseID, spec *api.ServiceSpec) bool {
	if spec.Port.Number != 0 || len(spec.Ports)+len(spec.HostPorts) > 0 || spec.Stateful() {
		return false
	}
	r, _ := v.Release(release) // it has the spec
	return !slices.ContainsFunc(r.Services, func(other api.ServiceSpec) bool {
		return slices.ContainsFunc(other.DependsOn, func(dep api.Dependency) bool { return dep.Service == spec.Name })
	})
}

// isProven reports whether copies like this one have served in a release that was live. A crash takes the proof back,
// until a copy has passed its watch again.
func isProven(v *state.View, q *api.Process) bool {
	var ready, failed time.Time
	for other := range v.ProcessesOf(q.Key()) {
		if other.Kind != api.KindService || !v.SameProcesses(other.Release, q.Release, q.Service) {
			continue
		}
		ready = Later(ready, other.ReadyAt)
		if other.Failed() {
			failed = Later(failed, Later(other.Observed.Finished, Later(other.Created, other.ReadyAt)))
		}
	}
	if !failed.IsZero() && !ready.After(failed) {
		return false
	}
	served := func(s api.ServiceReceipt) bool { return s.Service == q.Service && s.Ready > 0 }
	return deployedLike(v, q, func(d *api.Deployment) bool {
		return !ready.IsZero() || d.Receipt != nil && slices.ContainsFunc(d.Receipt.Services, served)
	})
}
