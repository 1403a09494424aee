package dns

import (
	"context"
	"testing"
	"time"
)

// An agent that is stopped while it starts must end.
func TestStoppedBeforeItListens(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 {
		ended := make(chan error, 1)
		go func() { ended <- New("127.0.0.1:0", "test.local").Run(ctx) }()
		select {
		case err := <-ended:
			if err != nil {
				t.Fatal(err)
			}
		case <-time.After(time.Minute):
			t.Fatal("it still runs")
		}
	}
}
