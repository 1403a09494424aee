package wal

import (
	"context"
	"fmt"
	"io"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

// crowded is a server whose df reports some free space.
type crowded struct {
	database
	free api.Bytes
}

func (c crowded) shell(_ context.Context, _ string, _ io.Reader, out io.Writer) error {
	_, err := fmt.Fprintln(out, int64(c.free/api.KiB))
	return err
}

// TestTheLimitOfSlotsFollowsTheDisk: a limit from when the disk was empty would let a stalled archive fill it.
func TestTheLimitOfSlotsFollowsTheDisk(t *testing.T) {
	need.Time(t)
	a, db, f := begun(t)
	a.fails(f.cut(), "connection")
	a.faults.full.Store(true)
	for _, c := range []struct{ free, want api.Bytes }{{72, 36}, {0, 16}, {400, 128}, {2000, 500}, {2100, 500}} {
		s, err := openStream(t.Context(), a.archive, crowded{db, c.free * api.MiB}, origin{})
		a.fails(err, "free space there")
		if s.held != c.want*api.MiB {
			t.Errorf("with %d MiB free, the limit is said to be %s", c.free, s.held)
		}
		await.For(t, "new limit", time.Minute, func() (string, bool) {
			got := db.sql("SHOW max_slot_wal_keep_size")
			return got, got == fmt.Sprintf("%dMB", c.want)
		})
	}
}
