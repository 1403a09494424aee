package console

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/source/edit"
)

// appOutline is an app's manifest for the forms that add and remove workers, cron jobs and migration commands.
type appOutline struct {
	edit.Outline
	// File is the manifest's name in the source; "" if the rack holds the manifest.
	File     string
	text     string
	revision int
}

// outlineOf returns an error if an app has no manifest that these forms can work with.
func outlineOf(known api.ManifestInfo) (*appOutline, error) {
	held := cmp.Or(known.Held, &api.Held{})
	o := &appOutline{File: known.File, text: cmp.Or(known.Text, held.Manifest), revision: held.Revision}
	var err error
	if o.Outline, err = edit.OutlineOf(o.text); err != nil {
		return nil, api.Errorf(api.CodeConflict, "the console cannot read this app's manifest, because it is too large "+
			"or is not plain YAML; put quotes around its ${VARIABLES}, or edit the manifest by hand")
	}
	if len(o.Services) == 0 {
		return nil, api.Errorf(api.CodeConflict, "this app has no service yet, and workers, cron jobs and migrations run "+
			"in a service's image; deploy the app first")
	}
	return o, nil
}

func (l *call) outline() (*appOutline, error) {
	known, err := l.rack.Manifest(l, l.app())
	if err != nil {
		return nil, err
	}
	return outlineOf(known)
}

// Removable reports whether a service is a worker that a form can remove without affecting anything else.
func (o *appOutline) Removable(s edit.Service) bool {
	runsTimer := slices.ContainsFunc(o.Timers, func(t edit.Timer) bool { return t.Service == s.Name })
	return s.Port == "" && !s.HasVolumes && !runsTimer && len(o.Services) > 1
}

// mainService returns the first service with a port, or else the first service.
func (o *appOutline) mainService() api.ServiceName {
	return o.Services[max(0, slices.IndexFunc(o.Services, func(s edit.Service) bool { return s.Port != "" }))].Name
}

// serviceField returns the choice of the service whose image runs a command. It is hidden if there is only one.
func (o *appOutline) serviceField() field {
	f := field{Name: "service", Label: "Service", Kind: "select", Value: string(o.mainService()),
		Help: "The command runs with this service's image, environment variables and databases."}
	for _, s := range o.Services {
		f.Options = append(f.Options, options(s.Name)...)
	}
	if len(o.Services) == 1 {
		f.Kind = "hidden"
	}
	return f
}

// serviceInWords names the service whose image runs a command, for a sentence above serviceField.
func (o *appOutline) serviceInWords() string {
	if len(o.Services) > 1 {
		return "the service that you choose"
	}
	return "the " + string(o.mainService()) + " service"
}

func commandField(example string) field {
	return field{Name: "command", Label: "Command", Required: true, Hint: example,
		Help: "Write it as you would in a terminal. Shell syntax such as $NAME and && needs sh in the image. If the " +
			"image has an ENTRYPOINT, that program runs and gets this command as its arguments."}
}

func nameField(example string) field {
	return field{Name: "name", Label: "Name", Required: true, Hint: example,
		Help: "Lowercase letters, digits and hyphens."}
}

func scheduleField() field {
	return field{Name: "schedule", Label: "Schedule", Required: true, Hint: "0 3 * * *",
		Help: "For example, 0 3 * * * is every day at 03:00. The five fields are minute, hour, day of month, month and " +
			"day of week. @hourly and @daily also work."}
}

func checkQuoting(command string) error {
	if _, closed := manifest.Words(command); !closed {
		return api.Errorf(api.CodeInvalid, "the command has an unclosed quote or ends with a backslash; check its quoting")
	}
	return nil
}

// typedCommand returns the command of the form that was sent.
func (l *call) typedCommand() string { return strings.TrimSpace(l.text("command")) }

// entryForm completes a form that writes an entry into the manifest, or shows the lines to add to one in the source.
func (l *call) entryForm(f *form, o *appOutline, entry func() (edit.Entry, error)) *form {
	f.Back, f.Tab, f.Basis = l.at("settings"), "settings", basis(o.File, o.revision)
	f.sayWhere(o.File, true)
	f.do = func() (outcome, error) {
		e, err := entry()
		if err != nil {
			return outcome{}, err
		}
		if err := checkQuoting(l.typedCommand()); err != nil {
			return outcome{}, err
		}
		if o.File != "" {
			return l.showLines(o, e)
		}
		text, err := edit.Put(o.text, e)
		if err = firstError(err, checkChanged(o.text, text)); err != nil {
			return outcome{}, err
		}
		return l.replaceManifest(o.revision, text)
	}
	return f
}

// showLines returns the lines that a user must add to the manifest in the source.
func (l *call) showLines(o *appOutline, e edit.Entry) (outcome, error) {
	lines, err := edit.EntryLines(o.File, o.text, e)
	if text, refused := edit.Put(o.text, e); refused == nil { // it refuses anchors, which a user can edit
		err = firstError(err, checkChanged(o.text, text))
	}
	if err != nil {
		return outcome{}, err
	}
	return l.changed(api.ManifestResult{File: o.File, Lines: lines})
}

// checkChanged refuses a change that makes a valid manifest invalid. If the manifest cannot be loaded without its
// variables, the rack checks it before it builds.
func checkChanged(before, after string) error {
	if checkManifest(before) == nil {
		return checkManifest(after)
	}
	return nil
}

// checkManifest returns a manifest's first problem without its line number, because the user has only seen a form.
func checkManifest(text string) error {
	_, err := manifest.Load(text, manifest.Options{SkipRequired: true, AllowPrivileged: true})
	if problems, ok := errors.AsType[*manifest.Problems](err); ok {
		problem := problems.List[0]
		problem.Line = 0
		return api.Errorf(api.CodeInvalid, "%s", problem)
	}
	return err
}

func askAddWorker(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	return l.entryForm(&form{
		Title: "Add a worker to " + string(l.app()), Label: "Add worker", Manual: "guides/scaling.md",
		Says: "A worker is a background process with no public URL, such as a queue consumer. It starts with the image, " +
			"environment variables and databases of " + o.serviceInWords() + ", but does not share its volumes.",
		Fields: []field{nameField("worker"), commandField("bundle exec sidekiq"), o.serviceField()},
	}, o, func() (edit.Entry, error) {
		return edit.Worker{Name: api.ServiceName(l.field("name")), Service: api.ServiceName(l.field("service")),
			Command: l.typedCommand()}, nil
	}), nil
}

func askAddCronJob(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	zone, badZone := l.zone()
	return l.entryForm(&form{
		Title: "Add a cron job to " + string(l.app()), Label: "Add cron job", Manual: "guides/cron.md",
		Says: "A cron job runs a command on a schedule, in a new process of " + o.serviceInWords() +
			". The manifest and the CLI call it a timer.",
		Fields: []field{
			nameField("cleanup"),
			scheduleField(),
			{Name: "zone", Label: "Time zone", Kind: "select", Options: zoneOptions(zone), Value: zone.String()},
			commandField("bin/cleanup"),
			o.serviceField(),
		},
	}, o, func() (edit.Entry, error) {
		t := edit.Timer{Name: api.TimerName(l.field("name")), Service: api.ServiceName(l.field("service")),
			Schedule: l.field("schedule"), Command: l.typedCommand()}
		if zone != time.UTC {
			t.Zone = zone.String()
		}
		return t, firstError(badZone, checkSchedule(t.Schedule))
	}), nil
}

// checkSchedule refuses a schedule that no manifest accepts, even if the app's manifest cannot be loaded here.
func checkSchedule(schedule string) error {
	text, err := edit.Put("services: {web: {}}", edit.Timer{Name: "job", Service: "web", Schedule: schedule, Command: "x"})
	if err == nil {
		err = checkManifest(text)
	}
	if err != nil {
		return api.Errorf(api.CodeInvalid, "the schedule %.60q is not valid or never occurs; enter five cron fields, such "+
			"as 0 3 * * *: minute (0-59), hour (0-23), day of month (1-31), month (1-12) and day of week (0-7)", schedule)
	}
	return nil
}

// askSetMigration changes the migration command of the service in the address, or else the app's first one. If there
// is none, the user chooses a service.
func askSetMigration(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	command, service, where := commandField("bin/rails db:migrate"), o.serviceField(), o.serviceInWords()
	asked := api.ServiceName(l.query("service"))
	i := slices.IndexFunc(o.Migrations, func(m edit.Migration) bool { return asked == "" || m.Service == asked })
	if i >= 0 {
		old := o.Migrations[i]
		command = storedCommand(command.Hint, old.Command)
		service.Kind, service.Value, where = "hidden", string(old.Service), "the "+string(old.Service)+" service"
	}
	f := l.entryForm(&form{
		Title: "Set the migration command for " + string(l.app()), Label: "Save and deploy", Manual: "guides/migrations.md",
		Says: "This command runs once in every deployment, in a new process of " + where + ", before the new release " +
			"starts. If the command fails, the deployment fails and the current release keeps running. Rollbacks skip it.",
		Fields: []field{command, service},
	}, o, func() (edit.Entry, error) {
		return edit.Migration{Service: api.ServiceName(l.field("service")), Command: l.typedCommand()}, nil
	})
	if o.File == "" && command.Stored && l.typedCommand() == strings.TrimSpace(command.Value) {
		f.do = func() (outcome, error) { return said("Nothing was changed, because the command is the same.", nil) }
	}
	return f, nil
}

// removalForm returns a form that removes an entry from the manifest that the rack holds.
func (l *call) removalForm(o *appOutline, e edit.Entry, what, says string) (*form, error) {
	if o.File != "" {
		return nil, errManifestInSource(o.File)
	}
	text, err := edit.Remove(o.text, e)
	if err == nil {
		err = checkChanged(o.text, text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be removed: %w", what, err)
	}
	f := &form{
		Title: "Remove " + what, Label: "Remove and deploy", Danger: true, Back: l.at("settings"), Tab: "settings",
		Says: says, Basis: basis(o.revision),
		do: func() (outcome, error) { return l.replaceManifest(o.revision, text) },
	}
	f.sayWhere(o.File, true)
	return f, nil
}

func askRemoveWorker(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	s, err := find(o.Services, "worker", l.query("service"), func(s *edit.Service) string { return string(s.Name) })
	if err != nil {
		return nil, err
	}
	if !o.Removable(*s) {
		return nil, api.Errorf(api.CodeConflict, "the service %s has a port, a volume or a cron job, or is the app's "+
			"only service; to remove it, edit the manifest", s.Name)
	}
	return l.removalForm(o, edit.Worker{Name: s.Name}, "the worker "+string(s.Name), "The worker's processes will stop.")
}

func askRemoveCronJob(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	t, err := find(o.Timers, "cron job", l.query("timer"), func(t *edit.Timer) string { return string(t.Name) })
	if err != nil {
		return nil, err
	}
	return l.removalForm(o, *t, "the cron job "+string(t.Name), "The cron job will no longer run.")
}

func askRemoveMigration(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	m, err := find(o.Migrations, "migration command for", l.query("service"),
		func(m *edit.Migration) string { return string(m.Service) })
	if err != nil {
		return nil, err
	}
	return l.removalForm(o, *m, "the migration command for "+string(m.Service),
		"Deployments will no longer run this command. Migrations that have already run are not undone.")
}
