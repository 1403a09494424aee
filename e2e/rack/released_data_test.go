package rack

import (
	"os"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// keeping is an app with all kinds of data: two databases, a volume and a timer.
const keeping = storing + `    volumes: ["files:/files"]
timers:
  yearly: {schedule: "0 0 1 1 *", service: web, command: cat /files/kept}
`

// TestReleasedData: the databases, volumes, backups and timers of each release that had them go on in the present
// version. The upgrade restarts nothing.
func TestReleasedData(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	for _, release := range programs.Releases() {
		if !release.Since("0.2.0") {
			continue
		}
		t.Run(release.Version, func(t *testing.T) {
			if release != programs.LastRelease() {
				need.Long(t)
			}
			t.Parallel()
			keepsData(t, release)
		})
	}
}

func keepsData(t *testing.T, release programs.Release) {
	r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: release.Programs(t)})
	r.BaseImages("postgres", "redis")
	d, src := &data{rack: r, app: "keeping"}, t.TempDir()
	d.deploy(src, keeping)
	d.sql("CREATE TABLE visits (id int PRIMARY KEY, page text)")
	d.write(100)
	d.Must("exec", "web", "-a", d.app, "--", "sh", "-c", "echo from before >/files/kept")
	for _, resource := range []string{"database", "cache"} {
		contains(t, "a backup of the release", d.Must("resources", "backup", resource, "-a", d.app), "proved")
	}
	archive := withArchive{rack: r, app: d.app}
	if release.Since("0.3.0") { // before that, Postgres had no archive
		archive.awaitWindows(1)
	}
	backups, databases, all := d.backups(d.app), d.resources(), d.lasting()

	d.upgradeTo(programs.Need(t))
	archive.awaitWindows(1)
	d.kept(databases, "the upgrade")
	d.stillRuns(all, "the upgrade")
	if release.Format < state.FormatNewest {
		d.finishesUpgrade(backups)
	}

	d.killResources()
	d.check("the databases started again")
	d.Must("restart", "web", "-a", d.app)
	contains(t, "the volume", d.Must("exec", "web", "-a", d.app, "--", "cat", "/files/kept"), "from before")
	d.Must("timers", "run", "yearly", "-a", d.app)
	d.Await("output of the timer", 20*time.Second, func() (string, bool) {
		log := d.Must("logs", "--no-follow", "-n", "100", "-s", "web", "-a", d.app)
		return log, strings.Contains(log, "from before")
	})
	d.restoresAll(backups, "after the end of the upgrade")
	d.deploy(src, keeping)
	d.check("a deployment")
	d.Await("end of all troubles", 20*time.Second, func() (string, bool) {
		said, code := d.Slipway("status")
		return said, code == 0
	})
}

// finishesUpgrade restores the backups while the rack has the older format, and then raises the format.
func (d *data) finishesUpgrade(backups []api.Backup) {
	d.T.Helper()
	if said, code := d.Slipway("status"); code != 3 || !strings.Contains(said, "slipway rack upgrade") {
		d.T.Errorf("an upgrade that is not finished: exit code %d\n%s", code, said)
	}
	d.restoresAll(backups, "before the end of the upgrade")
	databases, all := d.resources(), d.lasting()
	d.Must("rack", "upgrade", "--finish")
	withArchive{rack: d.rack, app: d.app}.awaitWindows(2) // the restore has started another one
	d.kept(databases, "the end of the upgrade")
	d.stillRuns(all, "the end of the upgrade")
}

// upgradeTo starts the rack again with other programs.
func (d *data) upgradeTo(present string) {
	d.T.Helper()
	router, _, _ := strings.Cut(readFile(d.T, d.run("router.pid")), " ")
	d.node.Stop()
	d.node.Use(present)
	d.Launch()
	d.Tools = present
	// The old router has answered for names. When it ends, a look-up can fail until the agent has redirected them.
	d.Await("name of the database, without the old router", 20*time.Second, func() (string, bool) {
		if command, _ := os.ReadFile("/proc/" + router + "/cmdline"); len(command) > 0 {
			return "the old router runs", false
		}
		said, code := d.Slipway("exec", "web", "-a", d.app, "--", "sh", "-c", `psql "$DATABASE_URL" -c 'SELECT 1'`)
		return said, code == 0
	})
}

// stillRuns checks that no process was replaced.
func (d *data) stillRuns(before, after string) {
	d.T.Helper()
	if now := d.lasting(); now != before {
		d.T.Errorf("processes before %s:\n%s\nand after:\n%s", after, before, now)
	}
}

// lasting tells which processes the service and the two databases have. It waits for the end of those in which backups
// are proved: a command returns before they have stopped.
func (d *data) lasting() (all string) {
	d.T.Helper()
	d.Await("end of the processes of backups", 30*time.Second, func() (string, bool) {
		list := d.live(d.app)
		all = ids(list)
		return all, len(list) == 3
	})
	return all
}

// restoresAll destroys the data of both databases, and brings them back from backups.
func (d *data) restoresAll(backups []api.Backup, when string) {
	d.T.Helper()
	d.sql("DROP TABLE visits")
	d.In("FLUSHALL\n").Must("resources", "console", "cache", "-a", d.app)
	for _, b := range backups {
		d.Must("resources", "restore", string(b.Resource), string(b.ID), "--yes", "-a", d.app)
	}
	d.check("a restore " + when)
}
