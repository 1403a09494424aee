package rotation

import (
	"iter"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

// MachinesBehind returns the machines that have not done what this stage of replacing the rack CA requires,
// servers first. In the first stage, all machines must trust the new CA. In the second, all must have a
// certificate signed by it. There are none if no CA is being replaced.
func MachinesBehind(v *state.View) (out []api.Laggard) {
	comes, _, ok := v.Replacing()
	if !ok {
		return nil
	}
	for m := range machines(v) {
		if m.Why = whyBehind(v, m, comes); m.Why != "" {
			m.Waited = !slices.Contains(comes.Left, m.Machine)
			out = append(out, m)
		}
	}
	return out
}

// machines returns the servers and nodes on record. Why says if a node is down.
func machines(v *state.View) iter.Seq[api.Laggard] {
	return func(yield func(api.Laggard) bool) {
		for s := range v.Servers() {
			if !yield(api.Laggard{Machine: "server/" + s.ID, Name: s.Called()}) {
				return
			}
		}
		for n := range v.Nodes() {
			m := api.Laggard{Machine: "node/" + string(n.ID), Name: n.Name}
			if n.Status != api.NodeReady {
				m.Why = "; it is " + string(n.Status)
			}
			if !yield(m) {
				return
			}
		}
	}
}

// whyBehind says what a machine has not done yet; "" if nothing.
func whyBehind(v *state.View, m api.Laggard, comes *state.Authority) string {
	h, told := v.Holding(m.Machine)
	switch {
	case !told:
		return "has not reported yet which CAs it trusts" + m.Why
	case !slices.Contains(h.Trusts, comes.Fingerprint):
		return "does not trust the new CA yet" + m.Why
	case comes.Active && h.Issuer != comes.Fingerprint:
		return "has a certificate from the old CA" + m.Why
	}
	return ""
}
