package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

const day = 24 * time.Hour

// misdate gives a machine the certificate that it would have got from a server if the clock had differed so much.
func misdate(t *testing.T, by *member, id *machine.Identity, d time.Duration) {
	t.Helper()
	ca, err := by.authority.active()
	if err != nil {
		t.Fatal(err)
	}
	key, request, err := machine.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	chain, err := ca.Machine(time.Now().Add(d), machineLife, id.Name(), []string{api.RackHost}, request)
	if err == nil {
		err = id.Replace(key, chain, id.Trust())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// said returns the last error of a node.
func (n *plainNode) said() string {
	if text := n.lastErr.Load(); text != nil {
		return *text
	}
	return ""
}

// again starts a server that has ended.
func (m *member) again(t *testing.T) *member {
	cfg := m.cfg
	cfg.Bootstrap, cfg.Join = false, nil
	return start(t, cfg)
}

// TestServersFindEachOtherWithCertificatesOfAnotherTime: all three were off for 40 days, or have run with clocks that
// were 20 days ahead. Nobody types anything.
func TestServersFindEachOtherWithCertificatesOfAnotherTime(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		all := startThreeWith(t, mem.attach)
		for round, d := range []time.Duration{-40 * day, 20 * day} {
			for _, m := range all {
				await.For(t, "authority on every server", time.Minute, func() (string, bool) {
					_, ok := m.store.View().Authority()
					return "", ok
				})
			}
			for _, m := range all {
				m.end()
				misdate(t, m, m.identity, d)
			}
			for i, m := range all {
				all[i] = m.again(t)
			}
			awaitLeader(t, all)
			if _, err := admin(t, all[0], all).CreateApp(t.Context(), api.AppName(fmt.Sprint("app", round))); err != nil {
				t.Fatalf("with certificates that were off by %s: %v", d, err)
			}
		}
	})
}

// TestAClockThatWasAheadLocksNobodyOut: the clock of the only machine is corrected while its server runs, and its node
// starts again.
func TestAClockThatWasAheadLocksNobodyOut(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		cfg := serverConfig(t, 1)
		cfg.Bootstrap = true
		mem.attach(&cfg)
		only := start(t, cfg)
		<-only.Ready()
		all, dir := []*member{only}, t.TempDir()
		node := startNode(t, dir, "n1", only.file(t, JoinAgentTokenFile), all)
		node.stop()
		misdate(t, only, node.id, 20*day)
		misdate(t, only, only.identity, 20*day)
		await.For(t, "answer to a user", time.Minute, func() (string, bool) {
			_, err := admin(t, only, all).Apps(t.Context())
			return fmt.Sprint(err), err == nil
		})
		node = startNode(t, dir, "n1", "", all)
		await.For(t, "session of the node", time.Minute, func() (string, bool) {
			return node.said(), node.attached.Load() > 0 && !node.id.Due(time.Now())
		})
	})
}

// TestAnOldSnapshotDoesNotBringAnOldAuthorityBack: all servers start with a snapshot from before the CA was
// replaced, one after the other.
func TestAnOldSnapshotDoesNotBringAnOldAuthorityBack(t *testing.T) {
	need.Time(t)
	t.Parallel()
	all := startThreeWithLife(t, 0)
	last := all[2]
	await.For(t, "authority", time.Minute, func() (string, bool) { _, n := activeAuthority(last); return "", n == 1 })
	before, _ := activeAuthority(last)
	if _, err := admin(t, all[0], all).CreateApp(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	await.For(t, "snapshot", time.Minute, func() (string, bool) { err := last.store.Snapshot(); return fmt.Sprint(err), err == nil })
	if _, err := admin(t, all[0], all).RotateAuthority(t.Context()); err != nil {
		t.Fatal(err)
	}
	awaitRotation(t, all, before)
	now, _ := activeAuthority(last)
	last.end()
	all[2] = last.again(t)
	awaitRotation(t, all, before)
	if issuer, _ := all[2].identity.Holds(); issuer != now {
		t.Errorf("its certificate is from %.8s, not from %.8s", issuer, now)
	}
}

// TestWhoMayJoinAsANodeOfTheRack: a join token alone does not give the identity of a node.
func TestWhoMayJoinAsANodeOfTheRack(t *testing.T) {
	since := time.Unix(1000, 0)
	older, newer := since.Add(-time.Hour), since.Add(time.Hour)
	for name, c := range map[string]struct {
		node  api.Node
		token time.Time
		says  string
	}{
		"with its secret":            {api.Node{ProofHash: machine.ProofHash("secret"), Status: api.NodeReady}, older, ""},
		"with another secret":        {api.Node{ProofHash: machine.ProofHash("other"), Status: api.NodeDown}, newer, "does not have the data directory"},
		"old agent, new token":       {api.Node{Status: api.NodeDown}, newer, ""},
		"old agent, old token":       {api.Node{Status: api.NodeDown}, older, "slipway rack join-token agent"},
		"old agent that still runs":  {api.Node{Status: api.NodeReady}, newer, "is ready"},
		"old agent, token of a pool": {api.Node{Status: api.NodeDown}, time.Time{}, "slipway rack join-token agent"},
	} {
		c.node.Since = since
		if err := checkReturn(&c.node, "secret", c.token); (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestANodeOfTheLastVersionJoinsAgain: its certificate has expired, and the rack has no secret of it. It follows what it
// is told.
func TestANodeOfTheLastVersionJoinsAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		cfg := serverConfig(t, 1)
		cfg.Bootstrap = true
		mem.attach(&cfg)
		only := start(t, cfg)
		<-only.Ready()
		all, dir, first := []*member{only}, filepath.Join(t.TempDir(), "machine"), only.file(t, JoinAgentTokenFile)
		status := func(want api.NodeStatus) {
			t.Helper()
			await.For(t, "node that is "+string(want), time.Minute, func() (string, bool) {
				n, ok := only.store.View().Node("n1")
				return fmt.Sprint(n), ok && n.Status == want
			})
		}
		node := startNode(t, dir, "n1", first, all)
		status(api.NodeReady)
		node.stop()
		misdate(t, only, node.id, -40*day)
		node = startNode(t, dir, "n1", "", all)
		await.For(t, "advice", time.Minute, func() (string, bool) {
			said := node.said()
			return said, strings.Contains(said, "expired on") && strings.Contains(said, "empty "+dir)
		})
		node.stop()
		status(api.NodeUnreachable)
		join := func(token string) error {
			if err := os.RemoveAll(dir); err != nil {
				t.Fatal(err)
			}
			_, _, err := machine.Join(t.Context(), dir, machine.Joining{Servers: []string{cfg.GRPCAddr}, Token: token, Dial: mem.Dial,
				Request: &pb.JoinRequest{Role: machine.RoleAgent, Id: "n1", Proof: "new"}})
			return err
		}
		if err := join(first); api.CodeOf(err) != api.CodeDenied {
			t.Fatalf("with the old token: %v", err)
		}
		token, err := admin(t, only, all).RotateJoinToken(t.Context(), machine.RoleAgent)
		if err == nil {
			err = join(token)
		}
		if err != nil {
			t.Fatal(err)
		}
		startNode(t, dir, "n1", "", all)
		status(api.NodeReady)
	})
}
