package rack

import (
	"slices"
	"testing"

	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestEverydayAppsAreUpgraded deploys the projects with the last release, and runs two copies of web on one volume.
// The upgrade must restart nothing. Each app's next deployment must then keep all that its running copies have written,
// and the app can still be restarted, scaled and rolled back to the release that it had.
func TestEverydayAppsAreUpgraded(t *testing.T) {
	need.Long(t)
	t.Parallel()
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: programs.LastRelease().Programs(t)})
	r.DefaultDatabases()
	var apps []*recorder
	before := map[string]string{}
	for _, p := range projects() {
		a := newRecorder(r, p, 1)
		a.dirs = []string{"/data"} // each copy has its own /state in the last release
		a.Must("scale", "web=2", "-a", a.app)
		if a.name == "derived" { // its worker has a /data of its own in the last release
			a.Must("scale", "worker=0", "-a", a.app)
		}
		a.writeEverywhere()
		apps, before[a.app] = append(apps, a), ids(a.copies())
	}
	restartedNothing := func(after string) {
		for _, a := range apps {
			a.seesEveryWrite(after)
			if now := ids(a.copies()); now != before[a.app] {
				t.Errorf("%s before %s:\n%s\nand after:\n%s", a.app, after, before[a.app], now)
			}
		}
	}
	(&data{rack: r, app: apps[0].app}).upgradeTo(programs.Need(t))
	restartedNothing("the upgrade")
	r.Must("rack", "upgrade", "--finish")
	restartedNothing("the end of the upgrade")
	for _, a := range apps {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			a.rack = r.on(t)
			a.continuesAfterTheUpgrade()
		})
	}
}

func (a *recorder) continuesAfterTheUpgrade() {
	change := a.edits[slices.IndexFunc(a.edits, func(e sourceEdit) bool { return e.what == changeTheCode })]
	if !a.deployEdit(change) {
		a.T.Fatalf("the next deployment:\n%s", a.history[len(a.history)-1])
	}
	a.seesEveryWrite("the next deployment")
	for _, command := range [][]string{{"rollback"}, {"restart"}, {"scale", "web=3"}} {
		a.writeEverywhere()
		if a.underVisits(command...) != 0 {
			a.T.Fatal(a.history[len(a.history)-1])
		}
		a.seesEveryWrite(command[0])
	}
}
