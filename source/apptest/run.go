// Package apptest runs the test commands of a release against new, empty resources. It works through the control API
// with the caller's token, so that `slipway builds test` and `convox test` protect an app's data in the same way.
package apptest

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/manifest"
)

// Terminal shows the progress of tests, and decides how long to wait for their processes.
type Terminal interface {
	Say(format string, args ...any)
	Step(what string, do func() (detail string, err error)) error
	// AwaitNode waits until a node has taken a process.
	AwaitNode(ctx context.Context, p api.ProcessInfo) error
	// AwaitProcess calls look until it is done.
	AwaitProcess(ctx context.Context, id api.ProcessID, look func() (done bool, err error)) error
}

// Tests describes a run of the tests of a release.
type Tests struct {
	Rack    *client.Client
	App     api.AppName
	Release string
	// Only limits the run to the test of one service; "" runs them all.
	Only api.ServiceName
	Mode api.TestMode
	// Env has variables that the tests get in addition to those of the release.
	Env map[string]string
	// Timeout limits each command.
	Timeout  time.Duration
	Terminal Terminal
	Out, Err io.Writer
}

// Result names the services whose tests have passed.
type Result struct {
	Release  api.ReleaseID     `json:"release"`
	Services []api.ServiceName `json:"services"`
}

// Failure is the error for a test or a hook that has exited with a code other than 0.
type Failure struct {
	What    string
	Service api.ServiceName
	Code    int
}

// Error implements error.
func (f *Failure) Error() string {
	return fmt.Sprintf("%s of %s: exit code %d", f.What, f.Service, f.Code)
}

// loaded is the manifest of a release, with the options that it was loaded with.
type loaded struct {
	release  api.ReleaseInfo
	manifest *manifest.Manifest
	options  manifest.Options
}

func (t *Tests) load(ctx context.Context) (l loaded, err error) {
	if l.release, err = t.Rack.Release(ctx, t.App, t.Release); err != nil {
		return l, err
	}
	env, err := t.Rack.EnvWithFileValues(ctx, t.App, t.Release)
	if err != nil {
		return l, err
	}
	resources, err := t.Rack.Resources(ctx, t.App)
	if err != nil {
		return l, err
	}
	l.options = optionsFor(resources, env)
	if l.manifest, err = manifest.Load(l.release.Manifest, l.options); err != nil {
		return l, fmt.Errorf("manifest of release %s: %w", l.release.ID, err)
	}
	return l, nil
}

// Command returns the test command of the service Only; "" if it has none.
func (t *Tests) Command(ctx context.Context) (string, error) {
	l, err := t.load(ctx)
	if err != nil {
		return "", err
	}
	for i := range l.manifest.Services {
		if service := &l.manifest.Services[i]; service.Spec.Name == t.Only {
			return service.Test, nil
		}
	}
	return "", nil
}

// Run runs the tests in the order of the manifest, and stops at the first Failure.
func (t *Tests) Run(ctx context.Context) (result Result, err error) {
	l, err := t.load(ctx)
	if err != nil {
		return result, err
	}
	r, m, o := l.release, l.manifest, l.options
	if !slices.ContainsFunc(m.Services, func(s manifest.Service) bool { return s.Test != "" }) {
		return result,
			fmt.Errorf("release %s: no service has a test; add a command to the manifest: services.NAME.test", r.ID)
	}
	if why := m.LeadsToData(); why != "" && t.Mode != api.TestLive {
		return result, api.Errorf(api.CodeConflict, "the tests would reach the real data, because %s; "+
			"test a clone instead: slipway apps clone %s --name NEW; slipway builds test --live -a NEW", why, t.App)
	}
	resources := &testResources{Tests: t}
	defer resources.attached.Wait()
	lasting, end := context.WithCancel(ctx)
	defer end()
	env, err := resources.prepare(lasting, r.Manifest, m, o)
	if err != nil {
		return result, err
	}
	o.Env = map[string]string{}
	maps.Copy(o.Env, l.options.Env)
	maps.Copy(o.Env, env)
	own, err := manifest.Load(r.Manifest, o)
	if err != nil {
		return result, err
	}
	result.Release = r.ID
	result.Services, err = t.testServices(ctx, m, own, env)
	return result, err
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
// test gets the variables that differ, and those in env. The hooks that run before a deployment run first, if they
// have new databases to prepare.
func (t *Tests) testServices(
	ctx context.Context, m, own *manifest.Manifest, env map[string]string,
) (passed []api.ServiceName, err error) {
	var steps, prepared []testStep
	for i := range own.Services {
		service := &own.Services[i]
		run := client.Run{Service: service.Spec.Name, Release: t.Release, Timeout: t.Timeout, Env: maps.Clone(env)}
		maps.Copy(run.Env, changed(m.Services[i].Env, service.Env))
		run.Env[api.TestVariable] = string(t.Mode)
		prepares := t.Mode != api.TestLive && slices.ContainsFunc(m.Resources, func(r manifest.Resource) bool {
			return r.Type != api.TypeMailbox && env[r.Variable()] != "" && usesResource(&m.Services[i], &r)
		})
		if hook := service.Hooks[api.HookBefore]; len(hook) > 0 && prepares {
			before := run
			before.Command = hook
			prepared = append(prepared, testStep{before, string(api.HookBefore), string(api.HookBefore)})
		}
		if service.Test == "" || t.Only != "" && t.Only != service.Spec.Name {
			continue
		}
		if run.Command, err = words(service.Test); err != nil {
			return nil, fmt.Errorf("test of %s: %w", service.Spec.Name, err)
		}
		steps = append(steps, testStep{run, "test", service.Test})
		passed = append(passed, service.Spec.Name)
	}
	for _, step := range append(prepared, steps...) {
		if err := t.runStep(ctx, step); err != nil {
			return nil, err
		}
	}
	return passed, nil
}

// words splits a test command as `slipway run` does.
func words(line string) ([]string, error) {
	if !strings.ContainsAny(line, " \t\n") {
		return []string{line}, nil
	}
	all, ok := manifest.Words(line)
	if !ok {
		return nil, api.Errorf(api.CodeInvalid, "the command %q has an open quote, or a backslash at its end", line)
	}
	return all, nil
}

// testStep is one command of a test.
type testStep struct {
	client.Run
	what string
	line string // as written in the manifest
}

// runStep runs one command of a test.
func (t *Tests) runStep(ctx context.Context, step testStep) error {
	t.Terminal.Say("Running %s on %s", step.line, step.Service)
	p, err := t.Rack.Run(ctx, t.App, step.Run)
	if err != nil {
		return err
	}
	if err := t.Terminal.AwaitNode(ctx, p); err != nil {
		return err
	}
	code, err := t.Rack.Attach(ctx, t.App, p.ID, client.Streams{Out: t.Out, Err: t.Err})
	if err != nil {
		return err
	}
	if code != 0 {
		return &Failure{What: step.what, Service: step.Service, Code: code}
	}
	return nil
}
