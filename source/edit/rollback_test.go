package edit

import (
	"testing"

	"slipway/api"
)

func TestWithData(t *testing.T) {
	const current = `x-db: &db {type: postgres, renamedFrom: old, options: {pooler: session, mem: 512}}
resources: {main_db: *db, disk: {type: efs}}
services: {site: {scale: 1, deployment: {overlap: true}, volumes: ['disk:/disk']}}
x-compose: {volumes: {./b: b/files, ./c: c}, synced: {./b: once}, databases: {main_db: postgres}}`
	web := func(s ServiceData) []ServiceData {
		s.Name, s.Now = "web", "site"
		return []ServiceData{s}
	}
	for name, c := range map[string]struct {
		earlier string
		data    Data
		want    string
	}{
		"a database": {"services: {web: {resources: [cache]}}",
			Data{Resources: []api.ResourceName{"main-db"}, Services: web(ServiceData{Links: []string{"main_db:URL"}})},
			"services: {web: {resources: [cache, 'main_db:URL']}}\nresources: {main_db: {type: postgres, options: {mem: 512}}}"},
		"a file system": {"services: {web: {}}", Data{Resources: []api.ResourceName{"disk"}, Services: web(ServiceData{})},
			"services: {web: {volumes: ['disk:/disk']}}\nresources: {disk: {type: efs}}"},
		"a path that was taken": {"services: {web: {volumes: ['a:/a', /c], volumeOptions: [{emptyDir: {mountPath: /b/}}]}}",
			Data{Services: web(ServiceData{Volumes: []api.Volume{
				{Name: "x", Path: "/a", Shared: true, Sub: "in", ReadOnly: true}, {Name: "first", RenamedTo: "b", Path: "/b"},
			}})},
			"services: {web: {volumes: [/c, 'x/in:/a:ro', /b], volumeOptions: []}}\nvolumes: {x: {}}"},
		"a Compose file": {"services: {web: {}}\nx-compose: {}", Data{Resources: []api.ResourceName{"main-db"},
			Services: web(ServiceData{Volumes: []api.Volume{{Name: "b", Path: "/b", Shared: true, Sub: "files"}}})},
			"services: {web: {volumes: ['b/files:/b']}}\nvolumes: {b: {}}\n" +
				"resources: {main_db: {type: postgres, options: {mem: 512}}}\n" +
				"x-compose: {volumes: {./b: b/files}, synced: {./b: once}, databases: {main_db: postgres}}"},
		"an anchor": {"services: {web: &web {scale: 3, stateful: true}, worker: *web}",
			Data{Services: web(ServiceData{Renamed: true, Settings: [][]string{{"scale"}, {"stateful"}, {"deployment", "overlap"}}})},
			"services: {web: {scale: 1, deployment: {overlap: true}, renamedFrom: site}, worker: {scale: 3, stateful: true}}"},
	} {
		if got, err := WithData(c.earlier, current, c.data); err != nil || !ValuesOf(got).Same(ValuesOf(c.want)) {
			t.Errorf("%s: %v\n%s\nwant\n%s", name, err, got, c.want)
		}
	}
}
