package develop

import (
	"fmt"
	"maps"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

func TestBasesOfChosenServicesAreBuiltAndDoNotRun(t *testing.T) {
	text, err := forDeveloper(`
x-web: &web {build: {path: web, images: {base: root}}}
services:
  root: {port: 80}
  web: {<<: *web, dependsOn: [other]}
  cron: {build: {path: cron, images: {base: web}}}
  other: {}
timers:
  tick: {service: web, schedule: "0 * * * *", command: date}
`, []api.ServiceName{"cron"})
	if err != nil {
		t.Fatal(err)
	}
	m, err := manifest.Load(text, manifest.Options{})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	got := map[api.ServiceName]string{}
	for _, s := range m.Specs() {
		got[s.Name] = fmt.Sprint(s.Scale.Count, " of ", s.Build.Path)
	}
	want := map[api.ServiceName]string{"cron": "1 of cron", "web": "0 of web", "root": "0 of ."}
	if !maps.Equal(got, want) || len(m.Timers) > 0 {
		t.Errorf("got %v from\n%s", got, text)
	}
}
