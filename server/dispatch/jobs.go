package dispatch

import (
	"maps"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// These variables differ between the tasks of a job.
const taskVariable, tryVariable = "SLIPWAY_TASK", "SLIPWAY_TRY"

// taskAssignment completes the assignment of a task of a job.
func (o *origin) taskAssignment(a *api.Assignment) error {
	j, ok := o.v.Job(o.p.Job())
	if !ok {
		return api.NotFound("job", string(o.p.Job()), nil)
	}
	given, err := o.open.Job(j)
	if err == nil && j.Build != "" {
		err = o.addOwnImage(a, j)
	} else if err == nil {
		err = o.addJobOfRelease(a, j)
	}
	if err != nil {
		return err
	}
	a.Spec.Scale, a.Spec.Devices, a.Spec.HostPorts = j.Runs.Scale, j.Runs.Devices, nil
	a.Spec.Health, a.Spec.Liveness, a.Spec.Startup, a.Spec.Metrics = api.Health{Disabled: true}, nil, nil, nil
	if len(given.Command) > 0 {
		a.Command = given.Command
	}
	if err := o.settleLogins(a); err != nil {
		return err
	}
	maps.Copy(a.Env, given.Env)
	a.Env["SLIPWAY_JOB"], a.Env["SLIPWAY_TASKS"] = string(j.ID), strconv.Itoa(j.Spec.Tasks)
	a.Env[taskVariable], a.Env[tryVariable] = strconv.Itoa(o.p.Run.Index), strconv.Itoa(o.p.Run.Task.Try)
	return addGeneration(o.v, o.p, a)
}

// addJobOfRelease adds the service of a job, and what the manifest says of the job and its timer.
func (o *origin) addJobOfRelease(a *api.Assignment, j *state.Job) error {
	if err := o.addSpec(a); err != nil {
		return err
	}
	if err := o.addSecrets(a); err != nil {
		return err
	}
	own := o.secret.Jobs[j.Spec.Name]
	maps.Copy(a.Env, own.Env)
	if len(own.Command) > 0 {
		a.Command = own.Command
	}
	for _, parameter := range o.secret.Timers[j.Timer] {
		name, value, _ := strings.Cut(parameter, "=")
		a.Env[name] = value
	}
	return nil
}

// addOwnImage adds the image that was built for a job, and the variables of its app.
func (o *origin) addOwnImage(a *api.Assignment, j *state.Job) (err error) {
	build, ok := o.v.Build(j.Build)
	if !ok {
		return api.NotFound("build", string(j.Build), nil)
	}
	release, ok := o.v.Release(j.Release)
	if !ok {
		release = &api.Release{}
	} else if o.secret, err = openRelease(o.v, o.app, release, &j.Runs, false, o.open); err != nil {
		return err
	}
	a.Spec, a.Image = j.Runs, build.Images[j.Runs.Name]
	a.Env = environment(o.v, o.p, release, build, &j.Runs, o.secret.Env)
	o.release, o.build, o.spec = release, build, &j.Runs
	o.addAuthorities(a)
	return nil
}
