package dispatch

import (
	"context"
	"maps"
	"sync"

	"slipway/api/pb"
	"slipway/server/panics"
)

// pendingReports has the reports of an agent that are not durable yet. A newer report about a process replaces an
// older one, so there are never many and the server can always receive more. The zero value is ready to use.
type pendingReports struct {
	mu       sync.Mutex
	working  bool         // a goroutine takes until nothing is left
	statuses *pb.Statuses // nil for none
	beat     []byte       // the newest heartbeat with content; nil for none
}

// add adds the reports of a message. It tells whether the caller must start a goroutine to store them.
func (p *pendingReports) add(m *pb.AgentMessage) (begin bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch news := m.GetStatuses(); {
	case news != nil && p.statuses != nil:
		merged := &pb.Statuses{Seq: max(p.statuses.Seq, news.Seq), Process: maps.Clone(p.statuses.Process)}
		if merged.Process == nil {
			merged.Process = map[string][]byte{}
		}
		maps.Copy(merged.Process, news.Process)
		p.statuses = merged
	case news != nil:
		p.statuses = news
	case len(m.GetHeartbeat()) > 0:
		p.beat = m.GetHeartbeat()
	default: // nothing has changed
		return false
	}
	begin, p.working = !p.working, true
	return begin
}

// take takes everything. If it returns nothing, the work is done.
func (p *pendingReports) take() (statuses *pb.Statuses, beat []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	statuses, beat = p.statuses, p.beat
	p.statuses, p.beat = nil, nil
	p.working = statuses != nil || beat != nil
	return statuses, beat
}

// receive receives the agent's messages, and does not wait until they are stored. It calls fail if a report could not
// be stored.
func (s *Server) receive(ctx context.Context, c *session, fail func(error)) error {
	for {
		m, err := c.stream.Recv()
		if err != nil {
			return err
		}
		s.heard(c.node)
		if pushed := m.GetUpcoming(); pushed != nil {
			s.relay(s.cfg.Store.View(), c.node, pushed)
		}
		if c.reports.add(m) {
			panics.Go(ctx, func() { s.storeReports(ctx, c, fail) })
		}
	}
}

// storeReports makes the pending reports durable, until none is left.
func (s *Server) storeReports(ctx context.Context, c *session, fail func(error)) {
	for {
		statuses, beat := c.reports.take()
		if statuses == nil && beat == nil {
			return
		}
		var err error
		if statuses != nil {
			err = s.statuses(ctx, c, statuses)
		}
		if err == nil && beat != nil {
			err = s.heartbeat(ctx, c, beat)
		}
		if err != nil { // working stays true: the session ends
			fail(err)
			return
		}
	}
}
