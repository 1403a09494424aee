package failover

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// backUpRack backs up the rack. What it returns loses the servers, lets the writers go on, and restores the backup with
// the files that the first server had last.
func (r *rack) backUpRack() (restore func(meanwhile func())) {
	dir := r.T.TempDir()
	backup, key := filepath.Join(dir, "rack.backup"), filepath.Join(dir, "backup.key")
	r.check(os.WriteFile(key, []byte("correct horse battery staple\n"), 0o600))
	r.Must("rack", "backup", backup, "--passphrase-file", key)
	return func(meanwhile func()) {
		server, saved := r.Servers()[0], filepath.Join(dir, "saved")
		for _, one := range r.Servers() {
			one.Kill()
		}
		meanwhile()
		r.check(os.Rename(server.Data, saved))
		ran := func(out []byte, err error) {
			if err != nil {
				r.T.Fatalf("%v:\n%s", err, out)
			}
		}
		ran(server.Command(r.T.Context(), filepath.Join(server.Bin(), "slipwayd"), "restore", backup, "--passphrase-file", key,
			"--dir", server.Data, "--advertise", server.Host.Addr().String()).CombinedOutput())
		ran(exec.Command("cp", "-a", saved+"/registry", saved+"/sources", saved+"/vault", server.Data).CombinedOutput())
		r.check(server.Start())
		for _, other := range r.Servers()[1:] {
			r.check(other.Replace())
			r.check(other.Start())
		}
	}
}

// goesOnWithTheNewest checks that nothing replaces the data of a generation, and that the advice puts them into use.
// The rack does not do that itself, because the node of one copy is away.
func (r *rack) goesOnWithTheNewest(generation int32, away *rig.Part) {
	r.T.Helper()
	advice := fmt.Sprintf("backups undo database --generation %d -a %s", generation, app)
	r.T.Log(r.says("status", "outdated record of which copy of database is the primary", "next: slipway "+advice))
	r.mentions(r.Must("resources", "info", "database", "-a", app), "not possible: ", advice)
	for _, harm := range []string{
		"resources restore database --latest", "resources restore database --no-backup", "resources failover database --force",
	} {
		out, code := r.Slipway(append(strings.Fields(harm), "--yes", "-a", app)...)
		if r.mentions(out, advice); code == 0 {
			r.T.Fatalf("slipway %s is not refused:\n%s", harm, out)
		}
	}
	r.T.Log(r.Must(append(strings.Fields(advice), "--yes")...))
	r.writes(r.others(away)...)
	r.check(away.PowerOn())
	r.isRepaired()
}

// isRepaired checks that the database has every row, all its copies, and an archive that goes on.
func (r *rack) isRepaired() {
	r.T.Helper()
	r.Launch()
	r.writes()
	r.intact()
	r.whole(3)
	r.calm()
	r.Must("resources", "backup", "database", "--base", "-a", app)
	r.restoreLatest()
}

// TestAFailoverThatTheServersHaveForgotten: the database goes on without servers, and then the rack is restored to a
// time before its last failover. The old primary has become a standby, and the new one still runs.
func TestAFailoverThatTheServersHaveForgotten(t *testing.T) {
	need.Long(t)
	r := start(t, 1, 3, "mem: 128, durable: true")
	s := r.scene(0)
	r.Must("resources", "backup", "database", "-a", app)
	restore := r.backUpRack()
	s.powerPrimary()
	newest := r.whole(3).Current
	third := r.others(s.primary, r.node(newest.NodeName))[0]
	restore(func() {
		r.check(s.primary.PowerOff())
		r.writes(s.standbys...)
		r.check(third.PowerOff())
	})
	r.check(s.primary.PowerOn())
	r.goesOnWithTheNewest(newest.Number, third)
}

// TestAnOldPrimaryDoesNotServeAForgetfulRack: it was away since the failover, so it takes its old role. The new one is
// away at first, and does not start as a standby. When it is back, the rack goes on with it.
func TestAnOldPrimaryDoesNotServeAForgetfulRack(t *testing.T) {
	need.Long(t)
	r := start(t, 1, 3, "mem: 128, durable: true")
	s := r.scene(0)
	r.Must("resources", "backup", "database", "-a", app)
	r.Must("resources", "backup", "database", "--base", "-a", app)
	restore := r.backUpRack()
	r.check(s.primary.PowerOff())
	s.takenOver()
	v, err := r.record()
	r.check(err)
	newest := r.node(v.Current.NodeName)
	restore(func() {
		r.writes(s.standbys...)
		r.check(newest.PowerOff())
	})
	r.check(s.primary.PowerOn())
	r.says("status", "no copy that answers is its newest primary")
	r.T.Log(r.says("status", "node "+newest.Name()+" is not responding, and may have newer data"))
	out, code := r.Slipway("resources", "restore", "database", "--latest", "--yes", "-a", app)
	if r.mentions(out, "may lack the last commits", "--at"); code == 0 {
		t.Fatalf("the latest moment was restored:\n%s", out)
	}
	r.check(newest.PowerOn())
	r.says("events --last 60", fmt.Sprintf("to %d, on node %s", v.Current.Number, newest.Name()))
	r.isRepaired()
}
