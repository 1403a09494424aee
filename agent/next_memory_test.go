package agent

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestAKillForMemoryNamesItsKey: resources have no scale.
func TestAKillForMemoryNamesItsKey(t *testing.T) {
	for resource, want := range map[string]string{"": "raise scale.memory", "mysql": "raise the option mem of the resource"} {
		l := Local{Exit: &Exit{OOM: true}}
		if got := exited(&api.Assignment{Spec: api.ServiceSpec{Resource: resource}}, l).Status.Message; !strings.HasSuffix(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
