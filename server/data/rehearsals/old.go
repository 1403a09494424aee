package rehearsals

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/crashlog"
	"slipway/server/data/helper"
)

// bootMax is how long a service may take to become healthy beyond its grace period, as in a deployment.
const bootMax = 5 * time.Minute

// verdict is how a service of the active release does on the copies. took is how long it needed to become healthy.
type verdict struct {
	health api.HealthState
	reason string
	took   time.Duration
}

// check starts a service of the active release on the copies, until its health is known. It is called before the hooks
// too, with a nil before: a service that fails then, for example on its read-only volume, says nothing about them.
func (r *rehearsal) check(ctx context.Context, m member, before *verdict) (found verdict, err error) {
	doing, limit := fmt.Sprintf("starts the old %s on the copies", m.spec.Name), m.spec.VerdictWithin()+bootMax
	if before != nil {
		if before.health != api.HealthHealthy {
			return verdict{health: api.HealthUnknown,
				reason: "it was not healthy in the rehearsal before the hook either: " + before.reason}, nil
		}
		doing, limit = fmt.Sprintf("starts the old %s on the new schema", m.spec.Name), m.spec.VerdictWithin()+3*before.took
	}
	err = r.whileLive(ctx, r.copies, func(ctx context.Context) error {
		p, err := r.start(ctx, m, api.RehearsesOld, askOf(r.Store.View(), r.deployment.App, m.spec), doing)
		if _, late := errors.AsType[notStartedError](err); late {
			found = verdict{health: api.HealthUnknown, reason: err.Error()}
			return r.stop(ctx, p.ID)
		}
		if err != nil {
			return err
		}
		began := r.Now()
		p, err = r.helpers.Await(ctx, p.ID, limit, func(p *api.Process) bool { return judge(p, m.spec, false).reason != "" })
		if err != nil && !errors.Is(err, helper.ErrLimit) {
			return err
		}
		found = judge(p, m.spec, true)
		found.took = r.Now().Sub(began)
		return r.stop(ctx, p.ID)
	})
	return found, err
}

// starting are the results of a probe that a process may have while it starts: no answer, or that it is not ready.
var starting = []int{0, 502, 503, 504}

// judge returns the verdict on a process of the active release. Unless its time is over, that has no reason as long as
// the process may still become healthy.
func judge(p *api.Process, spec *api.ServiceSpec, over bool) verdict {
	o := &p.Observed
	switch {
	case o.State == api.StateLost, p.Desired != api.DesiredRun:
		return verdict{health: api.HealthUnknown, reason: "it was stopped: " + cmp.Or(p.Reason, o.Message)}
	case !p.Live():
		reason := "it ended: " + o.Message
		for _, line := range crashlog.Evidence(o.Lines.All()) {
			reason += "; its " + line
		}
		return verdict{health: api.HealthUnhealthy, reason: reason}
	case o.Health == api.HealthHealthy && (spec.Health.Command || spec.Health.Image):
		return verdict{health: api.HealthHealthy, reason: "it passes its health check"}
	case o.Health == api.HealthHealthy && spec.Port.Scheme == api.SchemeGRPC && spec.Health.Port == 0:
		return verdict{health: api.HealthHealthy, reason: "it passes the health check of gRPC"}
	case o.Health == api.HealthHealthy:
		return verdict{health: api.HealthHealthy, reason: "it passes GET " + spec.Health.Path}
	case over, o.Health == api.HealthUnhealthy && o.Probe != nil &&
		(o.Probe.ByCommand() || !slices.Contains(starting, o.Probe.Status)):
		return verdict{health: api.HealthUnhealthy, reason: cmp.Or(o.Message, "it does not pass its health check")}
	}
	return verdict{}
}
