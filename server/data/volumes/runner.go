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
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/filetree"
	"slipway/raftstore/state"
	"slipway/server/blobs/vault"
	"slipway/server/data/helper"
	"slipway/server/term"
)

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
	Store  term.Store
	Agents helper.Agents
	Vault  Vault
	Rand   func() uint64
	Now    func() time.Time
	Log    *slog.Logger
}

// runner is one term of a leader.
type runner struct {
	Config
	helpers                  helper.Leader
	backups, restores, moves term.Turns
	// adopted is closed when the vault was searched for backups that the state does not know.
	adopted chan struct{}
}

// concurrentMax is how many jobs of one kind are done at the same time.
const concurrentMax = 2

// Run does the backups, restores and moves that the state asks for, until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	cfg.Agents = helper.Patient{Agents: cfg.Agents}
	r := &runner{
		Config: cfg, helpers: helper.Leader{Store: cfg.Store, Now: cfg.Now}, adopted: make(chan struct{}),
		backups: term.NewTurns(concurrentMax), restores: term.NewTurns(concurrentMax), moves: term.NewTurns(concurrentMax),
	}
	defer term.Beside(ctx, r.tidy)()
	defer term.Beside(ctx, r.markSuperseded)()
	term.Each(ctx, cfg.Store, term.Work[string, job]{
		Wanted: r.jobs, Do: func(ctx context.Context, j job) error { return j.run(ctx, j.record) },
		Failed: "work on volumes not recorded", Log: cfg.Log,
	})
	return nil
}

// job is a backup, a restore or a move.
type job struct {
	record *api.VolumeRecord
	run    func(context.Context, *api.VolumeRecord) error
}

// jobs returns what the state asks for, by the backup or the directory that each fills.
func (r *runner) jobs(v *state.View) map[string]job {
	all := map[string]job{}
	for record := range v.BusyVolumes() {
		if b := record.BackingUp(); b != nil {
			all[string(b.ID)] = job{record, r.runBackup}
		}
		if record.RestoringFiles() && v.Loads(record) {
			all[record.Restore.Into.Directory] = job{record, r.runRestore}
		}
		if record.Moving() && !record.Move.Switch {
			all[record.Move.Into.Directory] = job{record, r.runMove}
		}
	}
	return all
}

// end records the end of a job. A refusal means that it has ended already, for example with its app.
func (r *runner) end(ctx context.Context, cmd state.Command) error {
	return term.Unrefused(term.Do(ctx, r.Store, r.Now, cmd))
}

// failure returns the text for the state that says why a job failed; "" if it did not.
func failure(err error) string {
	if err == nil {
		return ""
	}
	return strings.ToValidUTF8(err.Error(), "?")
}

// errLeader is why a job fails that another leader has begun. Nobody knows how far it has come.
var errLeader = api.Errorf(api.CodeUnavailable, api.LeaderChanged).Because(api.ReasonInterrupted)

// reason returns that of a failure, as far as the state keeps it.
func (r *runner) reason(err error) api.Reason {
	if errors.Is(err, errLeader) {
		return api.ReasonInterrupted
	}
	return ""
}

// on calls work with a context that ends when one of some nodes is away.
func (r *runner) on(ctx context.Context, nodes []api.NodeID, work func(context.Context) error) error {
	return term.While(ctx, r.Store, func(v *state.View) error {
		for _, id := range nodes {
			if n, ok := v.Node(id); !ok || n.Status != api.NodeReady {
				return api.Errorf(api.CodeUnavailable, "node %s does not answer", v.NodeName(id))
			}
		}
		return nil
	}, work)
}

// connect asks the agent of a node for a job. The stream ends with ctx, or when end is called.
func (r *runner) connect(
	ctx context.Context, node api.NodeID, job filetree.Request,
) (conn *filetree.Conn, end func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	stream, err := r.Agents.OpenStream(ctx, node, &pb.Open{Kind: filetree.StreamKind, Query: pb.Marshal(job)})
	if err != nil {
		cancel()
		return nil, nil, err
	}
	conn = filetree.NewConn(agentStream{stream, r.Store.View().NodeName(node)})
	return conn, func() { cancel(); conn.Close() }, nil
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

// pause stops the copies on a record as helper.Leader.Pause does, and waits until they have ended.
func (r *runner) pause(ctx context.Context, record *api.VolumeRecord, cmd state.Command, meanwhile func() error) error {
	if err := r.helpers.Pause(ctx, record, cmd, meanwhile); err != nil {
		return err
	}
	_, err := term.Await(ctx, r.Store, func(v *state.View) bool {
		now, ok := v.Volume(record.App, record.ID)
		return ok && now.Paused() != "" && len(v.UsersOf(now)) == 0
	})
	return err
}
