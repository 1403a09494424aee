package commands

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

// TestBoardFitsTheTerminal: the progress never has more lines than the terminal. It leaves out ready processes first.
func TestBoardFitsTheTerminal(t *testing.T) {
	var screen bytes.Buffer
	b := &progress{w: &screen}
	u := api.DeploymentUpdate{Deployment: api.Deployment{Release: "R"}}
	for i := range 20 {
		p := api.ProcessInfo{ID: api.ProcessID(fmt.Sprintf("p%02d", i)), Service: "web", Release: "R", Node: "node1", Status: "running", Ready: true}
		if i == 17 {
			p.Ready, p.Status, p.Message = false, "unhealthy", "GET /\x1b[2J: a reason that is too long for the terminal"
		}
		u.Processes = append(u.Processes, p)
	}
	b.redraw(progressLines(u), 40, 6)
	first := screen.String()
	if lines := strings.Split(strings.TrimSuffix(first, "\n"), "\n"); len(lines) != 5 ||
		!strings.HasPrefix(lines[0], "web p17 on node1: unhealthy") || len(lines[0]) > 39 || lines[4] != "... and 16 more" {
		t.Errorf("%q", lines)
	}
	b.redraw(progressLines(u), 40, 6)
	if !strings.HasPrefix(screen.String(), first+"\x1b[5A\x1b[J") {
		t.Errorf("%q is not drawn over", screen.String())
	}
}

// TestProgressSaysOnceHowAProcessEnded: the message of a process is left out if it only repeats the exit code.
func TestProgressSaysOnceHowAProcessEnded(t *testing.T) {
	code := 3
	p := api.ProcessInfo{ID: "pa", Service: "web", Status: "crashed", Exit: &code}
	for message, want := range map[string]string{
		"exited with code 3": "web pa: crashed with exit code 3",
		"out of memory":      "web pa: crashed with exit code 3: out of memory",
	} {
		p.Message = message
		lines := progressLines(api.DeploymentUpdate{Processes: []api.ProcessInfo{p}})
		if len(lines) != 1 || lines[0].text != want {
			t.Errorf("%s: %+v", message, lines)
		}
	}
}
