package agent

import (
	"context"
	"reflect"
	"time"

	"slipway/api"
)

// Reports do not wait for the disk. They wait a moment for evidence, because a deployment that fails quotes the first
// report. Evidence that takes longer follows in a second report.
const (
	checkEvidenceMax = 500 * time.Millisecond
	exitEvidenceMax  = 2500 * time.Millisecond
	lastLinesMax     = 500 * time.Millisecond
)

// notesMax limits the lines for the log of a process that wait for the disk.
const notesMax = 64

// writes is what a supervisor has yet to write to the disk. One goroutine at a time writes it.
type writes struct {
	state bool // the state of the process has changed
	notes []string
	done  chan struct{} // closed when that goroutine ends; nil while there is none
}

// publish takes the state that Next has returned, reports it if it is news, and begins to save it.
func (f *loopState) publish(ctx context.Context, next Local) {
	before := f.local.Status.State
	f.local = next
	if state := next.Status.State; state != before {
		if state >= api.StateRunning && f.want.Kind != api.KindBuild { // the log of a build has only its own output
			f.note(noteOf(next))
		}
		if state.Ended() {
			f.conclude(ctx, before)
		}
		defer f.log.Info("process moved", "process", f.id, "app", f.want.App, "service", f.want.Service,
			"state", state.String())
	}
	if report := f.local.report(); !reflect.DeepEqual(report, f.reported) {
		f.report(f.id, report)
		f.reported = report
		f.writes.state = true
	}
	f.write()
}

// conclude explains the end of a process, saves it and reports it. If the engine or the disk holds that up, the end
// is reported meanwhile, with as much of the log as can be read.
func (f *loopState) conclude(ctx context.Context, before api.State) {
	f.surrenderLease()
	if f.atFault != nil && mayBeNodeFault(f.want, f.local) && f.atFault(ctx) {
		f.local.Status.NodeFault = true
	}
	early, ended := f.local.report(), exitedContainer(f.want, f.local)
	sent := make(chan struct{})
	late := time.AfterFunc(exitEvidenceMax, func() {
		if lines := f.linesSoFar(ended); len(lines) > 0 {
			early.Lines = api.TextsOf(lines)
		}
		f.report(f.id, early)
		close(sent)
	})
	f.awaitWrite()
	f.local = f.explain(ctx, f.want, f.local, before)
	f.writes.state = true
	f.flush()
	if !late.Stop() {
		<-sent
	}
	f.reported = f.local.report()
	f.report(f.id, f.reported)
}

// linesSoFar returns the end of a process's log without asking the engine. It returns nothing if the disk hangs.
func (s *supervisor) linesSoFar(a *api.Assignment) []string {
	found := make(chan []string, 1)
	go func() { found <- s.observe.LastLines(a) }()
	select {
	case lines := <-found:
		return lines
	case <-time.After(lastLinesMax):
		return nil
	}
}

// mayBeNodeFault reports whether a process that has ended could not be started, or is a build that failed.
func mayBeNodeFault(want *api.Assignment, l Local) bool {
	switch {
	case want.Desired >= api.DesiredStop || l.Unwanted || l.Status.NodeFault:
		return false
	case l.Exit != nil:
		return want.Kind == api.KindBuild && l.Exit.Code != 0
	}
	return l.outOfTries()
}

// explain adds the evidence to a process that has just ended, and keeps its strays.
func (s *supervisor) explain(ctx context.Context, a *api.Assignment, l Local, before api.State) Local {
	// A process that was asked to stop needs no explanation, and a rollout waits for it. One with a StopReason does need
	// one.
	owes := l.Exit != nil && a.Kind != api.KindBuild && (l.TermAt.IsZero() || l.StopReason != "")
	if owes { // save the exit first: the engine may forget it when the output is closed
		noted := l
		noted.Status.State = before
		noted.Evicted = true // its end may be reported from now on
		s.saveLocal(a, noted)
	}
	ev := s.observe.Evidence(ctx, exitedContainer(a, l), owes)
	l.Status.Lines, l.Status.PeakMemory = api.TextsOf(ev.Lines), max(l.Status.PeakMemory, ev.PeakMemory)
	if len(ev.Sockets) > 0 {
		l.Status.Sockets = api.TextsOf(ev.Sockets)
	}
	if s.strays.concerns(a, &l.Status) {
		kept := s.strays.keep(context.WithoutCancel(ctx), a, new(l.report()))
		l.Seen = seenWith(nil, func(seen *api.Seen) { seen.Strays = kept })
	}
	return l
}

// gather collects the evidence for a failed check, unless an earlier call still hangs.
func (f *loopState) gather(ctx context.Context) {
	if f.evidence != nil {
		return
	}
	found := make(chan Evidence, 1)
	f.evidence = found
	a := f.want
	f.wg.Go(func() { found <- f.observe.Evidence(ctx, a, false) })
	select {
	case ev := <-found:
		f.recordEvidence(ev)
	case <-time.After(checkEvidenceMax):
	}
}

// recordEvidence adds evidence to the status, if the check still fails.
func (f *loopState) recordEvidence(ev Evidence) {
	f.evidence = nil
	if s := &f.local.Status; !s.State.Ended() && s.Probe != nil && s.Health != api.HealthHealthy {
		s.Sockets, s.Lines = api.TextsOf(ev.Sockets), api.TextsOf(ev.Lines)
	}
}

// note queues a line for the log of the process.
func (f *loopState) note(text string) {
	notes := f.writes.notes
	f.writes.notes = append(notes[max(0, len(notes)-notesMax+1):], text)
}

// write begins to write what is queued, unless an earlier write is in progress.
func (f *loopState) write() {
	queued := f.writes
	if queued.done != nil || !queued.state && len(queued.notes) == 0 {
		return
	}
	done := make(chan struct{})
	f.writes = writes{done: done}
	a, l := f.want, f.local
	go func() {
		defer close(done)
		for _, text := range queued.notes {
			f.observe.Note(f.id, text)
		}
		if queued.state {
			f.saveLocal(a, l)
		}
	}()
}

// awaitWrite waits for the write that is in progress.
func (f *loopState) awaitWrite() {
	if f.writes.done != nil {
		<-f.writes.done
		f.writes.done = nil
	}
}

// flush returns when everything is written.
func (f *loopState) flush() {
	f.awaitWrite()
	f.write()
	f.awaitWrite()
}
