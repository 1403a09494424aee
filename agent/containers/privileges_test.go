package containers

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestHostPathsAreAPrivilege: a node mounts its own directories only with --allow-privileged, whatever the servers
// have accepted.
func TestHostPathsAreAPrivilege(t *testing.T) {
	for _, host := range hostPaths {
		c, _ := newEngine(t)
		a := granted("pmonitor", 8080)
		a.Spec.Volumes = []api.Volume{{Host: host, Path: "/host", ReadOnly: true}}
		_, err := c.Create(t.Context(), a)
		if api.CodeOf(err) != api.CodeDenied || !strings.Contains(err.Error(), "--allow-privileged or remove the volume "+host) {
			t.Errorf("%s without the flag: %v", host, err)
		}
		c.Privileged = true
		s, err := c.spec(t.Context(), a)
		if err != nil || s.Privileged || len(s.Mounts) != 1 || s.Mounts[0].Source != host || !s.Mounts[0].ReadOnly {
			t.Errorf("%s with the flag: privileged %v, mounts %+v, %v", host, s.Privileged, s.Mounts, err)
		}
	}
}
