package manifest

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/cron"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// schedule reads the five fields of cron, or the six of AWS, where the last is a year and "?" means "*".
func (l *loader) schedule(timer string, n *tree.Node) string {
	if slices.Contains(cron.Words, n.String("")) {
		return n.Text
	}
	written := strings.Fields(n.String(""))
	if len(written) != 5 && len(written) != 6 || values.HasControl(n.Text) {
		l.Problem(n, "invalid schedule expression: %s", tree.Short(n.Source)).
			Hint("write the five fields of cron, such as 0 3 * * *, or a word such as @daily")
		return ""
	}
	fields, hint := slices.Clone(written[:5]), ""
	if len(written) == 6 {
		fields[4], hint = cron.FromAWSDays(fields[4]), withoutSeconds(written)
	}
	for i, f := range cron.Fields {
		if fields[i] == "?" {
			fields[i] = "*"
		}
		if strings.Contains(fields[i], "?") {
			l.Problem(n, "timer %s invalid, schedule cannot contain ?", tree.Short(timer)).
				Hint("? may only stand for a whole field; write * or values")
			return ""
		}
		if !f.Accepts(fields[i]) {
			l.Problem(n, "invalid schedule expression: %s (the %s must be *, or values from %d to %d with , - and /)",
				tree.Short(n.Source), f.What, f.Low, f.High).Hint(hint)
			return ""
		}
	}
	read := strings.Join(fields, " ")
	if len(written) == 6 && !cron.IsAWS(written) {
		l.reportSixFields(timer, n, read, hint)
	}
	if !strings.HasPrefix(fields[2], "*") && !strings.HasPrefix(fields[4], "*") {
		l.Warn(n,
			"%s: as in cron, it runs on the days of the month and also on the days of the week, not only where both match",
			n.Path)
	}
	return read
}

// withoutSeconds advises the five fields of a schedule that may begin with seconds; "" if it cannot be such a one.
func withoutSeconds(written []string) string {
	rest := strings.Fields(strings.ReplaceAll(strings.Join(written[1:], " "), "?", "*"))
	for i, f := range cron.Fields {
		if !f.Accepts(rest[i]) {
			return ""
		}
	}
	return fmt.Sprintf("if the first field is the second, write %q", strings.Join(rest, " "))
}

// reportSixFields reports a schedule whose sixth field would be dropped although it matters: the schedule either begins
// with seconds, or is for certain years. Convox reads such a schedule too, and so does an app that already has it.
func (l *loader) reportSixFields(timer string, n *tree.Node, read, otherwise string) {
	fix := fmt.Sprintf("to run at %q, write that", read)
	if otherwise != "" {
		fix = otherwise + "; " + fix
	}
	if l.forConvox || slices.ContainsFunc(l.options.Deployed, hasSchedule(timer, n.Source)) {
		l.Warn(n, "timer %s runs at %q: the sixth field of its schedule is ignored", tree.Short(timer), read).Hint(fix)
		return
	}
	why := fmt.Sprintf("the schedule of timer %s has six fields, but a timer has neither seconds nor years", tree.Short(timer))
	l.Warn(n, "%s", why).Hint(fix)
	if len(l.unclear) < tree.ReportMax {
		l.unclear = append(l.unclear, tree.Finding{Line: n.Line, Path: n.Path, Message: why, Advice: fix})
	}
}

// hasSchedule returns a test for a release whose manifest gives a timer exactly this schedule.
func hasSchedule(timer, source string) func(*api.Release) bool {
	return func(r *api.Release) bool {
		root, _ := tree.Parse(r.Manifest, nil, &tree.Report{})
		n := root.Get("timers", timer, "schedule")
		return n != nil && n.Source == source
	}
}
