package agent

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
	"slipway/internal/lease"
	"slipway/runtime"
)

// served returns a copy that has been healthy.
func served() Local {
	return Local{Image: true, Container: true, Task: true,
		Status: api.ProcessStatus{State: api.StateRunning, Health: api.HealthHealthy, Healthy: time.Unix(1, 0)}}
}

func TestWhatANodeRestartsAlone(t *testing.T) {
	now := time.Unix(1000, 0)
	volumes := []api.Volume{{Name: "data", Path: "/data"}}
	type A = *api.Assignment
	for name, c := range map[string]struct {
		change        func(A, *Local)
		crash, reboot bool
	}{
		"stateless":          {func(A, *Local) {}, true, true},
		"the leader answers": {func(_ A, l *Local) { l.Unanswered = time.Time{} }, false, false},
		"never healthy":      {func(_ A, l *Local) { l.Status.Healthy = time.Time{} }, false, false},
		"end reported":       {func(_ A, l *Local) { l.Status.State = api.StateExited }, false, false},
		"without secrets":    {func(_ A, l *Local) { l.NoSecrets = true }, false, false},
		"unwanted":           {func(_ A, l *Local) { l.Unwanted = true }, false, false},
		"filled the disk":    {func(_ A, l *Local) { l.Evicted = true }, false, false},
		"draining":           {func(a A, _ *Local) { a.Desired = api.DesiredDrain }, false, false},
		"done":               {func(a A, l *Local) { a.Spec.Docker, l.Exit.Code = api.RestartNo, 0 }, false, false},
		"task":               {func(a A, _ *Local) { a.Kind = api.KindTask }, false, false},
		"timer":              {func(a A, _ *Local) { a.Kind = api.KindTimer }, false, false},
		"one-off":            {func(a A, _ *Local) { a.Kind = api.KindRun }, false, false},
		"volume":             {func(a A, _ *Local) { a.Spec.Volumes, a.Spec.Singleton = volumes, true }, true, false},
		"plain Postgres":     {func(a A, l *Local) { a.Spec.Resource, l.Lease.Exempt = "postgres", true }, true, false},
		"unknown Postgres":   {func(a A, _ *Local) { a.Spec.Resource = "postgres" }, false, false},
		"with standbys":      {func(a A, l *Local) { a.Replicated, l.Lease.Exempt = true, true }, false, false},
		"leased":             {func(a A, l *Local) { a.Exclusive, l.Lease.Until = true, now.Add(1) }, true, false},
		"lease over":         {func(a A, l *Local) { a.Exclusive, l.Lease.Until = true, now }, false, false},
		"lease: false":       {func(a A, _ *Local) { a.Spec.Singleton, a.Spec.NoLease = true, true }, true, true},
	} {
		for rebooted, want := range map[bool]bool{false: c.crash, true: c.reboot} {
			a, l := web(), served()
			l.Unanswered = now.Add(-reviveAfter)
			l.Exit, l.Rebooted = &Exit{Code: 1, At: l.Unanswered}, rebooted
			c.change(a, &l)
			act, next, _ := Next(a, l, now)
			if (act == ActRestart) != want || next.Status.State.Ended() == want || next.Status.Health == api.HealthHealthy && want {
				t.Errorf("%s, rebooted %v: %s, %+v", name, rebooted, act, next.Status)
			}
		}
	}
}

func TestRestartsBackOff(t *testing.T) {
	now, l := time.Unix(1000, 0), served()
	l.Unanswered = now
	var waits []int
	for i := range 9 {
		if i == 7 {
			now = now.Add(steadyAfter)
		}
		l.Exit = &Exit{Code: 1, At: now}
		if act, _, wake := Next(web(), l, now); act != ActRestart {
			now = wake
		}
		waits = append(waits, int(now.Sub(l.Exit.At).Seconds()))
		l = Restarted(l, now)
	}
	if want := []int{3, 1, 2, 4, 8, 16, 32, 0, 1}; !slices.Equal(waits, want) || l.Status.Restarts != 9 {
		t.Errorf("%d restarts after %v seconds, want %v", l.Status.Restarts, waits, want)
	}
}

// TestAnInterruptedRestartIsDecidedAnew: a reboot in the middle of a restart must not bring a database back.
func TestAnInterruptedRestartIsDecidedAnew(t *testing.T) {
	now, a := time.Unix(1000, 0), web()
	a.Spec.Volumes = []api.Volume{{Name: "data", Path: "/data"}}
	l := adopted(record{Assignment: *a, Local: Restarted(served(), now)}, map[api.ProcessID]runtime.Container{}, now)
	l.NoSecrets, l.Unanswered = false, now
	if act, next, _ := Next(a, l, now.Add(time.Minute)); !next.Status.State.Ended() {
		t.Errorf("%s, %+v", act, next.Status)
	}
}

func TestNextFollowsTheLease(t *testing.T) {
	end, a, l := time.Unix(1000, 0), web(), served()
	a.Exclusive, a.Spec.Grace = true, time.Hour
	for _, late := range []Lease{{Awaited: true}, {Until: end}} {
		if act, _, _ := Next(a, Local{Image: true, Container: true, Lease: late}, end); act != ActNone {
			t.Errorf("a new process with %+v: %s", late, act)
		}
	}
	l.Lease.Until = end
	if act, _, wake := Next(a, l, end.Add(-time.Second)); act != ActNone || !wake.Equal(end) {
		t.Errorf("before the end: %s, wakes at %s", act, wake)
	}
	if act, _, _ := Next(a, l, end); act != ActTerm {
		t.Errorf("at the end: %s", act)
	}
	l.TermAt = end.Add(time.Second)
	if act, _, _ := Next(a, l, end.Add(lease.Grace)); act != ActKill {
		t.Errorf("after the grace: %s", act)
	}
	l.TermAt = time.Time{} // no agent was running
	for after, fault := range map[time.Duration]bool{-time.Second: false, time.Second: true} {
		l.Exit = &Exit{At: end.Add(after)}
		_, next, _ := Next(a, l, end.Add(time.Hour))
		if s := next.Status; s.NodeFault != fault || (s.Message == leaseExpired) != fault {
			t.Errorf("an exit %s after the end: %+v", after, s)
		}
	}
}
