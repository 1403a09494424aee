package bubble

import (
	"testing"
	"time"

	"slipway/api"
)

// TestNodesPullAnImageBeforeItsDeployment, if they have a copy of its service.
func TestNodesPullAnImageBeforeItsDeployment(t *testing.T) {
	inBubble(t, []string{"n1", "n2", "n3"}, func(r *rack) {
		succeeded(r, r.deploy("shop", `services: {web: {image: one, port: 3000, scale: {count: 2}}}`))
		runs := map[string]bool{}
		for _, p := range r.processes("shop") {
			runs[p.Node] = true
		}
		r.build("shop", `services: {web: {image: two, port: 3000, scale: {count: 2}}}`, api.BuildOptions{})
		time.Sleep(5 * time.Second) // virtual
		for name, m := range r.machines {
			images, err := m.engine.ListImages(r.ctx)
			if want := map[bool]int{true: 2}[runs[name]]; err != nil || len(images) != want {
				t.Errorf("%s has %d images, want %d; %v", name, len(images), want, err)
			}
		}
	})
}
