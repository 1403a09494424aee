package convox

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/server/panics"
)

const (
	// pipedWithin is how long a console waits for input that shows that nobody types.
	pipedWithin = 500 * time.Millisecond
	// endEvery is how often a terminal gets Ctrl-D after its input has ended.
	endEvery = 250 * time.Millisecond
)

// enterResource serves the console of a resource.
func enterResource(c *call) error {
	r, err := c.rack.Resource(c, c.app(), c.resource())
	if err != nil {
		return err
	}
	if r.Process == "" && r.Client == "" || len(r.Console) == 0 {
		return api.Errorf(api.CodeUnavailable, "resource %s is %s and has no console", r.Name, r.Status)
	}
	in := readAhead(c, c.input)
	tty, told := arg[bool](c, "Tty")
	if !told {
		tty = !in.piped()
	}
	in.terminal = tty
	code, err := c.rack.Exec(c, c.app(),
		client.Exec{Process: r.Process, Service: r.Client, Command: r.Console, TTY: tty, Size: c.size()},
		client.Streams{In: in, Out: c.socket, Err: c.socket})
	if !tty { // as in slipway resources console
		code = min(code, 1)
	}
	switch {
	case err != nil:
		return err
	case c.exits:
		c.socket.exit(code)
	case code != 0:
		return api.Errorf(api.CodeConflict, "the console of resource %s ended with code %d", r.Name, code)
	}
	return nil
}

// consoleInput is the input of a console. The CLI of Convox does not say whether it comes from a terminal.
type consoleInput struct {
	done   <-chan struct{}
	pieces chan []byte // closed at the end of the input
	err    error       // why it has ended
	left   []byte      // of the last piece
	// terminal is true if the input goes to one. Closing that would hang up on the client before it has read all.
	terminal bool
}

func readAhead(ctx context.Context, from io.Reader) *consoleInput {
	in := &consoleInput{done: ctx.Done(), pieces: make(chan []byte)}
	go func() { // ends with ctx, and from is closed with it
		defer close(in.pieces)
		defer panics.Recover(ctx)
		for in.err == nil {
			piece := make([]byte, 32<<10)
			n, err := from.Read(piece)
			in.err = err
			if n == 0 {
				continue
			}
			select {
			case in.pieces <- piece[:n]:
			case <-in.done:
				in.err = ctx.Err()
			}
		}
	}()
	return in
}

// piped reports whether the input is from a pipe or a file: it has a line feed or its end at once. The Enter key of a
// terminal sends a carriage return.
func (in *consoleInput) piped() bool {
	for limit := time.After(pipedWithin); !bytes.Contains(in.left, []byte("\n")); {
		select {
		case piece, open := <-in.pieces:
			if in.left = append(in.left, piece...); !open || len(in.left) > 4<<10 {
				return true
			}
		case <-limit:
			return false
		}
	}
	return true
}

// Read implements io.Reader.
func (in *consoleInput) Read(p []byte) (int, error) {
	if len(in.left) == 0 {
		var open bool
		if in.left, open = <-in.pieces; !open && (!in.terminal || !errors.Is(in.err, io.EOF)) {
			return 0, in.err
		} else if !open {
			select {
			case <-time.After(endEvery): // a client loses what is typed while it is busy
				in.left = []byte{4}
			case <-in.done:
				return 0, io.EOF
			}
		}
	}
	n := copy(p, in.left)
	in.left = in.left[n:]
	return n, nil
}
