package console

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
)

func TestOnlyAHookThatFailedHasTheMarkOfFailure(t *testing.T) {
	for status, want := range map[string]string{
		"complete": "done done done done done",
		"failed":   "done done done stop todo",
	} {
		var hook api.ProcessInfo
		hook.Status, hook.Started, hook.Ended = status, time.Unix(1, 0), time.Unix(2, 0)
		track := trackOf(copyRow{ProcessInfo: hook})
		if got := strings.Join(track.Stations(), " "); got != want {
			t.Errorf("a hook that is %s shows %s, want %s", status, got, want)
		}
	}
}
