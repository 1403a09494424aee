package compose

import (
	"testing"
)

func TestADisabledCheckIsNoMistake(t *testing.T) {
	for _, check := range []string{"{disable: true}", "{test: [NONE]}"} {
		d := deploy(t, Options{Dir: project(t, "services: {clock: {image: clock, healthcheck: "+check+"}}\n")})
		if h := d.service(t, "clock").Spec.Health; h.Image || h.Command || len(d.loaded.Warnings) > 0 {
			t.Errorf("%s gives %+v and the warnings %v", check, h, d.loaded.Warnings)
		}
	}
}

func TestABuildArgumentThatIsOnlyNamed(t *testing.T) {
	for _, args := range []string{"[BASE, UNSET]", "{BASE: null, UNSET: null}"} {
		d := deploy(t, Options{Dir: project(t, "services: {web: {build: {args: "+args+"}}}\n"+
			"-- .env --\nBASE=busybox\n-- Dockerfile --\nARG BASE\nFROM $BASE\n")})
		equal(t, d.service(t, "web").Spec.Build.Args, []string{"BASE=busybox"})
		lacks(t, d.Manifest, "busybox")
	}
}
