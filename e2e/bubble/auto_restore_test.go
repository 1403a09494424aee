package bubble

import (
	"slices"
	"testing"
	"time"

	"slipway/api"
)

const autoRestored = "backups: {restoreAfter: 3m}\n"

// withAutoRestore deploys an app whose volume has one file that is backed up, and one that is not yet.
func (r *rack) withAutoRestore() (home *machine) {
	succeeded(r, r.deploy("shop", autoRestored+bare(1, volume)))
	home = r.readyOn(1)
	r.write(r.volume(), "saved", "yes")
	r.awaitScheduledBackup()
	r.write(r.volume(), "unsaved", "yes")
	return home
}

func (r *rack) awaitScheduledBackup() {
	r.t.Helper()
	since := time.Now()
	r.await("a scheduled backup", 6*time.Minute, func() bool {
		v := r.volume()
		return v.NewestBackup() != nil && v.NewestBackup().Created.After(since)
	})
}

// staysOn fails the test if the volume leaves a generation, or a restore begins, within some time.
func (r *rack) staysOn(generation int32, d time.Duration) {
	r.t.Helper()
	time.Sleep(d) // virtual
	if v := r.volume(); v.Current.Number != generation || v.Restoring() {
		r.t.Fatalf("generation %d is in use, and the last restore is %+v", v.Current.Number, v.Restore)
	}
}

func TestALostVolumeIsRestoredAndItsOldDataKept(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		home := r.withAutoRestore()
		r.types("slipway risks "+home.name, "until the rack has restored its data")
		home.powerOff()
		r.staysOn(1, 170*time.Second)
		r.readyOn(2)
		r.reads(r.volume(), "saved", "yes", "unsaved", "")

		home.powerOn()
		r.trouble("volume", "returned")
		r.nightFor(72 * time.Hour)
		r.awaitScheduledBackup()
		r.readyOn(2)
		r.types("slipway rack disk --free --deleted --yes")
		r.types("slipway volumes -a shop", "kept until you prune it")
		r.types("slipway volumes revert web --generation 1 --yes -a shop")
		r.reads(r.volume(), "saved", "yes", "unsaved", "yes")
		r.fine()
	})
}

func TestNothingIsRestoredWithoutTheOption(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		succeeded(r, r.deploy("shop", bare(1, volume)))
		home := r.readyOn(1)
		r.backUpVolume(r.volume())
		r.types("slipway risks "+home.name, "until you restore its data", "backups: {restoreAfter: 10m}")
		home.powerOff()
		r.staysOn(1, 15*time.Minute)

		home.powerOn()
		r.readyOn(1)
		r.fine()
		running := slices.DeleteFunc(r.processes("shop"), func(p api.ProcessInfo) bool { return !p.Ready })
		succeeded(r, r.deploy("shop", autoRestored+bare(1, volume)))
		if r.stillRunning(running) != 1 {
			t.Error("turning the option on has restarted the service")
		}
	})
}

// TestANodeThatReturnsKeepsItsData: neither a reboot nor a return during the restore loses a write.
func TestANodeThatReturnsKeepsItsData(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		home := r.withAutoRestore()
		home.powerCycle(2 * time.Minute)
		r.staysOn(1, 2*time.Minute)
		r.nightFor(30 * time.Minute)
		r.staysOn(1, 4*time.Minute)

		r.stallRestore(home)
		home.powerOn()
		r.staysOn(1, time.Minute)
		r.readyOn(1)
		r.reads(r.volume(), "unsaved", "yes")
	})
}

// stallRestore loses a node while the other one has no room for its service, and waits until the restore has begun.
func (r *rack) stallRestore(home *machine) {
	const port = "    hostPorts: [4000]\n"
	succeeded(r, r.deploy("shop", autoRestored+bare(1, volume+port)))
	succeeded(r, r.deploy("rival", bare(1, port)))
	r.types("slipway risks "+home.name, "until you restore its data", "no other node has capacity")
	home.powerOff()
	r.await("a restore", 5*time.Minute, func() bool { return r.volume().Restore != nil })
}

func TestACancelledRestoreIsNotRepeated(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.stallRestore(r.withAutoRestore())
		r.must(r.CancelOperation(r.ctx, &api.Operation{App: "shop", ID: r.volume().Restore.Course.ID}))
		r.staysOn(1, 7*time.Minute)
	})
}

func TestAFailedRestoreIsRepeated(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.stallRestore(r.withAutoRestore())
		r.staysOn(1, 11*time.Minute)
		r.types("slipway apps delete rival --yes")
		r.readyOn(3)
		r.reads(r.volume(), "saved", "yes")
	})
}

// TestReplacedDataIsNotRestored: the newest backup has a mistake that the user has undone with an older one.
func TestReplacedDataIsNotRestored(t *testing.T) {
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		r.withAutoRestore()
		good := r.volume().Backups[0].ID
		r.write(r.volume(), "saved", "ruined")
		r.awaitScheduledBackup()
		r.types("slipway volumes restore web " + string(good) + " --yes -a shop")
		r.readyOn(2).powerOff()
		r.readyOn(3)
		r.reads(r.volume(), "saved", "yes")
	})
}

func TestFrequentBackupsDoNotPushOutEarlierDays(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		succeeded(r, r.deploy("shop", autoRestored+bare(1, volume+"    backups: 2\n")))
		for range 3 {
			r.nightFor(24 * time.Hour)
			time.Sleep(21 * time.Minute) // virtual
		}
		all := r.volume().Backups
		if len(all) != 4 || !all[0].Interim || !all[1].Interim || all[2].Interim ||
			time.Since(all[3].Created) < 24*time.Hour {
			t.Errorf("want two interim backups, today's first and yesterday's: %+v", all)
		}
	})
}
