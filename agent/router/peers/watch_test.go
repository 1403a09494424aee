package peers

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"slipway/api"
)

// remote is how a simulated peer behaves.
type remote struct {
	dead, mute bool // nothing answers; only the kernel does
	old        bool // version 0.4: it answers only expiring packets, one a second with a burst of six
	closed     bool // no router listens, and the kernel refuses questions within the same limit
	spent      time.Time
	says       message
}

// world runs a watch against simulated peers. The router has table 10.
type world struct {
	watch
	now      time.Time
	remotes  []*remote
	loss     float64 // in each direction
	random   *rand.Rand
	attached bool
	activity map[netip.Prefix]Activity
	probes   int
}

func subnet(i int) netip.Prefix {
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), 24)
}

func address(i int) netip.Addr { return gateway(subnet(i)).Next() }

func newWorld(peers, servers int) *world {
	w := &world{now: time.Unix(1e9, 0), random: rand.New(rand.NewPCG(1, 2))}
	rack := Rack{Subnet: subnet(peers), Servers: servers}
	for i := range peers {
		rack.Peers = append(rack.Peers, Peer{Node: api.NodeID(fmt.Sprint("n", i)), Subnet: subnet(i)})
		w.remotes = append(w.remotes, &remote{says: message{answer: true, version: 10, healthy: true}})
	}
	w.setRack(rack, w.now)
	w.setTable(10, false)
	return w
}

func (w *world) arrives() bool { return w.random.Float64() >= w.loss }

func (w *world) jitter() time.Duration { return time.Duration(w.random.Int64N(int64(time.Second))) }

func (w *world) deliver(p probe) {
	from := gateway(p.Subnet)
	r := w.remotes[int(from.As4()[1])<<8|int(from.As4()[2])]
	if r.dead {
		return
	}
	if p.question && r.closed && w.arrives() && r.sendsError(w.now) && w.arrives() {
		w.hearRefusal(from, w.now)
	}
	if p.question && !r.old && !r.mute && !r.closed && w.arrives() && w.arrives() {
		w.hearRouter(w.peerAt(from), r.says, w.now)
	}
	if p.echo && !r.old && w.arrives() && w.arrives() {
		w.hearKernel(from, from, w.now)
	}
	if p.expiring && w.arrives() && r.sendsError(w.now) && w.arrives() {
		w.hearKernel(from.Next(), from, w.now)
	}
}

// sendsError reports whether the kernel's rate limit allows another ICMP error, and counts it.
func (r *remote) sendsError(now time.Time) bool {
	credit := min(now.Sub(r.spent), 6*time.Second)
	if credit < time.Second {
		return false
	}
	r.spent = now.Add(time.Second - credit)
	return true
}

// within runs for a time, or until a condition holds, and reports whether it did.
func (w *world) within(d time.Duration, done func() bool) bool {
	for end := w.now.Add(d); w.now.Before(end); {
		if w.attached {
			w.contact = w.now
		}
		if w.roundDue(w.now) {
			w.observe(w.activity, w.now)
		}
		probes, again := w.step(w.now)
		w.probes += len(probes)
		for _, p := range probes {
			w.deliver(p)
		}
		if done() {
			return true
		}
		w.now = w.now.Add(again)
	}
	return false
}

func (w *world) pass(d time.Duration) { w.within(d, func() bool { return false }) }

func (w *world) is(peer int, s Standing) func() bool {
	return func() bool { return w.view(w.now).Of("p", address(peer)) == s }
}

func (w *world) silence(peer int) {
	w.rack.Peers[peer].Silent = true
	w.setRack(w.rack, w.now)
}

func (w *world) killAll() {
	for _, r := range w.remotes {
		r.dead = true
	}
}

func TestADeadPeerIsAvoidedAndComesBack(t *testing.T) {
	for _, old := range []bool{false, true} {
		w := newWorld(5, 0)
		w.remotes[2].old = old
		w.pass(time.Minute + retryEvery)
		w.remotes[2].dead = true
		if w.within(2*time.Second, w.is(2, Unreached)) || !w.within(2600*time.Millisecond, w.is(2, Unreached)) {
			t.Errorf("old %t: the peer is not given up between 2 and 4.6 seconds", old)
		}
		w.pass(time.Minute)
		if got := w.verdict(w.now).Unreached; !slices.Equal(got, []netip.Prefix{subnet(2)}) || !w.is(2, Lost)() {
			t.Errorf("old %t: %v are unreached", old, got)
		}
		w.remotes[2].dead = false
		if !w.within(time.Second/2, w.is(2, Reached)) {
			t.Errorf("old %t: the peer is not used again", old)
		}
	}
}

func TestLossAndPausesRemoveNoPeer(t *testing.T) {
	w := newWorld(4, 3)
	w.loss = 0.3
	w.remotes[0].old = true
	harmed := func() bool { return len(w.verdict(w.now).Unreached) > 0 || w.problem(w.now) != "" }
	for i := range 20 {
		if w.within(30*time.Second, harmed) {
			t.Fatalf("after %d pauses: %+v, %q", i, w.verdict(w.now), w.problem(w.now))
		}
		w.now = w.now.Add(time.Minute)
	}
}

// The agent tests the path to a peer with expiring packets too. If the router uses up the answers of the peer's kernel,
// the rack reports a broken network that works.
func TestTheAgentsPathTestsAreAnswered(t *testing.T) {
	for name, phases := range map[string][]remote{
		"never upgraded":       {{old: true}},
		"downgraded":           {{}, {old: true}},
		"downgraded twice":     {{}, {old: true}, {}, {old: true}},
		"its router stops":     {{}, {closed: true}, {}, {closed: true}},
		"it has no router":     {{closed: true}},
		"tracked by conntrack": {{}, {old: true, closed: true}},
	} {
		for _, seen := range []Activity{{}, {Waiting: true}, {Failed: true}} {
			w := newWorld(2, 0)
			w.activity = map[netip.Prefix]Activity{subnet(0): seen}
			for _, phase := range phases {
				w.remotes[0].old, w.remotes[0].closed = phase.old, phase.closed
				for i := range 60 {
					if w.within(5*time.Second+w.jitter(), w.is(0, Unreached)) {
						t.Errorf("%s, %+v: the peer is avoided after %d tests", name, seen, i)
						break
					}
					if !w.remotes[0].sendsError(w.now) {
						t.Errorf("%s, %+v: test %d gets no answer", name, seen, i)
						break
					}
				}
			}
		}
	}
}

func TestAPeerThatIsUpgradedAgainCanFreeze(t *testing.T) {
	w := newWorld(2, 0)
	for _, old := range []bool{false, true, false} {
		w.remotes[0].old, w.remotes[0].closed = old, old
		w.pass(time.Minute)
	}
	w.remotes[0].mute = true
	w.activity = map[netip.Prefix]Activity{subnet(0): {Waiting: true}}
	if !w.within(5*time.Second, w.is(0, Unreached)) {
		t.Error("the frozen peer is not avoided")
	}
}

func TestARestartedRouterIsAskedAtOnce(t *testing.T) {
	w := newWorld(1, 0)
	w.pass(time.Minute)
	w.remotes[0].closed = true
	w.pass(closedFor + 3*time.Second)
	w.remotes[0].closed = false
	w.remotes[0].says.version = 11
	w.peers[0].hearQuestion()
	if !w.within(roundEvery+slack, func() bool { return w.peers[0].last.version == 11 }) {
		t.Error("its newer table is not noticed")
	}
}

func TestOnlyAFreshAnswerVouches(t *testing.T) {
	w := newWorld(3, 0)
	w.pass(time.Minute)
	w.remotes[0].dead = true
	w.silence(0)
	w.silence(1)
	w.pass(retryEvery)
	w.hearKernel(address(0), gateway(subnet(2)), w.now) // the packet has expired on its way
	if got := w.verdict(w.now).Reaches; !slices.Equal(got, []api.NodeID{"n1"}) {
		t.Errorf("it vouches for %v", got)
	}
	w.remotes[1].dead = true
	if !w.within(4*time.Second, func() bool { return w.verdict(w.now).Reaches == nil }) {
		t.Error("it still vouches for a peer that has died")
	}
}

func TestALargeRackCostsLittle(t *testing.T) {
	w := newWorld(10_000, 3)
	w.pass(10 * time.Second)
	if w.probes > 10*batchMax {
		t.Errorf("%d probes in 10 idle seconds", w.probes)
	}
	w.remotes[7777].dead = true
	w.activity = map[netip.Prefix]Activity{subnet(7777): {Waiting: true}}
	if !w.within(4*time.Second, w.is(7777, Unreached)) {
		t.Error("a peer that requests wait for is not probed ahead of its turn")
	}
	w.killAll()
	w.probes = 0
	if !w.within(20*time.Second, func() bool { return w.problem(w.now) == isolated }) || w.probes > 20*21*batchMax {
		t.Errorf("cut off: %q after %d probes", w.problem(w.now), w.probes)
	}
}

func TestAFrozenMachineIsAvoided(t *testing.T) {
	for name, c := range map[string]struct {
		mute   bool
		seen   Activity
		frozen bool
	}{
		"all hangs":            {true, Activity{Waiting: true}, true},
		"only the router does": {true, Activity{Waiting: true, Answered: true}, false},
		"no requests":          {true, Activity{}, false},
		"a slow app":           {false, Activity{Waiting: true}, false},
	} {
		w := newWorld(2, 0)
		w.pass(time.Minute)
		w.remotes[0].mute = c.mute
		w.activity = map[netip.Prefix]Activity{subnet(0): c.seen}
		if got := w.within(5*time.Second, w.is(0, Unreached)); got != c.frozen {
			t.Errorf("%s: avoided is %t", name, got)
		}
		w.remotes[0].mute = false
		if !w.within(1200*time.Millisecond, w.is(0, Reached)) {
			t.Errorf("%s: the peer is not used again", name)
		}
	}
}

func TestAStaleRouterRefusesWhatItCannotTrust(t *testing.T) {
	w := newWorld(4, 0)
	for i, held := range []holders{{address(0): fingerprint("p")}, {address(1): fingerprint("other")}, {}} {
		w.remotes[i].says = message{version: 11, holders: held}
	}
	w.own = holders{address(4): fingerprint("other")}
	w.pass(time.Second)
	w.remotes[3].dead = true
	w.pass(10 * time.Minute)
	for i, want := range []Standing{Reached, Gone, Gone, Gone, Gone} {
		if !w.is(i, want)() {
			t.Errorf("the target on node %d does not have standing %d", i, want)
		}
	}
	if w.setTable(11, false); !w.is(2, Reached)() {
		t.Error("an old answer counts against a process of a new table")
	}
}

func TestWhoIsLeftBehind(t *testing.T) {
	newer := func(healthy, current bool) func(*world) {
		return func(w *world) { w.remotes[0].says = message{version: 11, healthy: healthy, current: current} }
	}
	after := func(d time.Duration) func(*world) { return func(w *world) { w.pass(d) } }
	covers := func(c Coverage) func(*world) { return func(w *world) { w.setCoverage(c) } }
	attach := func(w *world) { w.attached = true }
	boot := func(w *world) { w.booting = true }
	dead := (*world).killAll
	minute := after(time.Minute)
	type story = []func(*world)
	for name, c := range map[string]struct {
		peers, servers int
		story          story
		want           Problem
	}{
		"the servers are gone":          {3, 3, story{minute}, ""},
		"a table is on its way":         {2, 0, story{newer(true, true), after(4 * time.Second)}, ""},
		"it gets no table":              {2, 0, story{newer(true, true), after(7 * time.Second)}, behind},
		"it catches up":                 {2, 0, story{newer(true, true), minute, func(w *world) { w.setTable(11, false) }}, ""},
		"the newer router drains":       {2, 0, story{newer(false, true), minute}, ""},
		"the newer router dies":         {2, 0, story{newer(true, true), minute, dead, minute}, ""},
		"servers fail while they send":  {2, 0, story{newer(true, true), after(10 * time.Second), newer(true, false), minute}, ""},
		"servers fail long afterwards":  {2, 0, story{newer(true, true), minute, newer(true, false), minute}, behind},
		"an old table without servers":  {2, 0, story{newer(true, false), covers(Coverage{Gaps: true}), minute}, behind},
		"restored with lower versions":  {2, 0, story{attach, newer(true, false), covers(Coverage{Gaps: true}), minute}, ""},
		"a short cut":                   {2, 3, story{dead, after(10 * time.Second)}, ""},
		"cut off":                       {2, 1, story{dead, after(17 * time.Second)}, isolated},
		"only the other nodes are gone": {3, 3, story{attach, dead, minute}, ""},
		"they were gone before":         {1, 3, story{dead, func(w *world) { w.silence(0) }, minute}, ""},
		"the only node":                 {0, 3, story{minute}, ""},
		"the last of three":             {2, 0, story{dead, minute}, ""},
		"the last of three has no copy": {2, 0, story{dead, covers(Coverage{Nothing: true}), minute}, noTargets},
		"booted, and reaches nothing":   {2, 0, story{boot, covers(Coverage{Nothing: true})}, noTargets},
		"has served since it booted":    {2, 0, story{boot, covers(Coverage{}), covers(Coverage{Nothing: true})}, ""},
	} {
		w := newWorld(c.peers, c.servers)
		w.pass(time.Minute)
		for _, step := range c.story {
			step(w)
		}
		if got := w.problem(w.now); got != c.want || w.answer(message{}, w.now).healthy != (c.want == "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(message{answer: true, current: true, version: 7, holders: holders{address(1): 5}}.encode())
	f.Add(message{holders: holders{}}.encode())
	f.Add(append([]byte{icmpTimeExceeded}, make([]byte, 27)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		from := gateway(subnet(1))
		if probed, ok := decodeICMP(b, from); ok != probed.IsValid() {
			t.Errorf("as ICMP: %v, %t", probed, ok)
		}
		if _, answers := decodeICMP(b, from); answers && isRefusal(b) {
			t.Error("a refusal counts as an answer")
		}
		m, ok := decode(b, from)
		if again, _ := decode(m.encode(), from); ok && !reflect.DeepEqual(m, again) {
			t.Errorf("%+v comes back as %+v", m, again)
		}
	})
}
