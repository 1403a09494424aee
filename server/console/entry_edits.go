package console

import (
	"cmp"
	"strings"

	"slipway/api"
	"slipway/source/edit"
)

// storedCommand returns the field for a command that the manifest already has.
func storedCommand(example, command string) field {
	f := commandField(example)
	f.Value, f.Stored = command, true
	if strings.Contains(command, "\n") { // a browser would join the lines
		f.Kind = "area"
	}
	return f
}

// editedCommand returns the command of the form that was sent, or old if it differs only in the space around it.
func (l *call) editedCommand(old string) (string, error) {
	if l.typedCommand() == strings.TrimSpace(old) {
		return old, nil
	}
	return l.typedCommand(), checkQuoting(l.typedCommand())
}

// editForm completes a form that changes an entry of the manifest that the rack holds. update returns the new text, or
// "" if the user has changed nothing.
func (l *call) editForm(f *form, o *appOutline, update func() (string, error)) (*form, error) {
	if o.File != "" {
		return nil, errManifestInSource(o.File)
	}
	f.Label, f.Back, f.Tab, f.Basis = "Save and deploy", l.at("settings"), "settings", basis(o.revision)
	f.sayWhere(o.File, true)
	f.do = func() (outcome, error) {
		text, err := update()
		if err != nil || text == "" {
			return said("Nothing was changed, because the values are the same.", err)
		}
		if err := checkChanged(o.text, text); err != nil {
			return outcome{}, err
		}
		return l.replaceManifest(o.revision, text)
	}
	return f, nil
}

func askEditWorker(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	s, err := find(o.Services, "worker", l.query("service"), func(s *edit.Service) string { return string(s.Name) })
	if err != nil {
		return nil, err
	}
	return l.editForm(&form{
		Title: "Edit the worker " + string(s.Name), Manual: "guides/scaling.md",
		Says:   "The worker restarts with the new command, and keeps its other settings.",
		Fields: []field{storedCommand("bundle exec sidekiq", s.Command)},
	}, o, func() (string, error) {
		command, err := l.editedCommand(s.Command)
		if err != nil || command == s.Command {
			return "", err
		}
		return edit.UpdateCommand(o.text, s.Name, command)
	})
}

func askEditCronJob(l *call) (*form, error) {
	o, err := l.outline()
	if err != nil {
		return nil, err
	}
	t, err := find(o.Timers, "cron job", l.query("timer"), func(t *edit.Timer) string { return string(t.Name) })
	if err != nil {
		return nil, err
	}
	schedule := scheduleField()
	schedule.Value, schedule.Stored = t.Schedule, true
	zone := field{Name: "zone", Label: "Time zone", Kind: "select", Options: options("UTC"), Value: "UTC", Stored: true}
	if t.Zone != "" && t.Zone != "UTC" {
		zone.Options, zone.Value = options(t.Zone, "UTC"), t.Zone
	}
	f := &form{Title: "Edit the cron job " + string(t.Name), Manual: "guides/cron.md",
		Says: "The next run uses the new settings.", Fields: []field{schedule, zone}}
	if t.Command != "" { // or else it starts a job
		service := o.serviceField()
		service.Value, service.Stored = string(t.Service), true
		f.Fields = append(f.Fields, storedCommand("bin/cleanup", t.Command), service)
	}
	return l.editForm(f, o, func() (string, error) {
		now, err := l.editedTimer(*t)
		if err != nil || now == *t {
			return "", err
		}
		return edit.UpdateTimer(o.text, *t, now)
	})
}

// editedTimer returns a timer with the changes of the form that was sent. It checks only what has changed, because the
// rest may be written with variables.
func (l *call) editedTimer(t edit.Timer) (edit.Timer, error) {
	var badSchedule, badZone, badCommand error
	if schedule := l.field("schedule"); schedule != t.Schedule {
		t.Schedule, badSchedule = schedule, checkSchedule(schedule)
	}
	if zone := l.field("zone"); zone != "" && zone != cmp.Or(t.Zone, "UTC") {
		_, badZone = l.zone()
		t.Zone = zone
		if zone == "UTC" {
			t.Zone = ""
		}
	}
	if t.Command != "" {
		t.Service = api.ServiceName(l.field("service"))
		t.Command, badCommand = l.editedCommand(t.Command)
	}
	return t, firstError(badSchedule, badZone, badCommand)
}
