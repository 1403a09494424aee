package failover

import (
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestTheArchiveOfACopyFromBeforeTwoSwitches: the copy is quiet, so nothing ends its segment of the WAL.
func TestTheArchiveOfACopyFromBeforeTwoSwitches(t *testing.T) {
	need.Long(t)
	r := start(t, 1, 3, "mem: 128, durable: true")
	r.write("slipway.yml", strings.Replace(r.manifest("mem: 128, durable: true"), "services:",
		"  copy: {type: postgres, options: {version: 15, cpu: 50, mem: 128}}\nservices:", 1))
	r.Must("deploy", r.source, "-a", app)
	r.whole(3)
	r.Must("resources", "backup", "database", "--base", "-a", app)
	r.writes()
	at := api.FormatMoment(time.Now())
	for range 2 {
		r.restart(r.whole(3))
	}
	r.Must("resources", "restore", "database", "--at", at, "--to", "copy", "--yes", "-a", app)
	r.says("resources backup copy --base", "proved")
	if events := r.Must("events", "--last", "300", "-a", app); strings.Contains(events, "has removed WAL") {
		t.Errorf("the archive has a gap:\n%s", events)
	}
}
