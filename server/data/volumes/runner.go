// Package volumes does what the state asks for the files in volumes: it backs them up into the vault, restores them,
// and moves them between nodes. It runs on the leader, and agents do the work on the disks; see package filetree.
//
// In the vault, the backups of a record are below volumes/ID: packs/PACK has chunks, lists/LIST the files of a backup
// with the places of their chunks, and backups/BACKUP describes one that is complete.
package volumes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/filetree"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
)

// Store is the replicated state.
type Store interface {
	Propose(ctx context.Context, e state.Entry) (state.Result, error)
	View() *state.View
	// Next returns a view whose index is above after, as soon as there is one.
	Next(ctx context.Context, after uint64) (*state.View, error)
}

// Vault keeps the files of backups; see vault.Store.
type Vault interface {
	Put(ctx context.Context, name string, r io.Reader) (vault.File, error)
	Get(ctx context.Context, name string) (io.ReadCloser, error)
	List(ctx context.Context, folder string) ([]vault.File, error)
	Remove(ctx context.Context, names ...string) error
	Free() (api.Bytes, error)
}

// Config configures Run.
type Config struct {
	Store  Store
	Agents helper.Agents
	Vault  Vault
	Rand   func() uint64
	Now    func() time.Time
	Log    *slog.Logger
}

// runner is one term of a leader.
type runner struct {
	Config
	// Each has a value for a job of its kind that is in progress.
	backups, restores, moves chan struct{}
	// adopted is closed when the vault was searched for backups that the state does not know.
	adopted chan struct{}
}

// concurrentMax is how many jobs of one kind are done at the same time.
const concurrentMax = 2

// Run does the backups, restores and moves that the state asks for, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	r := &runner{Config: cfg, adopted: make(chan struct{}), backups: make(chan struct{}, concurrentMax),
		restores: make(chan struct{}, concurrentMax), moves: make(chan struct{}, concurrentMax)}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	tasks.Go(func() { r.tidy(ctx) })
	begun := map[string]bool{}
	for v := cfg.Store.View(); ; {
		open := map[string]bool{}
		begin := func(key string, record *api.VolumeRecord, run func(context.Context, *api.VolumeRecord)) {
			if open[key] = true; !begun[key] {
				tasks.Go(func() { run(ctx, record) })
			}
		}
		for record := range v.BusyVolumes() {
			if b := record.BackingUp(); b != nil {
				begin(string(b.ID), record, r.runBackup)
			}
			if record.RestoringFiles() {
				begin(record.Restore.Into.Directory, record, r.runRestore)
			}
			if record.Moving() && !record.Move.Switch {
				begin(record.Move.Into.Directory, record, r.runMove)
			}
		}
		begun = open
		var err error
		if v, err = cfg.Store.Next(ctx, v.Index()); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// inTurn calls do when fewer than concurrentMax others with the same turns are in progress.
func inTurn(ctx context.Context, turns chan struct{}, do func() error) error {
	select {
	case turns <- struct{}{}:
		defer func() { <-turns }()
		return do()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// again is the wait before something is tried again.
const again = time.Second

// sleep waits, and returns an error if ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(d):
		return nil
	}
}

// propose proposes a command. The error may be its refusal.
func (r *runner) propose(ctx context.Context, cmd state.Command) error {
	res, err := r.Store.Propose(ctx, state.Entry{At: r.Now(), Actor: "rack", Command: cmd})
	if err == nil && res.Err != nil {
		return res.Err
	}
	return err
}

// end records the end of a job. A refusal means that it has ended already, for example with its app.
func (r *runner) end(ctx context.Context, cmd state.Command) {
	for ctx.Err() == nil {
		if _, err := r.Store.Propose(ctx, state.Entry{At: r.Now(), Actor: "rack", Command: cmd}); err == nil {
			return
		}
		_ = sleep(ctx, again) // the loop looks at ctx
	}
}

// failure returns the text for the state that says why a job failed; "" if it did not.
func failure(err error) string {
	if err == nil {
		return ""
	}
	return strings.ToValidUTF8(err.Error(), "?")
}

// errLeader is why a job fails that another leader has begun. Nobody knows how far it has come.
var errLeader = errors.New("the leader of the rack changed meanwhile")

// await waits until a state is as wanted.
func (r *runner) await(ctx context.Context, wanted func(*state.View) bool) (err error) {
	for v := r.Store.View(); !wanted(v); {
		if v, err = r.Store.Next(ctx, v.Index()); err != nil {
			return errors.Join(context.Cause(ctx), err)
		}
	}
	return nil
}

// while calls do with a context that ends when a job is not open any more, or one of its nodes is away. The streams to
// a node without power would wait much longer.
func (r *runner) while(
	ctx context.Context, record *api.VolumeRecord, open func(*api.VolumeRecord) bool, nodes []api.NodeID,
	do func(context.Context) error,
) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		_ = r.await(ctx, func(v *state.View) bool { // it fails when do has ended
			if now, ok := v.Volume(record.App, record.ID); !ok || !open(now) {
				cancel(errors.New("it was ended"))
			}
			for _, id := range nodes {
				if n, ok := v.Node(id); !ok || n.Status == api.NodeDown {
					cancel(api.Errorf(api.CodeUnavailable, "node %s is down", v.NodeName(id)))
				}
			}
			return ctx.Err() != nil
		})
	})
	err := do(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// connectMax is how long a job waits for the session of a node, which a new leader does not have at once.
const connectMax = 40 * time.Second

// connect asks the agent of a node for a job. The stream ends with ctx, or when end is called.
func (r *runner) connect(
	ctx context.Context, node api.NodeID, job filetree.Request,
) (conn *filetree.Conn, end func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	for began := r.Now(); ; {
		stream, err := r.Agents.OpenStream(ctx, node, &pb.Open{Kind: filetree.StreamKind, Query: pb.Marshal(job)})
		if err == nil {
			conn := filetree.NewConn(agentStream{stream, r.Store.View().NodeName(node)})
			return conn, func() { cancel(); conn.Close() }, nil
		}
		if r.Now().Sub(began) > connectMax || sleep(ctx, again) != nil {
			cancel()
			return nil, nil, err
		}
	}
}

// agentStream names the node in what goes wrong there.
type agentStream struct {
	helper.Stream
	node string
}

// Send implements filetree.Frames.
func (s agentStream) Send(f *pb.Frame) error {
	if err := s.Stream.Send(f); err != nil {
		return fmt.Errorf("node %s: %v", s.node, pb.FromError(err))
	}
	return nil
}

// Recv implements filetree.Frames.
func (s agentStream) Recv() (*pb.Frame, error) {
	f, err := s.Stream.Recv()
	if err != nil {
		return nil, fmt.Errorf("node %s: %v", s.node, pb.FromError(err))
	}
	if failed := f.GetFailure(); failed != nil {
		if strings.Contains(failed.Message, fmt.Sprintf("kind %q", filetree.StreamKind)) {
			failed.Message = "its agent is too old for this; upgrade slipway there"
		}
		failed.Message = fmt.Sprintf("node %s: %s", s.node, failed.Message)
	}
	return f, nil
}

// directoryOf returns where a generation has the volumes of a record.
func directoryOf(record *api.VolumeRecord, g api.Generation) string {
	return g.Directory + "/" + string(record.Service)
}

// imageOf returns the image of the copy that runs on a record; zero if there is none. Where none runs, nobody waits
// for a pull, and the image may be gone with the servers that had it.
func imageOf(v *state.View, record *api.VolumeRecord) api.Image {
	for _, p := range v.UsersOf(record) {
		if release, ok := v.Release(v.EffectiveRelease(p)); ok && p.Ready {
			if build, ok := v.Build(release.Build); ok {
				return build.Images[p.Service]
			}
		}
	}
	return api.Image{}
}

// pauseMax is how long a job waits for what must end before a service is stopped.
const pauseMax = 10 * time.Minute

// pause proposes the command that stops the copies on a record, and waits until they have ended. For as long as that
// must wait, it calls meanwhile.
func (r *runner) pause(ctx context.Context, record *api.VolumeRecord, cmd state.Command, meanwhile func() error) error {
	for began, wait := r.Now(), again; ; wait = min(2*wait, 8*again) {
		err := r.propose(ctx, cmd)
		if err == nil {
			break
		}
		if api.CodeOf(err) != api.CodeUnavailable {
			return err
		}
		if r.Now().Sub(began) > pauseMax {
			return fmt.Errorf("it could not be stopped for %s: %w", pauseMax, err)
		}
		if err := sleep(ctx, wait); err != nil {
			return err
		}
		if err := meanwhile(); err != nil {
			return err
		}
	}
	return r.await(ctx, func(v *state.View) bool {
		now, ok := v.Volume(record.App, record.ID)
		return ok && now.Paused() != "" && len(v.UsersOf(now)) == 0
	})
}
