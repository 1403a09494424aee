package agent

import (
	"time"

	"slipway/api"
)

// A copy that fails its liveness check keeps running until the leader stops it, see server/steps/stops. Nodes cannot
// agree on turns without a leader, so then the slot decides: one turn in each round belongs to it.
const (
	turnLength    = time.Minute
	turnsPerRound = 5
)

// turn is the wait of a copy that has failed its liveness check. The zero value means that the check passes.
type turn struct {
	reason string    // becomes Local.StopReason
	at     time.Time // when the node next asks whether there is a leader
}

// withHealth takes a result of the probes. It returns the new wait, and the result to record in its place.
func (t turn) withHealth(want *api.Assignment, l Local, found HealthStatus, now time.Time) (turn, HealthStatus) {
	failed := found.StopReason != "" && found.Probe != nil && found.Probe.Kind == api.ProbeLiveness
	switch {
	case !failed:
		return turn{}, found
	case t.reason == "" && want.Desired != api.DesiredRun:
		found.Probe = nil // it was leaving anyway, so this must not count as a crash
		return t, found
	case !want.TakesTurns || l.Status.Healthy.IsZero():
		return turn{}, found
	case t.reason == "":
		before := max(0, want.Slot-1) % turnsPerRound
		t = turn{reason: found.StopReason, at: now.Add(time.Duration(before) * turnLength)}
	}
	found.Health = api.HealthUnhealthy
	found.StopReason = ""
	return t, found
}

// next says whether the copy must stop now, whether to ask for the leader, or when to decide again.
func (t turn) next(want *api.Assignment, l Local, now time.Time) (stop, ask bool, wake time.Time) {
	switch alone := l.Unanswered.Add(aloneAfter); {
	case t.reason == "" || l.StopReason != "" || l.Exit != nil:
		return false, false, time.Time{}
	case want.Desired >= api.DesiredStop:
		return true, false, time.Time{}
	case now.Before(t.at):
		return false, false, t.at
	case l.Unanswered.IsZero():
		return false, true, now.Add(aloneAfter)
	case now.Before(alone):
		return false, false, alone
	}
	return true, false, time.Time{}
}

// answered puts the next question off by a round, because the leader is there to decide.
func (t turn) answered(now time.Time) turn {
	if t.reason != "" && !now.Before(t.at) {
		t.at = t.at.Add(turnsPerRound * turnLength)
	}
	return t
}

// awaitTurn acts on turn.next, and returns when to call it again; zero for never.
func (f *loopState) awaitTurn() time.Time {
	stop, ask, wake := f.turn.next(f.want, f.local, f.now())
	if stop {
		f.local.stopFor(api.StopLiveness, f.turn.reason)
	}
	if ask {
		f.askLeader()
	}
	return wake
}
