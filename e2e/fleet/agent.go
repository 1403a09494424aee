package fleet

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	_ "slipway/cmd/slipwayd/buffers" // as in a real agent
)

// agent is one node. It has the session of a real agent, but its processes are simulated.
type agent struct {
	fleet *Fleet
	id    api.NodeID
	conn  *client.Conn
	dead  atomic.Bool // the machine has no power

	attached atomic.Bool

	peers, names uint64 // digests of the last messages; the content is not kept

	mu      sync.Mutex
	lines   []*line // all that it has dialed
	subnet  string
	has     map[api.ProcessID]held // assigned processes
	pending map[string][]byte      // reports to send, by process
	wake    chan struct{}          // capacity 1
	// sent are the reports that are not acknowledged yet, by sequence number of the message.
	sent map[uint64]map[string][]byte
	born int // processes that have got an address
	seq  uint64
}

// held is what a node knows about an assigned process.
type held struct {
	desired api.Desired
	kind    api.Kind
}

// run attaches, and retries when a session fails, until the fleet ends.
func (a *agent) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := a.session(ctx)
		if a.dead.Load() || ctx.Err() != nil {
			break
		}
		a.fleet.broken.Add(1)
		a.fleet.lastError.Store(fmt.Errorf("node %s: %w", a.id, err))
		select {
		case <-ctx.Done():
		case <-time.After(retry):
		}
	}
	<-ctx.Done()
	a.conn.Close()
}

// node returns what the agent reports about its machine.
func (a *agent) node() api.Node {
	return api.Node{
		ID: a.id, Name: string(a.id), Addr: "127.0.0.1", BootID: "one", Version: "fleet", Capacity: a.fleet.cfg.Capacity,
		Attributes: map[string]string{"arch": "amd64", "kernel": "6.1.0", "os": "linux",
			api.AttributeLevel: api.CurrentLevel.String()},
	}
}

// session registers and attaches, and then sends and receives until one of them fails.
func (a *agent) session(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	agents := pb.NewAgentsClient(a.conn)
	reply, err := a.register(ctx, agents)
	if err != nil {
		return err
	}
	stream, err := agents.Attach(ctx)
	if err != nil {
		return pb.FromError(err)
	}
	if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Node{Node: string(a.id)}, Changes: true, Peers: a.peers,
		Names: a.names}); err != nil {
		return pb.FromError(err)
	}
	a.attached.Store(true)
	defer a.attached.Store(false)
	sent := make(chan error, 1)
	go func() {
		defer cancel()
		sent <- a.send(ctx, stream, time.Duration(reply.HeartbeatMs)*time.Millisecond)
	}()
	err = a.receive(stream)
	cancel()
	<-sent
	return pb.FromError(err)
}

// register connects and registers the node. Only a few nodes do this at the same time.
func (a *agent) register(ctx context.Context, agents pb.AgentsClient) (*pb.RegisterReply, error) {
	select {
	case a.fleet.connecting <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-a.fleet.connecting }()
	reply, err := agents.Register(ctx, &pb.RegisterRequest{Node: pb.Marshal(a.node())})
	if err != nil {
		return nil, pb.FromError(err)
	}
	a.mu.Lock()
	a.subnet = reply.Subnet
	a.mu.Unlock()
	return reply, nil
}

// send sends status reports, and a heartbeat at each interval.
func (a *agent) send(
	ctx context.Context, stream grpc.BidiStreamingClient[pb.AgentMessage, pb.ServerMessage], every time.Duration,
) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	a.rewind()
	beat := &pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{}}
	for {
		if m := a.take(); m != nil {
			if err := stream.Send(m); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-a.wake:
		case due := <-tick.C:
			if err := stream.Send(beat); err != nil {
				return err
			}
			a.fleet.late(time.Since(due))
		}
	}
}

// take returns a message with all pending reports, or nil if there are none.
func (a *agent) take() *pb.AgentMessage {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.pending) == 0 {
		return nil
	}
	a.seq++
	m := &pb.Statuses{Seq: a.seq, Process: a.pending}
	a.sent[a.seq], a.pending = a.pending, map[string][]byte{}
	return &pb.AgentMessage{Kind: &pb.AgentMessage_Statuses{Statuses: m}}
}

// acknowledged removes the reports of a message, and of those before it. The server has stored them durably.
func (a *agent) acknowledged(seq uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for n, statuses := range a.sent {
		if n <= seq {
			a.fleet.reported.Add(int64(len(statuses)))
			delete(a.sent, n)
		}
	}
}

// rewind makes reports pending again if they were sent but not acknowledged.
func (a *agent) rewind() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for n, statuses := range a.sent {
		for id, s := range statuses {
			if _, newer := a.pending[id]; !newer {
				a.pending[id] = s
			}
		}
		delete(a.sent, n)
	}
}

// receive handles the messages from the server.
func (a *agent) receive(stream grpc.BidiStreamingClient[pb.AgentMessage, pb.ServerMessage]) error {
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if a.dead.Load() {
			continue
		}
		switch k := m.Kind.(type) {
		case *pb.ServerMessage_Assignments:
			if err := a.assign(k.Assignments); err != nil {
				return err
			}
		case *pb.ServerMessage_Acknowledged:
			a.acknowledged(k.Acknowledged)
		case *pb.ServerMessage_Peers:
			a.peers = k.Peers.Digest
		case *pb.ServerMessage_Names:
			a.names = k.Names.Digest
			if see := a.fleet.cfg.Names; see != nil {
				see(a.id, k.Names)
			}
		}
	}
}

// assign handles the full set of assignments, or changes to it.
func (a *agent) assign(set *pb.AssignmentSet) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.has
	if !set.Change {
		a.has = make(map[api.ProcessID]held, len(set.Assignment))
	}
	for _, id := range set.Gone {
		delete(a.has, api.ProcessID(id))
	}
	fresh, healthy := int64(0), sync.OnceValue(func() []byte { return running("") })
	for _, doc := range set.Assignment {
		p, err := readAssignment(doc)
		if err != nil {
			return err
		}
		was, known := before[p.Process]
		a.has[p.Process] = held{p.Desired, p.Kind}
		if known && was.desired == p.Desired {
			continue
		}
		if see := a.fleet.cfg.Timed; see != nil && !known && p.Kind == api.KindTimer {
			see(p.App)
		}
		if !known && p.Kind == api.KindService {
			fresh++
			if see := a.fleet.cfg.Assigned; see != nil {
				see(a.id, p.App, p.Service, p.Slot)
			}
		}
		if status := a.becomes(&p, known, healthy); status != nil {
			a.pending[string(p.Process)] = status
		}
	}
	a.fleet.delivered.Add(fresh)
	if len(a.pending) > 0 {
		select {
		case a.wake <- struct{}{}:
		default:
		}
	}
	return nil
}

// becomes returns the status that a simulated process has at once, or nil if it has not changed. healthy returns that
// of a copy without an address.
func (a *agent) becomes(p *assignment, known bool, healthy func() []byte) []byte {
	switch {
	case p.Kind == api.KindBuild:
		images := map[api.ServiceName]api.Image{}
		if p.Build != nil {
			for _, service := range p.Build.Services {
				images[service.Name] = api.Image{Repository: string(p.App), Digest: nothing()}
			}
		}
		return exited(images)
	case p.Desired == api.DesiredStop, p.Kind == api.KindTimer, p.Kind == api.KindTask:
		return exited(nil)
	case known:
		return nil
	case a.fleet.cfg.Addresses:
		a.born++
		return running(address(a.subnet, a.born))
	}
	return healthy()
}

func running(addr string) []byte {
	now := time.Now()
	return pb.Marshal(api.ProcessStatus{
		State: api.StateRunning, Health: api.HealthHealthy, Addr: addr, Started: now, Healthy: now,
	})
}

func exited(images map[api.ServiceName]api.Image) []byte {
	now := time.Now()
	return pb.Marshal(api.ProcessStatus{State: api.StateExited, Started: now, Finished: now, Images: images})
}
