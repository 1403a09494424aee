package agent

import (
	"context"
	"io"
	"math"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/isolation"
)

// leaveAfter is how many times the servers must say that the node was removed before it stops its processes.
const leaveAfter = 3

// The back-off between two sessions grows to redialSmall. In a large rack it grows to redialPerNode for each node, so
// that the leader is not overrun, but never beyond redialMax.
const (
	redialSmall   = time.Second
	redialPerNode = 500 * time.Microsecond
	redialMax     = 5 * time.Second
)

// registerMax is how long a server may take to register the node.
const registerMax = 15 * time.Second

// worker keeps a session with a server. While no server is reachable, processes keep running and reports wait.
type worker struct {
	agent   *Agent
	conn    grpc.ClientConnInterface
	reports *reports
	// refused counts how often the servers have said that the node was removed.
	refused int
	tables  tableCopies
	routes  []byte // the last route table
	// policy and addresses are the parts of the last pb.Isolation.
	policy    isolation.Policy
	addresses tableCopies
	nodes     int    // in the rack, when the servers last said
	cluster   string // the ID of the rack, once the store has confirmed it
}

// run starts a new session whenever one ends, until ctx ends.
func (w *worker) run(ctx context.Context) {
	wait := 50 * time.Millisecond
	var streams streamScope
	defer streams.end()
	for ctx.Err() == nil {
		began := w.agent.now()
		err := w.session(ctx, streams.context(ctx))
		if ctx.Err() != nil {
			break
		}
		lasted := w.agent.now().Sub(began) > redialMax
		if lasted {
			wait = 50 * time.Millisecond
		}
		// The server ends a session when the certificate that began it expires. Backups and shells use the renewed one,
		// so they continue, unless the next session is refused too.
		if !lasted || api.CodeOf(err) != api.CodeDenied {
			streams.end()
		}
		w.agent.log.Warn("session ended", "err", err, "retry_in", wait.String())
		select {
		case <-ctx.Done():
		case <-time.After(wait - rand.N(wait/2)): // nodes that lost their sessions together do not return together
		}
		wait = min(2*wait, redialLimit(w.nodes, err))
	}
}

// redialLimit returns the longest back-off after a session has ended with err.
func redialLimit(nodes int, err error) time.Duration {
	if code := api.CodeOf(err); code == api.CodeDenied || code == api.CodeInvalid {
		return redialMax // the network is not the cause
	}
	return min(max(redialSmall, time.Duration(nodes)*redialPerNode), redialMax)
}

// register registers the node, and checks the server's reply.
func (w *worker) register(ctx context.Context, agents pb.AgentsClient, node api.Node) (*pb.RegisterReply, error) {
	ctx, cancel := context.WithTimeout(ctx, registerMax)
	defer cancel()
	var header metadata.MD
	reply, err := agents.Register(ctx,
		&pb.RegisterRequest{Node: pb.Marshal(node), Revived: w.agent.revivedCopies(cancel)}, grpc.Header(&header))
	if pb.IsRemoved(err) {
		w.leave()
	}
	if pb.IsRemoved(err) || api.CodeOf(pb.FromError(err)) == api.CodeConflict {
		w.reports.answer(math.MaxUint64) // a machine that the leader refuses must not restart anything
	}
	if err != nil {
		return nil, pb.FromError(err)
	}
	if err := checkServer(ctx, agents, header); err != nil {
		return nil, err
	}
	if w.cluster == "" || w.cluster != reply.ClusterId { // later sessions must not depend on the disk
		if err := w.agent.admitted(reply); err != nil {
			return nil, err
		}
		w.cluster = reply.ClusterId
	}
	return reply, nil
}

// session registers the node, attaches, and sends and receives until one of them fails. The streams that the server
// asks for end with the context streams.
func (w *worker) session(ctx, streams context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	agents := pb.NewAgentsClient(w.conn)
	node := w.agent.node()
	reply, err := w.register(ctx, agents, node)
	if err != nil {
		return err
	}
	keepNewest(w.agent.leases.urgent, struct{}{})
	stream, err := agents.Attach(ctx)
	if err != nil {
		return pb.FromError(err)
	}
	if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Node{Node: string(node.ID)}, Changes: true,
		Peers: w.tables.peersDigest, Names: w.tables.namesDigest, RouteChanges: true,
		Isolation: w.agent.cfg.Isolation != nil}); err != nil {
		return pb.FromError(err)
	}
	w.agent.log.Info("attached", "node", node.ID)
	w.agent.metrics.sessions.Inc()
	w.agent.metrics.attached.Set(1)
	defer w.agent.metrics.attached.Set(0)
	sent := make(chan error, 1)
	go func() {
		defer cancel()
		sent <- w.send(ctx, stream, time.Duration(reply.HeartbeatMs)*time.Millisecond)
	}()
	err = w.receive(ctx, streams, stream, agents)
	cancel()
	<-sent
	if err == io.EOF {
		return api.Errorf(api.CodeUnavailable, "server ended the session")
	}
	return pb.FromError(err)
}

// leave ends the node's work for a rack that it was removed from: other nodes have replaced it. The router drops its
// routes first. The processes end when the servers have repeated the removal leaveAfter times and the router has
// drained.
func (w *worker) leave() {
	w.refused++
	a := w.agent
	a.mu.Lock()
	version := a.appliedVersion
	a.mu.Unlock()
	keepNewest(a.tables, pb.Marshal(api.RouteTable{Version: version}))
	if w.refused >= leaveAfter && a.routerDrained() {
		a.assign(api.AssignmentSet{})
	}
}

// send sends status reports when there are any, and heartbeats in between.
func (w *worker) send(ctx context.Context, stream pb.Agents_AttachClient, every time.Duration) error {
	tick := time.NewTicker(max(every, 100*time.Millisecond))
	defer tick.Stop()
	w.reports.rewind()
	if err := w.beat(stream); err != nil {
		return err
	}
	defer w.agent.inventory.Store(nil) // the next session must not begin with an outdated one
	inventories := make(chan *api.Inventory, 1)
	go w.agent.takeInventory(ctx, inventories)
	for {
		if seq, batch := w.reports.take(); len(batch) > 0 {
			docs := make(map[string][]byte, len(batch))
			for id, status := range batch {
				docs[string(id)] = pb.Marshal(status)
			}
			m := &pb.AgentMessage{Kind: &pb.AgentMessage_Statuses{Statuses: &pb.Statuses{Seq: seq, Process: docs}}}
			if err := stream.Send(m); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-w.reports.wake:
		case <-w.agent.moved:
			if err := w.beat(stream); err != nil {
				return err
			}
		case w.agent.cfg.Node.Ending = <-w.agent.cfg.Ending:
			return nil // the next session registers it
		case loads := <-w.agent.meter.loads:
			beat := w.agent.heartbeat()
			beat.Loads = &loads
			if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{Heartbeat: pb.Marshal(beat)}}); err != nil {
				return err
			}
		case inventory := <-inventories:
			w.agent.inventory.Store(inventory)
			if err := w.beat(stream); err != nil {
				return err
			}
		case m := <-w.agent.announced:
			if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Upcoming{Upcoming: m}}); err != nil {
				return err
			}
		case <-tick.C: // nothing new, but the node is alive
			if err := stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{}}); err != nil {
				return err
			}
		}
	}
}

// beat sends a heartbeat with the status of the node's router.
func (w *worker) beat(stream pb.Agents_AttachClient) error {
	return stream.Send(&pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{Heartbeat: pb.Marshal(w.agent.heartbeat())}})
}

// receive dispatches the messages of the server.
func (w *worker) receive(ctx, streams context.Context, stream pb.Agents_AttachClient, agents pb.AgentsClient) error {
	defer w.agent.sessionTable.Store(nil)
	heard := &w.tables
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		switch k := m.Kind.(type) {
		case *pb.ServerMessage_Assignments:
			set, unread := heard.Assignments(k.Assignments)
			if unread != nil {
				w.agent.log.Error("assignments not understood, see whether this agent is as new as the servers", "err", unread)
			}
			w.agent.assign(set)
		case *pb.ServerMessage_Routes:
			if err := w.takeRoutes(k.Routes); err != nil {
				return err
			}
		case *pb.ServerMessage_Names:
			names, err := heard.Names(k.Names)
			if err != nil {
				return err
			}
			keepNewest(w.agent.names, names)
			keepNewest(w.agent.leases.stale, struct{}{})
		case *pb.ServerMessage_Peers:
			peers, err := heard.Peers(k.Peers)
			if err != nil {
				return err
			}
			w.nodes = len(peers)
			w.agent.takePeers(peers)
		case *pb.ServerMessage_Isolation:
			if err := w.isolate(ctx, k.Isolation); err != nil {
				return err
			}
		case *pb.ServerMessage_Servers:
			if w.agent.cfg.Servers != nil {
				w.agent.cfg.Servers(k.Servers)
			}
		case *pb.ServerMessage_Drains:
			if w.agent.cfg.Drains != nil {
				w.agent.cfg.Drains(k.Drains)
			}
		case *pb.ServerMessage_Upcoming:
			w.agent.expectUpcoming(k.Upcoming)
		case *pb.ServerMessage_Acknowledged:
			w.reports.acknowledge(k.Acknowledged)
		case *pb.ServerMessage_Open:
			w.agent.open(streams, agents, k.Open)
		}
	}
}

// node returns the description of the node for its registration.
func (a *Agent) node() api.Node {
	n := a.cfg.Node
	n.Router = a.cfg.Ingress != nil
	return n
}

// admitted checks that the server belongs to the rack of this node.
func (a *Agent) admitted(r *pb.RegisterReply) error {
	known, err := a.store.cluster(r.ClusterId)
	if err != nil {
		return err
	}
	if known != r.ClusterId {
		return api.Errorf(api.CodeDenied,
			"the server belongs to rack %q (%s), this node to %s; remove %s to join another rack", r.Rack,
			r.ClusterId, known, a.cfg.Dir)
	}
	return nil
}
