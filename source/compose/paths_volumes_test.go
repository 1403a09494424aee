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
`)
	d := deploy(t, Options{Dir: dir})
	equal(t, d.volumes(t, "web"), []string{"config/files:/etc/app:files", "a.db/files:/a.db:files", "plugins/:/plugins:"})
	equal(t, d.volumes(t, "reader"), []string{"config/files/a.yaml:/a.yaml:files"})
	d.says(t, "only the file ./a.db is kept")
	equal(t, deploy(t, d.next(dir)).Manifest, d.Manifest)

	put(t, dir, "plugins/a.js", "")
	equal(t, deploy(t, d.next(dir)).volumes(t, "web")[2], "plugins/:/plugins:.")
	remove(t, dir, "a.db")
	contains(t, failure(t, d.next(dir)), "./a.db does not exist")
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
	d := deploy(t, Options{Dir: dir, Previous: `services:
  web: {volumes: ["data:/data", "storage:/storage"]}
  other: {volumes: ["own:/own"]}
x-compose:
  volumes: {./data: data, ./storage: storage, ./own: own}
  files: [./config, ./both]
  seeds: [./storage]
`})
	equal(t, d.volumes(t, "web"), []string{"data/:/data:", "storage/:/storage:", "config/files:/config:files"})
	contains(t, d.Manifest, "config: storage", `./storage: ""`)
	contains(t, strings.Join(d.Warnings, "\n"), "./config keeps what is written", "a copy of ./both", "cannot be joined")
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

func TestIgnoredFilesAreThoseOfGit(t *testing.T) {
	dir := project(t, "services: {}\n-- d/.gitignore --\n*\n!keep\n")
	put(t, dir, ".gitignore", "\uFEFF/top\r\n# x\r\n*.db\r\n!seed.db\r\ncache/\r\na/*\r\n!a/b\r\nx/**/y\r\n")
	git, ignores := withGit(t, dir).Git, gitIgnores{dir, map[string][]ignoreRule{}}
	for name := range strings.FieldsSeq("top/f e/top/f e/f.db e/seed.db cache/seed.db e/cache a/b/f a/c/f d/f d/keep x/1/y") {
		put(t, dir, name, "")
		if _, err := git("check-ignore", name); ignores.match(name) != (err == nil) {
			t.Errorf("git ignores %s: %t", name, err == nil)
		}
	}
}
