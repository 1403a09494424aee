package develop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// settle is the pause after a change until everything is compared, in case an event was lost. While processes cannot
// get their files, it doubles up to settleMax.
const settle, settleMax = time.Second, time.Minute

// session is one run of the command. Only run changes its fields.
type session struct {
	*shell.Shell

	rack    *client.Client
	app     api.AppName
	present *presence
	flags   startFlags
	remotes []*remoteResource
	screen  *screen

	files     *localFiles
	builds    []*build // newest last
	deployed  *build   // the last one that was
	followers map[api.ProcessID]*follower
	outdated  bool  // processes may have started or ended since the followers were made
	stranger  error // about a process that has none, because it is from a build that somebody else has deployed
	releases  map[api.ReleaseID]api.BuildID
	forwarded map[port]bool
	told      map[string]bool          // problems that were printed
	touched   map[api.ServiceName]bool // whose processes got files

	runs map[api.ProcessID]oneOff // those that get files before their command starts

	building bool
	live     bool          // a build was deployed
	failed   bool          // the last one was not, so that any change is a reason for another
	again    string        // the file because of which another build is needed after the one in progress
	released chan released // without a buffer, so that it comes before built
	built    chan error

	problem error     // why not everything is in step; nil if it is
	since   time.Time // when everything was in step last
	pause   time.Duration
	tasks   sync.WaitGroup
}

func newSession(s *shell.Shell, rack *client.Client, p *presence, f startFlags) *session {
	own, screen := *s, newScreen(s)
	own.Err = screen.writer("start")
	return &session{
		Shell: &own, rack: rack, app: p.app, present: p, flags: f, screen: screen, pause: settle,
		followers: map[api.ProcessID]*follower{}, touched: map[api.ServiceName]bool{},
		forwarded: map[port]bool{}, told: map[string]bool{}, releases: map[api.ReleaseID]api.BuildID{},
		released: make(chan released), built: make(chan error, 1),
	}
}

// run builds the app and follows the files until ctx ends.
func (s *session) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer s.tasks.Wait()
	defer cancel()
	if err := s.open(ctx); err != nil {
		return err
	}
	defer s.files.Close()
	begin := s.newBuild
	if s.flags.noBuild {
		begin = s.resume
	}
	if err := begin(ctx); err != nil {
		return err
	}
	batches, processes := make(chan batch), make(chan struct{}, 1)
	s.tasks.Go(func() { s.logs(ctx) })
	for _, r := range s.remotes {
		s.tasks.Go(func() { r.carry(ctx, s.rack, s.app) })
	}
	s.tasks.Go(func() { s.watchProcesses(ctx, processes) })
	if !s.flags.noSync {
		s.tasks.Go(func() { s.files.batches(ctx, batches) })
	}
	defer s.screen.show("")
	return s.follow(ctx, batches, processes)
}

// open reads the files and begins to watch them.
func (s *session) open(ctx context.Context) error {
	m, err := s.readManifest(ctx)
	if err != nil {
		return err
	}
	sources, err := source.OpenFiles(".", m)
	if err != nil {
		return err
	}
	s.files, err = watchFiles(sources.Dir(), sources)
	return err
}

// follow handles what happens, until ctx ends or the first build fails.
func (s *session) follow(ctx context.Context, batches <-chan batch, processes <-chan struct{}) error {
	compare, redraw := time.NewTimer(0), time.NewTimer(0)
	for {
		var changes []fileChange
		var err error
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.present.ended:
			return s.present.err
		case <-redraw.C:
			if next := s.draw(); next > 0 {
				redraw.Reset(next)
			}
			continue
		case <-processes:
			s.outdated = true
		case r := <-s.released:
			r.build.id, s.outdated = r.id, true
		case failed := <-s.built:
			if failed != nil && !s.live {
				return failed
			}
			s.live = true
			err = errors.Join(s.afterBuild(ctx, failed), s.forward(ctx))
		case b := <-batches:
			changes, err = s.files.Look(b)
		case <-compare.C:
			changes, err = s.files.scanAll()
		}
		s.handle(ctx, changes, err)
		if next := s.nextScan(len(changes) > 0); next > 0 {
			compare.Reset(next)
		}
		redraw.Reset(0)
	}
}

// handle applies changes, and says what is wrong.
func (s *session) handle(ctx context.Context, changes []fileChange, err error) {
	if s.flags.noSync {
		changes = nil
	}
	if err == nil {
		err = s.apply(ctx, changes)
	}
	if ctx.Err() != nil {
		return
	}
	if s.problem != nil && err == nil {
		delete(s.told, s.problem.Error())
	}
	s.problem = err
	if err == nil {
		s.since = s.Now()
	}
	s.tell(err)
	s.tell(s.files.short)
	for _, name := range slices.Sorted(maps.Keys(s.files.problems)) {
		s.tell(fmt.Errorf("%s: %w", name, s.files.problems[name]))
	}
	for _, c := range changes {
		s.tell(s.files.badScript(c))
	}
}

// tell prints a problem once.
func (s *session) tell(err error) {
	if err != nil {
		s.sayOnce(err.Error())
	}
}

// sayOnce prints a line, unless it has done so before.
func (s *session) sayOnce(line string) {
	if !s.told[line] {
		s.told[line] = true
		s.screen.print("start", shell.OneLine(line))
	}
}

// nextScan returns when to compare everything; 0 for not before the next event.
func (s *session) nextScan(changed bool) time.Duration {
	switch {
	case s.flags.noSync:
		return 0
	case s.problem != nil:
		s.pause = min(2*s.pause, settleMax)
		return s.pause
	case changed:
		s.pause = settle
		return settle
	}
	return s.files.slowly()
}

// apply brings changes into all processes, or begins a build.
func (s *session) apply(ctx context.Context, changes []fileChange) error {
	for _, b := range s.builds {
		b.changes = mergeChanges(append(b.changes, changes...))
	}
	for _, f := range s.followers {
		f.pending = mergeChanges(append(f.pending, changes...))
	}
	unknown := s.refresh(ctx)
	if unknown == nil {
		unknown = s.startRuns(ctx)
	}
	why := s.builds[len(s.builds)-1].plan.rebuild(changes)
	if s.failed && len(changes) > 0 {
		why = changes[0].path()
	}
	switch {
	case why != "":
		return s.rebuild(ctx, why)
	case s.again != "": // the next build has everything
		return nil
	case unknown != nil:
		return unknown
	}
	return s.send(ctx)
}

// draw shows the state, and returns when it has to be drawn again: the older it is, the later.
func (s *session) draw() time.Duration {
	if s.screen.terminal == nil {
		return 0
	}
	age := s.Now().Sub(s.since)
	switch {
	case s.building:
		s.screen.show("building; Ctrl-C ends " + string(s.app))
		return 0
	case s.problem != nil:
		s.screen.show("not in step: " + shell.OneLine(s.problem.Error()))
		return 0
	case s.failed:
		s.screen.show("not in step: the last build was not deployed")
		return 0
	case s.flags.noSync:
		s.screen.show("running; Ctrl-C ends " + string(s.app))
		return 0
	case age < time.Second:
		s.screen.show(fmt.Sprintf("in step, %.1f s ago; Ctrl-C ends %s", age.Seconds(), s.app))
		return time.Second
	}
	s.screen.show(fmt.Sprintf("in step, %s; Ctrl-C ends %s", s.Ago(s.since), s.app))
	return max(time.Second, age/10)
}
