package shell

import (
	"io"
	"testing"
	"time"

	"slipway/api"
)

// TestRetry: a stream that has begun is followed through the loss of a server and a change of the leader, but not
// through a refusal.
func TestRetry(t *testing.T) {
	for code, want := range map[api.Code]int{api.CodeUnavailable: 2, api.CodeNotLeader: 2, api.CodeDenied: 1} {
		s, calls := &Shell{Err: io.Discard, Now: time.Now}, 0
		err := s.Retry(t.Context(), false, func(heard func()) error {
			heard()
			if calls++; calls == 1 {
				return api.Errorf(code, "the stream has ended")
			}
			return nil
		})
		if calls != want || (err == nil) != (want == 2) {
			t.Errorf("after %s: %d calls, and %v", code, calls, err)
		}
	}
}
