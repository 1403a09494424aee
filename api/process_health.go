package api

import "time"

// Process.Ready says that a copy passes its check now, and that the routers know it. That is what users see, and what
// proves a release. Overload clears it, so a decision to keep or measure a copy uses the facts in this file instead.

// ProbeLiveness is the ProbeResult.Kind of a liveness check.
const ProbeLiveness = "liveness"

// InService reports whether a copy has been ready, and is still running and wanted, whatever its checks say now.
func (p *Process) InService() bool {
	return p.Kind == KindService && p.Desired == DesiredRun && p.Observed.State == StateRunning &&
		!p.ReadyAt.IsZero() && !p.Stranded()
}

// FailsCheck reports whether a copy in service is failing a check.
func (p *Process) FailsCheck() bool {
	return p.Observed.Probe != nil && p.Observed.Health != HealthHealthy && p.InService()
}

// Busy reports whether a copy in service fails its check by timing out. It may be working at full capacity, or it may
// hang: a check cannot tell the difference. Databases are never busy, because their failover has its own rules.
func (p *Process) Busy(spec *ServiceSpec) bool {
	if !p.FailsCheck() || spec.Resource != "" {
		return false
	}
	probe, timeout := p.Observed.Probe, spec.Health.Timeout
	if probe.Kind == ProbeLiveness && spec.Liveness != nil {
		timeout = spec.Liveness.Timeout
	}
	// The timeout begins a moment before the measurement does.
	return probe.Status == 0 && probe.Took >= max(timeout, time.Second)*9/10
}

// FailsLiveness reports whether a process has reached the failure threshold of its liveness check, and not recovered.
func (p *Process) FailsLiveness() bool {
	o := &p.Observed
	return o.Probe != nil && o.Probe.Kind == ProbeLiveness && o.Health == HealthUnhealthy
}

// Failed reports whether a process has ended through its own fault: it ended while it was wanted, or it was stopped
// after failing its liveness check.
func (p *Process) Failed() bool {
	return !p.Live() && p.Observed.State != StateLost && (p.Desired == DesiredRun || p.FailsLiveness())
}
