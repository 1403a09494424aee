package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"slipway/api"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/codec"
	"slipway/raftstore/failover"
	"slipway/raftstore/state"
)

// snapshotsKept is how many snapshots stay on disk.
const snapshotsKept = 2

// Config configures a Store.
type Config struct {
	Dir string // the data directory of this server
	ID  string // of this server; it never changes
	// Addr is the address for the other servers. If Transport is nil, the Store listens on it.
	Addr      string
	Transport raft.Transport
	// Bootstrap creates a new cluster with this server as its only voter. It is an error if the directory already has
	// a state.
	Bootstrap bool
	Log       *slog.Logger
	// Committed receives the time that each entry took from its proposal until it was applied. It may be nil.
	Committed func(took time.Duration)
	// Tune adjusts the timing, for tests.
	Tune func(*raft.Config)
	// Probe checks whether the other servers are alive. If it is nil, a leader whose process has ended is only
	// detected by Raft's election timeout, as one that cannot be reached is.
	Probe failover.Probe
	// Disk is what the log is written to; nil for the machine's own disk.
	Disk boltlog.Disk
	// Loop returns when the leader's loop last made progress, and whether changes up to an index of the log are waiting
	// for it. If it is nil, the loop is not monitored. It must not block, and is called before Open has returned.
	Loop func(index uint64) (advanced time.Time, waits bool)
	// Died is called, once, when the replica cannot continue, mostly because of its disk. The program must then exit
	// with an error at once, without Close, which would wait for the disk. If it is nil, the program panics.
	Died func(error)

	limits   limits        // of the watchdog; zero for the defaults
	schema   *codec.Schema // nil for that of this program
	sealCost int           // of backups; 0 for the default
}

// Store is one server's replica. Its methods are safe for concurrent use.
type Store struct {
	cfg        Config
	raft       *raft.Raft
	log        *boltlog.Log
	proposals  chan proposal
	closed     chan struct{}
	grouped    chan struct{} // closed when the grouping goroutine has ended
	closeOnce  sync.Once
	heartbeats *heartbeats
	barrier    atomic.Uint64 // the term in which a barrier was passed
	// confirmations are for reads.
	confirmations confirmations
	watchdog      *watchdog
	fsm           *fsm
	incoming      *receiver
	failover      *failover.Failover // nil without a Probe
	following     sync.WaitGroup     // for its goroutine

	hub hub
}

// Open opens the replica and starts it.
func Open(cfg Config) (*Store, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("open store: %w", err)
	}
	if cfg.Disk == nil {
		cfg.Disk = boltlog.OSDisk{}
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.schema == nil {
		cfg.schema = codec.Current
	}
	log, err := boltlog.OpenOn(filepath.Join(cfg.Dir, LogFile), cfg.Disk)
	if err != nil {
		return nil, err
	}
	s := &Store{cfg: cfg, log: log, proposals: make(chan proposal, queueMax), closed: make(chan struct{}),
		grouped: make(chan struct{}), watchdog: newWatchdog()}
	if err := s.start(); err != nil {
		log.Close()
		return nil, err
	}
	go s.group()
	go s.watch()
	if cfg.Probe != nil {
		s.following.Go(func() { s.failover.Run(s.closed) })
	}
	return s, nil
}

// start sets Raft up.
func (s *Store) start() error {
	if err := s.checkFormat(); err != nil {
		return err
	}
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(s.cfg.ID)
	conf.Logger = raftLogger(s.cfg.Log)
	conf.MaxAppendEntries = 512
	conf.SnapshotThreshold = 8192
	conf.TrailingLogs = 10240
	conf.NoLegacyTelemetry = true
	if s.cfg.Tune != nil {
		s.cfg.Tune(conf)
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(s.cfg.Dir, snapshotsKept, conf.Logger)
	if err != nil {
		return fmt.Errorf("open snapshots: %w", err)
	}
	snaps := snapshotStore{files, s.log}
	transport := s.cfg.Transport
	if transport == nil {
		t, err := raft.NewTCPTransportWithLogger(s.cfg.Addr, nil, 3, 10*time.Second, conf.Logger)
		if err != nil {
			return fmt.Errorf("listen for raft on %s: %w", s.cfg.Addr, err)
		}
		transport = t
	}
	transport = s.watchdog.gate.around(transport)
	s.heartbeats = newHeartbeats(transport)
	s.incoming = newReceiver(s.heartbeats, s.log)
	known, err := raft.HasExistingState(s.log, s.log, snaps)
	if err != nil {
		return fmt.Errorf("read raft state: %w", err)
	}
	if s.cfg.Bootstrap {
		if known {
			return api.Errorf(api.CodeConflict, "%s holds the state of a rack already; start without --bootstrap", s.cfg.Dir)
		}
		if epoch, err := Epoch(s.cfg.Dir); err != nil {
			return err
		} else if epoch == "" {
			if err := SetEpoch(s.cfg.Dir, NewEpoch("")); err != nil {
				return err
			}
		}
		voter := raft.Configuration{Servers: []raft.Server{{ID: conf.LocalID, Address: transport.LocalAddr()}}}
		if err := raft.BootstrapCluster(conf, s.log, s.log, snaps, s.incoming, voter); err != nil {
			return fmt.Errorf("bootstrap: %w", err)
		}
	}
	if err := copyEpoch(s.cfg.Dir, s.log); err != nil {
		return err
	}
	m := &fsm{state: state.New(), publish: s.hub.publish, applying: s.hub.applying, restored: s.hub.restored,
		raised: s.keepFormat, schema: s.cfg.schema}
	s.fsm = m
	s.hub.publish(m.state.View(), nil)
	s.raft, err = raft.NewRaft(conf, m, s.log, s.log, snaps, s.incoming)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	if s.cfg.Probe != nil {
		s.failover = failover.New(failover.Config{ID: s.cfg.ID, Raft: s.raft, Log: s.log, Probe: s.cfg.Probe,
			Elect: s.startElection, Logger: s.cfg.Log})
	}
	go s.incoming.run(s.raft, s.closed)
	if all, err := s.Members(); err == nil && len(all) == 1 && all[0].ID == s.cfg.ID {
		s.startElection() // there is nobody to wait for
	}
	return nil
}

// LogFile is the name of the log in Config.Dir.
const LogFile = "raft.db"

// HasState reports whether a data directory holds the state of a rack.
func HasState(dir string) bool { return exists(filepath.Join(dir, LogFile)) }

// HasSnapshots reports whether a replica was ever started in a data directory: the directory for snapshots is created
// after the log.
func HasSnapshots(dir string) bool { return exists(filepath.Join(dir, "snapshots")) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Agrees answers the claim of another server: whether this one supports it.
func (s *Store) Agrees(c failover.Claim) bool { return s.failover != nil && s.failover.Agrees(c) }

// Close stops the replica and closes its files.
func (s *Store) Close() error {
	var err error
	s.closeOnce.Do(func() {
		close(s.closed)
		<-s.grouped
		<-s.watchdog.ended
		s.following.Wait()
		down := s.watchdog.shutdown
		if down == nil {
			down = s.raft.Shutdown()
		}
		err = down.Error()
		s.hub.close()
		if again := s.log.Close(); err == nil {
			err = again
		}
	})
	return err
}

// IsLeader reports whether this server is the leader, as far as it knows.
func (s *Store) IsLeader() bool { return s.raft.State() == raft.Leader }

// Barrier returns when all entries committed before the call are applied here.
func (s *Store) Barrier(ctx context.Context) error {
	if err := s.awaitConfirmation(ctx, s.raft.Barrier(applyTimeout)); err != nil {
		return s.explain(err)
	}
	return nil
}

// View returns the newest state applied here.
func (s *Store) View() *state.View { return s.hub.view() }

// Next waits for a view with an index above after, and returns it.
func (s *Store) Next(ctx context.Context, after uint64) (*state.View, error) {
	return s.hub.next(ctx, after)
}

// Subscribe follows the state from the returned view on, without a gap, until ctx ends.
func (s *Store) Subscribe(ctx context.Context) (*state.View, <-chan Update) {
	return s.hub.subscribe(ctx, nil)
}

// Follow is Subscribe without events, and with only the changes that keep returns. This saves work, because an entry
// may change a thousand processes.
func (s *Store) Follow(ctx context.Context, keep func(state.Changes) state.Changes) (*state.View, <-chan Update) {
	return s.hub.subscribe(ctx, keep)
}

// Servers returns how many voters the rack has.
func (s *Store) Servers() int {
	f := s.raft.GetConfiguration()
	if f.Error() != nil {
		return 0
	}
	return len(f.Configuration().Servers)
}

// Snapshot writes a snapshot now.
func (s *Store) Snapshot() error {
	if err := s.raft.Snapshot().Error(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("snapshot: %w", err)
	}
	return nil
}

// raftLogger sends Raft's warnings and errors to slog.
func raftLogger(l *slog.Logger) hclog.Logger {
	if l == nil {
		return hclog.New(&hclog.LoggerOptions{Output: io.Discard})
	}
	return hclog.New(&hclog.LoggerOptions{
		Name: "raft", Level: hclog.Warn, Output: lineWriter{l}, DisableTime: true,
	})
}

type lineWriter struct{ log *slog.Logger }

// Write logs one line.
func (w lineWriter) Write(p []byte) (int, error) {
	w.log.Warn("raft", "line", string(p[:max(0, len(p)-1)]))
	return len(p), nil
}
