package volumes

import (
	"context"
	"fmt"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// superseded is a generation that is kept on one node, while the generation in use is on another.
type superseded struct {
	node api.NodeID
	job  filetree.Request
}

// markSuperseded tells nodes which of their generations were replaced on another node, until ctx ends. If the servers
// are then restored to an earlier state, the node refuses to start the service on the old data.
func (r *runner) markSuperseded(ctx context.Context) {
	term.Each(ctx, r.Store, term.Work[string, superseded]{
		Wanted: supersededGenerations, Rest: time.Second, Do: r.supersede,
		Failed: "old data of a volume not marked on its node", Log: r.Log,
	})
}

// supersededGenerations leaves out databases with standbys, whose copies find the newest one among themselves.
func supersededGenerations(v *state.View) map[string]superseded {
	all := map[string]superseded{}
	if v.Format() < state.FormatV07 { // agents may not know the job yet
		return all
	}
	for record := range v.AllVolumes() {
		now := record.Current
		for _, g := range record.Older {
			n, known := v.Node(g.Node)
			if !known || n.Status != api.NodeReady || g.Unfinished || now.Node == "" || now.Node == g.Node ||
				len(record.Standbys) > 0 {
				continue
			}
			all[fmt.Sprint(record.ID, g.Number, now.Rank().UnixNano())] = superseded{g.Node, filetree.Request{
				Job: filetree.Supersede, Directory: directoryOf(record, g), Volumes: g.Used,
				Successor: api.Successor{Node: now.NodeName, Directory: directoryOf(record, now), Since: now.Rank()},
			}}
		}
	}
	return all
}

// supersede marks one generation. It then waits until that is no longer wanted, so that it is not called again.
func (r *runner) supersede(ctx context.Context, old superseded) error {
	conn, end, err := r.connect(ctx, old.node, old.job)
	if err != nil {
		return err
	}
	_, err = conn.Hear()
	end()
	if err == nil {
		<-ctx.Done()
	}
	return err
}
