package raftlink

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api/machine"
	"slipway/e2e/ports"
	"slipway/raftstore/failover"
	"slipway/server/auth"
)

// start starts a link that has a certificate for name.
func start(t *testing.T, ca *auth.CA, name machine.Name, epoch string) *Link {
	t.Helper()
	key, request, err := machine.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := ca.Machine(time.Now(), time.Hour, name, []string{"127.0.0.1"}, request)
	if err != nil {
		t.Fatal(err)
	}
	identity, err := machine.Keep(t.TempDir(), key, chain, ca.PEM())
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	k := New(l, new(net.Dialer).DialContext, identity, epoch, slog.New(slog.DiscardHandler))
	t.Cleanup(func() { k.Close() })
	return k
}

// TestClaims: a server judges only the claims of servers of its rack with the same epoch, and refuses everyone else.
func TestClaims(t *testing.T) {
	ca, err := auth.NewCA("shop", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	server := func(id string) machine.Name { return machine.Name{Cluster: "shop", Role: machine.RoleServer, ID: id} }
	const epoch = "1-a"
	s1 := start(t, ca, server("s1"), epoch)
	claim := failover.Claim{Server: "s2", Leader: "s3", Term: 1 << 63, LastTerm: 7, Last: 1 << 63}
	var asked atomic.Int32
	agrees := true
	s1.SetClaimHandler(func(c failover.Claim) bool {
		asked.Add(1)
		return agrees && c == claim
	})
	ask := func(k *Link) (bool, error) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		return k.Ask(ctx, s1.Addr().String(), claim)
	}
	s2 := start(t, ca, server("s2"), epoch)
	if yes, err := ask(s2); !yes || err != nil {
		t.Errorf("a claim that holds is answered %t, %v", yes, err)
	}
	agrees = false
	if yes, err := ask(s2); yes || err != nil {
		t.Errorf("a claim that does not hold is answered %t, %v", yes, err)
	}
	agrees = true
	had := asked.Load()
	for what, k := range map[string]*Link{
		"a server of another history": start(t, ca, server("s4"), "1-b"),
		"a node":                      start(t, ca, machine.Name{Cluster: "shop", Role: machine.RoleAgent, ID: "n1"}, epoch),
	} {
		if yes, err := ask(k); yes || err == nil {
			t.Errorf("the claim of %s is answered %t", what, yes)
		}
	}
	if n := asked.Load() - had; n > 0 {
		t.Errorf("%d claims of strangers were judged", n)
	}
}

// TestLook: CheckAddr reports that an address refuses only if nobody listens there, not if the answer takes too long.
func TestLook(t *testing.T) {
	k, addr := &Link{connect: new(net.Dialer).DialContext}, ports.Addr(t)
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	if got := k.CheckAddr(t.Context(), addr); got != failover.AddrListening { // though nobody calls Accept
		t.Errorf("where somebody listens: %v", got)
	}
	l.Close()
	if got := k.CheckAddr(t.Context(), addr); got != failover.AddrRefused {
		t.Errorf("where nobody listens any more: %v", got)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got := k.CheckAddr(ended, addr); got != failover.AddrSilent {
		t.Errorf("where nobody answered in time: %v", got)
	}
}
