package auth

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
)

// The token of a team may do in its apps what a deployer may, and nothing in those of others or of nobody.
func TestScopeOfTeams(t *testing.T) {
	f := newFixture(t)
	for _, m := range methods(t) {
		if !strings.HasPrefix(m.path, control) || !m.hasApp() {
			continue
		}
		r := rules()[m.path]
		own := f.call(t, "deployer", m, m.request("hello"))
		want := map[string]codes.Code{"hello": own, "theirs": codes.PermissionDenied, "nobodys": codes.PermissionDenied,
			"free": codes.NotFound, "": codes.PermissionDenied}
		if r.CreatesApp || own != codes.OK {
			want["free"] = own
		}
		if r.AllApps {
			want[""] = f.call(t, "deployer", m, m.request("")) // the answer is narrowed to its apps
		}
		for app, code := range want {
			if got := f.call(t, "team", m, m.request(app)); got != code {
				t.Errorf("%s of app %q: %s, want %s", m.path, app, got, code)
			}
		}
	}
}
