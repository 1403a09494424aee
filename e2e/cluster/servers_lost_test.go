package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// backUpRack writes a backup of the rack, and returns a function that restores it into a directory on a server.
func (r *rack) backUpRack() (restore func(on *rig.Part, dir string)) {
	r.T.Helper()
	backup, key := filepath.Join(r.Dir, "rack.backup"), filepath.Join(r.Dir, "backup.key")
	r.must(os.WriteFile(key, []byte("correct horse battery staple\n"), 0o600))
	r.Must("rack", "backup", backup, "--passphrase-file", key)
	return func(on *rig.Part, dir string) {
		r.T.Helper()
		r.slipwayd(on, "restore", backup, "--passphrase-file", key, "--dir", dir, "--advertise", on.Host.Addr().String())
	}
}

// cp copies files and directories into a directory.
func (r *rack) cp(paths ...string) {
	r.T.Helper()
	if out, err := exec.Command("cp", append([]string{"-a"}, paths...)...).CombinedOutput(); err != nil {
		r.T.Fatalf("%v\n%s", err, out)
	}
}

// TestAdviceForTheOnlyServer: it loses its keyring. Then it is lost with its node, so that no machine has the images:
// once with a copy of its directories registry and sources, and once without.
func TestAdviceForTheOnlyServer(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, "", 1, 1)
	server, node, saved := r.Servers()[0], r.Nodes()[0], t.TempDir()
	r.BaseImages("redis")
	r.Must("deploy", r.source("resources:\n  cache: {type: redis, options: {version: 7, cpu: 20, mem: 32}}\n"), "-a", "store")
	r.In("SET seen 4242\n").Must("resources", "console", "cache", "-a", "store")
	r.Must("resources", "backup", "cache", "-a", "store")
	r.deploy("shop", 1)
	r.Must("env", "set", "VERSION=secret", "--promote", "-a", "shop")
	restore, first := r.backUpRack(), r.theNode().ID
	r.cp(filepath.Join(server.Data, "registry"), filepath.Join(server.Data, "sources"), saved)

	r.keyringFrom(restore)
	r.says("env -a shop", "VERSION=secret")

	loseAll := func(beforeStart func()) {
		for _, p := range r.Parts() {
			r.must(p.PowerOff())
			r.must(os.RemoveAll(p.Data))
		}
		r.must(server.Host.PowerOn())
		restore(server, server.Data)
		beforeStart()
		r.must(server.Start())
		r.says("rack servers", server.Name())
		r.must(node.PowerOn())
		r.trouble("node/"+string(first), "away")
	}
	loseAll(func() { r.cp(filepath.Join(saved, "registry"), filepath.Join(saved, "sources"), server.Data) })
	r.follow("slipway backups restore cache -a store")
	r.mentions(r.In("GET seen\n").Must("resources", "console", "cache", "-a", "store"), "4242")
	r.complete("shop", 1)

	loseAll(func() {})
	r.says("status", "pull image of web")
	r.deploy("shop", 1)
	r.complete("shop", 1)
}

// keyringFrom deletes the keyring of the only server, and takes that of a restored backup.
func (r *rack) keyringFrom(restore func(on *rig.Part, dir string)) {
	r.T.Helper()
	s, empty := r.Servers()[0], r.T.TempDir()
	s.Stop()
	r.must(os.Remove(filepath.Join(s.Data, "keyring.json")))
	logged := len(s.Output())
	r.must(s.Start())
	r.logs(s, logged, "restore a backup to an empty directory and copy it from there")
	s.Stop()
	restore(s, empty)
	r.cp(filepath.Join(empty, "keyring.json"), s.Data)
	r.must(s.Start())
	r.Settle()
}

// newestEntry stops a server, and returns the term and the index at which its log ends.
func (r *rack) newestEntry(s *rig.Part) []int {
	r.T.Helper()
	s.Stop()
	var term, index int
	_, err := fmt.Sscanf(r.slipwayd(s, "recover", "--compare", "--dir", s.Data), "The log of this server ends with term %d, entry %d.", &term, &index)
	r.must(err)
	return []int{term, index}
}

// TestAdviceForTwoSurvivorsOfFive: one has missed the last changes. The other has them, and has been restarted since.
func TestAdviceForTwoSurvivorsOfFive(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := start(t, "", 5, 0)
	leader := r.leader()
	others := slices.DeleteFunc(slices.Clone(r.Servers()), func(p *rig.Part) bool { return p == leader })
	behind, lost := others[0], others[1:]
	r.must(r.Cut(slices.Index(r.Servers(), behind)))
	r.says("status", "server "+behind.Name()+" is not responding")
	r.Must("apps", "create", "late")
	for _, s := range append([]*rig.Part{leader}, lost...) {
		r.must(s.PowerOff())
	}
	r.must(r.HealAll())
	logged := len(leader.Output())
	r.must(leader.PowerOn())
	r.logs(leader, logged, "Election timeout reached") // without a leader, it applies nothing of its log

	survivor, other := leader, behind
	if a, b := r.newestEntry(survivor), r.newestEntry(other); slices.Compare(a, b) <= 0 {
		t.Fatalf("the server with all changes shows %v, the other %v", a, b)
	}
	r.slipwayd(survivor, "recover", "--survivor", "--dir", survivor.Data, "--advertise", survivor.Host.Addr().String())
	r.must(survivor.Start())
	r.says("apps", "late")
	r.rejoin(other)
	r.Await("two servers", time.Minute, func() (string, bool) {
		list, err := r.Client.Servers(t.Context())
		return fmt.Sprint(list, err), len(list) == 2 && list[0].Status == "alive" && list[1].Status == "alive"
	})
	r.Must("apps", "create", "after")
}
