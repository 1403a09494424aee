package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/links"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/resolve"
	"slipway/server/steps"
	"slipway/server/steps/turns"
)

// secrets decrypts what the state keeps encrypted.
type secrets interface {
	resolve.Secrets
	Build(b *api.Build) (api.BuildSecrets, error)
	Command(p *api.Process) ([]string, error)
	Variables(p *api.Process) (map[string]string, error)
	Job(j *state.Job) (api.JobSecrets, error)
	Registry(r *state.Registry) (api.RegistryLogin, error)
	Certificate(r *state.Certificate) (string, error)
	TicketKeys(r *state.TicketKeys) (string, error)
	Drain(r *state.LogDrain) (api.DrainTarget, error)
	OpenText(text string) string
	// ServerCertificate returns a new certificate of the rack's CA, and its key, in PEM.
	ServerCertificate(hosts ...string) ([]byte, error)
}

// assignment returns the assignment of a process.
func assignment(v *state.View, p *api.Process, open secrets) (api.Assignment, error) {
	a, err := sealedAssignment(v, p, open)
	if err == nil && p.Kind != api.KindPurge { // which has no settings
		openTexts(&a, open.OpenText)
	}
	return a, err
}

// sealedAssignment is assignment with the sealed texts of its release or build.
func sealedAssignment(v *state.View, p *api.Process, open secrets) (api.Assignment, error) {
	if p.Kind == api.KindPurge {
		return purgeAssignment(p), nil
	}
	app, known := v.App(p.App)
	if !known {
		app = &api.App{}
	}
	a := api.Assignment{
		Volumes: app.Volumes, Process: p.ID, App: p.App, Service: p.Service,
		Kind: p.Kind, Slot: p.Slot, Release: p.Release,
		Attempt: p.Attempt, Desired: p.Desired, Ask: p.Ask, Grant: p.Grant, Run: p.Run,
		NoMail: app.BlocksMail() || p.Rehearses() != "", Exclusive: v.Exclusive(p), Replicated: replicated(v, p),
	}
	if p.Kind == api.KindBuild {
		return buildAssignment(v, p, a, open)
	}
	from := origin{v: v, p: p, app: app, open: open}
	if p.Kind == api.KindTask {
		err := from.taskAssignment(&a)
		a.Users = v.NamespaceOf(app, &a.Spec)
		return a, err
	}
	if err := from.addSpec(&a); err != nil {
		return a, err
	}
	if err := from.confineTest(&a); err != nil {
		return a, err
	}
	if err := from.addSettings(&a, from.task); err != nil {
		return a, err
	}
	from.addTask(&a)
	server := slices.Equal(a.Command, from.settings.ServiceCommand)
	tune(&a, from.settings.ServiceCommand)
	isolate(v, p, &a)
	if p.Rehearses() != "" {
		if err := rehearse(&a, p, from.settings.Passwords); err != nil {
			return api.Assignment{}, err // it still has the real logins
		}
	}
	if err := from.addCertificate(&a); err != nil {
		return a, err
	}
	addStandby(v, p, &a)
	useCertificate(&a)
	equip(v, &a, server)
	a.Users = v.NamespaceOf(app, &a.Spec)
	a.Handover = handover(v, p)
	err := addGeneration(v, p, &a)
	return a, err
}

// origin is what the assignment of a process of a release is made from.
type origin struct {
	v    *state.View
	p    *api.Process
	app  *api.App
	open secrets

	// addSpec finds these.
	release *api.Release
	build   *api.Build
	spec    *api.ServiceSpec
	// confineTest finds this; "" if the process is not a test.
	test api.TestMode
	// addSettings resolves these.
	settings resolve.Settings
}

// addSpec adds the image, and the spec of the release as it holds for this process now.
func (o *origin) addSpec(a *api.Assignment) (err error) {
	v, p := o.v, o.p
	var ok bool
	if o.release, ok = v.Release(p.Release); !ok {
		return api.NotFound("release", string(p.Release), nil)
	}
	if o.build, ok = v.Build(o.release.Build); !ok {
		return api.NotFound("build", string(o.release.Build), nil)
	}
	spec, image, err := specOf(v, o.build, p)
	if err != nil {
		return err
	}
	o.spec, a.Spec, a.Image = spec, withShares(v, o.app, o.release.ID, *spec), image
	if err := withVersion(v, p, a); err != nil {
		return err
	}
	a.Portless = p.Kind == api.KindService && steps.Portless(o.release)
	a.TakesTurns = p.Kind == api.KindService && turns.Applies(spec)
	a.Spec.Singleton = spec.Singleton || spec.WritesSharedVolume() && alone(v, o.app, p)
	a.Spec.Health.Host = cmp.Or(a.Spec.Health.Host, ownName(v, p, spec))
	if service, ok := v.Service(p.Key()); ok && p.Kind == api.KindService {
		a.Spec.Scale = service.Override.Apply(a.Spec.Scale)
	}
	if p.Kind == api.KindRun && p.Ask.Memory != spec.Scale.Ask.Memory {
		a.Spec.Scale.MemoryLimit = 0 // the one-off asked for its own amount
	}
	return nil
}

// asCopy reports whether a process runs as the copies of its service do.
func asCopy(p *api.Process) bool {
	return p.Kind == api.KindService || p.Rehearses() == api.RehearsesOld
}

// addSettings adds variables, commands and files, with all links resolved.
func (o *origin) addSettings(a *api.Assignment, task resolve.Task) (err error) {
	if !asCopy(o.p) {
		a.Spec.InitContainer, a.Spec.Moments = nil, nil
	}
	o.settings, err = resolve.Process(o.v, o.open, resolve.Start{
		App: o.app, Process: o.p, Release: o.release, Spec: &a.Spec, Task: task,
		NoMail: o.p.Rehearses() != "" || o.test != "",
	})
	if err != nil {
		return err
	}
	mine := &o.settings
	a.Env = environment(o.v, o.p, o.release, o.build, o.spec, mine.Env)
	a.Command = mine.Command
	if asCopy(o.p) { // only copies run commands beside the main one
		a.Moments, a.InitImage = mine.Moments, o.build.Images[api.InitImage(o.p.Service)]
	} else if words := mine.Moments[api.MomentEntrypoint]; words != nil {
		a.Moments = map[api.Moment][]string{api.MomentEntrypoint: words}
	}
	a.Configs, a.Secrets = mine.Configs, mine.Secrets
	o.addAuthorities(a)
	return nil
}

// runsOnce reports whether a process is a one-off, a hook or the run of a timer.
func runsOnce(p *api.Process) bool { return p.Kind == api.KindRun || p.Kind == api.KindTimer }

// task is the resolve.Task of a process that belongs to no job.
func (o *origin) task(release *api.ReleaseSecrets) (command []string, env map[string]string, err error) {
	if !runsOnce(o.p) {
		return release.Services[o.p.Service].Command, nil, nil
	}
	if command, err = task(o.p, *release, o.open); err != nil {
		return nil, nil, err
	}
	env, err = o.open.Variables(o.p)
	return command, env, err
}

// addTask takes the checks away from a process that runs once.
func (o *origin) addTask(a *api.Assignment) {
	p := o.p
	if !runsOnce(p) {
		return
	}
	if !asCopy(p) {
		a.Spec.Health, a.Spec.Liveness, a.Spec.Startup = api.Health{Disabled: true}, nil, nil
	}
}

// ownName returns the name by which clients reach a service. Health checks send it, so that the app knows the host.
func ownName(v *state.View, q *api.Process, spec *api.ServiceSpec) string {
	for _, domain := range spec.Domains {
		if !strings.HasPrefix(domain, "*") {
			return domain
		}
	}
	for _, p := range spec.Paths {
		if p.Host != "" && !strings.HasPrefix(p.Host, "*") {
			return p.Host
		}
	}
	if r, ok := v.Release(q.Release); ok && spec.Routed() {
		return v.Address(api.ServiceKey{App: q.App, Service: spec.Name}, state.MainOf(r.Services))
	}
	return string(spec.Name) // the name for the other services of its app
}

// verifyGrace is the grace period of a process of a rehearsal: nobody needs its data.
const verifyGrace = time.Second

// task returns the command of a process that runs once: of a timer, of a hook, or the one that a user typed.
func task(p *api.Process, secret api.ReleaseSecrets, open secrets) ([]string, error) {
	switch {
	case p.Run != nil && p.Run.Timer != "":
		return secret.Timers[p.Run.Timer], nil
	case p.Run != nil && p.Run.Hook == api.HookOnce:
		return secret.Services[p.Service].Command, nil
	case p.Run != nil && p.Run.Hook != "":
		return secret.Services[p.Service].Hooks[p.Run.Hook], nil
	case p.Rehearses() == api.RehearsesHook:
		return secret.Services[p.Service].Hooks[api.HookBefore], nil
	case p.Rehearses() != "":
		return secret.Services[p.Service].Command, nil
	}
	return open.Command(p)
}

// environment merges the variables that the rack gives every process with those of the app. The app's win.
func environment(
	v *state.View, p *api.Process, r *api.Release, b *api.Build, spec *api.ServiceSpec, own map[string]string,
) map[string]string {
	env := map[string]string{
		"APP": string(p.App), "RACK": v.Rack().Name, "RELEASE": string(r.ID), "SERVICE": string(p.Service),
		"BUILD": string(b.ID), "BUILD_DESCRIPTION": b.Description, "BUILD_GIT_SHA": b.GitSHA,
		"PROCESS": string(p.ID),
	}
	if spec.Port.Number != 0 {
		env["PORT"] = fmt.Sprint(spec.Port.Number)
	}
	if p.Kind == api.KindService && spec.Stateful() {
		env["SLIPWAY_COPY"] = fmt.Sprint(p.Slot)
	}
	if p.Kind == api.KindTimer && p.Run != nil {
		env["TIMER"], env["TIMER_INDEX"] = string(p.Run.Timer), fmt.Sprint(p.Run.Index)
	}
	maps.Copy(env, hostPortVariables(p.Grant))
	maps.Copy(env, linkVariables(v, r, spec.Links))
	for name, value := range own {
		env[name] = value
	}
	return env
}

// hostPortVariables returns the variables with the ports of the node that lead to a process: SLIPWAY_HOST_PORT_<its
// own port>. If TCP and UDP use different host ports for the same port, this is the one for TCP. The one for UDP is
// always in SLIPWAY_HOST_PORT_<its own port>_UDP too.
func hostPortVariables(g *api.Grant) map[string]string {
	if g == nil {
		return nil
	}
	env := map[string]string{}
	for _, p := range g.HostPorts {
		name, host := fmt.Sprintf("SLIPWAY_HOST_PORT_%d", p.Port), fmt.Sprint(p.Host)
		if p.Protocol == api.UDP {
			env[name+"_UDP"] = host
		}
		if env[name] == "" || p.Protocol == api.TCP {
			env[name] = host
		}
	}
	return env
}

// buildAssignment returns the assignment of a build process.
func buildAssignment(v *state.View, p *api.Process, a api.Assignment, open secrets) (api.Assignment, error) {
	build, ok := v.Build(p.Build)
	if !ok {
		return a, api.NotFound("build", string(p.Build), nil)
	}
	secrets, err := open.Build(build)
	if err != nil {
		return a, err
	}
	values, created, fork := map[string]string{}, time.Time{}, false
	if app, ok := v.App(p.App); ok {
		created, fork = app.Created, app.Preview != nil && app.Preview.Fork
		if values, err = open.Values(resolve.CloudValues(v, app)); err != nil {
			return a, err
		}
	}
	options := build.Options
	options.Args = secrets.Args
	args := links.Resolve(secrets.Env, nil, nil, values)
	session, _ := api.SessionVariables(secrets.Args) // a build for development was refused with an error
	maps.Copy(args, session)
	maps.Copy(args, secrets.Args)
	a.Build = &api.BuildAssignment{ID: build.ID, Source: build.Source, Services: withCommit(build, args), Args: args,
		Options: options, Platforms: api.Platforms(v.Nodes()), AppCreated: created, Fork: fork,
		Team: buildTeam(v, p.App), Pulls: releases.PullOptions(v, build)}
	a.Build.Inputs = withValues(secrets.Inputs, values)
	if r := secrets.Recipe; r != nil && len(r.Bases) > 0 { // a rebuild
		a.Build.Pulls.KeptBases, a.Build.Pulls.Known = r.Bases, slices.Concat(r.Bases, a.Build.Pulls.Known)
	}
	a.Build.Registries, err = assignedLogins(v, p, open)
	return a, err
}

// withValues returns the inputs of a build with values in the place of the references to secrets at AWS.
func withValues(stored api.ServiceInputs, values map[string]string) api.ServiceInputs {
	all := maps.Clone(stored)
	for name, in := range stored {
		in.Args, in.Secrets = links.Resolve(in.Args, nil, nil, values), links.Resolve(in.Secrets, nil, nil, values)
		all[name] = in
	}
	return all
}

func buildTeam(v *state.View, app api.AppName) *api.BuildTeam {
	if t := v.TeamOf(app); t != nil {
		return &api.BuildTeam{Name: t.Name, Created: t.Created}
	}
	return &api.BuildTeam{}
}

// withCommit returns the services of a build with the argument BUILD_GIT_SHA, unless the user sets it. It is not added
// to args, because builders treat those values as secrets.
func withCommit(b *api.Build, args map[string]string) []api.ServiceSpec {
	const name = "BUILD_GIT_SHA"
	if _, set := args[name]; set || b.GitSHA == "" {
		return b.Services
	}
	services := slices.Clone(b.Services)
	for i, s := range services {
		if s.Build != nil {
			spec := *s.Build
			spec.Args = append([]string{name + "=" + b.GitSHA}, spec.Args...)
			services[i].Build = &spec
		}
	}
	return services
}
