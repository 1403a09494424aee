package exec

import (
	"context"
	"io"
	"os"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/runtime"
)

// Engine is the part of the container engine that sessions need.
type Engine interface {
	Exec(ctx context.Context, id api.ProcessID, spec runtime.ExecSpec) (int, error)
	Attach(ctx context.Context, id api.ProcessID, streams runtime.Streams) error
	Inspect(ctx context.Context, id api.ProcessID) (runtime.Container, error)
	Image(ctx context.Context, ref string) (runtime.ImageInfo, error)
}

// Stream sends and receives frames.
type Stream interface {
	Send(*pb.Frame) error
	Recv() (*pb.Frame, error)
}

// Serve handles one session of the kind exec, attach, copy_in, copy_out, sync, compare, proxy or dial until it ends.
// Its error is for the client. All sessions end with an exit frame, except for attach: there, the exit code is in the
// status of the process.
func Serve(ctx context.Context, engine Engine, open *pb.Open, stream Stream) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := newClient(stream, open)
	defer c.out.flush()   // before the caller sends more
	defer c.stdin.Close() // further input is discarded
	go c.receive(cancel)
	id := api.ProcessID(open.Process)
	switch open.Kind {
	case "exec":
		command, err := commandOf(ctx, engine, id, open)
		if err != nil {
			return err
		}
		code, err := engine.Exec(ctx, id, runtime.ExecSpec{
			Args: command, TTY: open.Tty, Size: c.size, Streams: c.streams(open),
		})
		if err != nil {
			return err
		}
		return c.exit(code)
	case "attach":
		return engine.Attach(ctx, id, c.streams(open))
	case "proxy":
		return c.proxy(ctx, engine, open)
	case "dial":
		return c.dial(ctx, open.Path)
	case "copy_in", "copy_out", "sync", "compare":
		root, err := rootOf(ctx, engine, id)
		if err != nil {
			return err
		}
		defer root.Close()
		if err := c.files(root, open); err != nil {
			return err
		}
		return c.exit(0)
	}
	return api.Errorf(api.CodeInvalid, "session kind %q is not known to this agent", open.Kind).Because(api.ReasonTooOld)
}

// files serves a session about the files of a process.
func (c *client) files(root *os.Root, open *pb.Open) error {
	switch open.Kind {
	case "copy_in":
		return copyIn(root, open.Path, c.stdin)
	case "copy_out":
		return copyOut(root, open.Path, c.stdout())
	case "sync":
		return follow(root, c.stdin)
	}
	return compare(root, c.stdin, c.stdout())
}

// commandOf returns the command of an exec session, after the entrypoint of the image if the client asks for that.
func commandOf(ctx context.Context, engine Engine, id api.ProcessID, open *pb.Open) ([]string, error) {
	if !open.Entrypoint {
		return open.Command, nil
	}
	container, err := engine.Inspect(ctx, id)
	if err != nil {
		return nil, err
	}
	image, err := engine.Image(ctx, container.Image)
	if err != nil {
		return nil, err
	}
	return slices.Concat(image.Entrypoint, open.Command), nil
}

// pidOf returns the PID of a container's main process on this machine. It fails if that does not run.
func pidOf(ctx context.Context, engine Engine, id api.ProcessID) (int, error) {
	c, err := engine.Inspect(ctx, id)
	if err != nil {
		return 0, err
	}
	if c.State != runtime.ContainerRunning {
		return 0, api.Errorf(api.CodeConflict, "process %s is not running", id)
	}
	return c.Pid, nil
}

// client is the client's end of a session.
type client struct {
	stream Stream
	out    *outbox

	stdin *io.PipeReader
	input *io.PipeWriter
	sizes chan runtime.Size // only the newest size; capacity 1
	size  runtime.Size
}

func newClient(stream Stream, open *pb.Open) *client {
	c := &client{stream: stream, out: newOutbox(stream.Send, open.Packed), sizes: make(chan runtime.Size, 1),
		size: runtime.Size{Rows: uint16(open.Rows), Cols: uint16(open.Cols)}}
	c.stdin, c.input = io.Pipe()
	return c
}

// streams returns the standard streams for a process.
func (c *client) streams(open *pb.Open) runtime.Streams {
	s := runtime.Streams{Stdout: c.stdout(), Stderr: c.out.stream(true), Resize: c.sizes}
	if open.Stdin || open.Tty {
		s.Stdin = c.stdin
	}
	return s
}

func (c *client) stdout() io.Writer { return c.out.stream(false) }

// receive handles the client's frames. When the client disconnects, it ends the session.
func (c *client) receive(gone context.CancelFunc) {
	defer gone()
	defer c.input.CloseWithError(io.ErrUnexpectedEOF) // no effect if the client has closed it
	for {
		f, err := c.stream.Recv()
		if err != nil {
			return
		}
		switch k := f.Kind.(type) {
		case *pb.Frame_Stdin:
			if _, err := c.input.Write(k.Stdin); err != nil {
				continue // the process has stopped reading
			}
		case *pb.Frame_StdinClose:
			c.input.Close()
		case *pb.Frame_Resize:
			select {
			case <-c.sizes:
			default:
			}
			c.sizes <- runtime.Size{Rows: uint16(k.Resize.Rows), Cols: uint16(k.Resize.Cols)}
		}
	}
}

// exit sends the exit code, after all output.
func (c *client) exit(code int) error {
	if err := c.out.flush(); err != nil {
		return err
	}
	return c.stream.Send(&pb.Frame{Kind: &pb.Frame_Exit{Exit: &pb.Exit{Code: int32(code)}}})
}
