package agent

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// A machine that shuts down waits for drainMax while its processes move, and for stopMax while requests to the others
// end. If no leader answers, it goes on after leaderMax.
const (
	drainMax  = 2 * time.Minute
	stopMax   = 45 * time.Second
	leaderMax = 15 * time.Second
	stepEvery = 500 * time.Millisecond
)

// ShutDown drains the node, because its machine shuts down, and stops what is left with its own signal and grace. That
// works without servers too: stateless copies then stay in the store, to come back after the reboot. Afterwards the
// agent has no session any more, and should end.
func (a *Agent) ShutDown(ctx context.Context) {
	if a.await(ctx, pb.ShutDownRequest_DRAIN, drainMax) {
		a.await(ctx, pb.ShutDownRequest_STOP, stopMax)
	} else {
		a.halting.Store(true)
	}
	a.closed.Store(true)
	a.assign(api.AssignmentSet{})
	for len(a.known()) > 0 && sleep(ctx, stepEvery/5) {
	}
	a.endSessions()
	a.await(ctx, pb.ShutDownRequest_GONE, 0)
}

// await repeats a step until it is over, or its time. It reports whether the leader has taken part.
func (a *Agent) await(ctx context.Context, step pb.ShutDownRequest_Step, most time.Duration) bool {
	began, said := a.now(), ""
	for answered := began; ; {
		asking, cancel := context.WithTimeout(ctx, leaderMax/3)
		reply, err := pb.NewAgentsClient(a.cfg.Server).ShutDown(asking, &pb.ShutDownRequest{Node: string(a.id), Step: step})
		code, late := api.CodeOf(pb.FromError(err)), asking.Err() != nil
		cancel()
		switch again := late || code == api.CodeUnavailable || code == api.CodeNotLeader; {
		case err != nil && (!again || a.now().Sub(answered) >= min(leaderMax, most)):
			a.log.Warn("the machine shuts down without the servers", "step", step.String(), "err", pb.FromError(err))
			return false
		case err != nil:
		case reply.Waits == "" || a.now().Sub(began) >= most:
			return true
		case reply.Waits != said:
			a.log.Info("the shutdown waits", "for", reply.Waits)
			fallthrough
		default:
			answered, said = a.now(), reply.Waits
		}
		if !sleep(ctx, stepEvery) {
			return false
		}
	}
}

// sleep reports whether a time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
