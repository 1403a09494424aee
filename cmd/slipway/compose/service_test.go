package compose

import "testing"

func TestADisabledCheckIsNoMistake(t *testing.T) {
	for _, check := range []string{"{disable: true}", "{test: [NONE]}"} {
		d := deploy(t, Options{Dir: project(t, "services: {clock: {image: clock, healthcheck: "+check+"}}\n")})
		if h := d.service(t, "clock").Spec.Health; h.Image || h.Command || len(d.loaded.Warnings) > 0 {
			t.Errorf("%s gives %+v and the warnings %v", check, h, d.loaded.Warnings)
		}
	}
}
