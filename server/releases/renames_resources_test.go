package releases

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state/statetest"
)

func TestARenamedDatabaseKeepsItsPoolerAndImages(t *testing.T) {
	const text = `resources: {my_db: {type: postgres, renamedFrom: old, options: {pooler: true}}}
services: {web: {image: app, resources: [my_db]}}`
	stored := storedNames{"my-db": "old"}
	m, err := manifest.Load(text, manifest.Options{StoredAs: stored, Passwords: map[api.ResourceName]string{"old": "pw"}})
	if err != nil {
		t.Fatal(err)
	}
	database := &m.Resources[0].Service.Spec
	url := manifest.ThroughPoolerOf(m.Services[0].Env, database)["MY_DB_URL"]
	if database.Name != "resource-old" || !strings.Contains(url, ":pw@"+string(database.Name.Pooler())+":") {
		t.Errorf("the database is %s, and its URL is %s", database.Name, url)
	}
	b := &api.Build{App: "production", Services: m.Builds(), Images: map[api.ServiceName]api.Image{}}
	for _, spec := range b.Services {
		b.Images[spec.Name] = api.Image{Digest: spec.Image}
	}
	if err := AdoptResources(statetest.New(t).View(), b); err != nil {
		t.Fatal(err)
	}
	for _, spec := range b.Services {
		if strings.Contains(string(spec.Name+spec.PoolerOf), "old") || b.Images[spec.Name].Digest != spec.Image {
			t.Errorf("an app without the old name gets %s with the image %v", spec.Name, b.Images[spec.Name])
		}
	}
}

func TestARollbackThatLeavesNewerDataIsDetected(t *testing.T) {
	var records []*api.VolumeRecord
	var specs []api.ServiceSpec
	for _, name := range []api.ServiceName{"resource-db", "resource-database"} {
		records = append(records, &api.VolumeRecord{Service: name, Current: api.Generation{Used: []string{"data"}}})
		specs = append(specs, api.ServiceSpec{Name: name, Resource: "postgres", Volumes: []api.Volume{{Name: "data"}}})
	}
	got := DataChanges(records, specs[:1], specs[1:])
	if len(got) != 2 || got[0].Fate != DataLeft || got[0].Name != "resource db" || got[1].Fate != DataReturns {
		t.Errorf("the changes are %+v", got)
	}
}
