package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// sayPlan prints what a deployment changes. plan may be nil. release is shown only on a terminal, because other output
// has named the release already.
func (s CLI) sayPlan(plan *api.DeploymentPlan, release string) {
	if plan == nil {
		return
	}
	title := "Plan:"
	if s.brief() {
		title = "Plan for " + release + ":"
	}
	title = s.Paint(s.Progress(), shell.Bold, title)
	lines := slices.DeleteFunc(plan.Lines(), func(l api.PlanLine) bool { return l.Action == api.PlanKeep })
	if len(lines) == 0 {
		s.Say("%s no changes to services or data", title)
		return
	}
	s.Say("%s\n%s", title, planText(lines))
}

// alignedNameMax is the longest name with which the details of other lines are aligned. A longer one would make them
// all wrap.
const alignedNameMax = 20

// planText formats the lines of a plan in columns.
func planText(lines []api.PlanLine) string {
	actions, names := 0, 0
	for _, l := range lines {
		actions = max(actions, len(l.Action))
		if len(l.Name) <= alignedNameMax {
			names = max(names, len(l.Name))
		}
	}
	var rows []string
	for _, l := range lines {
		row := fmt.Sprintf("  %-*s  %-*s  %s", actions, l.Action, names, l.Name, l.Detail)
		rows = append(rows, strings.TrimRight(shell.OneLine(row), " "))
	}
	return strings.Join(rows, "\n")
}

// version returns the name by which people know a release.
func version(number int) string { return fmt.Sprintf("v%d", number) }

// nameRelease returns a release's version on a terminal, and otherwise its ID. Commands accept both.
func (s CLI) nameRelease(ctx context.Context, rack *client.Client, app api.AppName, id api.ReleaseID) string {
	if s.brief() && id != "" {
		if r, err := rack.Release(ctx, app, string(id)); err == nil {
			return version(r.Number)
		}
	}
	return string(id)
}

// forScripts returns an ID that only scripts need, or "" on a terminal.
func (s CLI) forScripts(id string) string {
	if s.brief() {
		return ""
	}
	return id
}
