package commands

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/cmd/slipway/shell"
)

func TestWhyDoesNotRepeatTheCauseOfAFailedStart(t *testing.T) {
	const message = `exec: "serve": executable file not found`
	var out strings.Builder
	err := New(&shell.Shell{Out: &out}).printWhy(api.Why{
		Object: "web", Status: "0 of 1 ready",
		Failed: &api.Failure{Service: "web", Process: "pa", Reason: "failed: " + message, State: api.StateFailed},
		Causes: []api.Cause{
			{Object: "pa", Text: "failed: " + message},
			{Object: "pb", Text: "failed: " + message},
			{Object: "pc", Text: "exited by itself with code 3"},
			{Object: "D1", Text: "of release R1 failed: web could not start: " + message + "; see: slipway why D1 -a shop"},
		},
		Troubles: []api.Trouble{{
			Key: "service/shop/web", Summary: "web is down", Evidence: []string{"0 of 1 copies are ready", "pa failed: " + message},
			Next: []string{"slipway why web -a shop", "slipway logs web -a shop"},
		}},
	}, strings.NewReplacer())
	const want = `web: 0 of 1 ready, web is down
Cause: failed: ` + message + `
  service   web pa
  state     failed

WHEN  WHAT  CAUSE
      pb    failed in the same way
      pc    exited by itself with code 3
      D1    of release R1 failed: web could not start; see: slipway why D1 -a shop

Troubles:
web is down
  0 of 1 copies are ready
  next: slipway logs web -a shop
`
	if err != nil || out.String() != want {
		t.Errorf("%v\n%s", err, &out)
	}
}

func TestWhyKeepsAnEventThatOnlyResemblesTheCause(t *testing.T) {
	f := &api.Failure{Process: "pa", Reason: "exited by itself with code 1"}
	for text, want := range map[string]string{
		"exited by itself with code 137":                 "exited by itself with code 137",
		"is crashed: exited by itself with code 12":      "is crashed: exited by itself with code 12",
		"exited by itself with code 1 (cause: liveness)": "failed in the same way (cause: liveness)",
		"is unhealthy; exited by itself with code 1":     "is unhealthy",
	} {
		if got := eventWithoutCause(api.Cause{Object: "pb", Text: text}, f); got != want {
			t.Errorf("%q becomes %q", text, got)
		}
	}
}

func TestWhyDoesNotBlameAnEarlierDeploymentForAFailedBuild(t *testing.T) {
	var out strings.Builder
	err := New(&shell.Shell{Out: &out}).printWhy(api.Why{
		Object: "shop", Status: "running", Failed: &api.Failure{Reason: "web keeps crashing"},
		Causes:   []api.Cause{{Object: "B2", Text: "failed: no such file"}, {Object: "D1", Text: "failed: web keeps crashing"}},
		Troubles: []api.Trouble{{Kind: api.TroubleBuild, Summary: "the last build has failed"}},
	}, strings.NewReplacer())
	if text := out.String(); err != nil || strings.Contains(text, "Cause:") || !strings.Contains(text, "web keeps crashing") {
		t.Errorf("%v\n%s", err, text)
	}
}
