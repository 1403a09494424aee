package health

import (
	"context"
	"crypto/tls"
	"reflect"
	"sync"
	"time"

	"slipway/api"
)

// anyCertificate accepts any certificate, because the address belongs to the process, and nothing secret is sent.
func anyCertificate() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }

// Watch probes a process until ctx ends. It calls probed with the result of each probe, and report with each changed
// status. Calls of report never overlap.
func Watch(
	ctx context.Context, spec *api.ServiceSpec, addr string, started time.Time,
	probed func(api.ProbeResult), report func(Status),
) {
	m := NewTracker(spec, started)
	if !Checked(spec) {
		m.status.Health = api.HealthHealthy
		report(m.status)
	}
	var mu sync.Mutex // guards m and last
	last := m.status
	var wg sync.WaitGroup
	for _, c := range checks(spec, addr) {
		wg.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				r := c.run(ctx, time.Now)
				if ctx.Err() != nil {
					return
				}
				probed(r)
				mu.Lock()
				if v := m.Step(r); changed(v, last) && !tooSoon(v, time.Since(started)) {
					last = v
					report(v)
				}
				wait := m.Interval(c.kind, n)
				mu.Unlock()
				select {
				case <-ctx.Done():
				case <-time.After(wait):
				}
			}
		})
	}
	wg.Wait()
}

// reportAfter is the age below which a process is not reported as not responding yet.
const reportAfter = time.Second

// tooSoon reports whether a status only says that a process that has just started does not respond yet.
func tooSoon(v Status, age time.Duration) bool {
	return v.Health == api.HealthUnknown && v.StopReason == "" && age < reportAfter
}

// changed reports whether a status has new information. A repeated failure with the same message is not new.
func changed(a, b Status) bool {
	if a.Health != b.Health || a.StopReason != b.StopReason || (a.Probe == nil) != (b.Probe == nil) {
		return true
	}
	if a.Probe == nil {
		return false
	}
	x, y := *a.Probe, *b.Probe
	x.At, x.Took, x.Failures = y.At, y.Took, y.Failures
	return !reflect.DeepEqual(x, y)
}
