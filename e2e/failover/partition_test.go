package failover

import (
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

// TestAStandbyKeepsTryingDuringAPartition: a standby whose packets are dropped gives up each attempt to connect after a
// few seconds. The kernel doubles the wait between the packets of one attempt, and tries for two minutes, so the standby
// would otherwise stay away for up to a minute after the repair.
func TestAStandbyKeepsTryingDuringAPartition(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, 1, 3, "mem: 128, durable: true")
	standby := r.scene(0).standbys[0]
	nft := func(script string) { r.check(standby.Host.Command(t.Context(), "nft", script).Run()) }
	nft("table ip cut { chain postgres { type filter hook prerouting priority -400; tcp dport 5432 drop; }; }")
	r.Await("three attempts to connect", time.Minute, func() (string, bool) {
		out, _ := r.Slipway("logs", "--no-follow", "--since", "0", "-s", "resource-database", "-a", app,
			"--filter", "could not connect to the primary server")
		return out, strings.Count(out, "Connection timed out") >= 3
	})
	nft("delete table ip cut")
	r.whole(3)
	r.intact()
}
