package compose

import (
	"testing"
)

func TestWhatAPathBecomes(t *testing.T) {
	const files = `services:
  web:
    image: web
    volumes: [./missing:/a, ./empty:/b, ./state:/c, ./site:/d, ./data:/e, ./new:/f, ./certs:/g:ro, ./app:/h, ./uploads:/i]
-- .gitignore --
state/
certs/
-- empty/.gitkeep --
-- state/x --
-- site/index.html --
-- data/seed.json --
-- new/a.conf --
-- certs/a.pem --
-- app/app.sqlite --
-- uploads/a.jpg --
`
	d := deploy(t, withGit(t, project(t, files), "empty", "site", "data"))
	equal(t, d.Data, []string{"empty", "missing", "state"})
	d.says(t, "./state becomes the volume state, and its files are NOT sent", "slipway ps cp ./state web:/c",
		"./site becomes the volume site, which keeps what is written")
	equal(t, len(d.service(t, "web").Spec.Volumes), 8) // all that are writable

	equal(t, deploy(t, Options{Dir: project(t, files)}).Manifest, d.Manifest)
	equal(t, deploy(t, Options{Dir: project(t, files), Upload: true}).Manifest, d.Manifest)
	commit := project(t, files)
	remove(t, commit, "state")
	equal(t, deploy(t, Options{Dir: commit, Upload: true, Committed: true}).Manifest, d.Manifest)
}

func TestAVolumeStaysTheSameVolume(t *testing.T) {
	const before = "services:\n  web: {image: web, volumes: [./store/a:/a, ./conf:/conf:ro, ./big:/big, ./big/part:/part]}\n"
	dir := project(t, before+"-- conf/a.ini --\n")
	first := deploy(t, Options{Dir: dir})
	contains(t, first.Manifest, "store-a:/a", "big/part:/part")

	put(t, dir, "store/a/index.html", "")
	put(t, dir, "compose.yaml", "services:\n  other: {image: web, volumes: [store-a:/b]}\nvolumes: {store-a: {}}\n")
	second := deploy(t, first.next(dir))
	contains(t, second.Manifest, "store-a-2:/b")

	put(t, dir, "compose.yaml", "services:\n  web: {image: web, volumes: [./store/a:/a:ro, ./store:/all, ./big/part:/part]}\n")
	o := second.next(dir)
	o.Committed = true
	contains(t, deploy(t, o).Manifest, "store-a:/a:ro", "big/part:/part")

	put(t, dir, "compose.yaml", before)
	remove(t, dir, "conf")
	contains(t, failure(t, o), "./conf does not exist")
}

func TestADirectoryThatIsOnlyReadCanGetFilesLater(t *testing.T) {
	dir := project(t, `services:
  web: {image: web, volumes: [./themes:/themes:ro, ./store:/store:ro]}
  worker: {image: web, volumes: [./store/new:/new]}
  db: {image: postgres, environment: [POSTGRES_PASSWORD=a], volumes: [./init:/docker-entrypoint-initdb.d]}
`)
	first := deploy(t, Options{Dir: dir})
	for _, name := range []string{"themes/a.css", "init/a.sql", "store/a"} {
		put(t, dir, name, "")
	}
	second := deploy(t, first.next(dir))
	contains(t, second.Manifest, "file: themes", "file: init", "store:/store:ro", "store/new:/new")
	second.says(t, "./store stays the volume store; the files that it has here are not sent")
}

func TestADatabaseStaysWhatItIs(t *testing.T) {
	const plain = "services:\n  db:\n    image: redis:7\n    volumes: [./db:/data]\n"
	const own = plain + "    entrypoint: /start\n"
	resource, service := deploy(t, Options{Dir: project(t, plain)}), deploy(t, Options{Dir: project(t, own)})
	equal(t, []bool{resource.OnlyDatabases, service.OnlyDatabases}, []bool{true, false})
	contains(t, failure(t, resource.next(project(t, own))), "compose.yaml:3: service db was deployed as a resource")
	equal(t, deploy(t, service.next(project(t, plain))).Services, []string{"service db"})
	mirrored := project(t, "services:\n  db: {image: example.org/mirror/cache}\n")
	equal(t, deploy(t, resource.next(mirrored)).Services, []string{"resource db"})
}

func TestAVolumeBesideTheDataOfPostgresIsKept(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  db:
    image: postgres:16
    environment: {POSTGRES_PASSWORD: secret}
    volumes: [./db:/var/lib/postgresql/data, ./wal:/var/lib/postgresql/archive]
`)})
	equal(t, len(d.service(t, "db").Spec.Volumes), 2)
}
