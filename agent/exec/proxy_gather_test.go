package exec

import (
	"io"
	"strings"
	"testing"
	"time"

	"slipway/e2e/virtual"
)

// TestOnlySmallReadsAreGathered: a sender that fills each read is not slowed down.
func TestOnlySmallReadsAreGathered(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		from := io.MultiReader(strings.NewReader("fullfull1"), strings.NewReader("2"))
		g, began := &gatherer{from: from, pause: time.Second}, time.Now()
		for i, want := range []time.Duration{0, 0, 0, time.Second} {
			if _, err := g.Read(make([]byte, 4)); err != nil || time.Since(began) != want {
				t.Errorf("read %d comes after %s, want %s; %v", i, time.Since(began), want, err)
			}
		}
	})
}
