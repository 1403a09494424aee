package helper

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/server/panics"
)

// stderrMax limits how much of a command's error output is kept, in bytes.
const stderrMax = 2 << 10

// ExitError is the error of a command that did not exit with 0.
type ExitError struct {
	Code   int
	Stderr string
}

// Error implements error.
func (r *ExitError) Error() string {
	if r.Stderr == "" {
		return "it ended with code " + strconv.Itoa(r.Code)
	}
	return r.Stderr
}

// ExitCode returns the exit code.
func (r *ExitError) ExitCode() int { return r.Code }

// Shell runs a script in a process. The script reads in and writes to out; either may be nil. If in cannot be read,
// the script is stopped before it sees the end of its input.
func Shell(ctx context.Context, agents Agents, p *api.Process, script string, in io.Reader, out io.Writer) error {
	return Exec(ctx, agents, p, []string{"sh", "-c", script}, in, out)
}

// Exec is like Shell, for a command that needs no shell.
func Exec(ctx context.Context, agents Agents, p *api.Process, command []string, in io.Reader, out io.Writer) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	stream, err := agents.OpenStream(ctx, p.Node, &pb.Open{
		Kind: "exec", App: string(p.App), Process: string(p.ID), Service: string(p.Service),
		Command: command, Stdin: in != nil,
	})
	if err != nil {
		return err
	}
	if in != nil {
		go func() { // ends with the stream
			if err := panics.Catch(ctx, func() error { return send(stream, in) }); err != nil {
				stop(err)
			}
		}()
	}
	var said bytes.Buffer
	for {
		f, err := stream.Recv()
		switch k := f.GetKind().(type) {
		case *pb.Frame_Stdout:
			if out != nil {
				_, err = out.Write(k.Stdout)
			}
		case *pb.Frame_Stderr:
			said.Write(k.Stderr)
			said.Next(max(0, said.Len()-stderrMax))
		case *pb.Frame_Exit:
			if code := k.Exit.GetCode(); code != 0 {
				return &ExitError{int(code), strings.TrimSpace(said.String())}
			}
			return nil
		case *pb.Frame_Failure:
			return k.Failure.Err()
		}
		if cause := context.Cause(ctx); err != nil && cause != nil {
			return cause
		}
		if errors.Is(err, io.EOF) {
			return api.Errorf(api.CodeUnavailable, "node %s ended the session of process %s", p.Node, p.ID)
		}
		if err != nil {
			return pb.FromError(err)
		}
	}
}

// send sends everything from r and then the end of the input. It returns an error only if r cannot be read. If the
// other side stops reading, its exit says why.
func send(stream Stream, r io.Reader) error {
	buf := make([]byte, 64<<10)
	for {
		n, err := r.Read(buf)
		if n > 0 && stream.Send(&pb.Frame{Kind: &pb.Frame_Stdin{Stdin: bytes.Clone(buf[:n])}}) != nil {
			return nil
		}
		if errors.Is(err, io.EOF) {
			_ = stream.Send(&pb.Frame{Kind: &pb.Frame_StdinClose{StdinClose: true}})
			return nil
		}
		if err != nil {
			return err
		}
	}
}
