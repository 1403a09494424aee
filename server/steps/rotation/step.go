package rotation

import (
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Overlap is how long the old CA stays trusted after the last machine has a certificate of the new one, unless
// the rack is configured otherwise. In this time, requests on old connections can finish. Such a connection is
// replaced when it is used next.
const Overlap = time.Minute

// Step starts the next stage of a replacement when all machines that it waits for have followed.
func Step(v *state.View, _ state.Changes, in steps.Input) (cmds []state.Command, wake time.Time) {
	comes, goes, ok := v.Replacing()
	if !ok {
		return nil, time.Time{}
	}
	behind := MachinesBehind(v)
	if slices.ContainsFunc(behind, func(l api.Laggard) bool { return l.Waited }) {
		return nil, time.Time{}
	}
	if !comes.Active {
		return []state.Command{state.SwitchAuthority{Fingerprint: comes.Fingerprint}}, time.Time{}
	}
	settle := in.AuthorityOverlap
	if settle == 0 {
		settle = Overlap
	}
	if until := in.Since(reportTimes(v, comes)...).Add(settle); in.Now.Before(until) {
		return nil, until
	}
	remove := state.RemoveAuthority{Fingerprint: goes.Fingerprint}
	for _, l := range behind {
		remove.Left = append(remove.Left, l.String())
	}
	return []state.Command{remove}, time.Time{}
}

// reportTimes returns when the CA began to sign, and when each machine last reported which certificates it has.
func reportTimes(v *state.View, comes *state.Authority) []time.Time {
	at := []time.Time{comes.Since}
	for s := range v.Servers() {
		if h, ok := v.Holding("server/" + s.ID); ok {
			at = append(at, h.At)
		}
	}
	for n := range v.Nodes() {
		if h, ok := v.Holding("node/" + string(n.ID)); ok {
			at = append(at, h.At)
		}
	}
	return at
}
