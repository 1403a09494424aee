package bubble

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// volume returns the only record of the app shop, besides those of the usual parts.
func (r *rack) volume() api.VolumeStatus {
	r.t.Helper()
	all, err := r.VolumeRecords(r.ctx, "shop")
	all = slices.DeleteFunc(all, func(v api.VolumeStatus) bool { return isUsual(v.Service) })
	if err != nil || len(all) != 1 {
		r.t.Fatalf("volumes %+v, %v", all, err)
	}
	return all[0]
}

// readyOn waits until the app shop is ready on a generation of its volume, and returns the machine.
func (r *rack) readyOn(generation int32) *machine {
	r.t.Helper()
	r.await("a ready copy", 10*time.Minute, func() bool { return r.volume().Ready && r.volume().Current.Number == generation })
	return r.machines[r.volume().Current.NodeName]
}

// advises waits until `why` names a command.
func (r *rack) advises(command string) {
	r.t.Helper()
	r.await("the advice "+command, time.Minute, func() bool {
		why, err := r.Why(r.ctx, "shop", "web")
		for _, c := range why.Causes {
			if strings.HasSuffix(c.Text, command) {
				return true
			}
		}
		return err != nil
	})
}

// TestAServiceStartsAgainWithoutItsLostVolume: it waits for its node until somebody gives the volume up. If the node
// comes back after all, its data can be used again for a day from then, however long it was away.
func TestAServiceStartsAgainWithoutItsLostVolume(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		home, id := r.readyOn(1), r.volume().ID
		file := home.keep("kept")
		home.powerOff()
		r.advises("slipway nodes remove " + home.name + "; then: slipway volumes give-up web -a shop")
		time.Sleep(time.Minute) // virtual
		if p := r.processes("shop"); slices.ContainsFunc(p, reachable) {
			t.Fatalf("it runs without its volume: %+v", p)
		}
		r.must(r.GiveUpVolume(r.ctx, "shop", id))
		other := r.readyOn(2)
		second := other.keep("new")
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))

		other.powerOff()
		r.stopServer()
		time.Sleep(48 * time.Hour) // virtual
		r.startServer()
		other.powerOn()
		r.readyOn(2)
		home.powerOn()
		time.Sleep(time.Minute) // virtual
		r.must(r.RevertVolume(r.ctx, "shop", id, 1))
		if r.readyOn(1) != home || !exists(file) {
			t.Fatalf("it is not back on its data: %+v", r.volume())
		}
		r.nightFor(23 * time.Hour)
		r.readyOn(1)
		if !exists(second) {
			t.Fatal("the second generation is gone after 23 hours")
		}
		r.nightFor(2 * time.Hour)
		r.await("end of the second generation", time.Minute, func() bool { return !exists(second) })
		if !exists(file) || len(r.volume().Older) != 0 {
			t.Errorf("the file is there: %v; the record: %+v", exists(file), r.volume())
		}
	})
}

// TestAServiceWaitsForItsDisk: a node boots without the directory of its volumes, and gets it later.
func TestAServiceWaitsForItsDisk(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		home := r.readyOn(1)
		file, disk := home.keep("kept"), filepath.Join(home.dir, "volumes")
		unmount := func() {
			home.powerOff()
			r.must(nil, os.Rename(disk, disk+".away"))
			home.powerOn()
			r.advises("if it is gone for good, run: slipway volumes give-up web -a shop")
		}
		unmount()
		time.Sleep(time.Minute) // virtual
		if r.volume().Ready || exists(disk) {
			t.Fatalf("it has started on an empty volume: %+v", r.volume())
		}
		r.must(nil, os.Rename(disk+".away", disk))
		if r.readyOn(1); !exists(file) || r.volume().Loss != nil {
			t.Fatalf("with its disk: %+v", r.volume())
		}
		unmount()
		r.must(r.GiveUpVolume(r.ctx, "shop", r.volume().ID))
		r.readyOn(1)
	})
}

// reachable reports whether a process is on a node that answers.
func reachable(p api.ProcessInfo) bool { return p.Status != "unreachable" }
