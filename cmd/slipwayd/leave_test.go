package main

import (
	"fmt"
	"os"
	"strings"
	"testing"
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
