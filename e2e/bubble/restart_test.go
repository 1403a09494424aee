package bubble

import (
	"errors"
	"strings"
	"testing"

	"slipway/runtime/fake"
)

// TestRestartOfAResource: the command says OK only when a new process of the resource is ready.
func TestRestartOfAResource(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const restart = "slipway restart resource-cache -a shop"
		succeeded(r, r.deploy("shop", "resources:\n  cache: {type: redis}\n"+bare(1, "")))
		before, err := r.Resource(r.ctx, "shop", "cache")
		r.must(before, err)
		r.types(restart, "OK")
		after, err := r.Resource(r.ctx, "shop", "cache")
		if err != nil || after.Status != "running" || after.Process == before.Process {
			t.Errorf("the cache is %s as process %q, and was %s: %v", after.Status, after.Process, before.Process, err)
		}

		engine := r.machines["n1"].engine
		images, err := engine.ListImages(r.ctx)
		r.must(images, err)
		for _, info := range images {
			engine.AddImage(info.Ref, fake.Image{Info: info, StartError: errors.New("input/output error")})
		}
		out, err := r.tries(restart)
		if err == nil || strings.Contains(out, "OK") || !strings.Contains(err.Error(), "0 of 1 ready") {
			t.Fatalf("the cache does not come back, and the command says %q, %v", out, err)
		}
		r.types(r.commandIn(err.Error()), "input/output error")
	})
}
