package compose

import (
	"strings"
	"testing"
)

func TestFormerNamesReachTheManifest(t *testing.T) {
	dir := project(t, `services:
  my_web: {image: app, volumes: ["files:/files"]}
  my_db: {image: "postgres:15", environment: {POSTGRES_PASSWORD: secret}}
  cache: {image: "redis:7", entrypoint: [redis-server], volumes: ["keys:/data"]}
volumes: {files: {}, keys: {}}
`)
	first := deploy(t, Options{Dir: dir})
	put(t, dir, "compose.yaml", `services:
  site: {image: app, volumes: ["uploads:/files"], x-slipway: {renamedFrom: my_web}}
  db: {image: "postgres:15", environment: {POSTGRES_PASSWORD: secret}, x-slipway: {renamedFrom: my_db}}
  queue: {image: "redis:7", volumes: ["keys:/data"], x-slipway: {renamedFrom: cache}}
volumes: {uploads: {x-slipway: {renamedFrom: files}}, keys: {}}
`)
	second := deploy(t, first.next(dir))
	for _, d := range []deployed{second, deploy(t, second.next(dir))} {
		equal(t, d.service(t, "site").Spec.RenamedFrom, "my-web")
		equal(t, d.service(t, "site").Spec.Volumes[0].RenamedFrom, "files")
		equal(t, d.service(t, "queue").Spec.RenamedFrom, "cache") // it stays a service
		equal(t, d.loaded.Resources[0].RenamedFrom, first.loaded.Resources[0].Name)
	}
}

func TestAMountedPathCanBeRenamed(t *testing.T) {
	dir := project(t, `services: {web: {image: app, volumes: ["./data:/files"]}}`)
	first := deploy(t, Options{Dir: dir})
	put(t, dir, "compose.yaml", `services: {web: {image: app, volumes: ["./storage:/files"]}}
x-slipway: {volumes: {storage: {renamedFrom: data}}}
`)
	put(t, dir, "storage/settings", "a file, with which a new volume would be laid out differently")
	second := deploy(t, first.next(dir))
	equal(t, second.service(t, "web").Spec.Volumes[0].Sub, first.service(t, "web").Spec.Volumes[0].Sub)
	equal(t, second.service(t, "web").Spec.Volumes[0].RenamedFrom, first.service(t, "web").Spec.Volumes[0].ManifestName())
}

func TestAMountFollowsTheSourceAgainAfterAnOlderCLI(t *testing.T) {
	dir := project(t, `services: {web: {image: app, volumes: ["./config:/config", "./app.ini:/app.ini"]}}`)
	put(t, dir, "config/settings", "one")
	put(t, dir, "app.ini", "one")
	next := deploy(t, Options{Dir: dir}).next(dir)
	next.Previous = strings.Replace(next.Previous, "synced:", "forgotten:", 1)
	volumes := deploy(t, next).service(t, "web").Spec.Volumes
	equal(t, volumes[0].Sync, syncedName)
	equal(t, volumes[1].Sync, syncedName)
}
