package health

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"slipway/api"
)

const (
	// CrowdEvery is the time between two counts of the clients of a database.
	CrowdEvery = 5 * time.Second
	// limitEvery is how often a database that seems to have room is asked for its limit, if it has clients.
	limitEvery = 10 * time.Minute
	// reserved is how many connections Postgres keeps for superusers. Any other client finds it full that much earlier.
	reserved = 3
	// A database counts as full for fullFor after it last was: pools close connections, and open them again. What is
	// known about it is renewed after renewAfter.
	fullFor, renewAfter = 15 * time.Second, time.Minute
	holdersMax          = 5
)

// ErrFull means that a database has refused a question, because it has no connection left.
var ErrFull = errors.New("the database has no connection left")

// CrowdWatch finds out when a database has no connections left. To count its sockets is cheap. To ask it needs a
// command, so that is done only when it may be full. The zero value is ready to use.
type CrowdWatch struct {
	limit                int
	asked, full, renewed time.Time
	crowd                *api.Crowd
}

// Look returns who has the connections of a full database, or nil. The result is the same pointer until there is news.
// clients has its sockets by address, and ask returns the numbers of api.ResourceInfo.Connections.
func (w *CrowdWatch) Look(now time.Time, clients map[string]int, ask func() (used, limit int, err error)) *api.Crowd {
	used := 0
	for _, n := range clients {
		used += n
	}
	if w.fills(used) || used > 0 && now.Sub(w.asked) >= limitEvery {
		switch counted, limit, err := ask(); {
		case err == nil:
			used, w.limit = counted, limit
		case errors.Is(err, ErrFull): // so it takes no more than it has
			w.limit = used
		}
		w.asked = now
	}
	if !w.fills(used) {
		if now.Sub(w.full) >= fullFor {
			w.crowd = nil
		}
		return w.crowd
	}
	w.full = now
	if w.crowd == nil || now.Sub(w.renewed) >= renewAfter {
		since := cmp.Or(w.crowd, &api.Crowd{Since: now.UTC()}).Since
		w.crowd, w.renewed = &api.Crowd{Since: since, Used: min(used, w.limit), Max: w.limit, Holders: Holders(clients)}, now
	}
	return w.crowd
}

// fills reports whether so many connections leave none for an app.
func (w *CrowdWatch) fills(used int) bool {
	return w.limit > 0 && used >= max(w.limit-reserved, w.limit*3/4)
}

// Holders returns the addresses with the most connections, the largest first.
func Holders(clients map[string]int) (all []api.Holder) {
	for addr, n := range clients {
		all = append(all, api.Holder{Addr: addr, Connections: n})
	}
	slices.SortFunc(all, func(a, b api.Holder) int {
		return cmp.Or(cmp.Compare(b.Connections, a.Connections), cmp.Compare(a.Addr, b.Addr))
	})
	return all[:min(len(all), holdersMax)]
}
