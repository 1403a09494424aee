package develop

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/pb"
	"slipway/api/tree"
	"slipway/cmd/slipway/commands"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// build is a build of the app, and what has changed since it began.
type build struct {
	plan    *plan
	id      api.BuildID // "" until it has ended
	changes []fileChange
}

// released tells the ID of a build, before it is deployed.
type released struct {
	build *build
	id    api.BuildID
}

// buildsMax is how many builds are remembered. The one that was deployed last is among them.
const buildsMax = 3

func (s *session) readManifest(ctx context.Context) (source.ManifestFile, error) {
	r := s.flags.request()
	r.App = s.app
	return commands.New(s.Shell).ReadSource(ctx, s.rack, r)
}

// readFiles reads everything again, with the present manifest and ignore lists, and returns the plan.
func (s *session) readFiles(ctx context.Context) (*plan, error) {
	m, err := s.readManifest(ctx)
	if err == nil {
		err = m.Check() // as it is written: the lines in errors are those of the file
	}
	if err != nil {
		return nil, err
	}
	env, err := s.rack.EnvWithFileValues(ctx, s.app, "")
	if err != nil && api.CodeOf(err) != api.CodeNotFound {
		return nil, err
	}
	if m.Compose != nil {
		env = m.Compose.Env // the build sets them
	}
	own, err := s.variables(m)
	if err != nil {
		return nil, err
	}
	all := map[string]string{}
	maps.Copy(all, env)
	maps.Copy(all, own)
	text, notes, err := s.edit(m.Text, all)
	if err != nil {
		return nil, err
	}
	for _, note := range notes {
		s.sayOnce(note)
	}
	m.Text = text
	sources, err := source.OpenFiles(".", m)
	if err != nil {
		return nil, err
	}
	s.files.setRules(sources)
	changes, err := s.files.scanAll()
	if err != nil {
		return nil, err
	}
	for _, b := range s.builds {
		b.changes = mergeChanges(append(b.changes, changes...))
	}
	for _, f := range s.followers {
		f.pending = mergeChanges(append(f.pending, changes...))
	}
	p, err := readPlan(m, sources, all)
	if err == nil {
		p.own = own
	}
	return p, err
}

// edit changes the manifest for this session, and says what the developer should know of that. env is the environment
// that the app has in it.
func (s *session) edit(text string, env map[string]string) (out string, notes []string, err error) {
	text, missing := withoutMissing(text, env)
	if len(missing) > 0 {
		notes = append(notes, "no value for "+strings.Join(missing, ", "))
	}
	if text, err = forDeveloper(text, s.flags.services); err != nil {
		return "", nil, err
	}
	text, hookless, err := withRemotes(text, s.remotes)
	for _, r := range s.remotes {
		notes = append(notes, fmt.Sprintf("%s is %s of %s: what you change there is real", r.name, r.other.Name, r.app))
	}
	if len(hookless) > 0 {
		notes = append(notes, "the hooks of "+strings.Join(hookless, ", ")+" do not run, so that they migrate nothing there")
	}
	return text, notes, err
}

// newBuild begins a build of the files as they are now.
func (s *session) newBuild(ctx context.Context) error {
	plan, err := s.readFiles(ctx)
	s.failed = err != nil
	if err != nil {
		return err
	}
	for _, f := range s.followers {
		f.held, f.pending = mergeChanges(append(f.held, f.pending...)), nil
	}
	b := &build{plan: plan}
	s.builds, s.building = append(s.builds, b), true
	if len(s.builds) > buildsMax {
		oldest := slices.IndexFunc(s.builds, func(b *build) bool { return b != s.deployed })
		s.builds = slices.Delete(s.builds, oldest, oldest+1)
	}
	noCache := s.flags.noCache && !s.live
	s.tasks.Go(func() { s.built <- s.buildAndPromote(ctx, b, noCache) })
	return nil
}

// buildAndPromote builds and deploys the app. It prints like the command deploy.
func (s *session) buildAndPromote(ctx context.Context, b *build, noCache bool) error {
	own := *s.Shell
	out := s.screen.writer("build")
	out.ended = func() bool { return ctx.Err() != nil } // deploy would say that the deployment goes on
	own.Out, own.Err, own.JSON = out, out, false
	own.AcceptLosses = s.flags.yes
	d := commands.New(&own)
	args := s.present.args
	if len(b.plan.own) > 0 {
		args = append(slices.Clip(args), api.SessionArgument+"="+string(pb.Marshal(b.plan.own)))
	}
	f := commands.Development(s.flags.manifest, args, noCache)
	f.Compose = s.flags.compose
	f.Edit = func(text string) (string, error) {
		text, _, err := s.edit(text, b.plan.env)
		return text, err
	}
	made, err := d.Build(ctx, s.rack, s.app, ".", f)
	if err != nil {
		return err
	}
	select {
	case s.released <- released{b, made.ID}:
	case <-ctx.Done():
		return ctx.Err()
	}
	return d.AfterBuild(ctx, s.rack, s.app, made, commands.PromoteFlags{Wait: true})
}

// resume takes the active release instead of a build. What its image was built from is not known, so every file may
// have changed.
func (s *session) resume(ctx context.Context) error {
	info, err := s.rack.App(ctx, s.app)
	if err == nil && info.Release == "" {
		err = api.Errorf(api.CodeConflict, "app %q has no active release; start without --no-build", s.app)
	}
	if err != nil {
		return err
	}
	plan, err := s.readFiles(ctx)
	if err != nil {
		return err
	}
	b := &build{plan: plan}
	if b.id, err = s.buildOf(ctx, info.Release); err != nil {
		return err
	}
	for _, e := range s.files.list() {
		b.changes = append(b.changes, fileChange{before: tree.Entry{Path: e.Path, Type: e.Type, Mode: e.Mode}, after: e})
	}
	s.builds = append(s.builds, b)
	s.built <- nil
	return nil
}

// rebuild begins a build, after the one in progress.
func (s *session) rebuild(ctx context.Context, why string) error {
	if s.building {
		s.again = why
		return nil
	}
	s.screen.print("start", why+" has changed: building again")
	return s.newBuild(ctx)
}

// afterBuild handles the end of a build. If it failed, the processes of the last one stay.
func (s *session) afterBuild(ctx context.Context, failed error) error {
	s.building, s.failed, s.outdated = false, failed != nil, true
	if failed == nil {
		s.deployed = s.builds[len(s.builds)-1]
	}
	for _, f := range s.followers { // those that stay
		f.held, f.pending = nil, mergeChanges(append(f.held, f.pending...))
	}
	if failed != nil && ctx.Err() == nil {
		s.screen.print("start", shell.OneLine(failed.Error()), "the app goes on as it was; it is built again after the next change")
	}
	why := s.again
	if why == "" {
		return nil
	}
	s.again = ""
	return s.rebuild(ctx, why)
}

// restore replaces the processes of a release that was running before and got files of the developer.
func (s *session) restore(ctx context.Context) error {
	if !s.flags.noBuild {
		return nil // the rack goes back to another release
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveMax)
	defer cancel()
	ctx = client.WithConsent(ctx, api.ConsentAll) // or the developer's files would stay in the running app
	for service := range s.touched {
		if err := s.rack.Restart(ctx, s.app, service); err != nil {
			return err
		}
	}
	return nil
}
