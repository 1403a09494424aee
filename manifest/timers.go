package manifest

import (
	"strings"

	"slipway/api"
	"slipway/manifest/cron"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Timer is a cron entry: it runs a command in a service's image.
type Timer struct {
	Name    api.TimerName   `json:"name"`
	Service api.ServiceName `json:"service"`
	// Schedule has the five fields of cron(8): minute, hour, day of the month, month, and day of the week, where 0 is
	// Sunday. Or it is one word such as "@daily".
	Schedule string `json:"schedule"`
	// Timezone is a name of the tz database; empty is UTC.
	Timezone string `json:"timezone,omitempty"`
	// Command can contain values of the environment and is never printed. Source is the same as written in the
	// manifest.
	Command []string `json:"-"`
	Source  string   `json:"command"`
	// Concurrency is allow, forbid or replace.
	Concurrency string `json:"concurrency"`
	// NoLease is set by "lease: false".
	NoLease bool `json:"no_lease,omitempty"`
	// Parallel is the number of processes that each run starts.
	Parallel int `json:"parallel"`
	// Job is the job that each run starts; "" if it runs Command. With one, Command has the parameters as NAME=VALUE.
	Job api.JobName `json:"job,omitempty"`

	node *tree.Node
}

func (l *loader) timer(f tree.Field, m *Manifest) Timer {
	l.checkName("timer", f)
	n := f.Value
	t := Timer{
		Name:        api.TimerName(f.Name),
		Service:     api.ServiceName(n.Get("service").String("")),
		Timezone:    n.Get("timezone").String(""),
		Command:     l.command(n.Get("command")),
		Source:      tree.Written(n.Get("command")),
		Concurrency: strings.ToLower(n.Get("concurrency").String("allow")),
		Parallel:    n.Get("parallelCount").Number(1),
		NoLease:     !n.Get("lease").Flag(true),
		node:        n,
	}
	if lease := n.Get("lease"); lease != nil && t.Concurrency != "forbid" {
		l.Problem(lease, "timer %s sets lease, but its runs may overlap anyway", tree.Short(f.Name)).
			Hint("add concurrency: forbid, or remove lease")
	}
	if t.Job = api.JobName(n.Get("job").String("")); t.Job != "" {
		l.timedJob(m, &t)
	} else if given := n.Get("parameters"); given != nil {
		l.Problem(given, "timer %s has parameters, but starts no job", tree.Short(f.Name)).Hint("add job:")
	}
	if len(t.Command) == 0 && t.Job == "" {
		l.Problem(n, "timer %s has no command", tree.Short(f.Name)).Hint("add command:")
	}
	if t.Service == "" && t.Job == "" {
		l.Problem(n, "timer %s has no service", tree.Short(f.Name)).Hint("add service: with the name of one of services")
	}
	if n.Get("schedule") == nil {
		l.Problem(n, "timer %s has no schedule", tree.Short(f.Name)).Hint("add schedule: \"0 3 * * *\"")
		return t
	}
	t.Schedule = l.schedule(f.Name, n.Get("schedule"))
	l.checkRuns(&t)
	return t
}

// checkRuns checks that a schedule ever runs.
func (l *loader) checkRuns(t *Timer) {
	if t.Schedule == "" || t.Timezone != "" && !values.Timezone(t.Timezone) { // already reported
		return
	}
	if _, err := cron.Parse(t.Schedule, t.Timezone); err != nil {
		l.Problem(t.node.Get("schedule"), "timer %s never runs: %s", tree.Short(string(t.Name)), err)
	}
}
