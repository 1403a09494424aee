package compose

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// newHome makes a directory with the files of an archive the home of the user.
func newHome(t *testing.T, archive string) string {
	home := project(t, archive)
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	return home
}

func mounting(t *testing.T, mounts ...string) Options {
	text := "services:\n"
	for i, volumes := range mounts {
		text += "  " + []string{"web", "worker"}[i] + ":\n    image: web\n    volumes: [" + volumes + "]\n"
	}
	return Options{Dir: project(t, text), App: "shop"}
}

func TestAMissingDirectoryOfTheHostBecomesAVolume(t *testing.T) {
	newHome(t, "-- Empty/below/.DS_Store --\n")
	d := deploy(t, mounting(t, `/opt/no-such-app/core/:/opt/core/, ~/My Pictures:/photos, ~/Empty:/empty`))
	contains(t, d.Manifest, "opt-no-such-app-core:/opt/core", "My-Pictures:/photos", "Empty:/empty")
	contains(t, strings.Join(d.Warnings, "\n"),
		"compose.yaml:4: /opt/no-such-app/core becomes the volume opt-no-such-app-core, which starts EMPTY on the rack",
		"slipway ps cp /opt/no-such-app/core/ web:/opt/core -a shop", "slipway ps cp ~/'My Pictures/' web:/photos -a shop")
	d.says(t, d.Warnings...)
	equal(t, len(d.Data), 0)
}

func TestPathsOfTheHostThatStayRefused(t *testing.T) {
	home := newHome(t, "-- Pictures/2020/a.jpg --\n-- notes --\n")
	for name, to := range map[string]string{"link": "Pictures", "disk": "unplugged", "system": "/proc"} {
		if err := os.Symlink(to, filepath.Join(home, name)); err != nil {
			t.Fatal(err)
		}
	}
	mounts := map[string]string{
		"~/Pictures:/a": "~/Pictures is outside the source, and has files", home + "/Pictures:/a": "has files",
		"~/link:/a": "has files", "~/disk:/a": "cannot be read", "~/notes:/a": "is not a directory", "~/new:/a:ro": "is only read",
		"~/app.conf:/a": "looks like one file", "~/a:/etc/a.yml": "looks like one file", "~/a.exs:/b.exs": "looks like one file",
		"~/.netrc:/a": "looks like one file", "~/acme.json:/a": "looks like one file", "~/system:/a": ofTheHost,
		"~/podman.sock:/a": "the socket", "../new:/a": "../new is outside the source",
		"{type: bind, source: ~/new, target: /a, bind: {create_host_path: false}}": "create_host_path is false",
	}
	for _, dir := range strings.Fields(`/ ~ /var /var/lib /var/log /tmp /proc/none /sys /dev/none /run/none /var/run/none
		/etc/none /lib/none /usr/none /var/lib/docker/none /opt/../etc/none`) {
		mounts[dir+":/a"] = ofTheHost
	}
	for mount, want := range mounts {
		t.Run(mount, func(t *testing.T) { contains(t, failure(t, mounting(t, mount)), "compose.yaml:4: service web: ", want) })
	}
}

func TestServicesShareADirectoryOfTheHost(t *testing.T) {
	home := newHome(t, "")
	d := deploy(t, mounting(t, "~/app:/in:ro, ~/app/a/b:/b:ro, ~/app-2:/other", "~/app/:/out, "+home+"/app/c:/c"))
	contains(t, d.Manifest, "app:/in:ro", "app:/out", "app/a/b:/b:ro", "app/c:/c", "app-2:/other")
	d.says(t, "slipway ps cp ~/app/ worker:/out") // web cannot write there
	web, worker := d.service(t, "web").Spec, d.service(t, "worker").Spec
	equal(t, [][]string{web.SharedVolumes(), worker.SharedVolumes()}, [][]string{{"app", "app-2"}, {"app"}})

	contains(t, deploy(t, mounting(t, "~/all:/all:ro", "~/all/new:/new")).Manifest, "all:/all:ro", "all/new:/new")
	contains(t, deploy(t, mounting(t, "~/a/b:/x, ~/a-b:/y, ./a-b:/z")).Manifest, "a-b-2:", "a-b-3:")
	contains(t, failure(t, mounting(t, "~/app:/app, ~/app/a.conf:/a.conf")), "~/app/a.conf is outside the source")
}

func TestADirectoryThatIsOnlyReadAmongTheDataOfAnApp(t *testing.T) {
	newHome(t, "-- media/notes --\n")
	d := deploy(t, mounting(t, "~/app/state:/state, ~/app/reports:/reports:ro"))
	contains(t, d.Manifest, "app-reports:/reports:ro")
	contains(t, strings.Join(d.Warnings, "\n"), "~/app/reports becomes the volume app-reports, which starts EMPTY")
	for _, dir := range []string{"~", "~/media", "/no-such-disk"} {
		contains(t, failure(t, mounting(t, dir+"/state:/state, "+dir+"/films:/films:ro")), "is only read")
	}
}

// TestADirectoryOfTheHostStaysTheSameVolume for a user with another home or none, and when it gets files.
func TestADirectoryOfTheHostStaysTheSameVolume(t *testing.T) {
	newHome(t, "")
	o := mounting(t, "~/store/a:/a")
	first := deploy(t, o)
	newHome(t, "-- store/a/file --\n")
	second := deploy(t, first.next(o.Dir))
	equal(t, second.Manifest, first.Manifest)
	second.says(t, "~/store/a stays the volume store-a; the files that it has here are not sent")
	lacks(t, strings.Join(second.Notes, "\n"), "EMPTY")
	t.Setenv("HOME", "")
	equal(t, deploy(t, first.next(o.Dir)).Manifest, first.Manifest)

	newHome(t, "")
	third := deploy(t, first.next(mounting(t, "~/store/a:/a, ~/store:/all, ~/store/a/b:/b").Dir))
	contains(t, third.Manifest, "store-a:/a", "store:/all", "store-a/b:/b")
	contains(t, strings.Join(third.Warnings, "\n"), "the volume of ~/store does not have the files of ~/store/a")
}

// TestAnAbsolutePathIntoTheSource is outside the source of a teammate, and must not become a new volume there.
func TestAnAbsolutePathIntoTheSource(t *testing.T) {
	ours, theirs := project(t, "-- conf/a.ini --\n"), t.TempDir()
	write := func(mounts string) {
		for _, dir := range []string{ours, theirs} {
			put(t, dir, "compose.yaml", "services:\n  web: {image: web, volumes: ["+strings.ReplaceAll(mounts, "DIR", ours)+"]}\n")
		}
	}
	write("DIR/data:/data, DIR/conf:/conf:ro")
	first := deploy(t, Options{Dir: ours})
	equal(t, deploy(t, first.next(ours)).Manifest, first.Manifest)
	remove(t, ours, "conf")
	contains(t, failure(t, first.next(theirs)), "it was in the source of an earlier deployment")
	write("DIR/data:/data, DIR/new:/new")
	second := deploy(t, first.next(theirs))
	contains(t, second.Manifest, "- data:/data")
	equal(t, deploy(t, second.next(ours)).service(t, "web").Spec.Volumes, second.service(t, "web").Spec.Volumes)
}

func TestADatabaseInADirectoryOfTheHost(t *testing.T) {
	newHome(t, "")
	const db = "  db: {image: redis, volumes: [~/app/db:/data]}\n"
	d := deploy(t, Options{Dir: project(t, "services:\n  web: {image: web, volumes: [~/app:/app]}\n"+db)})
	equal(t, d.Services, []string{"resource db", "service web"})
	d.says(t, "Its data is not in ~/app/db", "the volume of ~/app does not have the data of the resource db")
	d = deploy(t, Options{Dir: project(t, "services:\n  web: {image: web, volumes: [~/app/db/:/db]}\n"+db)})
	contains(t, d.Manifest, "app-db:/db", "app-db:/data")
}

// TestABackupServiceSeesTheDataThatItMounts, or is refused if an earlier deployment has put the data elsewhere.
func TestABackupServiceSeesTheDataThatItMounts(t *testing.T) {
	newHome(t, "")
	const (
		app    = "services:\n  web: {image: web, volumes: [~/app/files:/files]}\n"
		db     = "  db: {image: redis, volumes: [~/app/db:/data]}\n"
		backup = "  backup: {image: restic, volumes: ['~/app:/all:ro']}\n"
	)
	d := deploy(t, Options{Dir: project(t, app+db+backup)})
	contains(t, d.Manifest, "app:/all:ro", "app/db:/data", "app/files:/files")

	first := deploy(t, Options{Dir: project(t, app+db)})
	contains(t, failure(t, first.next(project(t, app+db+backup))),
		"would not have the data of db", "would not have the files of ~/app/files")
	both := strings.Replace(backup, "]", ", '~/app/files:/all/files:ro']", 1)
	first = deploy(t, Options{Dir: project(t, app)})
	contains(t, deploy(t, first.next(project(t, app+both))).Manifest, "app-files:/all/files:ro")
}
