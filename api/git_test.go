package api

import "testing"

func TestARunIsShownAsQueuedOnlyWhileItWaits(t *testing.T) {
	for want, run := range map[string]GitRun{
		"fetching":  {Status: RunQueued},
		"preparing": {Status: RunQueued, Pull: 7},
		"queued":    {Status: RunQueued, Message: "waits for the fetch of run 1"},
		"building":  {Status: RunBuilding},
	} {
		if got := run.Stage(); got != want {
			t.Errorf("%+v is shown as %s, want %s", run, got, want)
		}
	}
}
