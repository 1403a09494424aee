package detect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/manifest/cron"
)

// scheduleOf returns the schedule of another platform as the manifest writes it; "" if it is not one of cron(8). All
// these platforms have five fields, count Sunday as 0, and use UTC.
func scheduleOf(text string) string {
	fields := strings.Fields(text)
	for i, field := range fields {
		if field == "?" {
			fields[i] = "*"
		}
	}
	schedule := strings.Join(fields, " ")
	valid := slices.Contains(cron.Words, schedule) || slices.EqualFunc(cron.Fields, fields, cron.Field.Accepts)
	_, err := cron.Parse(schedule, "")
	return when(valid && err == nil, schedule)
}

// takeTimer adds a timer of another platform. It replaces one that was guessed for the same command.
func (l *detector) takeTimer(t Timer, e *elsewhere) {
	written := t.Schedule
	if e.scheduled {
		command, _ := l.webCommand()
		t.Command = cmp.Or(command, l.imageCommand())
	}
	switch t.Schedule = scheduleOf(written); {
	case t.Schedule == "":
		l.refuse(e.file, "the schedule %q in %s is neither five cron fields, such as 0 3 * * *, nor a word such as "+
			"@daily", written, e.file)
		return
	case t.Command == "":
		l.refuse(e.file, "the schedule %q in %s has no command", written, e.file)
		return
	case l.closed:
		l.refuse(e.file, "%s has a cron job that can only run if the app has a Dockerfile of its own: %s", e.file, t.Command)
		return
	}
	if !e.earlier {
		t.from = e.file
		l.Timers = slices.DeleteFunc(l.Timers, func(old Timer) bool {
			guessed := old.from == "" && strings.Contains(t.Command, old.Command)
			if guessed || old.from != t.from && old.Command == t.Command && old.Schedule == t.Schedule {
				l.undecide(`^timer ` + old.Name + `$`)
				return true
			}
			return false
		})
		t.Name = l.freeName(t.Name)
	}
	l.Timers = append(l.Timers, t)
	l.decide("timer "+t.Name, e.file)
}

// freeName returns a name, with a number if a timer or a service has it already.
func (l *detector) freeName(wanted string) string {
	name := wanted
	for n := 2; slices.ContainsFunc(l.Timers, func(t Timer) bool { return t.Name == name }) ||
		slices.ContainsFunc(l.Services, func(s Service) bool { return s.Name == name }); n++ {
		name = fmt.Sprint(wanted, "-", n)
	}
	return name
}
