package manifest_test

import (
	"testing"
	"time"

	"slipway/api"
	"slipway/manifest"
)

// TestCooldown: it acts in both forms, if the service is autoscaled.
func TestCooldown(t *testing.T) {
	for _, c := range []struct {
		cooldown string
		want     *api.Cooldown
	}{
		{"60", &api.Cooldown{Up: time.Minute, Down: time.Minute}},
		{"{up: 30}", &api.Cooldown{Up: 30 * time.Second, Down: 5 * time.Minute}},
		{"{down: 0}", &api.Cooldown{}},
	} {
		text := "services:\n  web:\n    scale: {count: 1-4, targets: {cpu: 70}, cooldown: " + c.cooldown + "}\n"
		m, err := manifest.Load(text, manifest.Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := m.Services[0].Spec.Scale.Targets.Cooldown; got == nil || *got != *c.want {
			t.Errorf("%s: %+v, want %+v", c.cooldown, got, c.want)
		}
	}
}
