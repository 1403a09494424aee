package dns

import (
	"context"
	"net"
	"os"
	"sync"
	"time"

	"github.com/miekg/dns"

	"slipway/agent/dns/nameservers"
)

// waitingMax limits the queries that wait for other name servers. Further ones are refused, so that a process that
// floods the node with queries costs it little.
const waitingMax = 512

// upstreams forwards queries to the name servers of the machine. It reads their file again when that has changed, for
// example because a laptop moved to another network.
type upstreams struct {
	file  string
	self  string // address of this server, which must not query itself
	asker nameservers.Forwarder

	mu       sync.Mutex
	modified time.Time
	addrs    []string // in the order of the file
	waiting  int
}

// enter counts a waiting query. It returns false if too many already wait.
func (u *upstreams) enter() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.waiting >= waitingMax {
		return false
	}
	u.waiting++
	return true
}

func (u *upstreams) leave() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.waiting--
}

// list returns the name servers, in order. If the file was never readable, there are none; the machine can still
// resolve the rack's names.
func (u *upstreams) list() []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	info, err := os.Stat(u.file)
	if err != nil || info.ModTime().Equal(u.modified) {
		return u.addrs
	}
	conf, err := dns.ClientConfigFromFile(u.file)
	if err != nil {
		return u.addrs
	}
	u.modified, u.addrs = info.ModTime(), nil
	for _, host := range conf.Servers {
		if addr := net.JoinHostPort(host, conf.Port); addr != u.self {
			u.addrs = append(u.addrs, addr)
		}
	}
	return u.addrs
}

// ask forwards a query.
func (u *upstreams) ask(q *dns.Msg, network string) *dns.Msg {
	if !u.enter() {
		return reply(q, dns.RcodeRefused)
	}
	defer u.leave()
	return u.forward(context.Background(), q, network)
}

// forward is ask without the limit.
func (u *upstreams) forward(ctx context.Context, q *dns.Msg, network string) *dns.Msg {
	answer := new(dns.Msg)
	question, err := q.Pack()
	if err == nil {
		question, err = u.asker.Forward(ctx, network, u.list(), question)
	}
	if err == nil {
		err = answer.Unpack(question)
	}
	if err != nil {
		return reply(q, dns.RcodeServerFailure)
	}
	return answer
}
