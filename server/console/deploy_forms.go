package console

import (
	"fmt"
	"strconv"

	"slipway/api"
	"slipway/api/client"
)

// deploymentForm completes a form that starts or changes a deployment. Its basis is the newest deployment.
func (l *call) deploymentForm(f *form, change func() (api.Deployment, error)) (*form, error) {
	app, err := l.rack.App(l, l.app())
	f.Basis, f.Back, f.Tab = string(app.Deployment), l.at("deployments"), "deployments"
	f.do = func() (outcome, error) {
		return l.deployed(change())
	}
	return f, err
}

// deployed returns the outcome of a call that starts a deployment, either at once or after a rebuild.
func (l *call) deployed(d api.Deployment, err error) (outcome, error) {
	if id := api.Rebuilding(err); id != "" {
		return outcome{To: l.at("proposals/" + string(id)),
			Says: "Rebuilding, because a build argument has changed. The deployment starts when the build ends."}, nil
	}
	return l.following(&d), err
}

// following returns the outcome that shows a deployment.
func (l *call) following(d *api.Deployment) outcome {
	if d.ID == "" { // a build was cancelled
		return outcome{To: l.at(""), Says: "The deployment had already finished, so the running build was cancelled instead."}
	}
	return outcome{To: l.at("deployments/" + string(d.ID))}
}

func askRollback(l *call) (*form, error) {
	r, err := l.rack.Release(l, l.app(), l.field("release"))
	if err != nil {
		return nil, err
	}
	items, err := l.changedVariables("", r.ID)
	if err != nil {
		return nil, err
	}
	f := &form{
		Title: fmt.Sprintf("Roll back %s to v%d", l.app(), r.Number), Label: fmt.Sprintf("Roll back to v%d", r.Number),
		Says: fmt.Sprintf("This deploys a new release with the code and environment variables from v%d. Databases and "+
			"volumes are not rolled back.", r.Number),
		Command: fmt.Sprintf("slipway rollback v%d -a %s", r.Number, l.app()), Items: items,
	}
	if len(items) > 0 {
		f.Also = "Roll back code only"
	}
	back := l.rack.Rollback
	if l.also() {
		back = l.rack.RollbackCode
	}
	return l.deploymentForm(f, func() (api.Deployment, error) { return back(l, l.app(), string(r.ID)) })
}

var changeTones = map[string]string{"add": "ok", "change": "info", "remove": "off"}

// changedVariables names the variables that differ between two releases; from "" is the active one. If the rack has
// one of them no more, there are none.
func (l *call) changedVariables(from, to api.ReleaseID) ([]item, error) {
	diff, err := l.rack.DiffReleases(l, l.app(), string(from), string(to), false)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil, nil
	}
	return variableItems(diff.Env), err
}

func variableItems(env []api.ValueDiff) (items []item) {
	for _, d := range env {
		items = append(items, item{Tone: changeTones[d.Change], Word: d.Change, Name: d.Name})
	}
	return items
}

func askPromote(l *call) (*form, error) {
	r, err := l.rack.Release(l, l.app(), l.field("release"))
	if err != nil {
		return nil, err
	}
	diff, err := l.rack.DiffReleases(l, l.app(), "", string(r.ID), false)
	if err != nil {
		return nil, err
	}
	if r.Next != nil && r.Next.Outdated { // the rack deploys it without what has failed
		diff.Builds[1], diff.Env = r.Next.Build, r.Next.NotLive
	}
	var items []item
	if diff.Builds[0] != diff.Builds[1] {
		items = append(items, item{"info", "change", "Code", "from build " + string(diff.Builds[1])})
	}
	return l.deploymentForm(&form{
		Items: append(items, variableItems(diff.Env)...),
		Title: fmt.Sprintf("Deploy v%d to %s", r.Number, l.app()), Label: fmt.Sprintf("Deploy v%d", r.Number),
		Says: "The new release replaces the running copies a few at a time. If the deployment fails, the app stays on " +
			"its current release.",
		Command: fmt.Sprintf("slipway promote %s -a %s", r.ID, l.app()),
	}, func() (api.Deployment, error) { return l.rack.Promote(l, l.app(), string(r.ID)) })
}

func askCancel(l *call) (*form, error) {
	f := &form{
		Title: "Cancel the deployment of " + string(l.app()), Label: "Cancel deployment",
		Says: "All traffic goes back to the previous release.", Command: "slipway apps cancel " + string(l.app()),
	}
	return l.deploymentForm(f, func() (api.Deployment, error) { return l.cancel(f.Basis) })
}

// cancel stops the newest deployment. If that is not running, the rack would cancel a build instead.
func (l *call) cancel(id string) (none api.Deployment, err error) {
	if id == "" {
		return none, api.Errorf(api.CodeConflict, "nothing was stopped, because %s has never been deployed", l.app())
	}
	u, err := l.update(id)
	if err != nil {
		return none, err
	}
	if d := u.Deployment; d.Status.Ended() {
		return none, api.Errorf(api.CodeConflict,
			"the deployment has already finished (%s), so nothing was stopped; you can roll back on the Deployments tab",
			d.Status)
	}
	return l.rack.CancelDeployment(l, l.app())
}

func askContinue(l *call) (*form, error) {
	f, err := l.deploymentForm(&form{
		Title: "Continue the canary deployment of " + string(l.app()), Label: "Continue",
		Says:    "This moves to the canary's next step, which sends more traffic to the new release.",
		Command: l.command("promote --continue"),
	}, func() (api.Deployment, error) { return l.rack.ContinueDeployment(l, l.app()) })
	if err != nil {
		return nil, err
	}
	u, err := l.update(f.Basis)
	f.Basis = shares(&u)
	return f, err
}

// shares is the basis of the form that continues a canary: two people who mean the same step take only that one.
func shares(u *api.DeploymentUpdate) string {
	text := string(u.Deployment.ID)
	for i := range u.Canaries {
		text += fmt.Sprint(" ", u.Canaries[i].Share)
	}
	return text
}

// service returns the service that a form is about.
func (l *call) service() (*api.ServiceInfo, error) {
	all, err := l.rack.Services(l, l.app())
	if err != nil {
		return nil, err
	}
	return find(all, "service", l.field("service"), func(s *api.ServiceInfo) string { return string(s.Name) })
}

func askScale(l *call) (*form, error) {
	s, err := l.service()
	if err != nil {
		return nil, err
	}
	number := func(name, label string, value int) field {
		return field{Name: name, Label: label, Kind: "number", Value: strconv.Itoa(value), Required: true, Stored: true}
	}
	f := &form{
		Title: "Scale " + string(s.Name), Label: "Scale", Back: l.at(""), Tab: "app",
		Says: fmt.Sprintf("This service is set to %s, with %s and %s of memory each. Your changes override the manifest, "+
			"even after new deployments, until you reset them.",
			count(s.Count, "copy"), s.CPU, s.Memory),
		Fields:  []field{number("count", "Copies", s.Count)},
		Command: l.command("scale %s --count N --cpu N --memory N", s.Name), Basis: basis(s.Override, s.Release),
	}
	if s.Max > 0 && (s.Override == nil || s.Override.Count == nil) {
		f.Fields = []field{number("min", "Minimum copies", s.Min), number("max", "Maximum copies", s.Max)}
		f.Command = l.command("scale %s --min N --max N --cpu N --memory N", s.Name)
	}
	f.Fields = append(f.Fields,
		field{Name: "cpu", Label: "CPU per copy", Value: fmt.Sprintf("%g cores", float64(s.CPU)/1000), Required: true,
			Stored: true, Help: "For example, 0.5 or 2 cores. A whole number without a unit means thousandths of a core."},
		field{Name: "memory", Label: "Memory per copy", Value: fmt.Sprintf("%d MiB", s.Memory/api.MiB), Required: true,
			Stored: true, Help: "For example, 512 MiB or 2 GiB."})
	if len(s.Volumes) > 0 && !s.SharesVolumes {
		f.Fields = append(f.Fields, field{Name: "share", Kind: "checkbox",
			Label: "Let several copies write to the same volumes (--share-volumes)",
			Help:  "This is safe for uploaded files, but it corrupts a database."})
	}
	f.do = func() (outcome, error) {
		change, err := l.scaleChange(s, f.Fields)
		if err != nil || change == (client.Scale{}) {
			return said("Nothing was changed, because the values are the same.", err)
		}
		_, err = l.rack.Scale(l, l.app(), s.Name, change)
		return said(fmt.Sprintf("Scaling %s.", s.Name), err)
	}
	return f, nil
}

// scaleChange returns the numbers that differ from those of a service. The others stay with the manifest.
func (l *call) scaleChange(s *api.ServiceInfo, fields []field) (change client.Scale, err error) {
	cpu, err1 := api.ParseCPU(l.field("cpu"))
	memory, err2 := api.ParseSize(l.field("memory"), api.MiB)
	if cpu != s.CPU {
		change.CPU = &cpu
	}
	if memory/api.MiB != s.Memory/api.MiB {
		change.Memory = &memory
	}
	if l.checked("share") {
		change.ShareVolumes = new(true)
	}
	counts := map[string]**int{"count": &change.Count, "min": &change.Min, "max": &change.Max}
	for _, f := range fields {
		if counts[f.Name] == nil {
			continue
		}
		n, err := l.whole(f.Name, f.Label)
		if err != nil {
			return change, err
		}
		if strconv.Itoa(n) != f.Value {
			*counts[f.Name] = &n
		}
	}
	return change, firstError(err1, err2)
}

func askReset(l *call) (*form, error) {
	s, err := l.service()
	if err != nil {
		return nil, err
	}
	return &form{
		Title: "Reset scaling for " + string(s.Name), Label: "Reset", Back: l.at(""), Tab: "app",
		Says:    "The service goes back to the number of copies, CPU and memory set in the manifest.",
		Command: l.command("scale %s --reset", s.Name), Basis: basis(s.Override),
		do: func() (outcome, error) {
			_, err := l.rack.Scale(l, l.app(), s.Name, client.Scale{Reset: true})
			return said(fmt.Sprintf("Reset %s to the scale set in the manifest.", s.Name), err)
		},
	}, nil
}

func askRestart(l *call) (*form, error) {
	s, err := l.service()
	if err != nil {
		return nil, err
	}
	return &form{
		Title: "Restart " + string(s.Name), Label: "Restart", Back: l.at(""), Tab: "app",
		Says:    "This replaces the service's copies a few at a time, just as a deployment does.",
		Command: l.command("restart %s", s.Name), Anyway: "Restart anyway",
		do: func() (outcome, error) {
			return said(fmt.Sprintf("Restarting %s.", s.Name), l.rack.Restart(l, l.app(), s.Name))
		},
	}, nil
}

func askStop(l *call) (*form, error) {
	p, err := l.rack.Process(l, l.app(), api.ProcessID(l.field("process")))
	if err != nil {
		return nil, err
	}
	return &form{
		Title: fmt.Sprintf("Stop %s process %s", p.Service, p.ID), Label: "Stop process", Back: l.at(""), Tab: "app",
		Says: "If this process is a copy of a service, the rack starts a replacement. One-off commands and cron job runs " +
			"are not restarted.", Command: l.command("ps stop %s", p.ID),
		do: func() (outcome, error) {
			return said(fmt.Sprintf("Stopping %s.", p.ID), l.rack.StopProcess(l, l.app(), p.ID))
		},
	}, nil
}
