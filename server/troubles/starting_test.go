package troubles

import (
	"strings"
	"testing"

	"slipway/api"
)

func TestAnotherPortIsAHint(t *testing.T) {
	spec := &api.ServiceSpec{Port: api.Port{Number: 3000}}
	for addr, hinted := range map[string]bool{"0.0.0.0:9090": true, "127.0.0.1:3000": true, "0.0.0.0:3000": false} {
		p := &api.Process{Observed: api.ProcessStatus{
			State: api.StateRunning, Sockets: api.TextsOf([]string{"tcp " + addr}),
			Probe: &api.ProbeResult{Target: "GET http://10.0.0.2:3000/"},
		}}
		if hint := StartHint(p, spec); strings.Contains(hint, "listens on "+addr) != hinted {
			t.Errorf("%s: the hint is %q", addr, hint)
		}
		p.Observed.State = api.StateExited
		if hint := StartHint(p, spec); hint != "" {
			t.Errorf("%s: a process that has ended has the hint %q", addr, hint)
		}
	}
}
