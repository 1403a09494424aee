package outliers

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"slipway/agent/router/clients"
	"slipway/api"
	"slipway/e2e/need"
)

// visit is a request of a generated day.
type visit struct {
	at      time.Duration
	client  string // the address
	session int    // identifies the client's cookie; 0 if the client keeps none
	router  int
	pattern string
	broken  bool          // every copy answers it with status 500
	delay   time.Duration // how long the copy waits for a provider
}

// day is the traffic of a service whose copies are all healthy.
type day struct {
	random          *rand.Rand
	routers, copies int
	users           int
	perSecond       float64
	sticky          bool
	anonymous       float64       // the share of requests from visitors who come only once
	webSockets      bool          // each user holds one
	cost            time.Duration // how long a request keeps its copy busy
	work            time.Duration // the usual visit.delay
	slowUntil       time.Duration // the first copy has half its speed from troubleBegins until then
	visits          []visit
}

const (
	dayLength     = 90 * time.Second
	troubleBegins = 10 * time.Second
	patience      = 10 * time.Second // how long a client waits for its response
)

// troubles are the things that happen on an ordinary day.
var troubles = []trouble{
	{name: "a bad client", add: (*day).addBadClient},
	{name: "a request that fails on every copy", add: (*day).addBrokenRequest},
	{name: "a crawler with many addresses", add: (*day).addCrawler, uneven: true},
	{name: "bursts", add: (*day).addBursts},
	{name: "a slow provider", add: (*day).addSlowProvider, uneven: true},
	{name: "a slow copy", add: func(d *day) { d.slowUntil = troubleBegins + d.seconds(5, 20) }},
}

type trouble struct {
	name string
	add  func(*day)
	// uneven means that many clients can really fail on one copy while few do on the others. That may get it ejected.
	uneven bool
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (d *day) seconds(low, high float64) time.Duration {
	return time.Duration((low + d.random.Float64()*(high-low)) * float64(time.Second))
}

// newDay generates a day with one kind of trouble. Half of the days have a bad client as well.
func newDay(seed uint64, routers int) (*day, trouble) {
	random := rand.New(rand.NewPCG(seed, 2))
	d := &day{
		random:     random,
		routers:    routers,
		copies:     oneOf(random, 2, 2, 3, 4, 6),
		perSecond:  oneOf(random, 20.0, 40, 80),
		sticky:     random.IntN(3) > 0,
		anonymous:  oneOf(random, 0, 0.1, 0.5),
		webSockets: random.IntN(2) == 0,
		work:       oneOf(random, time.Millisecond, 30*time.Millisecond, 300*time.Millisecond),
	}
	d.users = d.copies*oneOf(random, 10, 30, 100) + 1
	utilization := oneOf(random, 0.05, 0.3, 0.6)
	d.cost = time.Duration(utilization * float64(d.copies) / d.perSecond * float64(time.Second))
	d.add(0, dayLength, d.perSecond, d.asUser)
	kind := troubles[seed%uint64(len(troubles))]
	kind.add(d)
	if random.IntN(2) == 0 {
		d.addBadClient()
	}
	slices.SortStableFunc(d.visits, func(a, b visit) int { return int(a.at - b.at) })
	return d, kind
}

func (d *day) add(from, until time.Duration, perSecond float64, edit func(*visit)) {
	for at := from; at < until; at += time.Duration(d.random.ExpFloat64() / perSecond * float64(time.Second)) {
		v := visit{at: at, router: d.random.IntN(d.routers), pattern: "GET /orders/:id", delay: d.work}
		edit(&v)
		d.visits = append(d.visits, v)
	}
}

func address(network, host int) string {
	return netip.AddrFrom4([4]byte{10, byte(network), byte(host >> 8), byte(host)}).String()
}

func (d *day) asUser(v *visit) {
	v.session = 1 + d.random.IntN(d.users)
	v.client = address(0, v.session)
	if d.random.Float64() < d.anonymous {
		v.client = address(2, d.random.IntN(5000))
		v.session = 0
	}
}

// addBadClient adds a client whose requests fail at once, or hang until it gives up.
func (d *day) addBadClient() {
	cookies := oneOf(d.random, 0, 0, 1, 20)
	rotates := d.random.IntN(3) == 0
	hangs := d.random.IntN(4) == 0
	d.add(troubleBegins, dayLength, oneOf(d.random, 0.3, 2.5, 10, 100), func(v *visit) {
		v.client = "192.0.2.1"
		if rotates {
			v.client = fmt.Sprintf("2001:db8::%x", d.random.IntN(1<<16))
		}
		if cookies > 0 {
			v.session = -1 - d.random.IntN(cookies)
		}
		v.broken = !hangs
		if hangs {
			v.delay = patience
		}
	})
}

// addBrokenRequest makes some of the users' requests fail. One more client may send many requests that succeed.
func (d *day) addBrokenRequest() {
	share := oneOf(d.random, 0.02, 0.2, 0.5)
	pattern := oneOf(d.random, "GET /orders/:id", "POST /checkout")
	for i := range d.visits {
		if v := &d.visits[i]; v.at > troubleBegins && d.random.Float64() < share {
			v.broken = true
			v.pattern = pattern
		}
	}
	if d.random.IntN(2) == 0 {
		d.cost /= 10 // so that the copy with this client's session can cope
		d.add(0, dayLength, 2*d.perSecond, func(v *visit) {
			v.client = "192.0.2.2"
			v.session = -100
		})
	}
}

func (d *day) addCrawler() {
	d.add(troubleBegins, dayLength, oneOf(d.random, 2.5, 10), func(v *visit) {
		v.client = address(1, d.random.IntN(200))
		v.broken = true
	})
}

func (d *day) addBursts() {
	for at := troubleBegins; at < dayLength; at += d.seconds(20, 40) {
		d.add(at, at+d.seconds(1, 4), 2*d.perSecond, d.asUser)
	}
}

// addSlowProvider delays all requests for a while, some of them for longer than their clients wait.
func (d *day) addSlowProvider() {
	until := troubleBegins + d.seconds(5, 60)
	share := oneOf(d.random, 0, 0.1, 0.5, 1)
	for i := range d.visits {
		v := &d.visits[i]
		if v.at < troubleBegins || v.at > until {
			continue
		}
		v.delay = d.seconds(1, 5)
		if d.random.Float64() < share {
			v.delay = patience
		}
	}
}

// losses is what a day has cost.
type losses struct{ failed, moved, ejected int }

// play sends the day's requests through routers that eject copies, or through routers that do not.
func (d *day) play(ejection bool) (lost losses) {
	routers := make([]*world, d.routers)
	for i := range routers {
		routers[i] = newWorld(uint64(i), d.copies)
		if !ejection {
			routers[i].SetCopies(nil)
		}
	}
	start, copies := routers[0].now, routers[0].copies
	sessions := map[int]api.ProcessID{}
	for user := 1; user <= d.users; user++ {
		sessions[user] = copies[user%d.copies]
		if d.webSockets {
			routers[user/d.copies%d.routers].load[sessions[user]]++
		}
	}
	busyUntil := map[api.ProcessID]time.Duration{}
	for _, v := range d.visits {
		w := routers[v.router]
		w.now = start.Add(v.at)
		w.finish()
		r := Result{Pattern: v.pattern, Began: w.now, Client: clients.Subscriber(v.client)}
		r.Process = sessions[v.session]
		hasSession := d.sticky && r.Process != ""
		r.Session = hasSession && w.AdmitSession(r.Process, r.Client)
		if !r.Session {
			r.Process = w.pick()
		}
		if hasSession && r.Process != sessions[v.session] {
			lost.moved++
		}
		if v.session != 0 {
			sessions[v.session] = r.Process
		}
		took := d.serve(v, r.Process, busyUntil)
		r.Ended = w.now.Add(took)
		r.Failed = v.broken || took >= patience
		if r.Failed {
			lost.failed++
		}
		w.begin(r)
	}
	for _, w := range routers {
		lost.ejected += w.ejected
	}
	return lost
}

// serve returns how long a request takes. Requests that fail on every copy do not keep it busy.
func (d *day) serve(v visit, id api.ProcessID, busyUntil map[api.ProcessID]time.Duration) time.Duration {
	if v.broken {
		return 0
	}
	if v.delay >= patience {
		return patience
	}
	cost := d.cost
	if id == "0" && v.at > troubleBegins && v.at < d.slowUntil {
		cost *= 2
	}
	busyUntil[id] = max(busyUntil[id], v.at) + cost
	return min(busyUntil[id]-v.at+v.delay, patience)
}

// No copy is at fault on these days, so ejection must not cost a request or a session.
func TestOrdinaryDaysLoseNothingToEjection(t *testing.T) {
	days := need.Size(24, 1000)
	for _, routers := range []int{1, 3} {
		var harmed losses // counts days
		for seed := range uint64(days) {
			d, kind := newDay(seed, routers)
			on, off := d.play(true), d.play(false)
			if on.failed > off.failed || on.moved > 0 || on.ejected > 0 && !kind.uneven {
				t.Errorf("seed %d, %d routers, %s: %+v with ejection, %+v without", seed, routers, kind.name, on, off)
			}
			harmed.failed += min(max(on.failed-off.failed, 0), 1)
			harmed.moved += min(on.moved, 1)
			harmed.ejected += min(on.ejected, 1)
		}
		t.Logf("%d routers, %d days: %d with more failures, %d with moved sessions, %d with an ejection",
			routers, days, harmed.failed, harmed.moved, harmed.ejected)
	}
}
