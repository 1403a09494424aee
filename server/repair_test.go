package server

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"slipway/api"
	"slipway/api/machine"
	"slipway/e2e/await"
	"slipway/e2e/spoil"
	"slipway/raftstore/state"
	"slipway/server/term"
)

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startAlone starts the only server of a rack, and gives it time to lead.
func startAlone(t *testing.T, mem *network, cfg Config) *member {
	t.Helper()
	cfg.Bootstrap = true
	mem.attach(&cfg)
	only := start(t, cfg)
	<-only.Ready()
	time.Sleep(5 * time.Second) // virtual
	synctest.Wait()
	return only
}

func (m *member) propose(t *testing.T, c state.Command) {
	t.Helper()
	_, err := term.Propose(t.Context(), m.store, m.entry(c))
	succeeds(t, err)
}

func (m *member) eventCount(kind string) (n int) {
	for _, e := range m.store.View().Events() {
		if e.Type == kind {
			n++
		}
	}
	return n
}

// killedServer returns the data directory that a kill leaves. The app "old" is from before its last start, and "new"
// is only in the journal.
func killedServer(t *testing.T, mem *network) Config {
	cfg, left := serverConfig(t, 1), t.TempDir()
	for _, app := range []api.AppName{"old", "new"} {
		only := startAlone(t, mem, cfg)
		_, err := admin(t, only, []*member{only}).CreateApp(t.Context(), app)
		succeeds(t, err)
		synctest.Wait()
		if app == "new" {
			succeeds(t, os.CopyFS(left, os.DirFS(cfg.Dir)))
		}
		only.end()
	}
	cfg.Dir = left
	mem.attach(&cfg)
	return cfg
}

// TestDamageToAServersFiles: the server repairs a file and says so, or it names a command that works.
func TestDamageToAServersFiles(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		killed := killedServer(t, mem)
		for file, needsCommand := range map[string]bool{
			"raft/raft.db": true, "raft/raft.db.0": true, "raft/raft.db.values": true, "raft/raft.db.receipt": false,
			"raft/epoch": false, "raft/snapshots/*/state.bin": false, "raft/snapshots/*/meta.json": false,
			"machine/machine.pem": false, "machine/trust.pem": false,
		} {
			for _, way := range spoil.Ways {
				cfg := killed
				cfg.Dir = t.TempDir()
				succeeds(t, os.CopyFS(cfg.Dir, os.DirFS(killed.Dir)))
				succeeds(t, os.Chmod(filepath.Join(cfg.Dir, "keyring.json"), 0o600))
				paths, _ := filepath.Glob(filepath.Join(cfg.Dir, file))
				way.File(t, paths[0])
				if needsCommand {
					refusesUntilRecovered(t, cfg, fmt.Sprint(file, " ", way))
				}
				only := startAlone(t, mem, cfg)
				_, hasOld := only.store.View().App("old")
				_, hasNew := only.store.View().App("new")
				events := only.eventCount("server.repaired")
				if !hasOld || !hasNew && file != "raft/raft.db.0" || !needsCommand && events != 1 || !only.store.IsLeader() {
					t.Errorf("%s %s: old app %t, new app %t, %d events", file, way, hasOld, hasNew, events)
				}
				only.end()
			}
		}
		if n := startAlone(t, mem, killed).eventCount("server.repaired"); n != 0 {
			t.Errorf("a kill alone led to %d repairs", n)
		}
	})
}

// TestARepairIsRecordedOnce: a term can end after its proposal was applied, and before it got the answer.
func TestARepairIsRecordedOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		only := startAlone(t, mem, serverConfig(t, 1))
		for i, message := range []string{"first", "second"} {
			only.repairs.Add("%s", message)
			only.repairsRecorded = 0
			succeeds(t, only.recordRepairs(t.Context()))
			if events := only.eventCount("server.repaired"); events != i+1 {
				t.Errorf("%d repairs have %d events", i+1, events)
			}
		}
	})
}

func refusesUntilRecovered(t *testing.T, cfg Config, damage string) {
	t.Helper()
	for range 2 {
		s, err := New(t.Context(), cfg)
		if err == nil {
			s.close()
		}
		if err == nil || !strings.Contains(err.Error(), "slipwayd recover --survivor --dir "+cfg.Dir) {
			t.Fatalf("the start with %s: %v", damage, err)
		}
	}
	done, err := Recover(cfg)
	succeeds(t, err)
	_, err = os.Stat(done.SetAside)
	succeeds(t, err)
}

func TestRecoverDoesNotMakeAnEmptyRack(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		cfg := killedServer(t, mem)
		snapshots, _ := filepath.Glob(filepath.Join(raftDir(cfg), "snapshots/*/state.bin"))
		for _, path := range append(snapshots, filepath.Join(raftDir(cfg), "raft.db")) {
			spoil.Garbage.File(t, path)
		}
		if _, err := Recover(cfg); err == nil || !strings.Contains(err.Error(), "restore a backup") {
			t.Errorf("it says: %v", err)
		}
	})
}

// TestOnlyANodeOfTheRackIsCertifiedAgain: the server on its machine replaces a certificate of any time, but not for
// another node that asks, and not after the node was removed.
func TestOnlyANodeOfTheRackIsCertifiedAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		only := startAlone(t, mem, serverConfig(t, 1))
		dir, otherDir := t.TempDir(), t.TempDir()
		attach := func(dir, name, token string) *machine.Identity {
			node := startNode(t, dir, name, token, []*member{only})
			defer node.stop()
			await.For(t, "session", time.Minute, func() (string, bool) { return node.said(), node.attached.Load() > 0 })
			return node.id
		}
		id := attach(dir, "n1", only.file(t, JoinAgentTokenFile))
		local := machine.LocalServer{Dir: IdentityDir(only.cfg.Dir), Dial: mem.Dial}
		for _, d := range []time.Duration{-200 * day, 400 * day} {
			misdate(t, only, id, d)
			succeeds(t, local.Reissue(t.Context(), dir, "n1", nil))
			if succeeds(t, id.Reload()); !id.Valid(time.Now()) {
				t.Errorf("the certificate is still off by %s", d)
			}
			attach(dir, "n1", "")
		}
		refused := func(by machine.LocalServer, node api.NodeID, says string) {
			t.Helper()
			err := by.Reissue(t.Context(), t.TempDir(), node, nil)
			if api.CodeOf(err) != api.CodeDenied || !strings.Contains(err.Error(), says) {
				t.Errorf("for %s: %v", node, err)
			}
		}
		attach(otherDir, "n2", only.file(t, JoinAgentTokenFile))
		succeeds(t, machine.Rack{Servers: []machine.Address{{Addr: only.cfg.GRPCAddr}}}.Keep(otherDir))
		refused(machine.LocalServer{Dir: otherDir, Dial: mem.Dial}, "n1", "may not ask")
		refused(local, "n3", "never belonged")
		only.propose(t, state.RemoveNode{Node: "n1"})
		refused(local, "n1", "was removed")
	})
}

func TestOnlyARackOfOneMachineFollowsItsAddress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, mem *network) {
		var host atomic.Pointer[string]
		host.Store(new("127.0.0.1"))
		cfg := serverConfig(t, 1)
		cfg.Locate = func(string) string { return *host.Load() }
		only := startAlone(t, mem, cfg)
		host.Store(new("127.0.0.2"))
		if err := <-only.ended; !errors.Is(err, ErrMoved) {
			t.Errorf("it ended with %v", err)
		}
		close(only.ended)
		only = startAlone(t, mem, cfg)
		members, err := only.store.Members()
		succeeds(t, err)
		stored := slices.Collect(only.store.View().Servers())[0]
		for _, addr := range []string{members[0].Addr, stored.Addr, stored.Registry, stored.Gossip} {
			if at, _, _ := net.SplitHostPort(addr); at != "127.0.0.2" || only.eventCount("server.repaired") != 1 {
				t.Errorf("%s, with %d events", addr, only.eventCount("server.repaired"))
			}
		}
		for i := range 2 {
			node := api.Node{ID: api.NodeID(fmt.Sprint("n", i)), Name: "node", Capacity: api.Amount{CPU: 1, Memory: 1},
				Attributes: map[string]string{api.AttributeLevel: api.CurrentLevel.String()}}
			only.propose(t, state.RegisterNode{Node: node})
		}
		only.end()
		if at := startAlone(t, mem, cfg).Server.cfg.GRPCAddr; at != cfg.GRPCAddr {
			t.Errorf("the server of two nodes has moved to %s", at)
		}
	})
}
