package helper

import (
	"context"
	"time"

	"slipway/api"
	"slipway/api/pb"
)

// dialMax is longer than an agent waits for a connection.
const dialMax = 10 * time.Second

// Dials reports whether a node can connect to an address. It is false only if the node says that it cannot.
func Dials(ctx context.Context, agents Agents, node api.NodeID, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialMax)
	defer cancel()
	stream, err := agents.OpenStream(ctx, node, &pb.Open{Kind: "dial", Path: addr, Stdin: true})
	if err != nil {
		return true
	}
	_ = stream.Send(&pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}}) // fails if the node has answered already
	f, err := stream.Recv()
	return err != nil || !api.HasReason(f.GetFailure().Err(), api.ReasonCannotConnect)
}
