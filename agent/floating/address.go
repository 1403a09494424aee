package floating

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"github.com/vishvananda/netlink"

	"slipway/api"
)

// lookEvery is how often the link of an address is looked at, and its lease renewed.
const lookEvery = time.Second

// address does what the claim of one floating address decides.
type address struct {
	addr  netip.Addr
	rules rules
	log   *slog.Logger

	claim  claim
	socket *socket // nil while the node cannot have the address
	// problem is why it cannot, and connected whether it has connections to finish, both as of looked.
	problem   error
	connected bool
	looked    time.Time
	// kernel is the phase that the kernel is in. forward is where it sends the packets of other connections.
	kernel  phase
	forward string
}

// step lets one tick pass. If router is not "", it says why the router cannot serve the address.
func (a *address) step(ctx context.Context, o order, router string) api.FloatingReport {
	due := time.Since(a.looked) >= lookEvery
	if due {
		a.look(ctx, o)
	}
	if router != "" {
		a.problem = errors.New(router)
	}
	if a.problem == nil {
		a.problem = a.advance(ctx, o, due)
	}
	if a.problem != nil {
		a.drop(ctx)
		return api.FloatingReport{Addr: a.addr.String(), State: api.FloatingUnable, Problem: a.problem.Error()}
	}
	state, problem := a.claim.report(o)
	return api.FloatingReport{Addr: a.addr.String(), State: state, MAC: a.socket.link.mac, Problem: problem}
}

// look finds the link, and what it has.
func (a *address) look(ctx context.Context, o order) {
	l, leased, err := findLink(a.addr)
	if errors.Is(err, netlink.ErrDumpInterrupted) && a.socket != nil { // a process has just got its network
		l, leased, err = a.socket.link, a.kernel != away, nil
	}
	a.looked, a.problem = time.Now(), err
	if err != nil {
		return
	}
	if a.socket != nil && (a.socket.link != l || a.kernel != away && !leased) { // another node may have it by now
		a.drop(ctx)
		leased = false
	}
	if a.socket == nil {
		a.socket, a.problem = openSocket(l, a.addr)
		if leased { // the agent has started again
			a.claim.enter(held)
		}
	}
	a.connected = a.claim.phase == quiet && connected(a.addr)
}

// advance gives the claim what was heard, and does what it decides.
func (a *address) advance(ctx context.Context, o order, renew bool) error {
	for _, m := range a.socket.receive() {
		a.claim.hear(o, m)
	}
	m := a.claim.step(o, a.connected)
	forward := a.forward
	switch {
	case a.claim.phase != held || o.forward == "":
		forward = ""
	case a.kernel != held: // later, it could not tell its own connections from the others
		forward = o.forward
	}
	if a.claim.phase != a.kernel || forward != a.forward {
		if err := a.enter(ctx, a.claim.phase, forward); err != nil {
			return err
		}
	} else if renew && a.kernel != away {
		if err := a.socket.link.renew(a.addr); err != nil {
			return err
		}
	}
	if m.kind != nothing {
		if err := a.socket.send(m); err != nil {
			a.claim.silent = 0 // nobody could answer
			a.log.Debug("packet not sent", "err", err)
		}
	}
	return nil
}

// enter brings the kernel into a phase. The rules come before the address, and go after it.
func (a *address) enter(ctx context.Context, p phase, forward string) error {
	l, before := a.socket.link, a.kernel
	if p == away {
		a.log.Info("floating address released")
		a.kernel, a.forward = away, ""
		return errors.Join(l.release(a.addr), a.rules.set(ctx, a.addr, ""))
	}
	a.kernel, a.forward = p, forward
	script := ""
	if to, err := net.ParseMAC(forward); err == nil {
		script = a.rules.forward(a.addr, l, to)
	} else if p == quiet {
		script = a.rules.quiet(a.addr, l)
	}
	err := a.rules.set(ctx, a.addr, script)
	if err != nil && p == held && script != "" {
		a.log.Warn("the connections of the previous holder are lost", "err", err)
		err = a.rules.set(ctx, a.addr, "")
	}
	if err != nil {
		return err
	}
	if p == quiet {
		a.log.Info("floating address given up", "heard", a.claim.other)
	} else if before != held {
		a.log.Info("floating address taken", "link", l.name)
	}
	return l.renew(a.addr)
}

// drop gives the address up at once.
func (a *address) drop(ctx context.Context) {
	if a.socket == nil {
		return
	}
	if ctx.Err() == nil && (a.kernel != away || a.claim.phase != away) { // else the next agent continues
		if a.problem != nil {
			a.log.Warn("floating address cannot be kept", "err", a.problem)
		}
		if err := a.enter(ctx, away, ""); err != nil {
			a.log.Warn("floating address not released", "err", err)
		}
	}
	a.socket.close()
	a.socket, a.claim = nil, claim{}
}
