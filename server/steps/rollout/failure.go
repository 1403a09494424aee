package rollout

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stops"
)

const (
	// badEndsMax is how many copies of a service must end by themselves, before they were ready or soon after they
	// started, to fail a deployment. One may be bad luck.
	badEndsMax = 2
	// slotEndsMax is how many copies must end in one slot to fail it, however late.
	slotEndsMax = 3
	// earlyExitAge is the age below which the end of a copy counts as a failed start.
	earlyExitAge = 10 * time.Second
)

// failureCounts counts what went wrong with the copies of a deployment.
type failureCounts struct {
	bad       map[api.ServiceName]int
	ends      map[string]int // service and slot
	unhealthy map[api.ServiceName]int
}

// failure returns why a deployment has failed, or nil if it can still succeed.
func (p *pass) failure(d *api.Deployment) *api.Failure {
	if f := cmp.Or(p.irreplaceable(d), p.standbyFailure(d)); f != nil {
		return f
	}
	t := failureCounts{map[api.ServiceName]int{}, map[string]int{}, map[api.ServiceName]int{}}
	for _, q := range p.unready(d.Release) {
		if q.Created.Before(d.Created) {
			if f := p.keptFailure(d, q); f != nil {
				return f
			}
			continue
		}
		if q.Live() && q.FailsLiveness() {
			continue // it counts as a crash when it has ended
		}
		stopped := q.Desired != api.DesiredRun && !q.Failed()
		if stopped || q.Observed.State == api.StateLost || q.Displaced != api.NotDisplaced {
			continue // stopped by the rack, or its node is at fault
		}
		f := p.unhealthy(q, &t)
		if !q.Live() && !p.bears(d, q) {
			f = t.ended(q, p.crashLimit(d, q.Service))
		}
		if f != nil {
			return f
		}
	}
	return nil
}

// irreplaceable returns a failure if the deployment would stop a copy whose successor cannot start.
func (p *pass) irreplaceable(d *api.Deployment) *api.Failure {
	for svc := range p.v.Services(p.app.Name) {
		name := svc.Key.Service
		spec, ok := p.v.Spec(d.Release, name)
		if !ok || len(spec.Volumes) == 0 ||
			slices.ContainsFunc(svc.Want, func(w api.Want) bool { return w.Release == p.sourceRelease(name, d.Release) }) {
			continue
		}
		why := cmp.Or(steps.NoSuccessor(p.v, svc, spec, d.Release), steps.NoHandover(p.v, svc, spec, d.Release))
		if why != "" {
			return &api.Failure{Service: name, Reason: fmt.Sprintf("%s cannot be replaced and keeps running: %s", name, why)}
		}
	}
	return nil
}

// standbyFailure returns a failure if standbys do not start with what the deployment changes of their database. The
// primary has not been touched then.
func (p *pass) standbyFailure(d *api.Deployment) *api.Failure {
	for r := range p.v.Replicated(p.app.Name) {
		bad := 0
		primary, serves := p.v.Serving(r)
		for q := range p.v.ProcessesOf(r.Key()) {
			if !serves || q.Kind != api.KindStandby || q.Release != d.Release || q.Created.Before(d.Created) ||
				!state.Crashed(q) || !q.Observed.Healthy.IsZero() || q.LowersLimits() ||
				p.v.SameProcesses(primary.Release, q.Release, q.Service) {
				continue
			}
			if bad++; bad >= badEndsMax {
				return newFailure(q, fmt.Sprintf("a standby of %s does not start: %s", r.Name(), state.LastWords(q)))
			}
		}
	}
	return nil
}

// crashLimit returns how many crashes of a service its manifest lets a deployment bear; 0 if it does not say.
func (p *pass) crashLimit(d *api.Deployment, service api.ServiceName) int {
	if spec, ok := p.v.Spec(d.Release, service); ok {
		return spec.CrashRestartLimit
	}
	return 0
}

// ended judges a copy that ended by itself.
func (t *failureCounts) ended(q *api.Process, limit int) *api.Failure {
	o := q.Observed
	slot := fmt.Sprint(q.Service, " ", q.Slot)
	t.ends[slot]++
	if q.ReadyAt.IsZero() || o.Finished.Sub(o.Started) < earlyExitAge || limit > 0 {
		t.bad[q.Service]++
	}
	switch {
	case o.State == api.StateFailed && o.Started.IsZero():
		// The agent has tried several times; the image or the spec is at fault.
		return newFailure(q, fmt.Sprintf("%s could not start: %s", q.Service, o.Message))
	case limit > 0 && t.bad[q.Service] <= limit,
		limit == 0 && t.bad[q.Service] < badEndsMax && t.ends[slot] < slotEndsMax:
		return nil
	}
	return newFailure(q,
		fmt.Sprintf("%s keeps crashing: %s (%d times)", q.Service, o.Message, max(t.bad[q.Service], t.ends[slot])))
}

// unhealthy judges a running copy. It fails if its checks fail after its grace period, or have no result for much
// longer than they should take. Of the copies that were ready before, as many may be unhealthy as may be missing.
func (p *pass) unhealthy(q *api.Process, t *failureCounts) *api.Failure {
	o := &q.Observed
	if q.Ready || o.State != api.StateRunning || o.Started.IsZero() || o.Health == api.HealthHealthy {
		return nil
	}
	spec, ok := p.v.Spec(q.Release, q.Service)
	heard, judged := p.judged(q)
	if !ok || !judged || p.sharesOverload(q) {
		return nil
	}
	if o.Health == api.HealthUnhealthy {
		patience := p.bootPatience(q, spec)
		until, boots := p.in.Since(o.Started, q.Created, heard).Add(patience), q.ReadyAt.IsZero() && isStarting(o, spec)
		if boots && p.in.Now.Before(until) {
			p.wake = steps.Sooner(p.wake, until)
			return nil
		}
		if boots && listensElsewhere(o, spec) {
			return newFailure(q, fmt.Sprintf("%s is not healthy after %s: %s; it listens only on %s, so correct its port or "+
				"address, or raise health.grace if it is still starting", q.Service, patience, o.Message,
				strings.Join(o.Sockets.All(), ", ")))
		}
		if boots {
			return newFailure(q, fmt.Sprintf("%s is not healthy after %s: %s; if it needs longer to start, raise health.grace",
				q.Service, patience, o.Message))
		}
		t.unhealthy[q.Service]++
		if !q.ReadyAt.IsZero() && t.unhealthy[q.Service] <= p.tolerated(q, spec) {
			return nil
		}
		reason := string(q.Service) + " is not healthy: " + o.Message
		if o.Probe != nil && o.Probe.ByCommand() && spec.Docker != "" {
			reason += fmt.Sprintf("; Docker would let it run, and to do so here, write this into compose.override.yaml: "+
				"services: {%s: {healthcheck: {disable: true}}}", q.Service)
		} else if o.Probe != nil && o.Probe.Target == api.TargetImage {
			reason += "; if that check does not suit the service, give it one of its own"
		}
		return newFailure(q, reason)
	}
	// The node's clock may be behind: no copy started before it was created.
	deadline := p.in.Since(o.Started, q.Created, heard).Add(spec.VerdictWithin())
	if !p.in.Now.Before(deadline) {
		return newFailure(q, fmt.Sprintf("%s did not become healthy within %s", q.Service, spec.VerdictWithin()))
	}
	p.wake = steps.Sooner(p.wake, deadline)
	return nil
}

// bootMax is how long a copy may take until its first healthy answer, if it seems to be still starting.
const bootMax = 5 * time.Minute

// elsewhereMin is how long a copy may listen only on other addresses while its service is down.
const elsewhereMin = time.Minute

// bootPatience returns how long a copy may take until its first healthy answer. If it listens elsewhere, and the old
// copy had to stop first, waiting is an outage that a rollback would end. Then it gets twice the time that the old copy
// needed, on top of elsewhereMin. A database gets the full time, because it may be converting its data. So does
// a release that has worked before, or a rollback to one that starts slowly could never succeed.
func (p *pass) bootPatience(q *api.Process, spec *api.ServiceSpec) time.Duration {
	if spec.ProgressDeadline == 0 && spec.Resource == "" && listensElsewhere(&q.Observed, spec) {
		if took, ok := p.stoppedFor(q); ok && !steps.DeployedBefore(p.v, q) {
			return min(bootMax, elsewhereMin+2*took.Round(time.Second))
		}
	}
	return max(bootMax, spec.ProgressDeadline)
}

// listensElsewhere reports whether a copy has opened sockets, but not the one that its health check needs.
func listensElsewhere(o *api.ProcessStatus, spec *api.ServiceSpec) bool {
	port := cmp.Or(spec.Health.Port, spec.Port.Number)
	return port != 0 && o.Probe != nil && o.Probe.Status == 0 && len(o.Sockets.All()) > 0 && !isOpen(o, port)
}

// stoppedFor reports whether the service of a new copy is down because the rack has stopped the copies of the active
// release. took is the longest time that one of those needed to become healthy.
func (p *pass) stoppedFor(q *api.Process) (took time.Duration, ok bool) {
	if p.app.Release == "" || p.v.SameProcesses(q.Release, p.app.Release, q.Service) {
		return 0, false
	}
	for old := range p.v.ProcessesOf(q.Key()) {
		switch o := &old.Observed; {
		case old.Kind != api.KindService:
		case old.Live() && p.worthKeeping(old):
			return 0, false
		case old.Desired != api.DesiredRun && !old.ReadyAt.IsZero() &&
			p.v.SameProcesses(old.Release, p.app.Release, q.Service):
			took, ok = max(took, o.Healthy.Sub(o.Started)), true
		}
	}
	return took, ok
}

// isStarting reports whether a copy may still be starting: its port is closed or does not answer, or it answers that it
// is not ready. Other sockets prove nothing, because many programs first open a metrics port, or run their setup on
// loopback. If the copy answers with an error, waiting does not help.
func isStarting(o *api.ProcessStatus, spec *api.ServiceSpec) bool {
	if o.Probe == nil {
		return false
	}
	if o.Probe.ByCommand() { // it has had its retries, and only a port that is still closed says more
		return spec.Port.Number != 0 && !isOpen(o, spec.Port.Number)
	}
	switch o.Probe.Status {
	case 0, 502, 503, 504: // no answer, and the HTTP statuses for: not ready yet
		return true
	}
	return false
}

// isOpen reports whether a copy accepts connections from outside its container on a port.
func isOpen(o *api.ProcessStatus, port int) bool {
	return slices.ContainsFunc(o.Sockets.All(), func(socket string) bool {
		at, err := netip.ParseAddrPort(strings.TrimPrefix(socket, "tcp "))
		return err == nil && int(at.Port()) == port && !at.Addr().IsLoopback()
	})
}

// tolerated returns how many copies of a service may be unhealthy after they were ready.
func (p *pass) tolerated(q *api.Process, spec *api.ServiceSpec) int {
	svc, ok := p.v.Service(q.Key())
	if !ok {
		return 0
	}
	if b := stops.AllowanceOf(svc.AsUsed(spec), p.scale(svc, spec)); !b.Alone {
		return b.Missing
	}
	return 0 // no other copy serves
}

// newFailure returns a failure with the evidence from the process that failed.
func newFailure(q *api.Process, reason string) *api.Failure {
	o := q.Observed
	return &api.Failure{
		Service: q.Service, Process: q.ID, Reason: reason, State: o.State, ExitCode: o.ExitCode, OOM: o.OOM,
		Probe: o.Probe, Sockets: o.Sockets.All(), Lines: o.Lines.All(),
	}
}
