package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/e2e/virtual"
)

// TestSystemdDoesNotUndoADrain: the agent's unit names the code with which a drained agent exits.
func TestSystemdDoesNotUndoADrain(t *testing.T) {
	unit, err := os.ReadFile("../../packaging/systemd/slipway-agent.service")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"RestartPreventExitStatus", "SuccessExitStatus"} {
		if line := fmt.Sprintf("\n%s=%d\n", key, exitCode(errShutDown)); !strings.Contains(string(unit), line) {
			t.Errorf("the unit lacks %q", line)
		}
	}
}

// drainedNode stands in for a node with one process. Its agent answers a drain, whether or not it stops the process.
type drainedNode struct {
	paths          paths
	runs, started  atomic.Bool
	forgetsProcess bool
}

func (n *drainedNode) startAgent(t *testing.T) error {
	l, err := net.Listen("unix", n.paths.shutdownSocket())
	if err != nil {
		return err
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		n.runs.Store(n.forgetsProcess)
		fmt.Fprintln(conn, "This node runs no process any more.")
	}()
	return nil
}

// TestADrainSaysWhetherProcessesAreLeft: the removal of the package kills what a drain leaves, unless the exit code
// tells it not to.
func TestADrainSaysWhetherProcessesAreLeft(t *testing.T) {
	works := (*drainedNode).startAgent
	masked := func(*drainedNode, *testing.T) error { return errors.New("the unit is masked") }
	crashes := func(*drainedNode, *testing.T) error { return nil }
	for name, c := range map[string]struct {
		agentRuns, idle, forgetsProcess bool
		start                           func(*drainedNode, *testing.T) error
		starts                          bool
		code                            int
	}{
		"a running agent":                   {agentRuns: true, start: works},
		"a stopped agent":                   {start: works, starts: true},
		"a stopped agent without processes": {idle: true, start: works, code: 1},
		"an agent that is no service":       {code: exitStillRunning},
		"a masked unit":                     {start: masked, starts: true, code: exitStillRunning},
		"an agent that does not start":      {start: crashes, starts: true, code: exitStillRunning},
		"an agent that forgets a process":   {agentRuns: true, forgetsProcess: true, code: exitStillRunning},
	} {
		t.Run(name, func(t *testing.T) {
			run, err := os.MkdirTemp("", "drain") // the path of a socket must be short
			if err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(run)
			virtual.Test(t, func(t *testing.T) {
				n := &drainedNode{paths: paths{Run: run}, forgetsProcess: c.forgetsProcess}
				n.runs.Store(!c.idle)
				d := drain{paths: n.paths, hasProcesses: n.runs.Load}
				if c.start != nil {
					d.startAgent = func(context.Context) error {
						n.started.Store(true)
						return c.start(n, t)
					}
				}
				if c.agentRuns {
					if err := n.startAgent(t); err != nil {
						t.Fatal(err)
					}
				}
				var out strings.Builder
				err, code := d.run(t.Context(), &out), 0
				if err != nil {
					code = exitCode(err)
				}
				if code != c.code || n.started.Load() != c.starts || strings.Contains(out.String(), "no process") != (code == 0) {
					t.Errorf("exit code %d, started: %t, output %q, error: %v", code, n.started.Load(), out.String(), err)
				}
			})
		})
	}
}
