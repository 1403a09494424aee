package commands

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

// barWidth is the width of the bar. Without a terminal, a line is printed every jobLineEvery at most.
const barWidth, jobLineEvery = 30, 10 * time.Second

// jobProgress shows how far a job is: as a bar that is drawn again, or as lines. If it is quiet, it says only why the
// job waits.
type jobProgress struct {
	cli          CLI
	drawn, quiet bool

	mu   sync.Mutex // of the streams
	last string
	at   time.Time
}

func (p *jobProgress) show(j api.JobInfo) {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := taskCounts(j)
	if j.Running == 0 && j.Wait.Text != "" {
		text += "; it waits: " + shell.OneLine(j.Wait.Text)
	} else if p.quiet {
		return
	}
	switch now := p.cli.Now(); {
	case p.drawn:
		done := (j.Succeeded + j.Failed) * barWidth / max(1, j.Tasks)
		text = "[" + strings.Repeat("#", done) + strings.Repeat(".", barWidth-done) + "] " + text
		columns := max(40, int(shell.TerminalSize(p.cli.Screen(p.cli.Err)).Cols))
		fmt.Fprintf(p.cli.Err, "\r\x1b[K%s", shell.Cut(text, columns-1))
	case text != p.last && (j.Running == 0 || now.Sub(p.at) >= jobLineEvery):
		p.last, p.at = text, now
		fmt.Fprintln(p.cli.Err, text)
	}
}

// clear removes the bar.
func (p *jobProgress) clear() {
	if p.drawn {
		fmt.Fprint(p.cli.Err, "\r\x1b[K")
	}
}
