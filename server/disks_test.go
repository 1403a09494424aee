package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/internal/space"
)

// TestAFullFollowerIsRelieved: the leader notices, and the follower deletes a removed dump but not a new upload.
func TestAFullFollowerIsRelieved(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *network) {
		var full atomic.Value
		all := startThreeWith(t, func(c *Config) {
			n.attach(c)
			c.MeasureDisk = func(dir string) (space.Disk, error) {
				if full.Load() == dir {
					return space.Disk{ID: dir, Size: api.GiB}, nil
				}
				return space.Disk{ID: dir, Size: api.GiB, Free: api.GiB}, nil
			}
		})
		follower := all[(awaitLeader(t, all)+1)%3]
		put := func(content string) string {
			digest, _, err := follower.sources.Put(t.Context(), strings.NewReader(content), api.MiB)
			if err != nil {
				t.Fatal(err)
			}
			return digest
		}
		dump, upload := put("age-encryption.org/v1"), put("a source")
		full.Store(follower.cfg.Dir)
		await.For(t, "the collection", 2*time.Minute, func() (string, bool) { return "", !follower.sources.Holds(dump) })
		rack := admin(t, all[0], all)
		troubles, err := rack.Troubles(t.Context(), "")
		if want := "disk/" + follower.identity.Name().ID; err != nil || !strings.Contains(fmt.Sprint(troubles), want) {
			t.Errorf("no trouble %s in %+v, %v", want, troubles, err)
		}
		report, err := rack.FreeDisks(t.Context(), nil)
		if err != nil || len(report.Disks) != 3 || len(report.Problems) > 0 || !follower.sources.Holds(upload) {
			t.Errorf("%+v, %v; the upload is kept: %v", report, err, follower.sources.Holds(upload))
		}
		follower.end()
		if report, err = rack.Disks(t.Context(), false); err != nil || len(report.Disks) != 2 || len(report.Problems) != 1 {
			t.Errorf("with a server down: %+v, %v", report, err)
		}
	})
}
