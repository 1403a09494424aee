package chaos

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"slipway/api"
	identity "slipway/api/machine"
	"slipway/raftstore"
	"slipway/raftstore/boltlog"
	"slipway/raftstore/codec"
	"slipway/raftstore/state"
	"slipway/server/peers/raftlink"
)

// written takes the writes of a benchmark.
type written interface {
	io.Closer
	IsLeader() bool
	prepare(ctx context.Context) error
	// write changes one of the apps, and returns when that is applied here.
	write(ctx context.Context, app int, locked bool) error
}

// transportOf returns the transport of a replica with its certificate, on the listener that the process has got.
func transportOf(dir string) (raft.Transport, error) {
	epoch, err := raftstore.Epoch(dir)
	if err != nil {
		return nil, err
	}
	self, err := identity.Open(filepath.Join(dir, "machine"))
	if err != nil {
		return nil, err
	}
	l, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		return nil, err
	}
	return raftlink.New(l, new(net.Dialer).DialContext, self, epoch, slog.New(slog.DiscardHandler)).Transport(), nil
}

// storeReplica has the state of a rack.
type storeReplica struct{ *raftstore.Store }

func openStore(dir, id string) (written, error) {
	transport, err := transportOf(dir)
	if err != nil {
		return nil, err
	}
	s, err := raftstore.Open(raftstore.Config{Dir: dir, ID: id, Addr: string(transport.LocalAddr()), Transport: transport, Tune: timing})
	return storeReplica{s}, err
}

func (s storeReplica) prepare(ctx context.Context) error {
	for i := range benchApps {
		err := s.propose(ctx, state.CreateApp{App: api.App{Name: benchApp(i)}})
		if err != nil && api.CodeOf(err) != api.CodeConflict {
			return err
		}
	}
	return nil
}

func (s storeReplica) write(ctx context.Context, app int, locked bool) error {
	return s.propose(ctx, state.LockApp{App: benchApp(app), Locked: locked})
}

func (s storeReplica) propose(ctx context.Context, c state.Command) error {
	r, err := s.Propose(ctx, state.Entry{At: time.Now(), Actor: "ann", Command: c})
	if err == nil && r.Err != nil {
		return r.Err
	}
	return err
}

func benchApp(i int) api.AppName { return api.AppName("a" + strconv.Itoa(i%benchApps)) }

// plainReplica has no state: it is what hashicorp/raft takes with our log and links.
type plainReplica struct {
	*raft.Raft
	log   *boltlog.Log
	entry []byte // as large as one of a storeReplica
}

func openPlain(dir, id string) (written, error) {
	transport, err := transportOf(dir)
	if err != nil {
		return nil, err
	}
	log, err := boltlog.Open(filepath.Join(dir, raftstore.LogFile))
	if err != nil {
		return nil, err
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.Logger, conf.MaxAppendEntries, conf.NoLegacyTelemetry = raft.ServerID(id), hclog.NewNullLogger(), 512, true
	timing(conf)
	entry, err := codec.Encode([]state.Entry{{At: time.Now(), Actor: "ann", Command: state.LockApp{App: benchApp(0), Locked: true}}})
	if err != nil {
		return nil, err
	}
	r, err := raft.NewRaft(conf, noState{}, log, log, raft.NewInmemSnapshotStore(), transport)
	return plainReplica{r, log, entry}, err
}

func (p plainReplica) IsLeader() bool                { return p.State() == raft.Leader }
func (p plainReplica) prepare(context.Context) error { return nil }

func (p plainReplica) write(context.Context, int, bool) error {
	return p.Apply(p.entry, calmMax).Error()
}

// Close implements io.Closer.
func (p plainReplica) Close() error { return cmp.Or(p.Shutdown().Error(), p.log.Close()) }

// noState is a state machine that does nothing.
type noState struct{}

func (noState) Apply(*raft.Log) any                 { return nil }
func (noState) Snapshot() (raft.FSMSnapshot, error) { return noState{}, nil }
func (noState) Restore(r io.ReadCloser) error       { return r.Close() }
func (noState) Persist(s raft.SnapshotSink) error   { return s.Close() }
func (noState) Release()                            {}
