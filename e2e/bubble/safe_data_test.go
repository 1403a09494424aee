package bubble

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/api/managed"
	"slipway/e2e/awsfake"
	"slipway/server"
)

func TestNewDataIsBackedUpWithinMinutes(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", "resources: {db: {type: postgres}}\n"+bare(1, volume)))
		succeeded(r, r.deploy("scratch", bare(1, volume+"    backups: 0\n")))
		wait(7 * time.Minute)
		dumps, err := r.Backups(r.ctx, "shop")
		if err != nil || len(dumps) != 1 || dumps[0].Status != api.BackupProved {
			t.Errorf("the database has %+v, %v", dumps, err)
		}
		for app, want := range map[api.AppName]int{"shop": 1, "scratch": 0} {
			all, err := r.VolumeRecords(r.ctx, app)
			r.must(all, err)
			if web := all[len(all)-1]; len(web.Backups) != want {
				t.Errorf("the volume of %s has %+v", app, web.Backups)
			}
		}
		r.types("slipway status", "Nothing is wrong")
	})
}

func TestAMissingBucketIsATroubleUntilAnAdminDecides(t *testing.T) {
	inBubbleWith(t, func(r *rack) { r.configure = func(c *server.Config) { c.Development = false } }, func(r *rack) {
		m := newMachine(r, "n1")
		m.startAgent()
		defer m.shutDown()
		r.awaitNodes(1)
		has := func(app api.AppName, want ...string) {
			t.Helper()
			all, err := r.Troubles(r.ctx, app)
			var keys []string
			for _, one := range all {
				keys = append(keys, one.Key)
			}
			if err != nil || !slices.Equal(keys, want) {
				t.Errorf("the status of %q has %q, want %q: %v", app, keys, want, err)
			}
		}
		succeeded(r, r.deploy("site", bare(1, "")))
		succeeded(r, r.deploy("scratch", bare(1, volume+"    backups: 0\n")))
		has("")
		succeeded(r, r.deploy("shop", bare(1, volume)))
		succeeded(r, r.deploy("blog", "resources: {db: {type: postgres}}\n"+bare(1, "")))
		has("", "bucket/none")
		has("shop", "bucket/shop/none")
		has("blog", "bucket/blog/none")
		has("site")
		r.types("slipway rack bucket remove --yes")
		r.stopServer()
		r.startServer()
		wait(time.Minute)
		has("")
		has("shop")
	})
}

// byNode returns the records of the app shop by the names of their nodes.
func (r *rack) byNode() map[string]api.VolumeStatus {
	all, err := r.VolumeRecords(r.ctx, "shop")
	r.must(all, err)
	found := map[string]api.VolumeStatus{}
	for _, v := range all {
		found[v.Current.NodeName] = v
	}
	return found
}

// TestPerNodeVolumesAreBackedUp: each backup goes back to its own node, or to the node that replaces it.
func TestPerNodeVolumesAreBackedUp(t *testing.T) {
	inBubble(t, []string{"n1", "n2", "n3"}, func(r *rack) {
		m := newMachine(r, "n4") // it joins later, but only machines that exist get the images of a build
		succeeded(r, r.deploy("shop", "services:\n  web:\n    image: app\n    agent: true\n"+volume))
		writeAll := func(text string) {
			for node, v := range r.byNode() {
				r.write(v, "a", text+" on "+node)
			}
		}
		writeAll("first")
		wait(7 * time.Minute)
		writeAll("second")
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: r.byNode()["n2"].ID}))
		r.reads(r.byNode()["n1"], "a", "second on n1")
		r.reads(r.byNode()["n2"], "a", "first on n2")

		writeAll("third")
		r.types("slipway backups create -a shop --name whole")
		writeAll("fourth")
		lost := r.byNode()["n2"]
		r.machines["n2"].powerOff()
		wait(10 * time.Minute)
		r.types("slipway status -a shop", "Nothing is wrong")
		r.types("slipway backups create -a shop", "volumes of web (n2)") // which it leaves out
		r.must(nil, r.RemoveNode(r.ctx, "n2"))
		r.types("slipway backups restore --all whole -a shop --yes")
		r.reads(r.byNode()["n1"], "a", "third on n1")
		r.reads(r.byNode()["n3"], "a", "third on n3")
		_, err := r.restoreVolume("shop", client.RestoreRequest{Volume: lost.ID})
		says(t, err, "add a node")

		m.startAgent()
		defer m.shutDown()
		r.await("the volume on the new node", time.Minute, func() bool { return r.byNode()["n4"].ID == lost.ID })
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: lost.ID, Backup: lost.Backups[0].ID}))
		r.reads(r.byNode()["n4"], "a", "third on n2")
	})
}

// TestARestoredRackDoesNotStartOnDataThatHasMoved follows the advice, and gets the service back with its newest data.
func TestARestoredRackDoesNotStartOnDataThatHasMoved(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.onFirstNode(bare(1, volume))
		old := r.volume()
		r.write(old, "a", "old")
		var saved bytes.Buffer
		file, dir := filepath.Join(r.dir, "backup"), filepath.Join(r.dir, "server")
		r.must(nil, r.server.Backup(r.ctx, &saved, "a long passphrase"))
		r.must(nil, os.WriteFile(file, saved.Bytes(), 0o600))
		r.types("slipway volumes move web --node n2 -a shop --yes")
		moved := r.volume()
		r.write(moved, "a", "new")
		r.types("slipway scale web=0 -a shop") // the simulated routers report a copy that a restored rack stops
		wait(time.Minute)

		r.stopServer()
		r.must(nil, os.RemoveAll(dir))
		r.must(server.Restore(r.ctx, server.Config{Dir: dir, GRPCAddr: grpcAddr, HTTPAddr: httpAddr,
			RaftAddr: "server.test:3", GossipAddr: "127.0.0.1:4"}, file, "a long passphrase"))
		r.startServer()
		wait(3 * time.Minute)
		if slices.Contains(r.machines["n1"].services(), "web") {
			t.Fatalf("the service runs on the old data:\n%s", r.picture())
		}
		mark := r.dataOf(old) + api.SuccessorSuffix
		r.types("slipway why web -a shop", "has newer data on node n2", "rm "+mark)
		r.must(nil, os.Rename(r.dataOf(old), r.dataOf(old)+".old"))
		r.must(nil, os.Rename(r.dataOf(moved), r.dataOf(old)))
		r.must(nil, os.Remove(mark))
		r.await("the service", 20*time.Minute, func() bool { return r.volume().Ready })
		r.reads(r.volume(), "a", "new")
	})
}

func TestARemovedFileSystemStaysForTwoDays(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		at := account
		at.Subnets = []string{"subnet-00000001", "subnet-00000002"}
		r.must(r.SetAWS(r.ctx, at, awsfake.SecretKey))
		with := atAWS("files: {type: efs}")
		remove := func() {
			succeeded(r, r.deployAnyway("shop", manifest(1, "")))
			r.must(nil, r.DeleteResource(r.ctx, "shop", "files"))
		}
		succeeded(r, r.deploy("shop", with))
		url := r.variable("shop", "FILES_URL")
		remove()
		wait(20 * time.Minute)
		succeeded(r, r.deployAnyway("shop", with))
		if now := r.variable("shop", "FILES_URL"); now != url || !strings.HasPrefix(url, "nfs://") {
			t.Fatalf("the app had %s, and gets %s", url, now)
		}
		remove()
		c, err := r.AWS(r.ctx)
		if err != nil || time.Until(c.Resources[0].Until) < managed.KeptFiles-time.Minute {
			t.Errorf("AWS holds %+v: %v", c, err)
		}
		r.must(nil, r.DeleteWithoutSnapshot(r.ctx, "shop", "files"))
		r.await("its end", 20*time.Minute, func() bool { return len(r.cloud.Names()) == 0 })
	})
}
