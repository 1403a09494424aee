package agent

import (
	"math"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/engines"
)

// This file has the part of Next that restarts a copy in place while no leader answers. A reported end is final,
// because the servers may have started a successor. So the end of a copy is held back until the leader has answered.

const (
	// aloneAfter is how long a failed copy waits for the leader. After a reboot it waits for reviveAfter, in which the
	// leader can refuse a machine that is a clone of another.
	aloneAfter  = 3 * time.Second
	reviveAfter = 8 * time.Second
	// The time between two restarts doubles from restartDelay, at most restartDoublings times: to 32 s. It begins anew
	// when a copy has lasted for steadyAfter.
	restartDelay     = time.Second
	restartDoublings = 5
	steadyAfter      = 2 * time.Minute
)

// restartable reports whether a process is of a kind that its node may ever restart: a wanted copy that has served.
func restartable(want *api.Assignment, l Local) bool {
	return want.Kind == api.KindService && want.Desired == api.DesiredRun && !want.Replicated && !want.Purge &&
		l.Status.State == api.StateRunning && !l.Status.Healthy.IsZero() && !l.Unwanted && !l.Evicted && !l.NoSecrets
}

// revivable reports whether a copy may come back after a reboot, during which the rack may have decided anything.
func revivable(want *api.Assignment) bool {
	return !needsConsent(want) && !slices.ContainsFunc(want.Spec.Volumes, func(v api.Volume) bool { return v.Kept() })
}

// needsConsent reports whether a restart needs a lease or an exemption. A database may have got standbys since it was
// assigned.
func needsConsent(want *api.Assignment) bool {
	return want.Exclusive || want.Kind == api.KindService && engines.Of(want.Spec.Resource).Standbys.Can()
}

// needsRestart reports whether a copy has failed, and would be restarted in place if no leader answers.
func needsRestart(want *api.Assignment, l Local, now time.Time) bool {
	switch {
	case !restartable(want, l), l.Rebooted && !revivable(want), needsConsent(want) && !l.Lease.covers(now):
		return false
	case l.Exit != nil:
		done := l.Exit.Code == 0 && l.TermAt.IsZero() && want.Spec.MayEnd()
		return !done
	}
	return l.StopReason != "" || l.outOfTries()
}

// restarting takes a failed copy to its restart. Its state stays StateRunning.
func restarting(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	alone := l.Unanswered.Add(aloneAfter)
	if l.Rebooted {
		alone = l.Unanswered.Add(reviveAfter)
	}
	if now.Before(alone) {
		return ActNone, l, alone
	}
	l.Status.Health = api.HealthUnhealthy
	if l.Task && l.Exit == nil {
		return signalling(want, l, now)
	}
	l.Status.Message = whyFailed(want, l) + "; no server answers, so its node restarts it"
	if at := l.RestartedAt.Add(restartDelay << min(l.Streak, restartDoublings)); now.Before(at) {
		return ActNone, l, at
	}
	return ActRestart, l, time.Time{}
}

func whyFailed(want *api.Assignment, l Local) string {
	switch {
	case l.Rebooted:
		return "its container was gone when the agent started"
	case l.Exit != nil:
		return exited(want, l).Status.Message
	}
	return l.Error
}

// parking stops a copy for a shutdown without ending it, so that the next agent finds it as after a power cut.
func parking(want *api.Assignment, l Local, now time.Time) (Action, Local, time.Time) {
	l.Status.Health = api.HealthUnhealthy
	if l.Task && l.Exit == nil {
		return signalling(want, l, now)
	}
	return ActPark, l, time.Time{}
}

// Restarted returns the state of a copy after ActRestart. Next then starts it as it starts a new one.
func Restarted(l Local, now time.Time) Local {
	if l.Status.State != api.StateRunning {
		return l // the leader has answered meanwhile, and the copy has ended
	}
	next := Local{
		Status: l.Status, Unwanted: l.Unwanted, Halting: l.Halting, Lease: l.Lease, Unanswered: l.Unanswered,
		Revived: l.Revived || l.Rebooted, Restarting: true, RestartedAt: now,
	}
	if l.Evicted {
		next.Evicted, next.StopCause, next.StopReason = true, l.StopCause, l.StopReason
	}
	if now.Sub(l.RestartedAt) < steadyAfter {
		next.Streak = l.Streak + 1
	}
	if l.Status.Restarts < math.MaxUint8 {
		next.Status.Restarts++
	}
	return next
}
