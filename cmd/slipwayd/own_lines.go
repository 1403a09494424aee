package main

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"slipway/agent/logdrains"
	"slipway/agent/logs"
	"slipway/agent/router/accesslog"
	"slipway/api/pb"
	"slipway/server"
)

// ownLines keeps what this program logs beside the logs of processes, so that `slipway rack logs` and log drains find
// it.
type ownLines struct {
	logs *accesslog.Logs // nil if they are not kept
	log  *slog.Logger    // as before, without a copy
}

// keepOwnLines keeps lines below the directory with the logs of processes. Whoever is not root may be unable to.
func keepOwnLines(dir string, log *slog.Logger) *ownLines {
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); dir == "" || err != nil {
		return &ownLines{log: log}
	}
	return &ownLines{logs: accesslog.New(dir, log), log: log}
}

// during calls f and writes lines until it returns.
func (o *ownLines) during(f func() error) error {
	if o.logs == nil {
		return f()
	}
	return while(o.logs.Run, f)
}

// while calls f and lets run go on until it returns.
func while(run func(context.Context), f func() error) error {
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		run(ctx)
	}()
	defer func() {
		stop()
		<-ended
	}()
	return f()
}

// of returns a logger that also writes to the log of a part of the rack. It never waits for the disk.
func (o *ownLines) of(part string) *slog.Logger {
	if o.logs == nil {
		return o.log
	}
	copied := slog.NewTextHandler(lineWriter{o.logs.Own(part)},
		&slog.HandlerOptions{ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if len(groups) == 0 && a.Key == slog.TimeKey {
				return slog.Attr{} // each line has its time
			}
			return a
		}})
	return slog.New(slog.NewMultiHandler(o.log.Handler(), copied))
}

// lineWriter gets a line with each call.
type lineWriter struct{ *accesslog.Log }

func (w lineWriter) Write(p []byte) (int, error) {
	w.Log.Write(time.Now(), bytes.Clone(bytes.TrimSuffix(p, []byte("\n"))))
	return len(p), nil
}

// serverLines has the lines of a server on a machine of its own, where no agent serves and sends them.
type serverLines struct {
	*ownLines
	store  *logs.Store
	drains *logdrains.Drains
}

func openServerLines(dir string, log *slog.Logger) (*serverLines, error) {
	own := keepOwnLines(dir, log)
	store, err := logs.Open(dir)
	if err != nil {
		return nil, err
	}
	name, _ := os.Hostname() // only for people
	return &serverLines{own, store, logdrains.New(store, name, log)}, nil
}

// collectEvery is how often old lines are deleted.
const collectEvery = 10 * time.Minute

// run writes and sends the lines until ctx ends.
func (s *serverLines) run(ctx context.Context) {
	defer s.store.Close()
	sending := make(chan struct{})
	go func() {
		defer close(sending)
		s.drains.Run(ctx)
	}()
	go func() {
		for tick := time.Tick(collectEvery); ; {
			select {
			case <-ctx.Done():
				return
			case now := <-tick:
				s.store.Collect(nil, now, s.log)
			}
		}
	}()
	s.logs.Run(ctx)
	<-sending
}

// answer answers the questions of other servers, as an agent does.
func (s *serverLines) answer(ctx context.Context, open *pb.Open, to server.PeerStream) error {
	if open.GetKind() == "drains" {
		return s.drains.Serve(ctx, open, to)
	}
	return s.store.Serve(ctx, open, to)
}
