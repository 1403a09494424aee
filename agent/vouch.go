package agent

import (
	"context"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

const (
	// witnessesMax is how many nodes report on a silent one, so that the leader's work does not grow with the rack.
	witnessesMax = 24
	// A node checks every vouchSoon while the leader waits for its word, which is for vouchUrgent after the list of peers
	// has changed. Later it checks every vouchEvery.
	vouchSoon, vouchUrgent, vouchEvery = 100 * time.Millisecond, 5 * time.Second, time.Second
)

// witnessed returns the silent peers that a node reports on. The peers are sorted by node and form a ring, in which the
// witnesses of a silent node are the next ones that are not silent.
func witnessed(self api.NodeID, peers []*pb.Peer) (silent []api.NodeID) {
	own := max(0, slices.IndexFunc(peers, func(p *pb.Peer) bool { return p.Node >= string(self) }))
	closer := 0
	for back := 1; back <= len(peers) && closer < witnessesMax; back++ {
		switch p := peers[(own-back+len(peers))%len(peers)]; {
		case p.Node == string(self):
		case p.Silent:
			silent = append(silent, api.NodeID(p.Node))
		default:
			closer++
		}
	}
	slices.Sort(silent)
	return silent
}

// vouch tells the leader which of the nodes that it does not hear still answer this one, until ctx ends.
func (a *Agent) vouch(ctx context.Context) {
	var silent []api.NodeID
	var again <-chan time.Time
	var told time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case silent = <-a.silent:
			told = time.Now()
		case <-again:
		}
		a.setReaches(slices.DeleteFunc(slices.Clone(silent), func(id api.NodeID) bool { return !a.cfg.Reaches(id) }))
		switch {
		case len(silent) == 0:
			again = nil
		case time.Since(told) < vouchUrgent:
			again = time.After(vouchSoon)
		default:
			again = time.After(vouchEvery)
		}
	}
}

// setReaches records the silent nodes that answer, and sends a heartbeat if they have changed.
func (a *Agent) setReaches(nodes []api.NodeID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Equal(nodes, a.reaches) {
		a.reaches = nodes
		keepNewest(a.moved, struct{}{})
	}
}
