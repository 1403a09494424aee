package bubble

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"slipway/api"
)

const volume = "    volumes:\n      - data:/data\n"

// keep writes a file into the volume of the app on a machine, and returns its path.
func (m *machine) keep(name string) string {
	m.rack.t.Helper()
	dirs, err := filepath.Glob(filepath.Join(m.dir, "volumes", "*", "web", "data"))
	if err != nil || len(dirs) != 1 {
		m.rack.t.Fatalf("volumes on %s: %q, %v", m.name, dirs, err)
	}
	file := filepath.Join(dirs[0], name)
	if err := os.WriteFile(file, []byte("precious"), 0o600); err != nil {
		m.rack.t.Fatal(err)
	}
	return file
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// remove deletes an app and waits until it is gone.
func (r *rack) remove(app api.AppName) {
	r.t.Helper()
	if err := r.DeleteApp(r.ctx, app); err != nil {
		r.t.Fatal(err)
	}
	r.await("end of the app", time.Minute, func() bool {
		_, err := r.App(r.ctx, app)
		return api.CodeOf(err) == api.CodeNotFound
	})
}

// TestADeletedAppComesBackWithItsVolumes: for a week, a deleted app can be restored on the node that has its volumes,
// with its environment and its domain. A new app of the same name gets none of this.
func TestADeletedAppComesBackWithItsVolumes(t *testing.T) {
	inBubble(t, []string{"n1", "n2", "n3"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, "    domain: www.example.com\n"+volume)))
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		home := r.processes("shop")[0].Node
		file := r.machines[home].keep("kept")
		volumes, err := r.Volumes(r.ctx, "shop")
		if err != nil || len(volumes) != 1 || volumes[0].Node != home || volumes[0].Name != "data" || volumes[0].Size == 0 {
			t.Fatalf("volumes %+v, %v", volumes, err)
		}
		r.remove("shop")
		deleted, err := r.DeletedApps(r.ctx)
		if err != nil || len(deleted) != 1 {
			t.Fatalf("deleted apps %+v, %v", deleted, err)
		}
		id := deleted[0].ID

		succeeded(r, r.deploy("shop", bare(3, "      overlap: true\n"+volume)))
		if again, err := r.Volumes(r.ctx, "shop"); err != nil || len(again) == 0 || !exists(file) {
			t.Errorf("volumes of the next app %+v, %v; the file is there: %v", again, err, exists(file))
		}
		if _, err := r.UndeleteApp(r.ctx, id); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("an app comes back in the place of another one: %v", err)
		}
		r.remove("shop")
		if _, err := r.UndeleteApp(r.ctx, "shop"); api.CodeOf(err) != api.CodeConflict {
			t.Errorf("which of two comes back: %v", err)
		}

		r.nightFor(20 * time.Hour)
		app, err := r.UndeleteApp(r.ctx, id)
		if err != nil {
			t.Fatal(err)
		}
		succeeded(r, r.end("shop", app.Deployment))
		env, _, err := r.Env(r.ctx, "shop", "")
		if p := r.processes("shop"); len(p) != 1 || p[0].Node != home || !exists(file) || err != nil || env["VERSION"] != "two" {
			t.Errorf("processes %+v, want one on %s; the file is there: %v; environment %v, %v", p, home, exists(file), env, err)
		}
		if d, err := r.Domains(r.ctx, "shop"); err != nil || len(d) != 3 {
			t.Errorf("domains %+v, %v", d, err)
		}
	})
}

// nightFor lets virtual time pass while the whole rack is off. If only the nodes were off, a day would take seconds of
// processor time.
func (r *rack) nightFor(d time.Duration) {
	for _, m := range r.machines {
		m.powerOff()
	}
	r.stopServer()
	time.Sleep(d) // virtual
	r.startServer()
	for _, m := range r.machines {
		m.powerOn()
	}
}

// TestTheVolumesOfADeletedAppGoAfterAWeek, also from a node that was off at that time. Freeing space does not take them.
func TestTheVolumesOfADeletedAppGoAfterAWeek(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		file := r.machines["n1"].keep("kept")
		r.remove("shop")
		r.types("slipway rack disk --free --yes", "were kept")
		r.nightFor(api.KeptDeleted - time.Hour)
		if !exists(file) {
			t.Fatal("the volume is gone before a week has passed")
		}
		r.machines["n1"].powerCycle(61 * time.Minute)
		r.await("end of the volume", time.Minute, func() bool { return !exists(file) })
		if _, err := r.UndeleteApp(r.ctx, "shop"); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("it comes back: %v", err)
		}
		if p := r.processes(""); len(p) != 0 {
			t.Errorf("processes are left: %+v", p)
		}
	})
}
