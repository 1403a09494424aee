package wal

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"slipway/e2e/virtual"
)

// idleServer answers the questions of Tools.Tail for a server that nobody writes to, until it is killed.
type idleServer struct {
	database
	killed chan struct{}
}

var errKilled = errors.New("killed")

func (s idleServer) shell(ctx context.Context, _ string, in io.Reader, out io.Writer) error {
	go func() {
		fmt.Fprintln(out, "on 1")
		for questions := bufio.NewScanner(in); questions.Scan(); {
			if strings.HasPrefix(questions.Text(), "read") {
				fmt.Fprintln(out, time.Now().Unix(), "false 0 0")
			} else {
				fmt.Fprintln(out, 1)
			}
		}
	}()
	select {
	case <-s.killed:
		return errKilled
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TestABinlogEndsWithItsConnection checks that the feed does not wait for its next read to notice. Until it has ended,
// base backups and restore points are sent to it instead of the restarted server.
func TestABinlogEndsWithItsConnection(t *testing.T) {
	compressor().EncodeAll(nil, nil) // its first use makes a channel, which must not belong to a bubble
	for _, cause := range []error{errKilled, context.Canceled} {
		t.Run(cause.Error(), func(t *testing.T) {
			virtual.Test(t, func(t *testing.T) {
				session, disconnect := context.WithCancel(t.Context())
				defer disconnect()
				server := idleServer{killed: make(chan struct{})}
				db := target{database: server, mysql: &mysql{}}
				b, err := openBinlog(session, newArchive(t).archive, db, origin{now: time.Now()})
				if err != nil {
					t.Fatal(err)
				}
				ended := make(chan error, 1)
				go func() { ended <- b.run(t.Context(), func(error) {}) }()
				if err := b.catchUp(t.Context()); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()

				lost := time.Now()
				if cause == errKilled {
					close(server.killed)
				} else {
					disconnect()
				}
				if err := <-ended; !errors.Is(err, cause) || time.Since(lost) > 0 {
					t.Errorf("the feed ended %s after its connection, with: %v", time.Since(lost), err)
				}
			})
		})
	}
}
