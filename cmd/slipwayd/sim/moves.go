package sim

import (
	"fmt"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// move stands in for the leader and the two agents that move a volume. It takes its time, and fails now and then.
type move struct {
	w      *World
	record *api.VolumeRecord // when it was asked for
	data   string            // as proc.data names them
	// copied is set when the last pass has begun. No process may start on the old data after that, unless the move fails.
	copied bool
}

// followMoves begins the moves of a service that the state asks for, and notes where those that have ended leave the
// data.
func (w *World) followMoves(v *state.View, k api.ServiceKey) {
	for _, r := range v.RecordedVolumes(k) {
		data := fmt.Sprintf("%s of %s", r.Service, r.App)
		if spec, ok := v.SpecFor(k); ok && spec.Stateful() {
			data = fmt.Sprintf("copy %d of %s", r.Slot, data)
		}
		if m := w.moves[data]; m != nil && m.record.ID == r.ID && !m.isOpen(r) {
			delete(w.moves, data)
			if r.Current.Number == m.record.Move.Into.Number {
				w.volumes[data] = r.Current.Node
				if !m.copied {
					w.fail("%s is in use on %s, and was not copied", data, r.Current.Node)
				}
			}
		}
		if r.Moving() && !r.Move.Switch && w.moves[data] == nil {
			w.moves[data] = &move{w: w, record: r, data: data}
			w.moves[data].later()
		}
	}
}

func (m *move) isOpen(r *api.VolumeRecord) bool {
	return r.Moving() && r.Move.Into.Number == m.record.Move.Into.Number
}

func (m *move) later() { m.w.after(time.Duration(200+m.w.pick(3000))*time.Millisecond, m.step) }

// step takes the next step, if one is possible.
func (m *move) step() {
	w, v, into := m.w, m.w.State.View(), m.record.Move.Into
	r, ok := v.Volume(m.record.App, m.record.ID)
	if !ok || !m.isOpen(r) {
		return
	}
	end := state.EndMove{App: r.App, Volume: r.ID, Generation: into.Number}
	var next state.Command
	switch from := w.byID[r.Current.Node]; {
	case !from.up || !w.byID[into.Node].up || w.faulty && w.pick(20) == 0:
		end.Failure = "it was interrupted"
		next = end
	case r.Move.Status == api.MoveRequested:
		next = state.StartMove{App: r.App, Volume: r.ID, Generation: into.Number}
	case r.Move.Status == api.MoveCopying && v.ClaimDue(r):
		next = state.ClaimData{App: r.App, Volume: r.ID}
	case r.Move.Status == api.MoveCopying:
		next = state.PauseMove{App: r.App, Volume: r.ID, Generation: into.Number}
	case m.copied:
		next = end
	default:
		m.copied = len(v.UsersOf(r)) == 0 && !from.uses(m.data)
		m.later()
		return
	}
	w.Submit("rack", next, func(res state.Result) {
		if res.Err == nil || res.Err.Code == api.CodeUnavailable {
			m.later()
			return
		}
		end.Failure = res.Err.Message
		w.Submit("rack", end, nil)
	})
}

// uses reports whether a node has a process on some data that has not ended.
func (n *node) uses(data string) bool {
	for _, p := range n.procs {
		if p.data() == data && !p.l.Status.State.Ended() {
			return true
		}
	}
	return false
}

// checkCopied: once the last pass of a move has begun, the servers give the old data to no process.
func (w *World) checkCopied(v *state.View, k api.ServiceKey) {
	runs := func(p *api.Process) bool { return p.Desired == api.DesiredRun }
	for _, r := range v.RecordedVolumes(k) {
		if r.Paused() != "" && slices.ContainsFunc(v.UsersOf(r), runs) {
			w.fail("a process of %s is to run on data that is paused for a move", k)
		}
	}
}
