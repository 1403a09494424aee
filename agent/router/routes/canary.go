package routes

import (
	"crypto/rand"
	"hash/fnv"
	"math"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"slipway/api"
)

// CanaryCookie is the name of the cookie with the number of a client.
const CanaryCookie = "SLIPWAYCLIENT"

// CanaryClient returns the number of the client of a request. If it is new, cookie is the Set-Cookie value for it.
func CanaryClient(r *http.Request, secure bool) (number, cookie string) {
	if c, err := r.Cookie(CanaryCookie); err == nil && c.Value != "" && len(c.Value) <= 64 {
		return c.Value, ""
	}
	number = rand.Text()
	return number, CanaryCookie + "=" + number + cookieAttributes(r, secure)
}

// Canaries has the counters of all canaries in the route table. The zero value is ready to use.
type Canaries struct {
	mu     sync.Mutex
	counts map[api.CanaryID]*[2]CanaryCounter // of the old and the new release
}

// Split divides the clients of one route between two releases.
//
// Each client has a number in a cookie. The number, the deployment and the step decide which release the client gets.
// So all routers decide the same, and each step draws anew. A client without cookies is drawn with each request.
type Split struct {
	id     api.CanaryID
	share  int
	fresh  map[api.ProcessID]bool
	counts *[2]CanaryCounter
}

// Split returns how to divide a route. It continues to count where an earlier table with the same share ended.
func (s *Canaries) Split(c *api.RouteCanary) *Split {
	if c == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	counts := s.counts[c.ID]
	if counts == nil {
		counts = new([2]CanaryCounter)
		if s.counts == nil {
			s.counts = map[api.CanaryID]*[2]CanaryCounter{}
		}
		s.counts[c.ID] = counts
	}
	fresh := make(map[api.ProcessID]bool, len(c.New))
	for _, id := range c.New {
		fresh[id] = true
	}
	return &Split{id: c.ID, share: c.Share, fresh: fresh, counts: counts}
}

// Keep forgets the counts of canaries that a table does not have.
func (s *Canaries) Keep(t api.RouteTable) {
	named := map[api.CanaryID]bool{}
	for i := range t.Routes {
		if c := t.Routes[i].Canary; c != nil {
			named[c.ID] = true
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.counts {
		if !named[id] {
			delete(s.counts, id)
		}
	}
}

// Status returns what was counted.
func (s *Canaries) Status() (out []api.CanaryCount) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, c := range s.counts {
		out = append(out, api.CanaryCount{Split: id, Old: c[0].tally(), New: c[1].tally()})
	}
	return out
}

// Total returns a number that changes when a request begins or ends.
func (s *Canaries) Total() (total uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.counts {
		for i := range c {
			total += c[i].requests.Load() + uint64(c[i].begun.Load())
		}
	}
	return total
}

// Side returns which release a client gets: 0 for the old one, 1 for the new one.
func (s *Split) Side(client string) int {
	h := fnv.New64a()
	_, _ = h.Write([]byte(string(s.id.Deployment) + "/" + strconv.Itoa(s.id.Step) + "/" + client))
	// FNV hardly mixes the last bytes into the high bits, and a remainder uses the low ones.
	x := h.Sum64()
	x ^= x >> 32
	if int(x%100) < s.share {
		return 1
	}
	return 0
}

// Of returns the release of a process, as Side does.
func (s *Split) Of(process api.ProcessID) int {
	if s.fresh[process] {
		return 1
	}
	return 0
}

// Counter returns the counter for requests to a process; nil, which counts nothing, if the route is not divided.
func (s *Split) Counter(process api.ProcessID) *CanaryCounter {
	if s == nil {
		return nil
	}
	return &s.counts[s.Of(process)]
}

// CanaryCounter counts the requests to one release.
type CanaryCounter struct {
	begun    atomic.Int64
	requests atomic.Uint64 // that have ended
	// Of these, each is in at most one of the following.
	errors, abandoned, clientErrors atomic.Uint64

	times [129]atomic.Uint64 // by bucket
	worst worstClients
}

// Begin counts a request that goes to the release.
func (c *CanaryCounter) Begin() {
	if c != nil {
		c.begun.Add(1)
	}
}

// Withdraw takes back Begin, for a request that goes elsewhere after all.
func (c *CanaryCounter) Withdraw() {
	if c != nil {
		c.begun.Add(-1)
	}
}

// perDouble is how many buckets there are from a time to twice that time.
const perDouble = 4

// bucket returns the bucket of a time: the first one whose limit is not below it.
func bucket(d time.Duration) int {
	us := float64(d) / float64(time.Microsecond)
	return min(max(int(math.Ceil(perDouble*math.Log2(max(us, 1)))), 0), len(CanaryCounter{}.times)-1)
}

// limit returns the longest time of a bucket.
func limit(bucket int) time.Duration {
	return time.Duration(math.Exp2(float64(bucket)/perDouble) * float64(time.Microsecond))
}

// Count counts a request that has ended. client is the number from CanaryClient, and broken means that the response was
// not complete. One whose client has left counts too, with the time until then: that is all there is to see of a
// process that hangs.
func (c *CanaryCounter) Count(client string, status int, broken bool, took time.Duration) {
	const clientGone = 499
	if c == nil {
		return
	}
	one := api.CanaryClient{Requests: 1}
	switch {
	case status >= http.StatusInternalServerError || broken:
		one.Errors = 1
	case status == clientGone:
		one.Abandoned = 1
	case status >= http.StatusBadRequest:
		one.ClientErrors = 1
	}
	c.worst.count(client, one) // first, so that no tally has a failure without its client
	c.requests.Add(1)
	if one.Failures() > 0 {
		c.errors.Add(one.Errors)
		c.abandoned.Add(one.Abandoned)
		c.clientErrors.Add(one.ClientErrors)
	}
	if status != http.StatusSwitchingProtocols { // how long a WebSocket is open says nothing
		c.times[bucket(took)].Add(1)
	}
}

func (c *CanaryCounter) tally() api.CanaryTally {
	t := api.CanaryTally{Errors: c.errors.Load(), Abandoned: c.abandoned.Load(), ClientErrors: c.clientErrors.Load(),
		Requests: c.requests.Load(), Times: map[time.Duration]uint64{}}
	t.Clients = c.worst.repeated()
	t.Open = uint64(max(c.begun.Load()-int64(t.Requests), 0))
	for i := range c.times {
		if n := c.times[i].Load(); n > 0 {
			t.Times[limit(i)] = n
		}
	}
	return t
}
