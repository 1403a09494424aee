package bubble

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
)

// services returns a manifest with shared volumes, and services written as "name: keys".
func services(volumes string, lines ...string) string {
	text := "volumes: {" + volumes + "}\nservices:\n"
	for _, line := range lines {
		name, keys, _ := strings.Cut(line, ":")
		text += "  " + name + ": {image: app, " + keys + "}\n"
	}
	return text
}

// chain has web and cron, which share nothing but a volume with worker each. All three have a cache of their own.
var chain = services("data: {}, spool: {}",
	`web: port: 80, volumes: ["data:/data", "cache:/cache"]`,
	`worker: volumes: ["data:/in:ro", "spool:/data", "cache:/cache"], scale: 2, deployment: {overlap: true}`,
	`cron: volumes: ["spool:/spool", "cache:/cache"], hooks: {before-promote: [exit, "0"]}`)

// together fails unless the processes of an app are as many as said, and all on the node of its only record.
func (r *rack) together(app api.AppName, count int) api.VolumeStatus {
	r.t.Helper()
	all, err := r.VolumeRecords(r.ctx, app)
	list := r.processes(app)
	if err != nil || len(all) != 1 || len(list) != count ||
		slices.ContainsFunc(list, func(p api.ProcessInfo) bool { return p.Node != all[0].Current.NodeName || !p.Ready }) {
		r.t.Fatalf("volumes %+v, %v; processes:\n%s", all, err, r.picture())
	}
	return all[0]
}

// inHome returns the path of a file in the generation in use.
func (r *rack) inHome(v api.VolumeStatus, name string) string {
	return filepath.Join(filepath.Dir(r.dataOf(v)), name)
}

func (r *rack) put(v api.VolumeStatus, name, text string) {
	r.t.Helper()
	r.must(nil, os.WriteFile(r.inHome(v, name), []byte(text), 0o600))
}

func (r *rack) has(v api.VolumeStatus, name, want string) {
	r.t.Helper()
	if got, err := os.ReadFile(r.inHome(v, name)); string(got) != want {
		r.t.Errorf("%s of generation %d has %q, %v; want %q", name, v.Current.Number, got, err, want)
	}
}

// replaced fails if one of some processes still runs.
func (r *rack) replaced(before []api.ProcessInfo) {
	r.t.Helper()
	for _, p := range r.processes("shop") {
		if slices.ContainsFunc(before, func(old api.ProcessInfo) bool { return old.ID == p.ID }) {
			r.t.Errorf("%s of %s went on", p.ID, p.Service)
		}
	}
}

// whyNoRelease returns why a manifest gives no release.
func (r *rack) whyNoRelease(manifest string) string {
	r.t.Helper()
	b, err := r.CreateBuild(r.ctx, "shop", client.Build{Manifest: manifest, ManifestFile: "convox.yml"})
	if err != nil {
		return err.Error()
	}
	r.await("end of the build", time.Minute, func() bool {
		b, err = r.Build(r.ctx, "shop", string(b.ID))
		return err != nil || b.Status.Ended()
	})
	return b.Failure
}

func TestSharedVolumesAreRestoredAndMovedTogether(t *testing.T) {
	inBubble(t, []string{"n1", "n2", "n3"}, func(r *rack) {
		succeeded(r, r.deploy("shop", chain))
		v := r.together("shop", 4)
		if got := strings.Join(v.Current.Used, " "); got != "cache cache+cron cache+worker data spool" || len(v.Services) != 3 {
			t.Fatalf("volumes %s of %v", got, v.Services)
		}
		r.put(v, "data/a", "first")
		r.put(v, "spool/a", "first")
		b := r.backUpVolume(v)
		r.put(v, "data/a", "second")
		r.put(v, "spool/a", "second")

		_, err := r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: b.ID, Path: "/data/a"})
		says(t, err, "data:/a or spool:/a")
		before := r.processes("shop")
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: b.ID, Path: "/in/a"}))
		r.replaced(before)
		r.has(v, "data/a", "first")
		r.has(v, "spool/a", "second")

		before = r.processes("shop")
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: b.ID}))
		r.replaced(before)
		v = r.together("shop", 4)
		r.has(v, "spool/a", "first")

		risks, err := r.Risks(r.ctx)
		i := slices.IndexFunc(risks, func(x api.Risk) bool { return len(x.Data) > 0 })
		if err != nil || i < 0 || len(risks[i].Down) != 3 ||
			slices.ContainsFunc(risks[i].Down, func(o api.Outage) bool { return o.Heals }) {
			t.Errorf("risks %+v, %v", risks, err)
		}

		old := v.Current.NodeName
		r.put(v, "cache+cron/a", "late")
		r.must(r.UpdateNode(r.ctx, old, client.NodeChange{Draining: new(true)}))
		r.readyOn(3)
		if v = r.together("shop", 4); v.Current.NodeName == old || v.Move.Resumed.IsZero() {
			t.Errorf("after the drain of %s: %+v", old, v.Move)
		}
		r.has(v, "cache+cron/a", "late")

		r.machines[v.Current.NodeName].powerOff()
		time.Sleep(time.Minute) // virtual
		if p := r.processes("shop"); slices.ContainsFunc(p, reachable) {
			t.Fatalf("they run without their volumes: %+v", p)
		}
		r.must(r.UpdateNode(r.ctx, old, client.NodeChange{Draining: new(false), Cordoned: new(false)}))
		r.must(r.GiveUpVolume(r.ctx, "shop", v.ID))
		r.readyOn(4)
		r.together("shop", 4)
	})
}

// TestASharedVolumeOutlivesItsServices: it is declared later, gains a service, loses its first one by a rename, and
// comes back with its app.
func TestASharedVolumeOutlivesItsServices(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		const data = ` volumes: ["data:/data"]`
		succeeded(r, r.deploy("shop", services("", "web:"+data)))
		r.put(r.volume(), "data/a", "precious")
		succeeded(r, r.deploy("shop", services("data: {}", "first:"+data, "web:"+data)))
		r.has(r.together("shop", 2), "data/a", "precious")

		succeeded(r, r.deploy("shop", services("data: {}", "first:"+data, "renamed:"+data)))
		r.startedAfter("shop", "renamed", r.newest("shop", "web").Ended)
		succeeded(r, r.deploy("shop", services("data: {}", "last:"+data)))
		r.nightFor(25 * time.Hour)
		r.await("the backup of the night", 10*time.Minute, func() bool {
			v := r.volume()
			return v.NewestBackup().Deployment == "" // the deployments have made some too
		})
		r.readyOn(1)
		r.has(r.together("shop", 1), "data/a", "precious")

		succeeded(r, r.deploy("other", services("data: {}", "own:"+data)))
		r.must(r.restoreVolume("other", client.RestoreRequest{From: "shop", Volume: r.volume().ID}))
		r.has(r.together("other", 1), "data/a", "precious")

		r.remove("shop")
		r.must(r.UndeleteApp(r.ctx, "shop"))
		succeeded(r, r.end("shop", ""))
		r.has(r.together("shop", 1), "data/a", "precious")
		if why := r.whyNoRelease(services("data: {}", "last:"+data, `web: stateful: true, volumes: ["x:/x"]`)); !strings.Contains(why, "another name") {
			t.Errorf("a stateful service with the name of the home: %q", why)
		}
	})
}

// TestTwoVolumesWithDataAreNotMerged follows the advice.
func TestTwoVolumesWithDataAreNotMerged(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		const data = ` volumes: ["data:/data"]`
		succeeded(r, r.deploy("shop", services("", "web:"+data, "worker:"+data)))
		all, err := r.VolumeRecords(r.ctx, "shop")
		if err != nil || len(all) != 2 {
			t.Fatalf("without a declaration: %+v, %v", all, err)
		}
		r.put(all[0], "data/a", "of web")
		r.put(all[1], "data/a", "of worker")
		shared := services("data: {}", "web:"+data, "worker:"+data)
		if why := r.whyNoRelease(shared); !strings.Contains(why, "web and worker each have their own") {
			t.Errorf("both have data: %q", why)
		}
		succeeded(r, r.deployAnyway("shop", services("data: {}", "web:", "worker:"+data)))
		succeeded(r, r.deploy("shop", shared))
		if v := r.record("shop", all[1].ID); len(v.Services) != 2 || !v.Ready {
			t.Errorf("after the advice: %+v", v)
		}
		r.has(all[0], "data/a", "of web")
		r.has(all[1], "data/a", "of worker")
	})
}

func TestASharedVolumeIsNotTakenFromAService(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const data = ` volumes: ["data:/data"]`
		succeeded(r, r.deploy("shop", services("data: {}", "web:"+data, "worker:"+data)))
		why := r.whyNoRelease(services("", "web:"+data, "worker:"+data))
		if !strings.Contains(why, "would start without the data of volume data") {
			t.Errorf("without the declaration: %q", why)
		}
	})
}

// TestTheFirstSharerLeavesRoomForTheOthers: each service fits on both nodes, and only one has room for the two.
func TestTheFirstSharerLeavesRoomForTheOthers(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("other", services("", "big: scale: {memory: 4000}")))
		const keys = ` volumes: ["data:/data"], scale: {memory: 3000}`
		succeeded(r, r.deploy("shop", services("data: {}", "a:"+keys, "b:"+keys+", dependsOn: [a]")))
		r.together("shop", 2)
		d := r.deploy("large", services("data: {}", "a:"+keys, "b:"+keys))
		if list := r.processes("large"); !strings.Contains(d.Cause, "for all services that share its volumes") || len(list) > 0 {
			t.Errorf("without room for both: %s; %+v", d.Cause, list)
		}
	})
}

// TestARestoreLeavesAServiceThatDroppedTheVolume, although the volume is still kept under its name.
func TestARestoreLeavesAServiceThatDroppedTheVolume(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const data = ` volumes: ["data:/data"]`
		succeeded(r, r.deploy("shop", services("data: {}", "web:"+data, "worker:"+data)))
		succeeded(r, r.deployAnyway("shop", services("data: {}", "web:", "worker:"+data)))
		v := r.volume()
		r.put(v, "data/a", "first")
		b := r.backUpVolume(v)
		r.put(v, "data/a", "second")
		web, worker := r.newest("shop", "web"), r.newest("shop", "worker")
		r.must(r.restoreVolume("shop", client.RestoreRequest{Volume: v.ID, Backup: b.ID}))
		r.has(r.volume(), "data/a", "first")
		r.replaced([]api.ProcessInfo{worker})
		if !slices.ContainsFunc(r.processes("shop"), func(p api.ProcessInfo) bool { return p.ID == web.ID && p.Ready }) {
			t.Errorf("%s of web was stopped:\n%s", web.ID, r.picture())
		}
	})
}
