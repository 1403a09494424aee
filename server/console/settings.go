package console

import (
	"context"
	"fmt"
	"time"

	"slipway/api"
)

// settingsPage is the data of the page with what can be done to a whole app.
type settingsPage struct {
	App            api.AppInfo
	Manifest       api.ManifestInfo
	Outline        *appOutline // nil if the app has no manifest that can be read
	Domains        []api.Domain
	MoreDomains    int
	Git            *api.GitInfo // nil for none
	Deploys, Admin bool
}

// showSettings shows what can be done to a whole app.
func showSettings(l *call) (*page, error) {
	app, err1 := l.rack.App(l, l.app())
	known, err2 := l.manifest()
	g, err3 := l.git()
	domains, err4 := l.rack.Domains(l, l.app())
	data := settingsPage{App: app, Manifest: known, Git: g, Deploys: l.deploys(), Admin: l.has(api.RoleTeamAdmin)}
	data.Domains, data.MoreDomains = first(domains, domainsShown)
	data.Outline, _ = outlineOf(known) // the page says what to do without one
	return &page{Title: l.title("Settings"), Tab: "settings", Parts: []part{{ID: "settings", Data: data}}},
		firstError(err1, err2, err3, err4)
}

func askStopApp(l *call) (*form, error) {
	f, err := l.deploymentForm(&form{
		Title: "Stop " + string(l.app()), Label: "Stop app", Danger: true,
		Command: "slipway apps stop " + string(l.app()),
		Says: "This stops all of the app's processes, and then its databases. No data is deleted. The app stays " +
			"offline until you start it or deploy it again.",
	}, func() (api.Deployment, error) { return l.rack.StopApp(l, l.app()) })
	f.Back, f.Tab = l.at("settings"), "settings"
	return f, err
}

func askStartApp(l *call) (*form, error) {
	f, err := l.deploymentForm(&form{
		Title: "Start " + string(l.app()), Label: "Start app", Command: "slipway apps start " + string(l.app()),
		Says: "This starts the app's databases, and then its services, with the same code and environment variables as " +
			"before.",
	}, func() (api.Deployment, error) { return l.rack.StartApp(l, l.app()) })
	f.Back, f.Tab = l.at(""), "app"
	return f, err
}

func askRename(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Rename " + string(l.app()), Label: "Rename app", Danger: true, Back: l.at("settings"), Tab: "settings",
		Says: "The app keeps its data, backups, releases, domains and repository. Its logs and metrics start from " +
			"scratch.",
		Warnings: []string{"The app will be offline while it restarts, and URLs that contain the old name will stop " +
			"working."},
		Fields:  []field{{Name: "name", Label: "New name", Required: true}},
		Command: fmt.Sprintf("slipway apps rename %s NAME", l.app()), Basis: basis(app.Created),
		do: func() (outcome, error) {
			_, err := l.rack.RenameApp(l, l.app(), api.AppName(l.field("name")))
			return outcome{To: Path, Says: fmt.Sprintf("Renaming %s to %s.", l.app(), l.field("name"))}, err
		},
	}, err
}

func askPause(l *call) (*form, error) {
	app, err1 := l.rack.App(l, l.app())
	services, err2 := l.rack.Services(l, l.app())
	choices := []option{{"", "All services"}}
	for i := range services {
		choices = append(choices, options(services[i].Name)...)
	}
	return &form{
		Title: "Pause requests to " + string(l.app()), Label: "Pause requests", Back: l.at("settings"), Tab: "settings",
		Says: "New requests are held until you resume the app. If a request waits too long, the visitor gets a " +
			"maintenance page. The app's processes keep running.",
		Fields: []field{
			{Name: "service", Label: "What to pause", Kind: "select", Options: choices},
			{Name: "wait", Label: "Hold each request for up to", Kind: "select", Value: "30s",
				Options: []option{{"", "Do not hold requests"}, {"30s", "30 seconds"}, {"2m", "2 minutes"}, {"10m", "10 minutes"}}},
			{Name: "page", Label: "Maintenance page", Kind: "area",
				Help: "Text, HTML or JSON. Leave empty to use the rack's default page."},
		},
		Command: "slipway apps pause " + string(l.app()), Basis: basis(app.Created, app.Pauses),
		do: func() (outcome, error) {
			wait, err := l.span("wait")
			if err == nil {
				p := api.Pause{Service: api.ServiceName(l.field("service")), Wait: wait, Page: l.text("page")}
				_, err = l.rack.PauseApp(l, l.app(), p)
			}
			return said("Requests are paused.", err)
		},
	}, firstError(err1, err2)
}

func askResume(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Resume requests to " + string(l.app()), Label: "Resume requests", Back: l.at("settings"), Tab: "settings",
		Says:    "This resumes all of the app's paused services. Requests that are being held go through immediately.",
		Command: "slipway apps resume " + string(l.app()), Basis: basis(app.Created, app.Pauses),
		do: func() (outcome, error) {
			_, err := l.rack.ResumeApp(l, l.app(), "")
			return said("Requests have resumed.", err)
		},
	}, err
}

// end returns the time that the field "expires" stands for; zero for never.
func (l *call) end() (time.Time, error) {
	life, err := l.span("expires")
	if err != nil || life == 0 {
		return time.Time{}, err
	}
	return l.now.Add(life), nil
}

func askExpire(l *call) (*form, error) {
	app, err := l.rack.App(l, l.app())
	return &form{
		Title: "Schedule the deletion of " + string(l.app()), Label: "Save", Back: l.at("settings"), Tab: "settings",
		Says: "When the app expires, the rack deletes it along with its databases and volumes, without asking again. " +
			"Choose Never to cancel a scheduled deletion.",
		Fields:  []field{{Name: "expires", Label: "Delete the app", Kind: "select", Options: lives}},
		Confirm: string(l.app()), Command: fmt.Sprintf("slipway apps set %s --expires 3d", l.app()),
		Basis: basis(app.Created, app.Expires),
		do: func() (outcome, error) {
			at, err := l.end()
			if err == nil {
				err = l.rack.ExpireApp(l, l.app(), at)
			}
			return said("Saved.", err)
		},
	}, err
}

func askLock(lock bool) func(l *call) (*form, error) {
	return func(l *call) (*form, error) {
		app, err := l.rack.App(l, l.app())
		f := &form{Label: "Unlock", Says: "After you unlock the app, it can be deleted again.",
			Command: "slipway apps unlock " + string(l.app()),
			Back:    l.at("settings"), Tab: "settings", Basis: basis(app.Created, app.Locked)}
		if lock {
			f.Label, f.Says = "Lock", "No one will be able to delete the app until an admin unlocks it."
			f.Command = "slipway apps lock " + string(l.app())
		} else if !app.Expires.IsZero() && app.Expires.Before(l.now) {
			f.Warnings = []string{"This app has expired, so the rack will delete it as soon as you unlock it."}
		}
		f.Title = f.Label + " " + string(l.app())
		f.do = func() (outcome, error) { return said(f.Label+"ed.", l.rack.LockApp(l, l.app(), lock)) }
		return f, err
	}
}

func askDelete(l *call) (*form, error) {
	app, err1 := l.rack.App(l, l.app())
	records, err2 := l.rack.VolumeRecords(l, l.app())
	resources, err3 := l.rack.Resources(l, l.app())
	if err := firstError(err1, err2, err3); err != nil {
		return nil, err
	}
	f := &form{
		Title: "Delete " + string(l.app()), Label: "Delete app", Danger: true, Confirm: string(l.app()),
		Says: "This stops the app and deletes its releases, environment variables, databases and volumes. You can restore " +
			"it from Deleted apps, which says until when.",
		Back: l.at("settings"), Tab: "settings", Command: "slipway apps remove " + string(l.app()),
		Basis: basis(app.Created, app.Deployment),
		do: func() (outcome, error) {
			err := l.rack.DeleteApp(l, l.app())
			return outcome{To: Path + "deleted", Says: fmt.Sprintf("Deleting %s.", l.app())}, err
		},
	}
	var sizes []api.VolumeInfo
	if len(records) > 0 { // the question can be asked without them
		sizes, _ = slowly(l, "", func(ctx context.Context) ([]api.VolumeInfo, error) { return l.rack.Volumes(ctx, l.app()) })
	}
	for i := range records {
		one := item{Tone: "bad", Word: "delete", Name: dataOf(&records[i].VolumeRecord)}
		for _, v := range sizesOf(&records[i], sizes) {
			if v.Problem == "" {
				one.Says += fmt.Sprintf("%s: %s ", v.Name, v.Size)
			}
		}
		f.Items = append(f.Items, one)
	}
	for i := range resources {
		if resources[i].AWS != "" {
			f.Warnings = append(f.Warnings,
				fmt.Sprintf("The resource %s is not deleted at AWS, and AWS will keep charging for it.", resources[i].Name))
		}
	}
	return f, nil
}

// dataOf names the data of a record.
func dataOf(r *api.VolumeRecord) string {
	if r.Resource != "" {
		return r.Resource + " " + r.Name()
	}
	if r.Bucket {
		return "bucket " + r.Name()
	}
	return "volumes of " + r.Name()
}

// deletedPage is the data of the page with the deleted apps.
type deletedPage struct {
	Apps    []api.DeletedApp
	More    int
	Deploys bool
}

// showDeleted lists the apps that can be brought back.
func showDeleted(l *call) (*page, error) {
	all, err := l.rack.DeletedApps(l)
	data := deletedPage{Deploys: l.deploys()}
	data.Apps, data.More = first(all, eventsShown)
	return &page{Title: "Deleted apps", Tab: "deleted", Parts: []part{{ID: "deleted", Data: data}}}, err
}

func askUndelete(l *call) (*form, error) {
	all, err1 := l.rack.DeletedApps(l)
	d, err2 := find(all, "deleted app", l.query("id"), func(d *api.DeletedApp) string { return d.ID })
	if err := firstError(err1, err2); err != nil {
		return nil, err
	}
	return &form{
		Title: "Restore " + string(d.Name), Label: "Restore app", Back: Path + "deleted", Tab: "deleted",
		Says: "This restores the app's data, releases and environment variables, and deploys it. If another app has " +
			"taken one of its domains, that app keeps the domain.",
		Command: "slipway apps undelete " + d.ID,
		do: func() (outcome, error) {
			app, err := l.rack.UndeleteApp(l, d.ID)
			return outcome{To: appPath(app.Name, ""), Says: fmt.Sprintf("Restored %s.", app.Name)}, err
		},
	}, nil
}
