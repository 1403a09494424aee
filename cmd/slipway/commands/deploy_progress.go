package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// progress shows the progress of a deployment. On a terminal it redraws its lines; elsewhere it prints a line for each
// change.
type progress struct {
	w       io.Writer
	term    *os.File // nil if not a terminal
	drawn   int      // lines to overwrite
	printed map[string]string
	// rehearsed is set when the result of the rehearsal has been printed.
	rehearsed bool
}

func (s CLI) newProgress() *progress {
	b := &progress{w: s.Progress(), printed: map[string]string{}}
	if s.Env["TERM"] != "dumb" {
		b.term = shell.Terminal(b.w)
	}
	return b
}

// show prints an update.
func (b *progress) show(u api.DeploymentUpdate) {
	if r := u.Deployment.Rehearsal; r != nil && r.Status != api.RehearsalRunning && !b.rehearsed {
		b.rehearsed = true
		b.redraw(nil, 0, 0) // so that the result stays above the lines that change
		fmt.Fprintln(b.w, rehearsalText(r))
	}
	lines := progressLines(u)
	if b.term != nil {
		size := shell.TerminalSize(b.term)
		b.redraw(lines, int(size.Cols), int(size.Rows))
		return
	}
	for _, l := range lines {
		if b.printed[l.key] != l.text {
			b.printed[l.key] = l.text
			fmt.Fprintln(b.w, l.text)
		}
	}
}

// rehearsalText formats the result of a rehearsal.
func rehearsalText(r *api.Rehearsal) string {
	lines := r.Lines()
	for i := range lines {
		lines[i] = shell.OneLine(lines[i])
	}
	return strings.Join(lines, "\n  ")
}

// redraw overwrites the lines that it printed before. It never prints more lines than the terminal has, because lines
// that have scrolled away cannot be overwritten. Processes that are ready are left out first.
func (b *progress) redraw(lines []progressLine, cols, rows int) {
	if most := max(rows-1, 1); len(lines) > most {
		slices.SortStableFunc(lines, func(x, y progressLine) int { return x.rank - y.rank })
		more := progressLine{text: fmt.Sprintf("... and %d more", len(lines)-most+1)}
		lines = append(lines[:most-1:most-1], more)
	}
	var out strings.Builder
	if b.drawn > 0 {
		fmt.Fprintf(&out, "\x1b[%dA\x1b[J", b.drawn)
	}
	for _, l := range lines {
		text := []rune(l.text)
		if len(text) >= cols {
			text = text[:max(cols-1, 0)]
		}
		out.WriteString(string(text) + "\n")
	}
	b.drawn = len(lines)
	_, _ = io.WriteString(b.w, out.String()) // only progress
}

// progressLine is a line about one process or service. Lines with a higher rank are left out first.
type progressLine struct {
	key, text string
	rank      int
}

// progressLines returns one line for each new process, and one for each service that waits.
func progressLines(u api.DeploymentUpdate) []progressLine {
	var lines []progressLine
	for _, service := range u.Services {
		if service.Waiting != "" {
			lines = append(lines,
				progressLine{key: "service " + string(service.Name),
					text: shell.OneLine(fmt.Sprintf("%s waits: %s", service.Name, service.Waiting))})
		}
	}
	if r := u.Deployment.Rehearsal; r != nil && r.Doing != "" {
		lines = append(lines, progressLine{key: "rehearsal", text: shell.OneLine("rehearsal: " + r.Doing)})
	}
	for _, c := range u.Canaries {
		if c.Waits == "" { // it goes on in a moment
			continue
		}
		lines = append(lines,
			progressLine{key: "canary " + string(c.Service), text: shell.OneLine(fmt.Sprintf("%s: %s", c.Service, c.Waits))})
	}
	processes := slices.Clone(u.Processes)
	slices.SortStableFunc(processes, func(a, b api.ProcessInfo) int {
		return strings.Compare(string(a.Service), string(b.Service))
	})
	for _, p := range processes {
		if p.Release != u.Deployment.Release {
			continue
		}
		text := fmt.Sprintf("%s %s", p.Service, p.ID)
		if p.Kind == api.KindRun {
			text = fmt.Sprintf("%s of %s", p.Command, text)
		}
		if p.Node != "" {
			text += " on " + p.Node
		}
		text += ": " + processWord(p)
		if p.Message != "" && !p.Ready && (p.Exit == nil || p.Message != fmt.Sprintf("exited with code %d", *p.Exit)) {
			text += ": " + p.Message
		}
		rank := 0
		if p.Ready {
			rank = 1
		}
		lines = append(lines, progressLine{string(p.ID), shell.OneLine(text), rank})
	}
	if u.Deployment.Status == api.DeployRollingBack {
		lines = append(lines,
			progressLine{key: "deployment",
				text: shell.OneLine("rolling back: " + cmp.Or(u.Deployment.Cause, "the deployment failed"))})
	}
	return lines
}

// processWord describes the state of a process in a few words.
func processWord(p api.ProcessInfo) string {
	switch {
	case p.Ready && p.KeptFrom != "":
		return "kept, nothing of it changed"
	case p.Ready:
		return "ready"
	case p.Status == "running" && p.Health == api.HealthHealthy:
		return "healthy"
	case p.Exit != nil:
		return fmt.Sprintf("%s with exit code %d", p.Status, *p.Exit)
	}
	return p.Status
}
