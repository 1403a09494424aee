package develop

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestAOneOffNeverRunsOldCodeSilently: if a sync cannot bring it up to date, it fails with the reason.
func TestAOneOffNeverRunsOldCodeSilently(t *testing.T) {
	old, newest := &image{service: "web"}, &image{service: "web"}
	for name, c := range map[string]struct {
		service  api.ServiceName
		image    *image // of the one-off; nil if it was built elsewhere
		building bool
		again    string
		want     string
	}{
		"in step":                {service: "web", image: newest},
		"after a failed build":   {service: "web", image: old},
		"just deployed":          {service: "web", image: newest, building: true},
		"a service of an image":  {service: "proxy", building: true},
		"during a build":         {service: "web", image: old, building: true, want: "in progress"},
		"before the next build":  {service: "web", image: newest, building: true, again: "go.mod", want: "in progress"},
		"before the first build": {service: "web", building: true, want: "in progress"},
		"deployed by another":    {service: "web", want: "not built by"},
	} {
		s := &session{builds: []*build{{plan: &plan{images: []*image{newest}}}}, building: c.building, again: c.again}
		if c.image != nil {
			s.followers = map[api.ProcessID]*follower{"p": {image: c.image}}
		}
		err := s.syncRun(t.Context(), "p", c.service)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
