package commands

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/api/client"
)

const (
	// resumeMax is how long attach tries to connect again. The rack stops a one-off after a minute without a client.
	resumeMax   = 55 * time.Second
	resumeEvery = 500 * time.Millisecond
	// attemptMax is longer than any attempt takes that fails.
	attemptMax = 30 * time.Second
)

// attach connects to a one-off until it ends. If the connection breaks, because a server restarts or the network fails
// for a moment, attach connects again, so that the one-off can go on.
func (s CLI) attach(
	ctx context.Context, rack *client.Client, app api.AppName, id api.ProcessID, streams client.Streams, tty bool,
) (int, error) {
	in, resumed := newInput(streams.In), false
	for broke := (time.Time{}); ; {
		began := s.Now()
		session, leave := context.WithCancel(ctx)
		streams.In = in.during(session)
		code, err := rack.Attach(session, app, id, streams)
		leave()
		if api.CodeOf(err) != api.CodeUnavailable || ctx.Err() != nil {
			if err == nil && code == 0 && resumed && !tty { // whoever stores the output must know
				err = api.Errorf(api.CodeUnavailable, "process %s ended with exit code 0, but some of its output may be missing here; see: slipway logs --process %s --since 0 -a %s",
					id, id, app)
			}
			return code, err
		}
		if in.used.Load() && !tty {
			return 0, fmt.Errorf("%w; process %s has maybe not got all of its input, and stops within a minute", err, id)
		}
		if broke.IsZero() || s.Now().Sub(began) > attemptMax { // it had been connected
			broke = s.Now()
			end := "\n"
			if tty { // which is in raw mode
				end = "\r\n"
			}
			fmt.Fprintf(s.Err, "The connection to process %s broke; connecting again...%s", id, end)
		}
		resumed = true
		if s.Now().Sub(broke) > resumeMax {
			return 0, fmt.Errorf("%w; process %s stops, because nobody is attached to it", err, id)
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(resumeEvery):
		}
	}
}

// input lets several sessions read the same input, one after the other.
type input struct {
	chunks chan []byte
	err    error       // why there are no more chunks
	used   atomic.Bool // a session got some of it
}

func newInput(from io.Reader) *input {
	in := &input{chunks: make(chan []byte)}
	go func() { // ends with the program, if from blocks
		defer close(in.chunks)
		for in.err == nil {
			buf := make([]byte, 32<<10)
			var n int
			if n, in.err = from.Read(buf); n > 0 {
				in.chunks <- buf[:n]
			}
		}
	}()
	return in
}

// during returns the rest of the input, until ctx ends.
func (in *input) during(ctx context.Context) io.Reader { return &sessionInput{ctx: ctx, input: in} }

type sessionInput struct {
	ctx context.Context
	*input
	rest []byte
}

// Read implements io.Reader.
func (s *sessionInput) Read(b []byte) (int, error) {
	if len(s.rest) == 0 {
		select {
		case <-s.ctx.Done():
			return 0, io.EOF
		case chunk, ok := <-s.chunks:
			if !ok {
				return 0, s.err
			}
			s.used.Store(true)
			s.rest = chunk
		}
	}
	n := copy(b, s.rest)
	s.rest = s.rest[n:]
	return n, nil
}
