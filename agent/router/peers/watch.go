package peers

import (
	"hash/crc32"
	"net/netip"
	"time"
)

const (
	// roundEvery is how often peers are probed while they answer, and retryEvery how often while they do not.
	roundEvery, retryEvery = time.Second, 100 * time.Millisecond
	// triesMax is how many probes in a row a peer may leave unanswered. The watch counts probes and not seconds, so a
	// router that was paused does not mistake that for the silence of others.
	triesMax = 25
	// patience is how many probes a gateway may leave unanswered before the peer is sent an expiring packet.
	patience = 5
	// An unreached peer is probed every recheckEvery for the first recheckFor, and then once a round.
	recheckEvery, recheckFor = 3 * retryEvery, 5 * time.Minute
	// batchMax limits each of the three groups of probes in a step, so that the cost does not grow with the rack.
	batchMax = 32
	// frozenFor is how long a peer that seems frozen is avoided before it gets requests again.
	frozenFor = 10 * time.Second
	// closedFor is how long a peer is not asked after its kernel has said that no router listens. The kernel sends only
	// one ICMP error a second, and the agent's path tests need some of them.
	closedFor = 10 * time.Second
	// slack allows for a timer that fires a little earlier than the one before it.
	slack = retryEvery / 2
)

// peer is what a router knows about another node.
type peer struct {
	Peer
	// missed counts the probes since the node's last answer, and unanswered those since its router's last answer.
	missed, unanswered int
	sent, heard        time.Time
	lost               time.Time // when it became unreached
	// echoes means that its gateway has answered. spoke means that its router has.
	echoes, spoke bool
	last          message // from its router
	vouched       bool    // it has answered since the leader lost it
	wanted        bool    // it is probed ahead of its turn
	stalls        int     // rounds in a row in which requests waited for it and none was answered
	frozen        time.Time
	closed        time.Time // when its kernel last refused a question; zero if its router has been heard since
}

// hasRouter reports whether the peer's router is expected to answer: it has not been stopped or downgraded.
func (p *peer) hasRouter() bool { return p.spoke && p.echoes && p.closed.IsZero() }

func (p *peer) unreached() bool { return p.missed > triesMax }

// undecided reports whether the node or its router owes an answer, and has not used up its tries.
func (p *peer) undecided() bool {
	return !p.unreached() && (p.missed > 0 || p.hasRouter() && p.unanswered > 0 && p.unanswered <= triesMax)
}

// probe says what to send to a peer.
type probe struct {
	Peer
	question bool // for its router
	echo     bool // an echo request for its gateway
	expiring bool // a packet whose TTL ends there, which every version answers, but only once a second
}

// probe records that the peer is probed now.
func (p *peer) probe(now time.Time) probe {
	out := probe{Peer: p.Peer, question: now.Sub(p.closed) >= closedFor, echo: !p.spoke || p.unanswered > 0}
	if p.echoes {
		out.expiring = p.missed%patience == patience-1 // it may have been downgraded
	} else {
		out.expiring = p.missed == 0 || p.missed >= patience-1
	}
	if p.missed == triesMax {
		p.lost = now
	}
	p.missed++
	p.unanswered++
	p.sent = now
	p.wanted = false
	return out
}

// watch decides whom to probe, and keeps the results.
type watch struct {
	rack     Rack
	peers    []*peer
	bySubnet map[netip.Prefix]*peer
	own      holders // nil while they are unknown
	// turn and extra are where the next search begins for the peers of a round, and for those out of turn.
	turn, extra int
	round       time.Time // when the last one began
	heard       time.Time // the last answer of any peer
	health
}

// setRack replaces the peers, and keeps what is known about those that stay.
func (w *watch) setRack(r Rack, now time.Time) {
	before := w.bySubnet
	if len(before) == 0 {
		w.heard = now
		w.turn = int(crc32.ChecksumIEEE(r.Subnet.Addr().AsSlice()) >> 16) // routers begin at different peers
	}
	w.rack = r
	w.peers = nil
	w.bySubnet = make(map[netip.Prefix]*peer, len(r.Peers))
	for _, told := range r.Peers {
		p := before[told.Subnet]
		if p == nil || p.Node != told.Node {
			p = &peer{wanted: len(r.Peers) <= batchMax}
		}
		if told.Silent != p.Silent {
			p.vouched = false
			p.wanted = true
		}
		p.Peer = told
		w.peers = append(w.peers, p)
		w.bySubnet[p.Subnet] = p
	}
}

func (w *watch) peerAt(addr netip.Addr) *peer { return w.bySubnet[subnetOf(addr, w.rack.Subnet)] }

// roundDue reports whether the next step begins a round.
func (w *watch) roundDue(now time.Time) bool { return now.Sub(w.round) >= roundEvery-slack }

// step returns the probes to send now, and when to call it again.
func (w *watch) step(now time.Time) (probes []probe, again time.Duration) {
	round := w.roundDue(now)
	probes = w.batch(probes, new(0), now, (*peer).undecided)
	probes = w.batch(probes, &w.extra, now, func(p *peer) bool {
		recheck := p.unreached() && now.Sub(p.lost) < recheckFor && now.Sub(p.sent) >= recheckEvery-slack
		return p.wanted || recheck || round && (p.unreached() || p.Silent && p.rested(now))
	})
	if round {
		w.round = now
		probes = w.batch(probes, &w.turn, now, func(p *peer) bool { return p.rested(now) })
	}
	for _, p := range w.peers {
		if p.wanted || p.undecided() || p.unreached() && now.Sub(p.lost) < recheckFor {
			return probes, retryEvery
		}
	}
	return probes, roundEvery - now.Sub(w.round)
}

// rested reports whether a peer is due in this round. One that answers only expiring packets is probed every other
// round, which leaves its kernel enough answers for retries and for the agent's own tests.
func (p *peer) rested(now time.Time) bool { return p.echoes || now.Sub(p.heard) > roundEvery+slack }

// batch adds probes for up to batchMax peers that are due. It searches from a position, and advances that.
func (w *watch) batch(probes []probe, from *int, now time.Time, due func(*peer) bool) []probe {
	full := len(probes) + batchMax
	for i := 0; i < len(w.peers) && len(probes) < full; i++ {
		*from = (*from + 1) % len(w.peers)
		if p := w.peers[*from]; now.Sub(p.sent) >= slack && due(p) {
			probes = append(probes, p.probe(now))
		}
	}
	return probes
}

// hear records any answer of a peer.
func (w *watch) hear(p *peer, now time.Time) {
	if p.unreached() {
		p.unanswered = 0 // its router gets new tries too
		p.stalls = 0
	}
	p.missed = 0
	p.vouched = true
	p.heard = now
	w.heard = now
}

// hearKernel records an ICMP answer to a packet for the probed address. That of a machine on the way does not count.
func (w *watch) hearKernel(probed, from netip.Addr, now time.Time) {
	p := w.peerAt(probed)
	if p == nil || from != p.Addr && !p.Subnet.Contains(from) {
		return
	}
	switch {
	case probed == gateway(p.Subnet):
		p.echoes = true
	case p.missed >= patience:
		p.echoes = false // only expiring packets are answered, so the peer has been downgraded
	}
	w.hear(p, now)
}

// hearRefusal records that a peer's kernel has answered a question with "port unreachable".
func (w *watch) hearRefusal(from netip.Addr, now time.Time) {
	if p := w.peerAt(from); p != nil && from == gateway(p.Subnet) {
		p.closed = now
	}
}

// hearRouter records the answer of a peer's router.
func (w *watch) hearRouter(p *peer, m message, now time.Time) {
	w.hear(p, now)
	p.echoes, p.spoke = true, true
	p.unanswered = 0
	p.frozen = time.Time{}
	p.closed = time.Time{}
	p.last = m
	w.compare(m, now)
}

// hearQuestion records that a peer's router has asked this one, so its port is open again.
func (p *peer) hearQuestion() {
	if !p.closed.IsZero() {
		p.closed = time.Time{}
		p.unanswered = min(p.unanswered, 1) // it gets new tries
	}
}

// Activity is what the requests of one round have shown about a node.
type Activity struct {
	Waiting  bool // a request waits for its response
	Answered bool // a response has begun
	Failed   bool // a connection has failed
}

// observe takes the activity of a round, by subnet. A node in trouble is probed ahead of its turn. A node whose kernel
// answers counts as frozen only if neither its router nor its processes do: a hung router alone is no reason to give up
// the capacity of a node, and neither is a slow app.
func (w *watch) observe(all map[netip.Prefix]Activity, now time.Time) {
	for _, p := range w.peers {
		a := all[p.Subnet]
		if a.Waiting && !a.Answered {
			p.stalls++
		} else {
			p.stalls = 0
		}
		p.wanted = p.wanted || (a.Failed || p.stalls > 0) && p.rested(now)
		switch {
		case a.Answered:
			p.frozen = time.Time{}
		case p.hasRouter() && p.unanswered > triesMax && p.stalls >= 2 && !p.unreached():
			p.frozen = now
		}
	}
}
