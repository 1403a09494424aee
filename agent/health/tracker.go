package health

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"slipway/api"
)

// Defaults for what the manifest does not set.
const (
	// eager is the first interval before the first success. It is short because a refused connection costs nothing,
	// and every moment counts in a deployment.
	eager    = 2 * time.Millisecond
	eagerMax = time.Second
	// eagerGrowth is the factor by which each interval is longer than the last one. A process is found to be ready
	// within a fifth of the time that it took to start, and is probed only about thirty times in its first second.
	eagerGrowth = 1.2
	// While its port is closed, a new process is probed after each fiftieth of its age, or after closedPauseMin.
	closedPart     = 50
	closedPauseMin = 100 * time.Millisecond
	// A command costs more than a connection. Until it passes, the pause before the next one is a fifth of the age of
	// the process, within these limits, and no shorter than the last one took.
	commandPauseMin = 50 * time.Millisecond
	commandPauseMax = 5 * time.Second
)

// The kinds of check.
const (
	KindHealth   = "health"
	KindLiveness = api.ProbeLiveness
	KindStartup  = "startup"
)

// Status is the combined result of all checks.
type Status struct {
	Health api.HealthState
	// Probe is the last failure of the failing check, or nil if none fails.
	Probe *api.ProbeResult
	// StopReason is the reason why the process must be replaced, or "".
	StopReason string
}

// Tracker turns the results of probes into a status. Use NewTracker, not the zero value. It is not safe for
// concurrent use.
type Tracker struct {
	spec     *api.ServiceSpec
	started  time.Time        // start time of the process
	up       bool             // the startup check has passed, or there is none
	status   Status           // without the liveness check
	dead     *api.ProbeResult // the liveness probe that reached the threshold; nil once the check passes again
	failures map[string]int
	passes   map[string]int
	failing  map[string]time.Time // when the failures began that count
	last     map[string]api.ProbeResult
}

// NewTracker returns a tracker for a process that started at the given time.
func NewTracker(spec *api.ServiceSpec, started time.Time) *Tracker {
	return &Tracker{
		spec: spec, started: started, up: spec.Startup == nil, status: Status{Health: api.HealthUnknown},
		failures: map[string]int{}, passes: map[string]int{},
		failing: map[string]time.Time{}, last: map[string]api.ProbeResult{},
	}
}

// Checked reports whether a service has a health check. Without one, a process is healthy as soon as it runs. A UDP
// port cannot be probed without knowing its protocol, so a UDP service needs health.port or health.tcp for a check.
func Checked(spec *api.ServiceSpec) bool { return checksMain(spec) || len(awaitedPorts(spec)) > 0 }

// checksMain reports whether the health check has a command to run, or a port to probe, again and again.
func checksMain(spec *api.ServiceSpec) bool {
	h := spec.Health
	switch {
	case h.Disabled:
		return false
	case h.Command, h.Port != 0:
		return true
	case spec.Port.Scheme == api.SchemeUDP:
		return spec.Port.Number != 0 && h.TCP
	}
	return spec.Port.Number != 0
}

// Step adds the result of one probe and returns the status.
func (m *Tracker) Step(r api.ProbeResult) Status {
	m.last[r.Kind] = r
	if r.Error == "" {
		m.passed(r.Kind)
		return m.current()
	}
	m.passes[r.Kind] = 0
	if m.failures[r.Kind]++; m.failures[r.Kind] == 1 {
		m.failing[r.Kind] = r.At
	}
	r.Failures = m.failures[r.Kind]
	m.failed(r)
	return m.current()
}

// current returns the status. A failed liveness check matters more than the other checks.
func (m *Tracker) current() Status {
	if m.dead == nil {
		return m.status
	}
	return Status{Health: m.status.Health, Probe: m.dead, StopReason: stopReason(m.dead)}
}

func stopReason(r *api.ProbeResult) string {
	return fmt.Sprintf("%s check failed %d times: %s: %s", r.Kind, r.Failures, r.Target, r.Error)
}

func (m *Tracker) passed(kind string) {
	m.failures[kind] = 0
	m.passes[kind]++
	switch kind {
	case KindLiveness:
		m.dead = nil
	case KindStartup:
		if m.passes[kind] >= max(1, m.spec.Startup.SuccessThreshold) {
			m.up = true
		}
		if m.up && !Checked(m.spec) { // it is the only proof
			m.status.Health = api.HealthHealthy
		}
	case KindHealth:
		if m.up {
			m.status.Health, m.status.Probe = api.HealthHealthy, nil
		}
	}
}

func (m *Tracker) failed(r api.ProbeResult) {
	grace, limit := m.spec.Health.Grace, cmp.Or(m.spec.Health.Retries, api.RetriesDefault)
	if p := m.probe(r.Kind); p != nil {
		grace, limit = p.Grace, max(1, p.FailureThreshold)
	}
	early := r.At.Before(m.started.Add(grace))
	spent := r.Failures >= limit
	if r.ByCommand() && m.starting(r.Kind) { // it is asked more often than its interval says, but gets all the time
		spent = r.At.Sub(m.failing[r.Kind]) >= time.Duration(limit)*m.interval(r.Kind)
	}
	switch r.Kind {
	case KindHealth:
		m.status.Probe = &r
		if early && m.status.Health == api.HealthUnknown || !m.up {
			m.failures[r.Kind] = 0 // failures during the start do not count
			return
		}
		if spent {
			m.status.Health = api.HealthUnhealthy
		}
	case KindLiveness, KindStartup:
		if early || r.Kind == KindLiveness && !m.up {
			m.failures[r.Kind] = 0
			return
		}
		if spent && r.Kind == KindLiveness {
			m.dead = cmp.Or(m.dead, &r)
		} else if spent {
			m.status.Probe = &r
			m.status.StopReason = stopReason(&r)
		}
	}
}

func (m *Tracker) probe(kind string) *api.Probe {
	switch kind {
	case KindLiveness:
		return m.spec.Liveness
	case KindStartup:
		return m.spec.Startup
	}
	return nil
}

// starting reports whether the process waits for the first success of a check.
func (m *Tracker) starting(kind string) bool {
	return kind == KindHealth && m.status.Health == api.HealthUnknown || kind == KindStartup && !m.up
}

// interval returns the interval of a check, as the service has it.
func (m *Tracker) interval(kind string) time.Duration {
	if p := m.probe(kind); p != nil {
		return max(p.Interval, time.Second)
	}
	return max(m.spec.Health.Interval, time.Second)
}

// Interval returns the time until the next probe of a kind. n is the number of its probes before the last one.
func (m *Tracker) Interval(kind string, n int) time.Duration {
	interval, last := m.interval(kind), m.last[kind]
	switch {
	case last.ByCommand() && (m.starting(kind) || kind == KindHealth && m.status.Health == api.HealthUnhealthy):
		pause := min(max(last.At.Sub(m.started)/5, commandPauseMin), commandPauseMax)
		return min(interval, max(pause, last.Took))
	case !m.starting(kind) || m.failures[kind] > 0:
		return interval
	}
	wait := math.Min(float64(eagerMax), float64(eager)*math.Pow(eagerGrowth, float64(n)))
	return min(interval, time.Duration(wait))
}

// Done reports whether a check need not run again: the command of a startup check ends with its success.
func (m *Tracker) Done(kind string) bool {
	return kind == KindStartup && m.up && m.spec.Startup.Command
}
