package domains

import (
	"context"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/term"
)

const (
	// lookupsMax is how many names are looked up at a time, so that a DNS server does not refuse them.
	lookupsMax = 32
	// lookupTime is how long the lookups of one check may take together.
	lookupTime = 8 * time.Second
	// askingMax is how many names a Prover asks at a time, for all its callers.
	askingMax = 64
	// queueMax is how long a name waits for its turn to be asked.
	queueMax = time.Second
)

// Prover finds out whether names lead to the rack, by asking them for a token that only the rack's routers have.
type Prover struct {
	Purpose  Purpose
	Store    term.Store
	Resolver Resolver
	Dial     Dial
	Now      func() time.Time

	once               sync.Once
	publishing, asking chan struct{} // semaphores
}

// inquiry is what a check has learned about one name so far.
type inquiry struct {
	host    string // to look up and ask
	leads   []netip.Addr
	problem string
	replies map[netip.Addr]reply
}

// Check returns a finding for each name. Its duration and its number of requests are limited, however many names there
// are. later are hosts that the caller expects to check next.
func (p *Prover) Check(ctx context.Context, v *state.View, names []Name, later ...string) []Finding {
	p.once.Do(func() { p.publishing, p.asking = make(chan struct{}, 1), make(chan struct{}, askingMax) })
	entrance, inquiries := p.lookUp(ctx, v, names)
	var open []*inquiry
	for i := range inquiries {
		q := &inquiries[i]
		if len(open) < tokensMax && !entrance.obvious(q.host, q.leads) && len(entrance.Askable(q.leads)) > 0 {
			open = append(open, q)
		}
	}
	if len(open) > 0 {
		p.askAll(ctx, entrance, open, later)
	}
	findings := make([]Finding, len(names))
	for i, q := range inquiries {
		if q.problem != "" {
			findings[i].Problem = q.problem
			continue
		}
		findings[i] = entrance.judge(names[i], q.leads, q.replies)
	}
	return findings
}

// concrete returns a host that stands for a wildcard, and any other host as it is.
func concrete(host string) string {
	if parent, wild := strings.CutPrefix(host, "*."); wild {
		return probeLabel + "." + parent
	}
	return host
}

// lookUp finds the addresses of the entrance and of the names.
func (p *Prover) lookUp(ctx context.Context, v *state.View, names []Name) (Entrance, []inquiry) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	entrance, inquiries := FindEntrance(ctx, p.Resolver, v), make([]inquiry, len(names))
	var all errgroup.Group
	all.SetLimit(lookupsMax)
	for i, n := range names {
		q := &inquiries[i]
		q.host = concrete(n.Host)
		all.Go(func() error {
			defer panics.Recover(ctx)
			leads, err := forClients(ctx, p.Resolver, q.host)
			if err != nil {
				q.problem = err.Error()
			}
			q.leads = unmap(leads)
			return nil
		})
	}
	_ = all.Wait() // none fails
	return entrance, inquiries
}

// askAll asks names for their tokens, and fills in the replies.
func (p *Prover) askAll(ctx context.Context, e Entrance, open []*inquiry, later []string) {
	hosts := make([]string, len(open))
	for i, q := range open {
		hosts[i] = q.host
	}
	everywhere := p.publish(ctx, hosts, later)
	tokens := p.tokens()
	queue, cancel := context.WithTimeout(ctx, queueMax)
	defer cancel()
	var all sync.WaitGroup
	for _, q := range open {
		if token, ok := tokens[q.host]; ok && acquire(queue, p.asking) {
			all.Go(func() {
				defer func() { <-p.asking }()
				defer panics.Recover(ctx)
				q.replies = p.ask(ctx, e.Askable(q.leads), token)
			})
		}
	}
	all.Wait()
	current := p.tokens()
	for _, q := range open {
		if !everywhere || current[q.host] != tokens[q.host] { // the wrong answer may be from one of our own routers
			maps.DeleteFunc(q.replies, func(_ netip.Addr, r reply) bool { return r == foreign })
		}
	}
}

// ask asks all addresses of a name at once.
func (p *Prover) ask(ctx context.Context, addrs []netip.Addr, token api.Challenge) map[netip.Addr]reply {
	list := make([]reply, len(addrs))
	var all sync.WaitGroup
	for i, a := range addrs {
		all.Go(func() { list[i] = askBoth(ctx, p.Dial, a, token) })
	}
	all.Wait()
	replies := map[netip.Addr]reply{}
	for i, a := range addrs {
		replies[a] = list[i]
	}
	return replies
}

// acquire takes a place in a semaphore. If none is free, it waits until ctx ends.
func acquire(ctx context.Context, semaphore chan struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
	}
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
