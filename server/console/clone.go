package console

import (
	"errors"
	"fmt"
	"slices"

	"slipway/api"
	"slipway/api/client"
)

func askClone(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Clone " + string(l.app()), Label: "Clone", Back: l.at("settings"), Tab: "settings",
		Says: "Creates an app with the same variables, scale and active release, and deploys it. Domains stay here, and its timers are suspended. It uses the same NFS directories, and the same databases outside the app.",
		Fields: []field{
			{Name: "name", Label: "Name of the clone", Required: true, Hint: string(l.app()) + "-test"},
			{Name: "expires", Label: "Delete the clone", Kind: "select", Options: lives},
			{Name: "data", Label: "Copy the data of databases and volumes", Kind: "checkbox"},
		},
		Command: fmt.Sprintf("slipway apps clone %s --name NAME", l.app()), Basis: basis(app.Created, app.Release),
		Busy: "The clone is made also if you leave this page.", do: l.clone,
	}, err
}

// clone takes the steps of `slipway apps clone`: the app, its data, its deployment, its scale.
func (l *call) clone() (outcome, error) {
	name := api.AppName(l.field("name"))
	at, err := l.end()
	if err = firstError(api.CheckName("app", string(name)), err); err != nil {
		return outcome{}, err
	}
	build, err := l.rack.CloneApp(l, l.app(), name, at)
	if err != nil {
		return outcome{}, err
	}
	if l.checked("data") {
		if err := l.fillClone(name); err != nil && l.rack.DeleteApp(l, name) == nil {
			return outcome{}, fmt.Errorf("the data were not copied, so the clone was removed: %w", err)
		} else if err != nil {
			return outcome{}, fmt.Errorf("the data were not copied; delete the app %s: %w", name, err)
		}
	}
	d, err := l.rack.Promote(l, name, string(build.Release))
	if err == nil {
		err = l.scaleClone(&d)
	}
	if err != nil {
		return outcome{}, fmt.Errorf("the app %s was created, but is not ready: %w", name, err)
	}
	return outcome{To: appPath(name, "deployments/"+string(d.ID)), Says: fmt.Sprintf("Created %s.", name)}, nil
}

// fillClone gives a clone that has not run yet the data of the app, through a backup that the rack deletes afterwards.
func (l *call) fillClone(clone api.AppName) error {
	b, err := l.backUpApp(api.BackupSet{Clone: clone})
	if errors.Is(err, errNoData) {
		return nil
	}
	if err != nil {
		return err
	}
	begun, err := l.rack.RestoreApp(l, &b, clone)
	if err != nil {
		return err
	}
	return l.await(func() (bool, error) {
		now, err1 := l.rack.VolumeRecords(l, clone)
		for i := range begun {
			r, err2 := find(now, "volume", string(begun[i].ID), func(r *api.VolumeStatus) string { return string(r.ID) })
			if err := firstError(err1, err2); err != nil {
				return false, err
			}
			if more, err := r.AwaitRestore(begun[i].Restore.Into.Number, true, l.now); more || err != nil {
				return more, err
			}
		}
		return false, err1
	})
}

// scaleClone gives a clone what was scaled by hand in the app. That needs the end of its first deployment.
func (l *call) scaleClone(d *api.Deployment) error {
	services, err := l.rack.Services(l, l.app())
	services = slices.DeleteFunc(services, func(s api.ServiceInfo) bool { return scaleOf(&s) == client.Scale{} })
	if err != nil || len(services) == 0 {
		return err
	}
	status := d.Status
	err = l.rack.WatchDeployment(l, d.App, string(d.ID), func(u api.DeploymentUpdate) error {
		status = u.Deployment.Status
		return nil
	})
	for i := 0; i < len(services) && err == nil && status == api.DeploySucceeded; i++ { // else its page says why
		_, err = l.rack.Scale(l, d.App, services[i].Name, scaleOf(&services[i]))
	}
	return err
}

// scaleOf returns the change that leads to the override of a service.
func scaleOf(s *api.ServiceInfo) (change client.Scale) {
	o := s.Override
	if o == nil {
		return change
	}
	if change.Count = o.Count; o.Count == nil && s.Max > 0 && (o.Min != nil || o.Max != nil) {
		change.Min, change.Max = &s.Min, &s.Max
	}
	if o.CPU != 0 {
		change.CPU = &o.CPU
	}
	if o.Memory != 0 {
		change.Memory = &o.Memory
	}
	return change
}
