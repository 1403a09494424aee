package virtual

import (
	"sync"
	"testing"
	"time"

	"slipway/e2e/need"
)

// TestTimersAtOnce: goroutines receive from timers that are due at the same moment. Without a limit, this ends the
// whole program under the race detector.
func TestTimersAtOnce(t *testing.T) {
	need.Race(t)
	for range 60 {
		Test(t, func(*testing.T) {
			var wg sync.WaitGroup
			for range 8 {
				wg.Go(func() {
					for range 500 {
						<-time.NewTimer(0).C
					}
				})
			}
			wg.Wait()
		})
	}
}
