package state

import (
	"fmt"
	"iter"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// Commands about the gates of an app.
type (
	// SetPipeline replaces the pipeline of an app, and keeps its freeze. An empty one removes it. The proposals that
	// wait become stale: otherwise the removal of a gate would set them off.
	SetPipeline struct {
		App      api.AppName
		Pipeline api.Pipeline
	}
	// FreezeApp begins a freeze, or with Over ends it.
	FreezeApp struct {
		App   api.AppName
		Until time.Time `json:",omitzero"`
		Over  bool      `json:",omitempty"`
	}
)

// Type names of the commands in the log.
func (SetPipeline) Type() string { return "set_pipeline" }
func (FreezeApp) Type() string   { return "freeze_app" }

// AutomaticApps iterates over the apps whose pipeline is automatic.
func (v *View) AutomaticApps() iter.Seq[*api.App] { return table.Joined(v.automatic, "", v.apps) }

// Staging returns the app from which the pipeline of an app takes its builds; false if there is none, or if it was
// deleted.
func (v *View) Staging(a *api.App) (*api.App, bool) {
	if a.Pipeline == nil {
		return nil, false
	}
	from, ok := v.App(a.Pipeline.From)
	return from, ok && !from.Deleting && from.Created.Equal(a.Pipeline.FromCreated)
}

// ActiveBuild returns the build of the active release of an app; "" for none.
func (v *View) ActiveBuild(a *api.App) api.BuildID {
	if r, ok := v.Release(a.Release); ok {
		return r.Build
	}
	return ""
}

func (cmd SetPipeline) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	p := cmd.Pipeline
	p.Freeze, p.FromCreated, p.Seen = nil, (time.Time{}), (time.Time{})
	if a.Pipeline != nil {
		p.Freeze = a.Pipeline.Freeze
	}
	if p.From != "" {
		from, err := c.app(p.From)
		if err != nil {
			return err
		}
		for before, ok := &from, true; ok; before, ok = c.Staging(before) {
			if before.Name == a.Name {
				return api.Errorf(api.CodeInvalid,
					"app %s cannot take its builds from %s, which would be a circle; see: slipway pipeline workflows", a.Name, p.From)
			}
		}
		p.FromCreated = from.Created
		if b, ok := c.Build(c.ActiveBuild(&from)); ok {
			p.Seen = b.Created
		}
	}
	if err := c.savePipeline(a, p); err != nil {
		return err
	}
	c.event("pipeline.set", a.Name, string(a.Name), pipelineSummary(&p))
	for _, waiting := range c.waitingOf(a.Name) {
		c.endProposal(*waiting, api.ProposalStale, c.actor+" has changed the gates")
	}
	return nil
}

func (cmd FreezeApp) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	var p api.Pipeline
	if a.Pipeline != nil {
		p = *a.Pipeline
	}
	if cmd.Over {
		p.Freeze = nil
		c.event("app.unfrozen", a.Name, string(a.Name), "")
	} else {
		p.Freeze = &api.Freeze{Author: c.actor, Reason: c.reason, Until: cmd.Until}
		c.event("app.frozen", a.Name, string(a.Name), freezeText(p.Freeze))
	}
	return c.savePipeline(a, p)
}

// savePipeline stores an app with a pipeline, or without one if that has no gate.
func (c *change) savePipeline(a api.App, p api.Pipeline) *api.Error {
	a.Pipeline = nil
	if p.From != "" || p.Approval || p.Freeze != nil {
		a.Pipeline = &p
	}
	if a.Pipeline != nil && (a.Deleting || !a.Expires.IsZero()) {
		return api.Errorf(api.CodeConflict,
			"app %s expires or is being deleted, so it cannot have gates; see: slipway apps info -a %[1]s", a.Name)
	}
	c.saveApp(a)
	return nil
}

// Gated reports whether an app has gates, or is frozen.
func Gated(a *api.App, now time.Time) bool {
	p := a.Pipeline
	return p != nil && (p.From != "" || p.Approval || p.Freeze.Holds(now))
}

// checkUngated returns an error for an app with gates. Whoever could delete it could create it again without them.
func (c *change) checkUngated(a *api.App) *api.Error {
	p := a.Pipeline
	switch {
	case p != nil && (p.From != "" || p.Approval):
		return api.Errorf(api.CodeConflict,
			"app %s has gates, so it cannot be deleted; an admin can remove them: slipway pipeline remove -a %[1]s", a.Name)
	case p != nil && p.Freeze.Holds(c.at):
		return api.Errorf(api.CodeConflict,
			"app %s is frozen, so it cannot be deleted; an admin can end that: slipway pipeline unfreeze -a %[1]s", a.Name)
	}
	return nil
}

// pipelineSummary describes gates for the audit log.
func pipelineSummary(p *api.Pipeline) string {
	var parts []string
	if p.From != "" {
		parts = append(parts,
			fmt.Sprintf("from %s, automatic %t, wait %s, %d tests", p.From, p.Automatic, p.Wait, len(p.Tests)))
	}
	if p.Approval {
		parts = append(parts, strings.TrimSpace("approval "+strings.Join(p.Approvers, " ")))
	}
	if len(parts) == 0 {
		return "no gates"
	}
	return strings.Join(parts, ", ")
}

func freezeText(f *api.Freeze) string {
	text := f.Author + " has frozen the app"
	if !f.Until.IsZero() {
		text += " until " + f.Until.UTC().Format(time.DateTime) + " UTC"
	}
	if f.Reason != "" {
		text += " (" + f.Reason + ")"
	}
	return text
}
