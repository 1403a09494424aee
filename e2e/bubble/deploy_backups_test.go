package bubble

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// migrating returns the manifest of a version of a program that migrates its volume when it starts. If it is broken,
// it ends after that.
func migrating(version int, broken bool, extra string) string {
	command := fmt.Sprint("migrate, '", version, "'")
	if broken {
		command += ", exit, '1'"
	}
	text := manifest(1, volume+"    command: ["+command+"]\n"+extra)
	return strings.Replace(text, "image: app\n", fmt.Sprintf("image: app:%d\n", version), 1)
}

// begin starts to deploy a manifest as the app shop, after something has happened between its build and its promotion.
func (r *rack) begin(manifest string, between func()) api.DeploymentID {
	r.t.Helper()
	release := r.build("shop", manifest, api.BuildOptions{})
	between()
	d, err := r.Promote(r.ctx, "shop", string(release))
	r.must(nil, err)
	return d.ID
}

// backupBefore returns the newest backup of the volume that a deployment has asked for.
func (r *rack) backupBefore(id api.DeploymentID) api.VolumeBackup {
	r.t.Helper()
	all := r.volume().Backups
	at := slices.IndexFunc(all, func(b api.VolumeBackup) bool { return b.Deployment == id })
	if at < 0 {
		r.t.Fatalf("deployment %s has none of the backups %+v", id, all)
	}
	return all[at]
}

// TestAdviceAboutDataThatAFailedReleaseHasMigrated: the old release does not start on them. The deployment and the
// trouble name the backup from before, also after more deployments and backups than are kept.
func TestAdviceAboutDataThatAFailedReleaseHasMigrated(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const keep = "    backups: 1\n"
		succeeded(r, r.deploy("shop", migrating(1, false, keep)))
		r.write(r.volume(), "a", "precious")
		d := r.deploy("shop", migrating(2, true, keep))
		restore := fmt.Sprintf("slipway backups restore web %s -a shop", r.backupBefore(d.ID).ID)
		if took := d.Ended.Sub(d.Created); d.Status != api.DeployFailed || !d.Stranded || took > time.Minute {
			t.Fatalf("after %s: %+v", took, d)
		}
		for version := 3; version < 5; version++ {
			r.backUpVolume(r.volume())
			_, err := r.tries("slipway releases promote -a shop " +
				string(r.build("shop", migrating(version, true, keep), api.BuildOptions{})))
			if says(t, err, restore); strings.Contains(err.Error(), "active again") {
				t.Errorf("the app is down, but: %v", err)
			}
		}
		r.types("slipway volumes backups -a shop", "before deployment "+string(d.ID))
		next := r.trouble("service/shop/web", "down").Next
		if next[len(next)-1] != restore {
			t.Fatalf("the commands are %q, want %s", next, restore)
		}
		r.types(restore + " --yes")
		r.readyOn(2)
		r.reads(r.volume(), "a", "precious", "schema", "1")
		r.troublesUntil("end of the trouble of web", func(list []api.Trouble) bool {
			return !slices.ContainsFunc(list, func(t api.Trouble) bool { return t.Kind == api.TroubleService })
		})
	})
}

// TestOnlyAnotherImageNeedsABackup, or another command. A release that fails without harm gets no advice to restore.
func TestOnlyAnotherImageNeedsABackup(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		first := r.deploy("shop", migrating(1, false, ""))
		succeeded(r, first)
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		succeeded(r, r.deploy("shop", migrating(1, false, "    drain: 5\n")))
		other := func(image, extra string) string {
			return strings.Replace(migrating(1, false, extra), "app:1", image, 1)
		}
		succeeded(r, r.deploy("shop", other("fork", "    backups: 0\n")))
		r.types("slipway releases rollback -a shop " + string(first.Release))
		succeeded(r, r.deploy("shop", strings.Replace(other("viewer", ""), "data:/data", "data:/data:ro", 1)))
		if all := r.volume().Backups; len(all) > 0 {
			t.Fatalf("backups %+v", all)
		}
		succeeded(r, r.deploy("shop", migrating(1, false, "")))
		d := r.deploy("shop", strings.Replace(migrating(1, false, ""), "migrate, '1'", "exit, '1'", 1))
		if b := r.backupBefore(d.ID); b.Status != api.BackupProved || d.Status != api.DeployFailed || d.Stranded {
			t.Errorf("backup %+v of %+v", b, d)
		}
	})
}

// TestDeploymentsPushOutNoNightlyBackup: they count apart.
func TestDeploymentsPushOutNoNightlyBackup(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const keep = "    backups: 2\n"
		succeeded(r, r.deploy("shop", migrating(1, false, keep)))
		r.nightFor(25 * time.Hour)
		r.await("the backup of the night", 10*time.Minute, func() bool { v := r.volume(); return v.NewestBackup() != nil })
		nightly := r.volume().Backups[0].ID
		for version := 2; version < 6; version++ {
			succeeded(r, r.deploy("shop", migrating(version, false, keep)))
		}
		if all := r.volume().Backups; len(all) != 3 || all[2].ID != nightly {
			t.Errorf("the nightly one is %s; the backups are %+v", nightly, all)
		}
	})
}

// TestADeploymentWithoutItsBackupStartsNothing: the old copy goes on, and both advised ways lead on.
func TestADeploymentWithoutItsBackupStartsNothing(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", migrating(1, false, "")))
		// A file has the place of the directory for the backups.
		vault := r.dir + "/server/vault/volumes"
		r.must(nil, os.WriteFile(vault, nil, 0o600))
		before := r.processes("shop")[0].ID
		d := r.deploy("shop", migrating(2, false, ""))
		if d.Status != api.DeployFailed || d.Stranded || !strings.Contains(d.Cause, "could not be backed up") ||
			!strings.Contains(d.Cause, "`backups: 0`") || r.processes("shop")[0].ID != before {
			t.Fatalf("%+v\n%s", d, r.picture())
		}
		r.reads(r.volume(), "schema", "1")
		succeeded(r, r.deploy("shop", migrating(2, false, "    backups: 0\n")))
		r.must(nil, os.Remove(vault))
		succeeded(r, r.deploy("shop", migrating(3, false, "")))
	})
}

// TestWhileADeploymentWaitsForItsBackup: it says so, and the data stay as they are until there is one, whatever happens.
func TestWhileADeploymentWaitsForItsBackup(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(r *rack)
		ends    api.DeploymentStatus
		says    string
	}{
		"another leader": {func(r *rack) { r.stopServer(); r.startServer(); r.machines["n1"].startAgent() },
			api.DeploySucceeded, ""},
		"the node is away for a while": {func(r *rack) { time.Sleep(3 * time.Minute); r.machines["n1"].startAgent() }, // virtual time
			api.DeploySucceeded, ""},
		"the node stays away": {func(r *rack) { time.Sleep(11 * time.Minute); r.machines["n1"].startAgent() }, // virtual time
			api.DeployFailed, "could not be backed up: the data of web is on node n1, which is down"},
		"cancel": {func(r *rack) { r.must(r.CancelDeployment(r.ctx, "shop")); r.machines["n1"].startAgent() },
			api.DeployCancelled, ""},
		"drain": {func(r *rack) {
			r.must(r.UpdateNode(r.ctx, "n1", client.NodeChange{Draining: new(true)}))
			r.machines["n1"].startAgent()
			r.readyOn(2)
		}, api.DeploySucceeded, ""},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, []string{"n1", "n2"}, func(r *rack) {
				r.onFirstNode(migrating(1, false, ""))
				id := r.begin(migrating(2, false, ""), r.machines["n1"].stop)
				time.Sleep(time.Second) // virtual
				r.types("slipway why -a shop "+string(id), "is waiting: its volumes are backed up before the new release gets them")
				c.happens(r)
				r.await("end of the deployment", 20*time.Minute, func() bool {
					d, err := r.Deployment(r.ctx, "shop", string(id))
					return err == nil && d.Status.Ended()
				})
				if d := r.end("shop", id); d.Status != c.ends || !strings.Contains(d.Cause, c.says) || d.Stranded {
					t.Fatalf("%+v\n%s", d, r.picture())
				}
				if c.ends != api.DeploySucceeded {
					r.reads(r.volume(), "schema", "1")
				} else if b, p := r.backupBefore(id), r.processes("shop")[0]; b.Status != api.BackupProved || p.Created.Before(b.Ended) {
					t.Errorf("backup %+v, before the copy %+v", b, p)
				}
			})
		})
	}
}
