package compose

import (
	"strings"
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

func TestAServiceThatMayKeepAnOldAddress(t *testing.T) {
	for front, want := range map[string]bool{
		"{image: 'nginx:1.27', depends_on: [web]}":                                      true,
		"{image: shop, depends_on: {web: {condition: service_started, restart: true}}}": true,
		"{image: shop, depends_on: [web]}":                                              false,
		"{image: nginx, depends_on: [migrate]}":                                         false,
	} {
		d := deploy(t, Options{Dir: project(t, "services: {web: {image: a}, migrate: {image: a}, front: "+front+"}\n")})
		if notes := strings.Join(d.Notes, "\n"); strings.Contains(notes, "slipway restart front") != want {
			t.Errorf("%s has the notes\n%s", front, notes)
		}
	}
}
