package dispatch

import (
	"encoding/json"
	"strings"
	"testing"

	"slipway/api"
)

func TestARehearsalIsGivenNothingReal(t *testing.T) {
	spec := api.ServiceSpec{
		Volumes: []api.Volume{{Name: "uploads"}, {Name: "tmp", Memory: true}}, Mounts: []api.Mount{{Share: "nas:/a"}},
		InitContainer: &api.InitContainer{Mounts: []api.Mount{{Share: "nas:/a"}}},
	}
	a := api.Assignment{
		Spec: spec, Command: []string{"migrate", "--host=resource-db.shop"},
		Env: map[string]string{api.RehearsalPassword: "fake", "URL": "postgres://app:s3cret@resource-db:5432/app",
			"READ_URL": "postgres://resource-db-read/app", "UNLINKED": "0ther", "FOREIGN": "resource-db.blog my-resource-db resource-dbx"},
		Configs: map[string]string{"yml": "host: RESOURCE-DB.shop.rack.local\npassword: s3cret"},
		Secrets: map[string]string{"PASS": "s3cret"}, Moments: map[api.Moment][]string{api.MomentInit: {"s3cret"}},
	}
	p := &api.Process{App: "shop", Run: &api.RunSpec{Rehearsal: &api.RehearsalRun{Role: api.RehearsesOld,
		Hosts: map[api.ServiceName]string{"resource-db": "10.1.1.1"}}}}
	if err := rehearse(&a, p, map[api.ResourceName]string{"db": "s3cret", "cache": "0ther", "none": ""}); err != nil {
		t.Fatal(err)
	}
	all, _ := json.Marshal(a)
	for _, want := range []string{`"postgres://app:fake@10.1.1.1:5432/app"`, `--host=10.1.1.1"`, `host: 10.1.1.1\n`,
		`"postgres://10.1.1.1/app"`, `"resource-db.blog my-resource-db resource-dbx"`} {
		if !strings.Contains(string(all), want) {
			t.Errorf("no %s in %s", want, all)
		}
	}
	if strings.Contains(string(all), "s3cret") || strings.Contains(string(all), "0ther") {
		t.Errorf("a real password is in %s", all)
	}
	if s := a.Spec; !s.Volumes[0].ReadOnly || s.Volumes[1].ReadOnly || !s.Mounts[0].ReadOnly || !s.InitContainer.Mounts[0].ReadOnly {
		t.Errorf("it has %+v", s)
	}
	if spec.Volumes[0].ReadOnly || spec.Mounts[0].ReadOnly || spec.InitContainer.Mounts[0].ReadOnly {
		t.Error("the spec of the release was changed")
	}
	if rehearse(&a, p, nil) == nil {
		t.Error("a process without the password of the copies is assigned")
	}
}
