package containerd

import (
	"context"
	"errors"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

func TestTurns(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		line := turns{taken: make(chan struct{}, 1), longest: time.Minute}
		take := func(what string, wait time.Duration) func() {
			began := time.Now()
			end, err := line.take(t.Context())
			if waited := time.Since(began); err != nil || waited != wait {
				t.Fatalf("%s: waited for %s, %v; want %s", what, waited, err, wait)
			}
			return end
		}
		time.AfterFunc(time.Second, take("the first", 0))
		hung := take("after one that ends", time.Second)
		end := take("after one that hangs", time.Minute)
		defer end()
		hung() // must not end the turn of the other
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := line.take(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("while the turn is taken: %v", err)
		}
	})
}
