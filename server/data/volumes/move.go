package volumes

import (
	"context"
	"io"
	"time"

	"slipway/api"
	"slipway/internal/filetree"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// A move stops the service after a pass that took no longer than quickPass, or that was not much faster than the one
// before it, and at the latest after passesMax.
const (
	quickPass = time.Second
	passesMax = 8
)

// runMove does the move that a record asks for, and records the result.
func (r *runner) runMove(ctx context.Context, record *api.VolumeRecord) error {
	into, m := record.Move.Into, &move{runner: r}
	err := error(errLeader)
	if record.Move.Status == api.MoveRequested {
		err = r.on(ctx, []api.NodeID{record.Current.Node, into.Node},
			func(ctx context.Context) error { return m.run(ctx, record) })
	}
	return r.end(ctx, state.EndMove{App: record.App, Volume: record.ID, Generation: into.Number, Size: m.size,
		Failure: failure(err), Reason: r.reason(err)})
}

// move is a move in progress. Agents have no open port, so the leader relays what one sends to the other.
type move struct {
	*runner
	from, to *filetree.Conn
	size     api.Bytes
	ends     []func() // of the connections
}

// run has a turn only for the bulk of the data. Then it may have to wait for its pause, and little is left to copy.
func (m *move) run(ctx context.Context, record *api.VolumeRecord) error {
	defer func() {
		for _, end := range m.ends {
			end()
		}
	}()
	if err := m.moves.Take(ctx, func() error { return m.begin(ctx, record) }); err != nil {
		return err
	}
	stop := state.PauseMove{App: record.App, Volume: record.ID, Generation: record.Move.Into.Number}
	if err := m.pause(ctx, record, stop, m.catchUp); err != nil {
		return err
	}
	return m.pass(true)
}

// begin connects to both nodes, and copies while the service runs.
func (m *move) begin(ctx context.Context, record *api.VolumeRecord) error {
	number := record.Move.Into.Number
	start := state.StartMove{App: record.App, Volume: record.ID, Generation: number}
	if err := term.Try(ctx, m.Store, m.Now, start); err != nil {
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
	m.ends = append(m.ends, end)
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
	m.ends = append(m.ends, end)
	if _, err := to.Hear(); err != nil {
		return err
	}
	m.from, m.to = from, to
	return m.catchUp()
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
