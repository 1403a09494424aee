package agent

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"slipway/api"
	"slipway/api/pb"
)

// StandInMax is how long a node keeps its processes while its agent restarts.
const StandInMax = 3 * time.Minute

// standInEvery is the time between two heartbeats of a stand-in, and between two of its sessions.
const standInEvery = time.Second

// leaderConn is a connection to the servers that can be told who leads.
type leaderConn interface {
	grpc.ClientConnInterface
	Follow(addr string) error
}

// StandIn keeps the session of a node whose agent was stopped in order, for at most StandInMax. So the servers do not
// replace its processes, which run on, and still notice at once if the machine fails. It never registers the node, and
// so cannot bring back one that was given up. The node stays ready, so its lease guard can renew the leases.
func StandIn(ctx context.Context, server leaderConn, node api.NodeID) {
	ctx, cancel := context.WithTimeout(ctx, StandInMax)
	defer cancel()
	for sleep(ctx, standInEvery) {
		var trailer metadata.MD
		err := standIn(ctx, pb.NewAgentsClient(server), node, &trailer)
		if leader := trailer.Get(pb.LeaderKey); len(leader) > 0 {
			_ = server.Follow(leader[0]) // otherwise the next session asks again
		} else if api.CodeOf(pb.FromError(err)) == api.CodeConflict {
			return
		}
	}
}

// standIn holds one session. It ignores what the server says, but refuses streams, so that nobody waits for them.
func standIn(ctx context.Context, agents pb.AgentsClient, node api.NodeID, trailer *metadata.MD) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := agents.Attach(ctx, grpc.Trailer(trailer))
	if err != nil {
		return err
	}
	go func() {
		first := &pb.AgentMessage{Kind: &pb.AgentMessage_Node{Node: string(node)}, Changes: true, RouteChanges: true}
		for m := first; stream.Send(m) == nil && sleep(ctx, standInEvery); { // Recv has the error
			m = &pb.AgentMessage{Kind: &pb.AgentMessage_Heartbeat{}}
		}
	}()
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if open := m.GetOpen(); open != nil {
			go refuse(ctx, agents, open)
		}
	}
}

func refuse(ctx context.Context, agents pb.AgentsClient, open *pb.Open) {
	why := pb.FailureOf(api.Errorf(api.CodeUnavailable, "the agent of the node restarts; try again in a moment"))
	stream, err := agents.Tunnel(ctx)
	if err == nil && stream.Send(&pb.Frame{Kind: &pb.Frame_Open{Open: open}}) == nil {
		_ = stream.Send(&pb.Frame{Kind: &pb.Frame_Failure{Failure: why}}) // otherwise the caller's time runs out
		_ = stream.CloseSend()
	}
}
