package control

import (
	"slipway/api"
	"slipway/api/pb"
)

// sendLines sends lines to a client.
type sendLines func([]api.LogLine) error

// frameSender is the sending half of a stream of frames.
type frameSender interface{ Send(f *pb.Frame) error }

// linesToClient sends lines of a log as frames.
func linesToClient(to frameSender) sendLines {
	return func(lines []api.LogLine) error {
		return to.Send(&pb.Frame{Kind: &pb.Frame_Lines{Lines: pb.Marshal(lines)}})
	}
}

// sender turns a function into a frameSender.
type sender func(*pb.Frame) error

// Send implements frameSender.
func (f sender) Send(m *pb.Frame) error { return f(m) }

// chunkSize is the size of the chunks of a byte stream, in bytes.
const chunkSize = 256 << 10

// chunkWriter sends what is written, each write as one chunk.
type chunkWriter func([]byte) error

// Write implements io.Writer.
func (send chunkWriter) Write(b []byte) (int, error) {
	if err := send(b); err != nil {
		return 0, err
	}
	return len(b), nil
}
