// Package helper lets the leader work inside processes: it runs scripts there, and connects to their databases. Both go
// over streams that the agents open, so the servers need no route to a process.
package helper

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
)

// Stream is an open stream to an agent.
type Stream = interface {
	Send(f *pb.Frame) error
	Recv() (*pb.Frame, error)
}

// Agents opens streams to the agents of nodes. A stream ends with its context.
type Agents interface {
	OpenStream(ctx context.Context, node api.NodeID, open *pb.Open) (Stream, error)
}
