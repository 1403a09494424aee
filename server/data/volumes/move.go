package volumes

import (
	"context"
	"io"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/raftstore/state"
)

// A move stops the service after a pass that took no longer than quickPass, or that was not much faster than the one
// before it, and at the latest after passesMax.
const (
	quickPass = time.Second
	passesMax = 8
)

// runMove does the move that a record asks for, and records the result.
func (r *runner) runMove(ctx context.Context, record *api.VolumeRecord) {
	into := record.Move.Into
	open := func(now *api.VolumeRecord) bool { return now.Moving() && now.Move.Into.Number == into.Number }
	m, err := &move{runner: r}, errLeader
	if record.Move.Status == api.MoveRequested {
		err = r.while(ctx, record, open, []api.NodeID{record.Current.Node, into.Node}, func(ctx context.Context) error {
			return inTurn(ctx, r.moves, func() error { return m.run(ctx, record) })
		})
	}
	r.end(ctx, state.EndMove{App: record.App, Volume: record.ID, Generation: into.Number, Size: m.size,
		Failure: failure(err)})
}

// move is a move in progress. Agents have no open port, so the leader relays what one sends to the other.
type move struct {
	*runner
	from, to *filetree.Conn
	size     api.Bytes
}

func (m *move) run(ctx context.Context, record *api.VolumeRecord) error {
	number := record.Move.Into.Number
	if err := m.propose(ctx, state.StartMove{App: record.App, Volume: record.ID, Generation: number}); err != nil {
		return err
	}
	record, ok := m.Store.View().Volume(record.App, record.ID)
	if !ok || !record.Moving() {
		return api.Errorf(api.CodeConflict, "it was ended")
	}
	job := filetree.Request{Job: filetree.Send, Directory: directoryOf(record, record.Current),
		Volumes: record.Move.Into.Used, Database: record.Resource != ""}
	from, end, err := m.connect(ctx, record.Current.Node, job)
	if err != nil {
		return err
	}
	defer end()
	all, err := from.HearSummary()
	if err != nil {
		return err
	}
	m.size = filetree.Space(all.Files, all.Size)
	job.Job, job.Directory, job.Size = filetree.Receive, directoryOf(record, record.Move.Into), m.size
	job.Image = imageOf(m.Store.View(), record)
	to, end, err := m.connect(ctx, record.Move.Into.Node, job)
	if err != nil {
		return err
	}
	defer end()
	if _, err := to.Hear(); err != nil {
		return err
	}
	m.from, m.to = from, to
	if err := m.catchUp(); err != nil {
		return err
	}
	stop := state.PauseMove{App: record.App, Volume: record.ID, Generation: number}
	if err := m.pause(ctx, record, stop, m.catchUp); err != nil {
		return err
	}
	return m.pass(true)
}

// catchUp copies while the service runs, until little is left, or it does not get less.
func (m *move) catchUp() error {
	var before time.Duration
	for n := range passesMax {
		began := m.Now()
		if err := m.pass(false); err != nil {
			return err
		}
		took := m.Now().Sub(began)
		if took <= quickPass || n > 1 && took > before*3/4 {
			break
		}
		before = took
	}
	return nil
}

// pass copies what has changed, and waits until it is on the disk.
func (m *move) pass(last bool) error {
	if err := m.from.Say(filetree.Note{Last: last}); err != nil {
		return err
	}
	if _, err := io.CopyBuffer(m.to, m.from, make([]byte, 256<<10)); err != nil {
		return err
	}
	all, err := m.from.HearSummary()
	if err != nil {
		return err
	}
	m.size = filetree.Space(all.Files, all.Size)
	return m.to.Ask(filetree.Note{Last: last})
}
