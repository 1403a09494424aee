package agent

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"slipway/agent/health"
	"slipway/api"
	"slipway/runtime"
)

// engine executes the actions of a supervisor on the node. Calls are idempotent: each may be repeated after a crash
// between the action and saving its result.
type engine interface {
	Conflicts(a *api.Assignment) []string
	// Pull makes sure that the image is on the node.
	Pull(ctx context.Context, a *api.Assignment) error
	// Create creates network, volumes and container and returns the address of the process.
	Create(ctx context.Context, a *api.Assignment) (addr string, err error)
	// Prepare runs the init container until it exits. why says what failed; "" means success.
	Prepare(ctx context.Context, a *api.Assignment) (end runtime.Container, why string, err error)
	// Start starts the main process.
	Start(ctx context.Context, id api.ProcessID) error
	// RunLifecycle runs the lifecycle command for m (postStart or preStop) in the container. why says what failed; ""
	// means success, or that there is no command.
	RunLifecycle(ctx context.Context, a *api.Assignment, m api.Moment) (why string)
	// Signal signals the main process. It is no error if that has already ended.
	Signal(ctx context.Context, id api.ProcessID, sig syscall.Signal) error
	// StopSignal returns the signal that asks the process to end.
	StopSignal(ctx context.Context, a *api.Assignment) syscall.Signal
	// Ready records on the node that a process is healthy.
	Ready(a *api.Assignment) error
	// Discard removes only the container, so that Create can make a new one at the same address.
	Discard(ctx context.Context, a *api.Assignment) error
	// Remove releases everything that the process held.
	Remove(ctx context.Context, a *api.Assignment) error
}

// observer reports on a running process. Exits come from the engine instead.
type observer interface {
	// Watch probes the process until ctx ends and reports each change of the result.
	Watch(ctx context.Context, a *api.Assignment, addr string, started time.Time, report func(HealthStatus))
	// Evidence collects what explains a failure: listening sockets, last log lines, peak memory. last means that the
	// process has ended: its output is then closed, and read to the end first.
	Evidence(ctx context.Context, a *api.Assignment, last bool) Evidence
	// LastLines returns the end of the log as it is now. Unlike Evidence, it does not wait for the engine.
	LastLines(a *api.Assignment) []string
	// Note writes a line of the platform's own into the log of the process.
	Note(id api.ProcessID, text string)
}

// builder runs image builds.
type builder interface {
	Build(ctx context.Context, a *api.Assignment, pulled func([]api.Pull)) (map[api.ServiceName]api.Image, error)
}

// HealthStatus is the current result of the probes.
type HealthStatus struct {
	Health api.HealthState
	Probe  *api.ProbeResult // the last failing probe, nil when none fails
	// StopReason says why the process must end, for example a failed liveness or startup check.
	StopReason string
	// Ports is what was found out about the ports of the process.
	Ports health.Ports
	// Crowd is nil unless it is a database or a pooler that has no connections left.
	Crowd *api.Crowd
	// Full is nil unless it is a Redis server that has no memory left.
	Full *api.FullMemory
}

// Evidence explains a failure.
type Evidence struct {
	Sockets    []string
	Lines      []string
	PeakMemory api.Bytes
}

// supervisor manages one process from its assignment to its removal. Nothing else acts on the process.
type supervisor struct {
	id           api.ProcessID
	engine       engine
	observe      observer
	build        builder
	strays       *strayKeeper
	save         func(api.ProcessID, *api.Assignment, Local) error // returns when the data is durable
	report       func(api.ProcessID, api.ProcessReport)
	recordAction func(act Action, took time.Duration, err error) // records metrics; may be nil
	log          *slog.Logger
	now          func() time.Time

	leases leaseKeeper
	// ask sends a report, and returns a channel that is closed when the leader has answered. revived is told of a copy
	// that comes back after a reboot. atFault tests the node's engine and disk. All may be nil.
	ask     func(api.ProcessID, api.ProcessReport) <-chan struct{}
	revived func(api.ProcessID)
	atFault func(context.Context) bool
	// halting is set when the machine shuts down while no leader answers; may be nil.
	halting *atomic.Bool

	updates     chan assignmentUpdate // newest assignment; capacity 1, older ones are replaced
	exits       chan Exit             // from the engine; capacity 1, a process ends once
	stopReasons chan string
	kills       chan partKill // capacity 1
	addresses   chan string   // that of its network, before it has a container; capacity 1
	renewed     chan struct{} // its lease may have changed; capacity 1
}

// assignmentUpdate is the assignment of the process in the newest set.
type assignmentUpdate struct {
	assignment *api.Assignment // nil when the set does not contain the process
}

// stop ends the process although the servers want it. Only the first reason counts.
func (s *supervisor) stop(reason string) {
	select {
	case s.stopReasons <- reason:
	default:
	}
}

// actionResult is the result of an action.
type actionResult struct {
	act    Action
	err    error
	addr   string
	images map[api.ServiceName]api.Image
	pulls  []api.Pull
	exit   Exit   // of the init container
	why    string // why the init container or a lifecycle command failed

	// These go into api.Seen.
	conflicts []string
	refused   []api.RefusedFiles
	strays    []api.Stray
}

// loopState is the state of a supervisor's loop. Only the loop touches it.
type loopState struct {
	*supervisor
	want          *api.Assignment
	local         Local
	reported      api.ProcessReport
	acting        Action // in progress; ActNone when idle
	cancelAction  context.CancelFunc
	unwatch       context.CancelFunc // nil while no probes run
	results       chan actionResult
	healthUpdates chan HealthStatus
	unsearch      context.CancelFunc // nil while nobody looks for strays
	strayUpdates  chan []api.Stray
	useUpdates    chan api.VolumeUse
	wg            sync.WaitGroup

	writes      writes
	evidence    <-chan Evidence // for a failed check; nil unless it is being gathered
	answered    <-chan struct{} // from ask; nil unless a question is open
	consulted   bool            // the leader was asked about the present failure
	lastExit    time.Time       // of the container before a restart; the engine may repeat that event
	turn        turn
	leaseAsked  bool
	signalNoted bool // the lease guard knows the stop signal
}

// run executes actions until the process is forgotten or parked, or ctx ends. Containers keep running when ctx ends:
// the next agent adopts them.
func (s *supervisor) run(ctx context.Context, a *api.Assignment, l Local) (parked bool) {
	ctx, stop := context.WithCancel(ctx)
	f := &loopState{supervisor: s, want: a, local: l, results: make(chan actionResult, 1),
		healthUpdates: make(chan HealthStatus, 1), strayUpdates: make(chan []api.Stray, 1),
		useUpdates: make(chan api.VolumeUse, 1)}
	defer f.wg.Wait()
	defer f.flush()
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		f.readLease(ctx)
		turnAt := f.awaitTurn()
		f.consult()
		act, next, wake := Next(f.want, f.local, s.now())
		f.watch(ctx)
		f.search(ctx)
		f.publish(ctx, next)
		if act == ActForget || act == ActPark {
			return act == ActPark
		}
		f.begin(ctx, act)
		if !turnAt.IsZero() {
			wake = earlier(wake, turnAt)
		}
		if !wake.IsZero() {
			timer.Reset(max(0, wake.Sub(s.now())))
		}
		f.await(ctx, timer.C)
		if ctx.Err() != nil {
			return false
		}
	}
}

// await waits for one event, and records it.
func (f *loopState) await(ctx context.Context, wake <-chan time.Time) {
	select {
	case <-ctx.Done():
	case w := <-f.updates:
		f.setAssignment(w)
	case e := <-f.exits:
		if f.lastExit.IsZero() || !e.At.Equal(f.lastExit) {
			f.local = f.recordExit(f.local, e)
		}
	case reason := <-f.stopReasons:
		f.local.Evicted = true
		f.local.stopFor(api.StopDisk, reason)
	case addr := <-f.addresses:
		f.announce(addr)
	case kill := <-f.kills:
		f.recordKill(kill)
	case found := <-f.healthUpdates:
		f.recordHealth(ctx, found)
	case ev := <-f.evidence:
		f.recordEvidence(ev)
	case found := <-f.strayUpdates:
		if f.local.Exit == nil {
			f.local.Seen = seenWith(f.local.Seen, func(seen *api.Seen) { seen.Strays = found })
		}
	case use := <-f.useUpdates:
		f.local.Seen = seenWith(f.local.Seen, func(seen *api.Seen) { seen.Inherited = use })
	case r := <-f.results:
		if ctx.Err() == nil { // otherwise the agent's own end has cut the action short
			f.finish(r)
		}
	case <-f.answered:
		f.recordAnswer()
	case <-f.writes.done:
		f.writes.done = nil
	case <-f.renewed:
	case <-wake:
		f.expire()
	}
}

// finish records the result of the action in progress.
func (f *loopState) finish(r actionResult) {
	f.cancelAction()
	f.acting = ActNone
	if r.act == ActRestart {
		f.recordRestart(r)
	} else {
		f.local = f.recordResult(f.want, f.local, r)
	}
	if r.act == ActCreate || r.act == ActRestart {
		f.writes.state = true // even if the status is the same
	}
}

// announce reports an address without saving it: the save after ActCreate must not be left out, see adopted.
func (f *loopState) announce(addr string) {
	if status := f.local.Status; status.State == api.StateStarting && !f.local.Container {
		status.Addr = addr
		f.report(f.id, api.ProcessReport{ProcessStatus: status})
	}
}

// begin starts an action when none is in progress, and cancels one that is no longer needed.
func (f *loopState) begin(ctx context.Context, act Action) {
	switch {
	case f.acting == ActTerm && act == ActKill && (f.local.lapsed(f.now()) || f.want.Desired == api.DesiredKill):
		f.cancelAction() // its preStop command must not outlast the lease, or hold up a kill
	case f.acting == ActTerm || f.acting == ActKill:
		// The signal is being sent; let it finish.
	case f.acting != ActNone && act != f.acting && interrupts(act):
		f.cancelAction()
	case (act == ActStart || act == ActPrepare) && f.writes.done != nil:
		// Nothing runs before it is saved, or a restarted agent could not take it over.
	case f.acting == ActNone && act != ActNone:
		switch act { // set now: the exit may arrive before the call returns
		case ActStart:
			f.local.StartAt = f.now()
		case ActTerm:
			f.local.TermAt = f.now()
		case ActKill:
			f.local.KillAt = f.now()
		}
		actCtx, cancel := context.WithCancel(ctx)
		f.acting, f.cancelAction = act, cancel
		a, l := f.want, f.local
		f.wg.Go(func() { f.results <- f.do(actCtx, act, a, l) })
	}
}

// watch runs the probes while the main process runs, but not before its postStart command has finished. The
// commands of checks are secret: until the servers have sent them to a restarted agent, the last result stands.
func (f *loopState) watch(ctx context.Context) {
	running := f.local.Task && f.local.Exit == nil && f.want.Kind != api.KindBuild && !needsPostStart(f.want, f.local) &&
		!(f.local.NoSecrets && f.want.Spec.RunsChecks())
	switch {
	case running && f.unwatch == nil:
		watchCtx, cancel := context.WithCancel(ctx)
		f.unwatch = cancel
		a, status := f.want, f.local.Status
		f.wg.Go(func() { f.probe(watchCtx, a, status) })
	case !running && f.unwatch != nil:
		f.unwatch()
		f.unwatch = nil
	}
}

// probe passes the results of the probes to the loop. The first success is recorded on the disk before anyone learns
// of it.
func (f *loopState) probe(ctx context.Context, a *api.Assignment, status api.ProcessStatus) {
	ready := sync.OnceFunc(func() {
		if err := f.engine.Ready(a); err != nil { // the servers will know, and that protects the data too
			f.log.Error("first start not recorded", "process", f.id, "err", err)
		}
	})
	f.observe.Watch(ctx, a, status.Addr, status.Started, func(found HealthStatus) {
		if found.Health == api.HealthHealthy && status.Healthy.IsZero() {
			ready()
		}
		keepNewest(f.healthUpdates, found)
	})
}

// setAssignment applies the newest assignment from the servers.
func (f *loopState) setAssignment(w assignmentUpdate) {
	if w.assignment == nil {
		f.local.Halting = f.halting != nil && f.halting.Load() && restartable(f.want, f.local) && revivable(f.want)
		f.local.Unwanted = !f.local.Halting
		return
	}
	want := merge(f.want, w.assignment)
	if want.Exclusive != f.want.Exclusive {
		f.leaseAsked = false
	}
	if want.Kind == api.KindService && !reflect.DeepEqual(want, f.want) {
		f.writes.state = true // a restart without servers uses the stored assignment
	}
	f.want, f.local.NoSecrets = want, false
	f.local.Unwanted = false
}

// expire ends a run that has reached its time limit.
func (f *loopState) expire() {
	if at := limit(f.want, f.local); !at.IsZero() && !f.now().Before(at) {
		f.local.stopFor(api.StopTimeLimit, "reached its time limit of "+f.want.Run.Timeout.String())
	}
}

// interrupts reports whether act may cancel the action in progress.
func interrupts(act Action) bool { return act == ActNone || act == ActClean || act == ActTerm }

// merge returns the new assignment, with the secrets of the old one if it has none itself.
func merge(old, new *api.Assignment) *api.Assignment {
	if new.Env == nil && old.Env != nil {
		c := new.WithSecretsOf(old)
		return &c
	}
	return new
}

// keepNewest puts v into a channel of capacity 1 and replaces an unread value.
func keepNewest[T any](ch chan T, v T) {
	for {
		select {
		case ch <- v:
			return
		default:
		}
		select {
		case <-ch:
		default:
		}
	}
}

// saveLocal saves the state of a process. A process that has nothing on the node yet is not saved: a restarted agent
// receives its assignment again.
func (s *supervisor) saveLocal(a *api.Assignment, l Local) {
	if l.Status.State <= api.StatePulling {
		return
	}
	if err := s.save(s.id, a, l); err != nil {
		s.log.Error("process not saved", "process", s.id, "err", err)
	}
}

// noteOf returns the line for the log of the process that describes its new state.
func noteOf(l Local) string {
	state, message := l.Status.State.String(), l.Status.Message
	if message == "" || message == state || !l.Status.State.Ended() {
		return state
	}
	return state + ": " + message
}
