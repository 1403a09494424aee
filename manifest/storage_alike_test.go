package manifest

import (
	"strings"
	"testing"

	"slipway/api"
)

// deployedApart returns a release in which each service has its own volumes, as version 0.6 made it.
func deployedApart(t *testing.T, text string) []*api.Release {
	t.Helper()
	releases := releaseOf(t, text, Options{})
	for _, spec := range releases[0].Services {
		for i := range spec.Volumes {
			spec.Volumes[i].Shared = false
		}
	}
	return releases
}

func TestServicesThatListOnePathShareIt(t *testing.T) {
	const (
		web, job = "web: {volumes: [/data]}", "job: {volumes: [/data]}"
		together = "data at /data, data at /data"
	)
	services := func(all ...string) string { return "services: {" + strings.Join(all, ", ") + "}" }
	apart, shared := deployedApart(t, services(web, job)), releaseOf(t, services(web, job), Options{})
	for name, c := range map[string]struct {
		text          string
		deployed      []*api.Release
		want, refusal string
	}{
		"a new app":  {text: services(web, job), want: together},
		"one source": {text: services(web, "job: {volumes: ['/data:/in:ro']}"), want: "data at /data, data at /in"},
		"a database": {text: services(web, job, "db: {image: redis, volumes: [/data]}"),
			want: together + ", db's data at /data"},
		"a stateful service": {text: services(web, "job: {stateful: true, volumes: [/data]}"),
			want: "web's data at /data, job's data@1 at /data"},
		"a published image": {text: services(web, "job: {image: nginx, volumes: [/data]}"), refusal: "job-data:PATH"},
		"a published image in Convox v2": {text: services(web, "job: {image: nginx, links: [web], volumes: [/data]}"),
			want: together},
		"a declared name": {text: services(web, job, "x: {volumes: ['data:/x']}") + "\nvolumes: {data: {}}",
			refusal: "declares a volume with the same name"},
		"deployed apart": {text: services(web, job), deployed: apart, want: "web's data at /data, job's data at /data"},
		"a third one joins those": {text: services("x: {volumes: [/data]}", web, job), deployed: apart,
			refusal: "already has several volumes"},
		"a second one joins": {text: services(web, job), deployed: deployedApart(t, services(web)), want: together},
		"deployed together":  {text: services(web, job), deployed: shared, want: together},
		"one of two is left": {text: services(job), deployed: shared, want: "data at /data"},
	} {
		t.Run(name, func(t *testing.T) {
			m, err := Load(c.text, Options{Deployed: c.deployed})
			if err != nil {
				t.Fatal(err)
			}
			err = m.CheckNew()
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want a refusal with %q", err, c.refusal)
				}
			} else if got := storageOf(m); err != nil || got != c.want {
				t.Errorf("got %s and %v, want %s", got, err, c.want)
			}
		})
	}
}
