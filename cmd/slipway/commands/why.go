package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

func (s CLI) whyCommand() *cobra.Command {
	return s.NewCommand(shell.Command{
		Use: "why [PROCESS|SERVICE|RELEASE|DEPLOYMENT|BUILD|JOB]", Names: shell.ObjectNames,
		Short: "Explain what happened to a deployment, service or process",
		Long: "Find out why something was started, stopped or failed. Without an argument, the\n" +
			"command explains the app's latest deployment. You can also pass a service name,\n" +
			"a release such as v3, or the ID of a process, deployment, build or job.\n\n" +
			"You see the current status and, after a failure, its cause and the last log\n" +
			"lines. The events that led there follow, newest first. For a process, they\n" +
			"include what it replaced, which deployment started it, and who started that.",
		Example: "  slipway why\n  slipway why web\n  slipway why pabcdefghij", Args: shell.Between(0, 1),
		Run: s.OnApp(func(ctx context.Context, c shell.Call) error {
			w, err := c.Rack.Why(ctx, c.App, shell.First(c.Args))
			if err != nil {
				return err
			}
			return s.Print(w, func() error { return s.printWhy(w, s.versionNames(ctx, c.Rack, c.App)) })
		}),
	})
}

// versionNames replaces the IDs of an app's releases with their versions, if the output goes to a terminal.
func (s CLI) versionNames(ctx context.Context, rack *client.Client, app api.AppName) *strings.Replacer {
	if !s.brief() {
		return strings.NewReplacer()
	}
	releases, _ := rack.Releases(ctx, app) // without them, the IDs stay
	var pairs []string
	for _, r := range releases {
		id, v := string(r.ID), version(r.Number)
		pairs = append(pairs, "release "+id+" ("+v+")", v, "release "+id, v, id, v)
	}
	return strings.NewReplacer(pairs...)
}

// printWhy prints the status, the cause of a failure, the events, and then what the troubles add.
func (s CLI) printWhy(w api.Why, names *strings.Replacer) error {
	status := w.Status
	for _, t := range w.Troubles {
		status += ", " + t.Summary
		if t.Kind == api.TroubleBuild { // the first event says why, and an earlier deployment is not the cause
			w.Failed = nil
		}
	}
	head := shell.Clean(names.Replace(w.Object) + ": " + status)
	if w.Failed != nil {
		head += "\n" + s.Paint(s.Out, shell.Bold, "Cause: "+shell.Clean(w.Failed.Reason))
	}
	if err := s.Println(head); err != nil {
		return err
	}
	printFailure(s.Out, w.Failed, true)
	if err := s.printCauses(&w, names); err != nil {
		return err
	}
	if lines := s.receiptLines(w.Receipt); len(lines) > 0 {
		if err := s.Println(strings.Join(lines, "\n")); err != nil {
			return err
		}
	}
	troubles := troublesWithoutRepeats(&w)
	if len(troubles) == 0 {
		return nil
	}
	return s.Println("\nTroubles:\n" + s.TroublesText(troubles))
}

// printCauses prints the chain of causes, without repeating the cause of the failure.
func (s CLI) printCauses(w *api.Why, names *strings.Replacer) error {
	var rows [][]string
	for _, c := range w.Causes {
		if text := eventWithoutCause(c, w.Failed); text != "" {
			rows = append(rows, []string{s.Ago(c.At), names.Replace(c.Object), names.Replace(text)})
		}
	}
	if len(rows) == 0 {
		return nil
	}
	if w.Failed != nil {
		if err := s.Println(""); err != nil {
			return err
		}
	}
	return s.Table([]string{"WHEN", "WHAT", "CAUSE"}, rows)
}

// eventWithoutCause returns the text of an event without the reason for a failure; "" if nothing else is left. f may be
// nil.
func eventWithoutCause(c api.Cause, f *api.Failure) string {
	if f == nil {
		return c.Text
	}
	if c.Text == f.Reason && (c.Object == string(f.Process) || c.Object == string(f.Service)) {
		return ""
	}
	if rest, ok := strings.CutPrefix(c.Text, f.Reason); ok && (rest == "" || strings.HasPrefix(rest, " (")) {
		if c.Object == string(f.Process) {
			return "ended" + rest
		}
		return "failed in the same way" + rest
	}
	_, detail, _ := strings.Cut(f.Reason, ": ")
	for _, repeat := range []string{": " + f.Reason, "; " + f.Reason, ": " + detail} {
		if before, after, ok := strings.Cut(c.Text, repeat); ok && (after == "" || strings.HasPrefix(after, "; ")) {
			return before + after
		}
	}
	return c.Text
}

// troublesWithoutRepeats returns the troubles without the evidence that is printed above them, and without advice to
// run the command that prints them.
func troublesWithoutRepeats(w *api.Why) (troubles []api.Trouble) {
	var facts []string
	for _, c := range w.Causes {
		facts = append(facts, c.Text)
	}
	if w.Failed != nil {
		facts = append(append(facts, w.Failed.Reason), w.Failed.Lines...)
	}
	repeats := func(evidence string) bool {
		_, detail, labelled := strings.Cut(evidence, ": ")
		return w.Failed != nil && strings.HasSuffix(evidence, w.Failed.Reason) ||
			slices.ContainsFunc(facts, func(fact string) bool {
				return strings.HasSuffix(fact, evidence) || labelled && strings.HasSuffix(strings.TrimSpace(fact), detail)
			})
	}
	for _, t := range w.Troubles {
		explained := t.Kind == api.TroubleDeployment && w.Failed != nil
		t.Evidence = slices.DeleteFunc(slices.Clone(t.Evidence), repeats)
		t.Next = slices.DeleteFunc(slices.Clone(t.Next), func(command string) bool {
			object, isWhy := strings.CutPrefix(command, "slipway why ")
			return isWhy && (explained || strings.HasPrefix(object, w.Object+" "))
		})
		troubles = append(troubles, t)
	}
	return troubles
}

// receiptLines formats the receipt of a deployment, which may be nil. A terminal gets only what is unusual. The copies
// of a failed deployment are not counted, because the figures would suggest that the app is down.
func (s CLI) receiptLines(r *api.Receipt) (lines []string) {
	if r == nil {
		return nil
	}
	if !s.brief() {
		verified := "not verified"
		if r.Verified {
			verified = "verified"
		}
		lines = append(lines, fmt.Sprintf("Receipt: %s, %s", verified, shell.FormatDuration(r.Took)))
	}
	for _, service := range r.Services {
		if r.Verified && (!s.brief() || forcedStops(service) > 0) {
			lines = append(lines, receiptCounts(service))
		} else if len(service.Canary) > 0 {
			lines = append(lines, "  "+string(service.Service))
		}
		for _, c := range service.Canary {
			lines = append(lines, fmt.Sprintf("    %d%% of clients: new release %s; old release %s", c.Share,
				canaryFigures(c.New), canaryFigures(c.Old)))
		}
	}
	if r.Rehearsal != nil {
		lines = append(lines, rehearsalText(r.Rehearsal))
	}
	return lines
}

// receiptCounts says what a deployment did with the copies of a service.
func receiptCounts(r api.ServiceReceipt) string {
	text := fmt.Sprintf("  %s  %d/%d ready", r.Service, r.Ready, r.Count)
	if r.Kept > 0 {
		text += fmt.Sprintf(", %d kept", r.Kept)
	}
	text += fmt.Sprintf(", %d started, %d stopped", len(r.Started)+r.MoreStarted, len(r.Stopped)+r.MoreStopped)
	if forced := forcedStops(r); forced > 0 {
		text += fmt.Sprintf(", %d with requests in flight", forced)
	}
	return text
}

// forcedStops counts the copies that were stopped with requests in flight.
func forcedStops(r api.ServiceReceipt) (n int) {
	for _, p := range r.Stopped {
		if p.Forced {
			n++
		}
	}
	return n
}
