package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"syscall"
	"time"

	"slipway/agent/containers"
	"slipway/agent/health"
	"slipway/api"
	"slipway/runtime"
)

// engine executes the actions of a supervisor on the node. Calls are idempotent: each may be repeated after a crash
// between the action and saving its result.
type engine interface {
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
	// Note writes a line of the platform's own into the log of the process.
	Note(id api.ProcessID, text string)
}

// builder runs image builds.
type builder interface {
	Build(ctx context.Context, a *api.Assignment) (map[api.ServiceName]api.Image, error)
}

// HealthStatus is the current result of the probes.
type HealthStatus struct {
	Health api.HealthState
	Probe  *api.ProbeResult // the last failing probe, nil when none fails
	// StopReason says why the process must end, for example a failed liveness or startup check.
	StopReason string
	// Ports is what was found out about the ports of the process.
	Ports health.Ports
	// Crowd is nil unless it is a database that has no connections left.
	Crowd *api.Crowd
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

	updates     chan assignmentUpdate // newest assignment; capacity 1, older ones are replaced
	exits       chan Exit             // from the engine; capacity 1, a process ends once
	stopReasons chan string
	kills       chan time.Time // when the kernel killed a part of the process; capacity 1
	addresses   chan string    // that of its network, before it has a container; capacity 1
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
	exit   Exit   // of the init container
	why    string // why the init container or a lifecycle command failed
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
	wg            sync.WaitGroup
}

// run executes actions until the process is forgotten or ctx ends. Containers keep running when ctx ends: the next
// agent adopts them.
func (s *supervisor) run(ctx context.Context, a *api.Assignment, l Local) {
	ctx, stop := context.WithCancel(ctx)
	f := &loopState{supervisor: s, want: a, local: l, results: make(chan actionResult, 1),
		healthUpdates: make(chan HealthStatus, 1), strayUpdates: make(chan []api.Stray, 1)}
	defer f.wg.Wait()
	defer stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		act, next, wake := Next(f.want, f.local, s.now())
		f.watch(ctx) // first, because saveAndReport waits for the disk
		f.search(ctx)
		if act == ActCreate || act == ActBuild {
			f.begin(ctx, act) // first too: an agent that does not know a container removes it
		}
		if !reflect.DeepEqual(next, f.local) || !reflect.DeepEqual(next.report(), f.reported) {
			f.local = s.saveAndReport(ctx, f.want, f.local, next)
			f.reported = f.local.report()
		}
		if act == ActForget {
			return
		}
		f.begin(ctx, act)
		if !wake.IsZero() {
			timer.Reset(max(0, wake.Sub(s.now())))
		}
		select {
		case <-ctx.Done():
			return
		case w := <-s.updates:
			f.setAssignment(w)
		case e := <-s.exits:
			f.local = s.recordExit(f.local, e)
		case reason := <-s.stopReasons:
			if f.local.StopReason == "" {
				f.local.StopReason = reason
			}
		case addr := <-s.addresses:
			f.announce(addr)
		case at := <-s.kills:
			f.local = s.recordKill(f.want, f.local, at)
		case found := <-f.healthUpdates:
			f.local = s.recordHealth(ctx, f.want, f.local, found)
		case found := <-f.strayUpdates:
			if f.local.Exit == nil {
				f.local.Seen = seenWith(f.local.Seen, func(seen *api.Seen) { seen.Strays = found })
			}
		case r := <-f.results:
			f.cancelAction()
			f.acting = ActNone
			f.local = s.recordResult(f.want, f.local, r)
		case <-timer.C:
			f.expire()
		}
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
	case f.acting == ActTerm || f.acting == ActKill:
		// The signal is being sent; let it finish.
	case f.acting != ActNone && act != f.acting && interrupts(act):
		f.cancelAction()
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
		a := f.want
		f.wg.Go(func() { f.results <- f.do(actCtx, act, a) })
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
		f.wg.Go(func() {
			f.observe.Watch(watchCtx, a, status.Addr, status.Started, func(found HealthStatus) {
				keepNewest(f.healthUpdates, found)
			})
		})
	case !running && f.unwatch != nil:
		f.unwatch()
		f.unwatch = nil
	}
}

// setAssignment applies the newest assignment from the servers.
func (f *loopState) setAssignment(w assignmentUpdate) {
	f.local.Unwanted = w.assignment == nil
	if w.assignment != nil {
		f.want, f.local.NoSecrets = merge(f.want, w.assignment), false
	}
}

// expire ends a run that has reached its time limit.
func (f *loopState) expire() {
	if at := limit(f.want, f.local); !at.IsZero() && !f.now().Before(at) && f.local.StopReason == "" {
		f.local.StopReason = "reached its time limit of " + f.want.Run.Timeout.String()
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

// saveAndReport saves a new status and reports it.
func (s *supervisor) saveAndReport(ctx context.Context, a *api.Assignment, old, l Local) Local {
	if l.Status.State.Ended() && !old.Status.State.Ended() {
		// A process that was asked to stop needs no explanation, and a rollout waits for it. One with a StopReason does need
		// one.
		owes := l.Exit != nil && a.Kind != api.KindBuild && (l.TermAt.IsZero() || l.StopReason != "")
		if owes { // save the exit first: the engine may forget it when the output is closed
			noted := l
			noted.Status.State = old.Status.State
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
	}
	if old.Status.State != l.Status.State {
		s.log.Info("process moved", "process", s.id, "app", a.App, "service", a.Service, "state", l.Status.State.String())
		if l.Status.State >= api.StateRunning && a.Kind != api.KindBuild { // the log of a build has only its own output
			s.observe.Note(s.id, noteOf(l))
		}
	}
	if old.Status.State == l.Status.State {
		s.report(s.id, l.report()) // same state: the report need not wait for the disk
		s.saveLocal(a, l)
		return l
	}
	s.saveLocal(a, l)
	s.report(s.id, l.report())
	return l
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

// do executes one action.
func (s *supervisor) do(ctx context.Context, act Action, a *api.Assignment) actionResult {
	r := actionResult{act: act}
	if s.recordAction != nil {
		began := s.now()
		defer func() { s.recordAction(act, s.now().Sub(began), r.err) }()
	}
	switch act {
	case ActPull:
		r.err = s.engine.Pull(ctx, a)
	case ActCreate:
		r.addr, r.err = s.engine.Create(ctx, a)
	case ActPrepare:
		var end runtime.Container
		end, r.why, r.err = s.engine.Prepare(ctx, a)
		r.exit = Exit{Code: end.ExitCode, At: s.now(), OOM: end.OOM, PeakMemory: end.PeakMemory}
	case ActStart:
		r.err = s.engine.Start(ctx, s.id)
	case ActPostStart:
		r.why = s.engine.RunLifecycle(ctx, a, api.MomentPostStart)
		r.err = ctx.Err()
	case ActBuild:
		r.images, r.err = s.build.Build(ctx, a)
	case ActTerm:
		if why := s.engine.RunLifecycle(ctx, a, api.MomentPreStop); why != "" {
			s.observe.Note(s.id, why)
		}
		r.err = s.term(ctx, a)
	case ActKill:
		r.err = s.engine.Signal(ctx, s.id, syscall.SIGKILL)
	case ActClean:
		r.err = s.engine.Remove(ctx, a)
	}
	return r
}

// term asks the process to end. While the engine does not answer, it tries again for as long as the process may take.
func (s *supervisor) term(ctx context.Context, a *api.Assignment) error {
	for end := s.now().Add(a.Spec.Grace); ; {
		err := s.engine.Signal(ctx, s.id, s.engine.StopSignal(ctx, a))
		if api.CodeOf(err) != api.CodeUnavailable || !s.now().Add(retryDelay).Before(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(retryDelay):
		}
	}
}

// recordResult updates the state of the process with the result of an action.
func (s *supervisor) recordResult(a *api.Assignment, l Local, r actionResult) Local {
	now := s.now()
	switch r.act {
	case ActStart:
		l.StartAt = time.Time{}
	case ActBuild:
		return s.recordBuild(l, r, now)
	case ActTerm, ActKill:
		if r.err != nil {
			s.log.Warn("signal not delivered", "process", s.id, "err", r.err)
		}
		return l
	}
	if r.err != nil {
		if errors.Is(r.err, context.Canceled) {
			return l
		}
		code := api.CodeOf(r.err)
		l.Failures, l.Failed, l.FailedAt, l.Error, l.Code = l.Failures+1, r.act, now, r.err.Error(), code
		l.Status.NoVolume = api.ReasonOf(r.err) == api.ReasonVolumeMissing
		l.Fatal = code == api.CodeInvalid || code == api.CodeNotFound || code == api.CodeDenied
		if r.act == ActStart && code == api.CodeUnavailable && a.Kind == api.KindService {
			l.Container = false // nobody knows whether it runs; a copy gets a new one
		}
		s.log.Warn("action failed", "process", s.id, "action", r.act.String(), "err", r.err)
		return l
	}
	l.Failures, l.Error, l.Code, l.Status.NoVolume = 0, "", "", false
	switch r.act {
	case ActPull:
		l.Image = true
	case ActCreate:
		l.Container, l.Status.Addr = true, r.addr
	case ActPrepare:
		return recordInit(l, r)
	case ActStart:
		l.Task, l.Status.Started = true, now
	case ActPostStart:
		l.PostStart, l.Status.Started = true, now // health checks count from here
		if l.StopReason == "" {
			l.StopReason = r.why
		}
	case ActClean:
		l.Clean = true
	}
	return l
}

// recordBuild records the end of a build.
func (s *supervisor) recordBuild(l Local, r actionResult, now time.Time) Local {
	l.Task, l.Clean = true, true
	l.Exit = &Exit{At: now}
	if l.Status.Started.IsZero() {
		l.Status.Started = now
	}
	l.Status.Images = r.images
	if r.err != nil {
		l.Exit.Code = 1
		l.StopReason = r.err.Error()
	}
	return l
}

// recordExit records the exit of the main process. While there is no whole container, it is that of one that an engine
// left when it crashed; the next attempt replaces it.
func (s *supervisor) recordExit(l Local, e Exit) Local {
	if l.Exit != nil || !l.Container {
		return l
	}
	l.Exit, l.Task = &e, true
	l.Status.PeakMemory = max(l.Status.PeakMemory, e.PeakMemory)
	return l
}

// recordHealth records a result of the probes.
func (s *supervisor) recordHealth(ctx context.Context, a *api.Assignment, l Local, f HealthStatus) Local {
	if l.Exit != nil || !l.Task {
		return l
	}
	changed := l.Status.Health != f.Health
	l.Status.Health, l.Status.Probe = f.Health, f.Probe
	l.Seen = seenWith(l.Seen, func(seen *api.Seen) {
		seen.NotHTTP, seen.Web, seen.Crowd = f.Ports.NotHTTP, f.Ports.Web, f.Crowd
	})
	if f.Health == api.HealthHealthy && l.Status.Healthy.IsZero() {
		if err := s.engine.Ready(a); err != nil { // the servers will know, and that protects the data too
			s.log.Error("first start not recorded", "process", s.id, "err", err)
		}
		l.Status.Healthy = s.now()
	}
	l.Status.Message = l.Status.Killed()
	if f.Probe != nil && f.Health != api.HealthHealthy {
		ev := s.observe.Evidence(ctx, a, false)
		l.Status.Sockets, l.Status.Lines = api.TextsOf(ev.Sockets), api.TextsOf(ev.Lines)
		l.Status.Message = strings.TrimPrefix(
			l.Status.Message+"; "+f.Probe.Kind+" check fails: "+f.Probe.Target+": "+f.Probe.Error, "; ")
	} else {
		l.Status.Sockets, l.Status.Lines = api.Texts{}, api.Texts{}
	}
	if f.StopReason != "" && l.StopReason == "" {
		l.StopReason = f.StopReason
	}
	if changed {
		s.observe.Note(s.id, "health: "+string(f.Health))
	}
	return l
}

// recordInit records the exit of the init container. If it failed, its exit becomes that of the process.
func recordInit(l Local, r actionResult) Local {
	if r.why == "" {
		l.Prepared = true
		return l
	}
	l.Exit, l.StopReason = &r.exit, r.why
	l.Status.PeakMemory = max(l.Status.PeakMemory, r.exit.PeakMemory)
	return l
}

// exitedContainer returns the process whose last log lines explain an exit: the init container, if the main process
// never started.
func exitedContainer(a *api.Assignment, l Local) *api.Assignment {
	if a.Spec.InitContainer == nil || l.Prepared || l.Exit == nil {
		return a
	}
	as := *a
	as.Process = containers.InitOf(a.Process)
	return &as
}

// recordKill notes that the kernel has killed a part of a process that runs on. It says so until the process ends.
func (s *supervisor) recordKill(a *api.Assignment, l Local, at time.Time) Local {
	if l.Exit != nil || l.Status.State != api.StateRunning {
		return l
	}
	killed := fmt.Sprintf("%s, last at %s UTC: raise %s", api.PartKilled, at.UTC().Format(time.DateTime), memoryKey(a))
	health := strings.TrimPrefix(strings.TrimPrefix(l.Status.Message, l.Status.Killed()), "; ")
	l.Status.Message = strings.TrimSuffix(killed+"; "+health, "; ")
	l.Status.Kills = max(1, l.Status.Kills+1) // it may overflow
	s.observe.Note(s.id, killed)
	return l
}
