package compose

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

// volumes lists the volumes of a service as NAME/SUB:PATH:SYNC.
func (d deployed) volumes(t *testing.T, service api.ServiceName) (all []string) {
	t.Helper()
	for _, v := range d.service(t, service).Spec.Volumes {
		all = append(all, fmt.Sprintf("%s/%s:%s:%s", v.Name, v.Sub, v.Path, v.Sync))
	}
	return all
}

func TestEachWritableMountIsKept(t *testing.T) {
	dir := project(t, `services:
  web: {image: web, volumes: [./config:/etc/app, ./a.db:/a.db, ./plugins:/plugins]}
  reader: {image: web, volumes: ["./config/a.yaml:/a.yaml:ro"]}
-- config/a.yaml --
-- a.db --
Bolt, which has no journal
`)
	d := deploy(t, Options{Dir: dir})
	equal(t, d.volumes(t, "web"), []string{"config/files:/etc/app:files", "a.db/files:/a.db:files", "plugins/:/plugins:"})
	equal(t, d.volumes(t, "reader"), []string{"config/files/a.yaml:/a.yaml:files"})
	equal(t, deploy(t, d.next(dir)).Manifest, d.Manifest)

	put(t, dir, "plugins/a.js", "")
	equal(t, deploy(t, d.next(dir)).volumes(t, "web")[2], "plugins/:/plugins:.")
	put(t, dir, "a.db", sqliteHeader)
	contains(t, failure(t, d.next(dir)), "./a.db is mounted as a single file", "slipway ps cp web:/a.db ./a.db")
}

func TestASingleSQLiteFileIsRefusedIfItsJournalWouldBeLost(t *testing.T) {
	for mounts, want := range map[string]string{
		"./store:/app/store":                   "Move it to ./data/store, mount ./data:/data",
		"./empty.db:/app/empty.db":             "./empty.db is mounted as a single file",
		"./missing.sqlite3:/app/db":            "./missing.sqlite3 is mounted as a single file",
		"./db/new:/app/new.db":                 "./db/new is mounted as a single file",
		"./db/app.db:/app/db/app.db":           "Mount its directory instead: ./db:/app/db",
		"./store:/app/store:ro":                "",
		"./db:/app/db":                         "",
		"./kept:/data, ./store:/data/state.db": "",
	} {
		dir := project(t, "services:\n  web: {image: web, volumes: ["+mounts+"]}\n-- empty.db --\n-- db/app.db --\n")
		put(t, dir, "store", sqliteHeader+"rows")
		if want == "" {
			deploy(t, Options{Dir: dir})
		} else {
			contains(t, failure(t, Options{Dir: dir}), want)
		}
	}
}

func TestAGlobalServiceCannotWriteToFilesOfTheSource(t *testing.T) {
	const file = "services:\n  logs: {image: logs, deploy: {mode: global}, volumes: [./conf:/conf%s]}\n-- conf/a --\n"
	contains(t, failure(t, Options{Dir: project(t, fmt.Sprintf(file, ""))}), "./conf cannot be kept", "add :ro")
	equal(t, deploy(t, Options{Dir: project(t, fmt.Sprintf(file, ":ro"))}).volumes(t, "logs"), []string(nil))
}

func TestTheMountsOfAnOlderApp(t *testing.T) {
	dir := project(t, `services:
  web: {image: web, volumes: [./data:/data, ./storage:/storage, ./config:/config, ./both:/both]}
  other: {image: web, volumes: [./own:/own, ./both:/both]}
-- .gitignore --
config
-- data/a --
-- storage/a --
-- config/a --
-- both/a --
`)
	older := Options{Dir: dir, Previous: `services:
  web: {volumes: ["data:/data", "storage:/storage"]}
  other: {volumes: ["own:/own"]}
x-compose:
  volumes: {./data: data, ./storage: storage, ./own: own}
  files: [./config, ./both]
  seeds: [./storage]
`}
	contains(t, failure(t, older), "./both cannot be kept", "cannot be joined")
	put(t, dir, "compose.yaml", `services:
  web: {image: web, volumes: [./data:/data, ./storage:/storage, ./config:/config, "./both:/both:ro"]}
  other: {image: web, volumes: [./own:/own, "./both:/both:ro"]}
`)
	d := deploy(t, older)
	equal(t, d.volumes(t, "web"), []string{"data/:/data:", "storage/:/storage:", "config/files:/config:files"})
	contains(t, d.Manifest, "config: storage", `./storage: ""`)
	contains(t, strings.Join(d.Warnings, "\n"), "./config keeps what is written")
	equal(t, deploy(t, d.next(dir)).Manifest, d.Manifest)
}

func TestAReleaseThatForgotItsSyncedPaths(t *testing.T) {
	dir := project(t, "services:\n  web: {image: web, volumes: [./site:/site, ./a.ini:/a.ini]}\n-- site/a --\n-- a.ini --\n")
	d := deploy(t, Options{Dir: dir, Previous: `services:
  web: {volumes: ["site/files:/site", "a.ini/files:/a.ini"]}
x-compose:
  volumes: {./site: site/files, ./a.ini: a.ini/files}
`})
	equal(t, d.volumes(t, "web"), []string{"site/files:/site:files", "a.ini/files:/a.ini:files"})
	contains(t, d.Manifest, "./a.ini: always", "./site: if-source")
}
