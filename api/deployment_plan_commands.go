package api

import (
	"fmt"
	"strings"
)

// The commands in a plan are as the manifest has them. Variables are not filled in, so they reveal no secret.

// PlannedTimer is the part of a plan about one cron job. For PlanRemove, it describes the job as it was.
type PlannedTimer struct {
	Name     TimerName  `json:"name,omitempty" since:"15"`
	Action   PlanAction `json:"action,omitempty" since:"15"`
	Schedule string     `json:"schedule,omitempty" since:"15"`
	// Command is "" for a timer that starts Job.
	Command string  `json:"command,omitempty" since:"15"`
	Job     JobName `json:"job,omitempty" since:"15"`
	// Changes names the settings that differ, for PlanChange.
	Changes []string `json:"changes,omitempty" since:"15"`
	// NeedsConsent means that the cron job goes away although nobody has removed it.
	NeedsConsent bool `json:"needs_consent,omitzero" since:"15"`
}

// PlannedHook is the part of a plan about one hook of a service. For PlanRemove, it describes the hook as it was.
type PlannedHook struct {
	Service ServiceName `json:"service,omitempty" since:"15"`
	Hook    Hook        `json:"hook,omitempty" since:"15"`
	Action  PlanAction  `json:"action,omitempty" since:"15"`
	// Was is the command before PlanChange.
	Command string `json:"command,omitempty" since:"15"`
	Was     string `json:"was,omitempty" since:"15"`
	// Guessed means that the command was derived from the source, and not written by the user.
	Guessed bool `json:"guessed,omitzero" since:"15"`
	// Skipped means that this deployment does not run the hook, as in a rollback.
	Skipped bool `json:"skipped,omitzero" since:"15"`
	// NeedsConsent means that a guessed command runs on a live app for the first time.
	NeedsConsent bool `json:"needs_consent,omitzero" since:"15"`
}

// PlannedGuess is one of Held.Decisions that is new (PlanAdd), or that no longer applies (PlanRemove).
type PlannedGuess struct {
	Action PlanAction `json:"action,omitempty" since:"15"`
	Guess  Guess      `json:"guess,omitzero" since:"15"`
}

// PlannedMigration names the before-promote hooks that have run since the release that a rollback returns to.
type PlannedMigration struct {
	App AppName `json:"app,omitempty" since:"15"`
	// Release is the number of the first release that ran one. Later counts the others.
	Release int `json:"release,omitzero" since:"15"`
	Later   int `json:"later,omitzero" since:"15"`
	// Restorable lists the databases that have a restore point from before that release.
	Restorable []ResourceName `json:"restorable,omitempty" since:"15"`
}

// String says which releases ran a migration, and how to restore the data from before it.
func (m PlannedMigration) String() string {
	text := fmt.Sprintf("v%d ran a migration, which a rollback does not undo", m.Release)
	if m.Later > 0 {
		text = fmt.Sprintf("v%d and %d more ran migrations, which a rollback does not undo", m.Release, m.Later)
	}
	var commands []string
	for _, name := range m.Restorable {
		commands = append(commands,
			fmt.Sprintf("slipway backups restore %s --before-release v%d -a %s", name, m.Release, m.App))
	}
	if len(commands) == 0 {
		return text
	}
	return text + "; to go back to the earlier data, without what was written since, run: " +
		strings.Join(commands, " && ")
}

// LostTimers returns the cron jobs that go away although nobody has removed them. p may be nil.
func (p *DeploymentPlan) LostTimers() (lost []PlannedTimer) {
	if p == nil {
		return nil
	}
	for _, t := range p.Timers {
		if t.NeedsConsent {
			lost = append(lost, t)
		}
	}
	return lost
}

// UntriedHooks returns the guessed hooks that run on a live app for the first time. Unlike the rest of a plan, they
// may change or delete data. p may be nil.
func (p *DeploymentPlan) UntriedHooks() (untried []PlannedHook) {
	if p == nil {
		return nil
	}
	for _, h := range p.Hooks {
		if h.NeedsConsent {
			untried = append(untried, h)
		}
	}
	return untried
}

func (t PlannedTimer) line() PlanLine {
	detail := t.Schedule
	switch {
	case t.Job != "":
		detail += ": job " + string(t.Job)
	case t.Command != "":
		detail += ": " + t.Command
	}
	if len(t.Changes) > 0 {
		detail += "; changed: " + strings.Join(t.Changes, ", ")
	}
	return PlanLine{t.Action, "cron job " + string(t.Name), detail}
}

func (h PlannedHook) name() string { return fmt.Sprintf("%s hook of %s", h.Hook, h.Service) }

func (h PlannedHook) line() PlanLine {
	var remarks []string
	if h.Was != "" {
		remarks = append(remarks, "was: "+h.Was)
	}
	switch {
	case h.Action == PlanRemove:
		remarks = append(remarks, "no longer runs")
	case h.Skipped:
		remarks = append(remarks, "does not run this time")
	case h.Guessed:
		remarks = append(remarks, "guessed from the source")
	}
	detail := h.Command
	if len(remarks) > 0 {
		detail = strings.TrimSpace(detail + " (" + strings.Join(remarks, "; ") + ")")
	}
	return PlanLine{h.Action, h.name(), detail}
}

func (g PlannedGuess) line() PlanLine {
	return PlanLine{g.Action, "guess", g.Guess.What + " (" + g.Guess.From + ")"}
}
