package hostprobe

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime"
)

// stuckEngine never finishes creating a container. With alsoRemove, it never finishes removing one either.
type stuckEngine struct {
	Engine
	alsoRemove bool
}

func (stuckEngine) Create(ctx context.Context, _ runtime.Spec) error {
	<-ctx.Done()
	return ctx.Err()
}

func (e stuckEngine) Remove(ctx context.Context, _ api.ProcessID) error {
	if e.alsoRemove {
		<-ctx.Done()
	}
	return ctx.Err()
}

func TestATimeoutIsAHangOnlyOnAnIdleMachine(t *testing.T) {
	const cores = "\ncpu0 0\ncpu1 0\ncpu2 0\ncpu3 0\nintr 0\n"
	before := parseCPUTimes("cpu  100 0 0 100 0 0 0 0 0 0" + cores)
	for _, alsoRemove := range []bool{false, true} {
		virtual.Test(t, func(t *testing.T) {
			_, err := Run(t.Context(), Config{Engine: stuckEngine{alsoRemove: alsoRemove}, Volume: filepath.Join(t.TempDir(), "v")})
			for name, c := range map[string]struct {
				err  error
				stat string
				hung bool
			}{
				"idle":                {err, "cpu  4000 0 100 20000 50 0 0 0 0 0", true},
				"busy":                {err, "cpu  20000 0 100 4000 0 0 0 0 0 0", false},
				"one waits for disks": {err, "cpu  200 0 100 18000 6000 0 0 0 0 0", false},
				"a busy hypervisor":   {err, "cpu  200 0 100 6000 0 0 0 18000 0 0", false},
				"unknown":             {err, "", false},
				"another error":       {errors.New("no space"), "cpu  4000 0 100 20000 50 0 0 0 0 0", false},
			} {
				if got := Hung(c.err, before, parseCPUTimes(c.stat+cores)); got != c.hung {
					t.Errorf("%s: hung is %t after %v", name, got, c.err)
				}
			}
		})
	}
}
