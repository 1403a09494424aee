package rack

import (
	"fmt"
	"testing"
	"time"

	"slipway/e2e/need"
)

// TestKilledAtAnyMomentOfADeployment kills the daemon a few milliseconds later each time, through
// everything that it does between the word of a user and a copy that serves: network, container,
// start, probe, route. The deployment goes on where it was, with the whole environment.
func TestKilledAtAnyMomentOfADeployment(t *testing.T) {
	need.Rack(t)
	kills := need.Size(6, 30)
	t.Parallel()
	r := start(t)
	r.scale = "      cpu: 50\n      memory: 64\n"
	r.Must("deploy", r.source("shop", 1, "    drain: 1\n"), "-a", "shop")
	for i := range kills {
		version := fmt.Sprint("v", i)
		r.Must("env", "set", "VERSION="+version, "-a", "shop")
		r.Must("releases", "promote", "--wait=false", "-a", "shop")
		time.Sleep(time.Duration(i) * 120 * time.Millisecond / time.Duration(kills)) // the moment of the kill
		r.node.Kill()
		r.Launch()
		r.serves("shop", version, 10*time.Second)
	}
}
