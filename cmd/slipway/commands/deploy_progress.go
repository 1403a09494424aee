package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/cmd/slipway/shell"
)

// progress shows the progress of a deployment. On a terminal it redraws its lines; elsewhere it prints a line for each
// change.
type progress struct {
	w        io.Writer
	term     *os.File // nil if not a terminal
	coloured bool
	brief    bool // only what changes is shown
	drawn    int  // lines to overwrite
	printed  map[string]string
	// explained has the failing checks that were printed. Each copy of a service would repeat them in each state.
	explained map[string]bool
	// rehearsed is set when the result of the rehearsal has been printed.
	rehearsed bool
}

func (s CLI) newProgress() *progress {
	w := s.Progress()
	return &progress{w: w, term: s.Screen(w), coloured: s.Coloured(w), brief: s.brief(), printed: map[string]string{},
		explained: map[string]bool{}}
}

// show prints an update.
func (b *progress) show(u api.DeploymentUpdate) {
	if r := u.Deployment.Rehearsal; r != nil && r.Status != api.RehearsalRunning && !b.rehearsed {
		b.rehearsed = true
		b.redraw(nil, 0, 0) // so that the result stays above the lines that change
		fmt.Fprintln(b.w, rehearsalText(r))
	}
	lines := progressLines(u)
	if b.brief {
		lines = condense(lines)
	}
	if b.term != nil {
		size := shell.TerminalSize(b.term)
		b.redraw(append(lines, leavingLines(u)...), int(size.Cols), int(size.Rows))
		return
	}
	for _, l := range lines {
		b.print(l)
	}
}

// condense leaves out the copies that keep running, and puts a service's other ready copies on one line.
func condense(lines []progressLine) (short []progressLine) {
	first, copies := map[string]int{}, map[string]int{}
	for _, l := range lines {
		switch {
		case l.kept:
		case !l.ready:
			short = append(short, l)
		case copies[l.service] == 0:
			first[l.service], copies[l.service] = len(short), 1
			short = append(short, l)
		default:
			copies[l.service]++
			all := &short[first[l.service]]
			all.key, all.node = fmt.Sprintf("(%d copies)", copies[l.service]), ""
		}
	}
	return short
}

// ownAddress matches the address of a process in a message.
var ownAddress = pattern.New(`[0-9]+(?:\.[0-9]+){3}`)

// print prints a line if it has news.
func (b *progress) print(l progressLine) {
	seen := l.String()
	if strings.Contains(l.detail, "check fails: ") {
		reason := l.service + " " + ownAddress.ReplaceAllString(l.detail, "")
		seen = l.withoutDetail()
		if b.explained[reason] {
			l.detail = ""
		}
		b.explained[reason] = true
		if l.detail != "" {
			delete(b.printed, l.key)
		}
	}
	if b.printed[l.key] != seen {
		b.printed[l.key] = seen
		fmt.Fprintln(b.w, l.String())
	}
}

// leave keeps the lines on the screen, because something else will be printed below them.
func (b *progress) leave() { b.drawn = 0 }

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
		more := progressLine{state: fmt.Sprintf("... and %d more", len(lines)-most+1)}
		lines = append(lines[:most-1:most-1], more)
	}
	var out strings.Builder
	if b.drawn > 0 {
		fmt.Fprintf(&out, "\r\x1b[%dA\x1b[J", b.drawn)
	}
	room := max(cols-1, 0) // some terminals wrap after their last column
	for i, head := range heads(lines, room) {
		head = shell.Cut(head, room)
		state := shell.Cut(lines[i].state, room-shell.Columns(head))
		detail := ""
		if lines[i].detail != "" {
			detail = shell.Cut(": "+lines[i].detail, room-shell.Columns(head+state))
		}
		if b.coloured {
			state = lines[i].colour.Of(state)
		}
		out.WriteString(head + state + detail + "\n")
	}
	b.drawn = len(lines)
	_, _ = io.WriteString(b.w, out.String()) // only progress
}

// stateRoom is how many columns are kept for the state of a process, on a terminal that is too narrow for all.
const stateRoom = len("unhealthy")

// heads returns what stands before the state in each line, so that the states of processes are below each other. If
// there is too little room, it leaves out the nodes, then the IDs, and then the end of the names.
func heads(lines []progressLine, room int) []string {
	out, widest := make([]string, len(lines)), 0
	for _, name := range []func(progressLine) string{
		progressLine.head,
		func(l progressLine) string { return l.service + " " + l.key + ": " },
		func(l progressLine) string { return shell.Cut(l.service, max(room-stateRoom-2, 1)) + ": " },
	} {
		widest = 0
		for i, l := range lines {
			if l.service != "" {
				out[i] = name(l)
				widest = max(widest, shell.Columns(out[i]))
			}
		}
		if widest+stateRoom <= room {
			break
		}
	}
	for i, head := range out {
		if head != "" {
			out[i] += strings.Repeat(" ", widest-shell.Columns(head))
		}
	}
	return out
}

// progressLine is a line about one process or service. Lines with a higher rank are left out first.
type progressLine struct {
	key           string // the ID, if it is about a process
	service, node string // "" unless it is about a process
	state, detail string
	colour        shell.Colour // of the state
	rank          int
	ready, kept   bool // the process is ready; it was also there before the deployment
}

// head names the process of a line.
func (l progressLine) head() string {
	switch {
	case l.service == "":
		return ""
	case l.node == "":
		return l.service + " " + l.key + ": "
	}
	return l.service + " " + l.key + " on " + l.node + ": "
}

func (l progressLine) withoutDetail() string { return l.head() + l.state }

// String returns the whole line.
func (l progressLine) String() string {
	if l.detail == "" {
		return l.withoutDetail()
	}
	return l.withoutDetail() + ": " + l.detail
}

// progressLines returns one line for each new process, and one for each service that waits.
func progressLines(u api.DeploymentUpdate) []progressLine {
	var lines []progressLine
	note := func(key string, colour shell.Colour, text string) {
		lines = append(lines, progressLine{key: key, state: shell.OneLine(text), colour: colour})
	}
	for _, service := range u.Services {
		if service.Waiting != "" {
			note("service "+string(service.Name), shell.Yellow, fmt.Sprintf("%s waits: %s", service.Name, service.Waiting))
		}
	}
	if r := u.Deployment.Rehearsal; r != nil && r.Doing != "" {
		note("rehearsal", shell.Plain, "rehearsal: "+r.Doing)
	}
	for _, c := range u.Canaries {
		if c.Waits != "" { // otherwise it goes on in a moment
			note("canary "+string(c.Service), shell.Plain, fmt.Sprintf("%s: %s", c.Service, c.Waits))
		}
	}
	processes := slices.Clone(u.Processes)
	slices.SortStableFunc(processes, func(a, b api.ProcessInfo) int {
		return strings.Compare(string(a.Service), string(b.Service))
	})
	hinted := map[api.ServiceName]bool{}
	for _, p := range processes {
		if p.Release != u.Deployment.Release {
			continue
		}
		lines = append(lines, processLine(p))
		if p.Hint != "" && !hinted[p.Service] && u.Deployment.Status == api.DeployRunning {
			hinted[p.Service] = true
			note("hint "+string(p.Service), shell.Yellow, fmt.Sprintf("%s: %s", p.Service, p.Hint))
		}
	}
	if u.Deployment.Status == api.DeployRollingBack {
		note("deployment", shell.Red, "rolling back: "+cmp.Or(u.Deployment.Cause, "the deployment failed"))
	}
	return lines
}

// leavingLines returns a line for each copy of another release that gets no more requests.
func leavingLines(u api.DeploymentUpdate) (lines []progressLine) {
	for _, p := range u.Processes {
		if u.Deployment.Status == api.DeployRunning && p.Release != u.Deployment.Release && p.Kind == api.KindService &&
			!p.Ready && p.Ended.IsZero() {
			l := processLine(p)
			l.state, l.detail, l.colour, l.rank = "old copy, "+shell.OneLine(p.Status), "", shell.Faint, 2
			lines = append(lines, l)
		}
	}
	return lines
}

// processLine returns the line of a process. Only one that is ready, or has done its work, is green.
func processLine(p api.ProcessInfo) progressLine {
	l := progressLine{key: shell.OneLine(string(p.ID)), service: shell.OneLine(string(p.Service)),
		node: shell.OneLine(p.Node), state: shell.OneLine(processWord(p)), colour: shell.Yellow}
	if p.Kind == api.KindRun && p.Command != string(api.HookOnce) {
		l.service = shell.OneLine(p.Command) + " of " + l.service
	}
	if !p.Ready && p.Status != "complete" && (p.Exit == nil || p.Message != fmt.Sprintf("exited with code %d", *p.Exit)) {
		l.detail = shell.OneLine(p.Message)
	}
	switch {
	case p.Ready:
		l.colour, l.rank = shell.Green, 1
		l.ready, l.kept = true, p.KeptFrom != ""
	case p.Status == "complete":
		l.colour = shell.Green
	case shell.StatusColour(p.Status) == shell.Red:
		l.colour = shell.Red
	}
	return l
}

// processWord describes the state of a process in a few words.
func processWord(p api.ProcessInfo) string {
	switch {
	case p.Ready && p.KeptFrom != "":
		return "kept running, because it is unchanged"
	case p.Ready:
		return "ready"
	case p.Status == "running" && p.Health == api.HealthHealthy:
		return "healthy"
	case p.Exit != nil:
		return fmt.Sprintf("%s with exit code %d", p.Status, *p.Exit)
	}
	return p.Status
}
