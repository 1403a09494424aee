package dns

import (
	"context"
	"maps"
	"strings"
	"time"

	"slipway/api"
)

// A database has no address while it fails over or restarts. For the first returnMax of that time, each query for it
// waits up to holdMax, so that clients connect late instead of failing. Resolvers time out after five seconds.
const returnMax, holdMax = 15 * time.Second, 4 * time.Second

// awayDatabases has the names of the databases that have just lost their address, and until when queries wait for each.
type awayDatabases map[string]time.Time

// update notes a change of the names. before may be nil.
func (away awayDatabases) update(before, after *table, now time.Time) {
	maps.DeleteFunc(away, func(name string, until time.Time) bool { return after.has(name) || now.After(until) })
	if before == nil {
		return
	}
	prefix := string(api.ResourceName("").Service())
	for name := range before.hosts {
		if strings.HasPrefix(name, prefix) && !after.has(name) {
			away[name] = now.Add(returnMax)
		}
	}
}

// awaitDatabase waits for a moment if a name is that of a database which has just lost its address.
func (d *Secondary) awaitDatabase(name string) {
	d.mu.Lock()
	left := time.Until(d.away[name])
	d.mu.Unlock()
	if left <= 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(left, holdMax))
	defer cancel()
	d.awaitName(ctx, name)
}
