package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestRecoveries does one damage after another to a rack, and types what docs/rack/recover.md advises. After each, the app
// has its file, and the rack takes changes.
func TestRecoveries(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := &rack{rig.Start(t, rig.Config{Servers: 3, Nodes: 1, Spares: 1})}
	r.notes()
	for i, c := range []struct {
		name string
		do   func(*rack)
	}{
		{"all tokens are lost", (*rack).lostTokens},
		{"keyring of a server is lost", (*rack).lostKeyring},
		{"disk of a server is lost", (*rack).lostServer},
		{"two servers are lost", (*rack).oneSurvivor},
		{"machines are left behind by a new authority", (*rack).leftBehind},
		{"a node is removed", (*rack).removedNode},
		{"all servers are lost", (*rack).restored},
	} {
		ok := t.Run(c.name, func(t *testing.T) {
			part := &rack{r.On(t)}
			c.do(part)
			part.hasNote()
			part.Must("apps", "create", fmt.Sprint("after", i))
		})
		if !ok {
			return
		}
	}
}

// slipwayd types a command of slipwayd on a machine, and returns its standard output.
func (r *rack) slipwayd(on *rig.Part, args ...string) string {
	r.T.Helper()
	out, err := on.Command(r.T.Context(), filepath.Join(on.Bin(), "slipwayd"), args...).Output()
	if exit, ok := err.(*exec.ExitError); ok {
		r.T.Fatalf("slipwayd %s: %v\n%s", args, err, exit.Stderr)
	}
	r.must(err)
	return string(out)
}

// serverID returns the ID of the server on a machine.
func (r *rack) serverID(p *rig.Part) (id string) {
	r.T.Helper()
	r.Await("record of "+p.Name(), time.Minute, func() (string, bool) {
		servers, err := r.Client.Servers(r.T.Context())
		for _, s := range servers {
			if s.Name == p.Name() {
				id = s.ID
			}
		}
		return fmt.Sprint(servers, err), id != ""
	})
	return id
}

// rejoin empties the data directory of a server, and joins it again.
func (r *rack) rejoin(p *rig.Part) {
	r.T.Helper()
	r.must(p.PowerOff())
	r.must(p.Replace())
	r.must(p.PowerOn())
}

func (r *rack) lostTokens() {
	r.must(os.Remove(filepath.Join(r.Dir, "cli.json")))
	if out, code := r.Slipway("apps"); code == 0 {
		r.T.Fatalf("without a token: %s", out)
	}
	s := r.Servers()[1]
	trust := filepath.Join(s.Data, "machine/trust.pem")
	r.In(r.slipwayd(s, "admin-token", "--dir", s.Data)).Must("login", s.Addr(), "--ca", trust)
	doc, err := r.CLI(r.T.Context(), "tokens", "create", "ann2", "--role", "admin", "--json").Output()
	r.must(err)
	var created struct{ Secret string }
	r.must(json.Unmarshal(doc, &created))
	r.In(created.Secret).Must("login", s.Addr(), "--ca", trust)
}

func (r *rack) lostKeyring() {
	s, other := r.Servers()[1], r.Servers()[2]
	s.Stop()
	r.must(os.Remove(filepath.Join(s.Data, "keyring.json")))
	logged := len(s.Output())
	r.must(s.Start())
	r.logs(s, logged, "copy it from another server")
	s.Stop()
	r.must(exec.Command("cp", "-p", filepath.Join(other.Data, "keyring.json"), s.Data).Run())
	r.must(s.Start())
	r.Settle()
}

func (r *rack) lostServer() {
	s := r.leader()
	id := r.serverID(s)
	r.must(s.PowerOff())
	r.Must("rack", "servers", "remove", id)
	r.rejoin(s)
	r.Settle()
}

func (r *rack) oneSurvivor() {
	survivor, lost := r.Servers()[2], r.Servers()[:2]
	before := r.only("notes", "")
	for _, s := range lost {
		r.must(s.PowerOff())
	}
	survivor.Stop()
	r.slipwayd(survivor, "recover", "--survivor", "--dir", survivor.Data, "--advertise", survivor.Host.Addr().String())
	r.must(survivor.Start())
	r.says("rack servers", survivor.Name())
	r.hasNote()
	for _, s := range lost {
		r.rejoin(s)
		r.serverID(s)
	}
	r.Settle()
	if now := r.only("notes", ""); now != before {
		r.T.Errorf("process %s was replaced by %s", before, now)
	}
}

func (r *rack) leftBehind() {
	node, server, before := r.Nodes()[0], r.Servers()[1], r.theNode()
	id := r.serverID(server)
	r.must(node.PowerOff())
	r.must(server.PowerOff())
	r.says("nodes", "unreachable")
	r.Must("rack", "ca", "rotate")
	r.Await("forced replacement", time.Minute, func() (string, bool) { // refused while others are on their way, too
		if out := r.Must("rack", "ca"); strings.Contains(out, r.Servers()[0].Name()) || strings.Contains(out, r.Servers()[2].Name()) {
			return out, false
		}
		out, code := r.Slipway("rack", "ca", "rotate", "--force", "--wait")
		return out, code == 0
	})
	logged := len(node.Output())
	r.must(node.PowerOn())
	r.logs(node, logged, "and let it join again")
	r.joinAgain(node)
	r.Must("rack", "servers", "remove", id)
	r.newJoinToken("server")
	r.rejoin(server)
	r.must(r.Trust(filepath.Join(r.Servers()[0].Data, "machine/trust.pem")))
	r.Settle()
	if now := r.theNode(); now.ID != before.ID {
		r.T.Errorf("node %s has become %s", before.ID, now.ID)
	}
}

func (r *rack) removedNode() {
	spare := r.Spares()[0]
	r.must(spare.PowerOn())
	ready := func() (id api.NodeID) {
		r.Await("second node", time.Minute, func() (string, bool) {
			n, err := r.Node(r.T.Context(), spare.Name())
			id = n.Node.ID
			return fmt.Sprint(n, err), err == nil && n.Node.Status == api.NodeReady
		})
		return id
	}
	remove := func() {
		r.Must("nodes", "drain", spare.Name(), "--yes")
		spare.Stop()
		r.Must("nodes", "remove", spare.Name())
	}
	before := ready()
	remove()
	logged := len(spare.Output())
	r.must(spare.Start())
	r.logs(spare, logged, "was removed from the rack")
	r.must(spare.PowerOff())
	r.must(os.RemoveAll(spare.Data))
	r.must(spare.PowerOn())
	if ready() == before {
		r.T.Errorf("the removed node %s is back", before)
	}
	remove()
	r.must(spare.PowerOff())
}

// restored restores the rack on a machine with a new address, to which the node must be sent.
func (r *rack) restored() {
	backup, key := filepath.Join(r.Dir, "rack.backup"), filepath.Join(r.Dir, "backup.key")
	r.must(os.WriteFile(key, []byte("correct horse battery staple\n"), 0o600))
	r.Must("rack", "backup", backup, "--passphrase-file", key)
	before := r.only("notes", "")
	for _, s := range r.Servers() {
		r.must(s.PowerOff())
	}
	fresh, dir := r.Spares()[0], filepath.Join(r.Dir, "restored")
	r.must(fresh.Host.PowerOn())
	addr := fresh.Host.Addr().String()
	r.slipwayd(fresh, "restore", backup, "--passphrase-file", key, "--dir", dir, "--advertise", addr)
	server := fresh.Command(context.Background(), filepath.Join(fresh.Bin(), "slipwayd"), "server", "--dir", dir, "--advertise", addr,
		"--domain", rig.Domain)
	r.must(server.Start())
	r.T.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	access, err := r.Access(0)
	r.must(err)
	r.Await("login", time.Minute, func() (string, bool) {
		out, code := r.In(access.Token).Slipway("login", addr+":7420", "--ca", filepath.Join(dir, "machine/trust.pem"))
		return out, code == 0
	})
	node := r.Nodes()[0]
	node.Stop()
	node.AddFlags("--join", addr+":7420")
	r.must(node.Start())
	r.hasNote()
	r.says("ps -a notes", string(before))
	r.says("rack servers", fresh.Name())
}

// TestBackToAnOlderFormat: after an upgrade is finished, the backup from before is restored with the old version, at
// the address of the old server.
func TestBackToAnOlderFormat(t *testing.T) {
	need.Long(t)
	t.Parallel()
	present, released := programs.Need(t), programs.LastRelease().Programs(t)
	r := start(t, released, 1, 1)
	r.notes()
	server, node, before := r.Servers()[0], r.Nodes()[0], r.only("notes", "")
	backup, key := filepath.Join(r.Dir, "rack.backup"), filepath.Join(r.Dir, "backup.key")
	r.must(os.WriteFile(key, []byte("correct horse battery staple\n"), 0o600))
	r.Must("rack", "backup", backup, "--passphrase-file", key)
	install := func(p *rig.Part, bin string) {
		p.Stop()
		p.Use(bin)
		r.must(p.Start())
	}
	install(server, present)
	install(node, present)
	r.Tools = present
	r.Await("end of the upgrade", time.Minute, func() (string, bool) {
		out, code := r.Slipway("rack", "upgrade", "--finish")
		return out, code == 0
	})
	r.says("nodes info node1", "% used")

	install(node, released)
	logged := len(server.Output())
	install(server, released)
	r.logs(server, logged, "go back for good with a backup")
	server.Stop()
	r.must(os.RemoveAll(server.Data))
	r.slipwayd(server, "restore", backup, "--passphrase-file", key, "--dir", server.Data, "--advertise", server.Host.Addr().String())
	r.must(server.Start())
	r.Tools = released
	r.hasNote()
	r.says("ps -a notes", string(before))
}
