package server

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/stepstest"
)

// TestDeletionOvertakesAnyDecision: the leader decides on a snapshot, so the deletion of an app can enter the log before
// decisions that did not know of it. The app goes all the same, at whichever pass of a story that happens.
func TestDeletionOvertakesAnyDecision(t *testing.T) {
	for _, story := range []string{"deploy", "scale", "agent", "resource", "sleep", "drain"} {
		t.Run(story, func(t *testing.T) {
			for pass := 1; ; pass++ {
				r, transcript, reached := playOvertaken(t, "testdata/stories/"+story+".txt", pass, state.DeleteApp{App: "shop"})
				if !reached && pass > 1 {
					return
				}
				if _, left := r.State.View().App("shop"); left || strings.Contains(transcript, "BROKEN") {
					t.Fatalf("deleted during pass %d, the app is left: %t\n%.3000s", pass, left, transcript)
				}
			}
		})
	}
}

// passesAfter limits the passes that follow a command, so that a leader which never comes to rest fails the test soon.
const passesAfter = 100

// playOvertaken plays a story up to the nth pass that decides something, and applies cmd just before these decisions.
// Then it lets a minute pass. reached is false if the story has fewer passes.
func playOvertaken(t *testing.T, path string, n int, cmd state.Command) (r *stepstest.Rack, transcript string, reached bool) {
	var d Decider
	r = stepstest.New(func(v *state.View, ch state.Changes, in steps.Input) ([]state.Entry, time.Time) {
		if n < -passesAfter {
			return nil, time.Time{}
		}
		entries, wake := d.Decide(v, ch, in)
		if len(entries) == 0 {
			return nil, wake
		}
		if n--; n == 0 {
			entries = slices.Insert(entries, 0, state.Entry{At: in.Now, Actor: "ann", Command: cmd})
		}
		return entries, wake
	})
	datadriven.RunTest(t, path, func(t *testing.T, line *datadriven.TestData) string {
		if n > 0 {
			transcript = r.Play(t, line)
		}
		return line.Expected
	})
	transcript += r.Play(t, &datadriven.TestData{Cmd: "run", CmdArgs: []datadriven.CmdArg{{Key: "1m"}}})
	return r, transcript, n <= 0
}
