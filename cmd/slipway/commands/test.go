package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/manifest"
)

func (s CLI) testCommand() *cobra.Command {
	f, release, how := &BuildFlags{}, "", testFlags{timeout: shell.Period(time.Hour)}
	var variables []string
	c := s.NewCommand(shell.Command{
		Use: "test [DIR]", Names: shell.DirectoryNames, Short: "Build an app and run its tests",
		Long: "Build a release and run each service's test command, in the order of the\n" +
			"manifest. The command stops at the first test that fails, and exits with that\n" +
			"test's exit code.\n\n" +
			"The tests get new, empty databases and caches, which are deleted afterwards.\n" +
			"The before-promote hooks run against them first. Volumes are empty, and\n" +
			"outgoing mail ports are closed. A test is refused if its settings point to the\n" +
			"app's real data, such as a shared or external database; see --env and\n" +
			"--share-data.\n\n" +
			"The new release becomes the app's newest release, but is not deployed. If the\n" +
			"tests pass, you can deploy it with `slipway promote`. Do not promote a release\n" +
			"that was built with --development, which the Convox CLI adds automatically.",
		Example: "  slipway builds test\n  slipway builds test --development\n" +
			"  slipway builds test --release v3 --timeout 10m",
		Args: shell.Between(0, 1),
		Check: func(_ context.Context, _ []string) (err error) {
			if how.env, err = namedValues("--env", variables); err != nil {
				return err
			}
			return nil
		},
		Run: s.OnAppIn(func(ctx context.Context, c shell.Call) (err error) {
			dir := shell.Directory(c.Args)
			s.Quiet = f.id
			if release == "" {
				f.create = true
				b, err := s.Build(ctx, c.Rack, c.App, dir, f)
				if err != nil {
					return err
				}
				release = string(b.Release)
			}
			return s.test(ctx, c.Rack, c.App, release, how)
		}),
	})
	f.add(c.Flags())
	c.Flags().StringVar(&release, "release", "", "test this release instead of building one")
	c.Flags().VarP(&how.timeout, "timeout", "t", "how long each test may take; a plain number means seconds")
	c.Flags().BoolVar(&how.live, "live", false, "use the app's databases and volumes; mail is still not delivered")
	c.Flags().BoolVar(&how.shareData, "share-data", false, "let the tests write to the app's shared and external data")
	c.Flags().StringArrayVarP(&variables, "env", "e", nil,
		"set a variable for the tests, as NAME=VALUE; may be repeated")
	return c
}

// testFlags are the flags for running tests.
type testFlags struct {
	timeout   shell.Period
	live      bool // use the resources of the app
	shareData bool // use those that the rack cannot create for the tests
	env       map[string]string
}

func (f testFlags) mode() api.TestMode {
	switch {
	case f.live:
		return api.TestLive
	case f.shareData:
		return api.TestShared
	}
	return api.TestIsolated
}

// tested is what --json prints: the services whose tests passed.
type tested struct {
	Release  api.ReleaseID     `json:"release"`
	Services []api.ServiceName `json:"services"`
}

// test runs the tests of a release.
func (s CLI) test(ctx context.Context, rack *client.Client, app api.AppName, release string, f testFlags) error {
	r, err := rack.Release(ctx, app, release)
	if err != nil {
		return err
	}
	env, _, err := rack.Env(ctx, app, release)
	if err != nil {
		return err
	}
	resources, err := rack.Resources(ctx, app)
	if err != nil {
		return err
	}
	o := optionsFor(resources, env)
	m, err := manifest.Load(r.Manifest, o)
	if err != nil {
		return fmt.Errorf("manifest of release %s: %w", r.ID, err)
	}
	if !slices.ContainsFunc(m.Services, func(s manifest.Service) bool { return s.Test != "" }) {
		return fmt.Errorf("release %s: no service has a test; add a command to the manifest: services.NAME.test", r.ID)
	}
	if why := m.LeadsToData(); why != "" && !f.live {
		return api.Errorf(api.CodeConflict, "the tests would reach the real data, because %s; test a clone instead: "+
			"slipway apps clone %s --name NEW; slipway builds test --live -a NEW", why, app)
	}
	t := &testResources{Shell: s.Shell, rack: rack, app: app, release: release, flags: f}
	defer t.attached.Wait()
	lasting, end := context.WithCancel(ctx)
	defer end()
	if f.env, err = t.prepare(lasting, r.Manifest, m, o); err != nil {
		return err
	}
	o.Env = map[string]string{}
	maps.Copy(o.Env, env)
	maps.Copy(o.Env, f.env)
	own, err := manifest.Load(r.Manifest, o)
	if err != nil {
		return err
	}
	doc := tested{Release: r.ID}
	if doc.Services, err = s.testServices(ctx, rack, app, release, m, own, f); err != nil {
		return err
	}
	if s.Quiet {
		return s.Println(string(r.ID))
	}
	return s.Print(doc, func() error { return s.Println(fmt.Sprintf("Release %s passed", r.ID)) })
}

// optionsFor returns the options with which the manifest of an app gives its resources where they are.
func optionsFor(resources []api.ResourceInfo, env map[string]string) manifest.Options {
	o := manifest.Options{Env: env, SkipRequired: true, AllowPrivileged: true, Places: map[api.ResourceName]api.Place{}}
	o.StoredAs = map[api.ResourceName]api.ResourceName{}
	for _, r := range resources {
		if r.Status != "detached" {
			o.AWS, o.Places[r.Name] = o.AWS || r.AWS != "", r.Place
		}
		if r.Home() != r.Name.Service() {
			o.StoredAs[r.Name.Service().Resource()] = r.Home().Resource()
		}
	}
	o.Running = func(name api.ResourceName) bool {
		return slices.ContainsFunc(resources, func(r api.ResourceInfo) bool { return r.Name == name && r.HiddenBy != "" })
	}
	return o
}

// testServices runs the tests of the services. own is the manifest m with the URLs of the test resources, and each
// test gets the variables that differ, and those in f.env. The hooks that run before a deployment run first, if
// they have new databases to prepare.
func (s CLI) testServices(
	ctx context.Context, rack *client.Client, app api.AppName, release string, m,
	own *manifest.Manifest, f testFlags,
) (passed []api.ServiceName, err error) {
	var steps, prepared []testStep
	for i := range own.Services {
		service := &own.Services[i]
		run := client.Run{Service: service.Spec.Name, Release: release, Timeout: time.Duration(f.timeout),
			Env: maps.Clone(f.env)}
		maps.Copy(run.Env, changed(m.Services[i].Env, service.Env))
		run.Env[api.TestVariable] = string(f.mode())
		prepares := !f.live && slices.ContainsFunc(m.Resources, func(r manifest.Resource) bool {
			return r.Type != api.TypeMailbox && f.env[r.Variable()] != "" && usesResource(&m.Services[i], &r)
		})
		if hook := service.Hooks[api.HookBefore]; len(hook) > 0 && prepares {
			before := run
			before.Command = hook
			prepared = append(prepared, testStep{before, string(api.HookBefore), string(api.HookBefore)})
		}
		if service.Test == "" {
			continue
		}
		if run.Command, err = commandLine([]string{service.Test}); err != nil {
			return nil, fmt.Errorf("test of %s: %w", service.Spec.Name, err)
		}
		steps = append(steps, testStep{run, "test", service.Test})
		passed = append(passed, service.Spec.Name)
	}
	for _, step := range append(prepared, steps...) {
		if err := s.testStep(ctx, rack, app, step); err != nil {
			return nil, err
		}
	}
	return passed, nil
}

// testStep is one command of a test.
type testStep struct {
	client.Run
	what string
	line string // as written in the manifest
}

// testStep runs one command of a test. Its output is printed as progress.
func (s CLI) testStep(ctx context.Context, rack *client.Client, app api.AppName, step testStep) error {
	s.Say("Running %s on %s", shell.OneLine(step.line), step.Service)
	p, err := rack.Run(ctx, app, step.Run)
	if err != nil {
		return err
	}
	if err := s.awaitNode(ctx, rack, app, p); err != nil {
		return err
	}
	code, err := rack.Attach(ctx, app, p.ID, client.Streams{Out: s.Progress(), Err: s.Err})
	if err != nil {
		return err
	}
	if code != 0 {
		return &shell.ExitError{Code: code, Err: fmt.Errorf("%s of %s: exit code %d", step.what, step.Service, code)}
	}
	return nil
}
