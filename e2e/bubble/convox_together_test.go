package bubble

import (
	"maps"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/e2e/need"
)

// edit is one run of `convox env`: it reads the environment, and then sends a changed one.
type edit struct {
	*convox
	seen string
}

// read gets the newest environment, with the two requests of the CLI.
func (e *edit) read() {
	e.r.t.Helper()
	_, list := e.send(ask{row: "GET /apps/{app}/releases", path: "/apps/shop/releases", query: "limit=1"}, e.tokens["deploy"])
	_, id, any := strings.Cut(list, `"id":"`)
	if !any {
		return
	}
	id, _, _ = strings.Cut(id, `"`)
	_, release := e.send(ask{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/" + id}, e.tokens["deploy"])
	_, env, _ := strings.Cut(release, `"env":"`)
	env, _, _ = strings.Cut(env, `"`)
	e.seen = strings.ReplaceAll(env, `\n`, "\n")
}

// write sends the whole environment, as the CLI does to change one variable.
func (e *edit) write(env string) {
	e.r.t.Helper()
	status, text := e.send(ask{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: url.Values{"env": {env}}}, e.tokens["deploy"])
	if status != http.StatusOK {
		e.r.t.Errorf("set %q: %d %s", env, status, text)
	}
}

// TestConvoxClientsSetVariablesTogether: two users of the CLI change the environment at the same moment, and both
// changes are kept. Each user sends the whole environment, without the change of the other.
func TestConvoxClientsSetVariablesTogether(t *testing.T) {
	need.Race(t)
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		r.must(r.CreateApp(r.ctx, "shop"))
		holds := func(want map[string]string) {
			t.Helper()
			if env, _, err := r.Env(r.ctx, "shop", ""); err != nil || !maps.Equal(env, want) {
				t.Errorf("the environment is %q, %v; want %q", env, err, want)
			}
		}
		both := func(change func(ann, bob *edit)) {
			ann, bob := &edit{convox: c.program()}, &edit{convox: c.program()}
			defer ann.http.CloseIdleConnections()
			defer bob.http.CloseIdleConnections()
			ann.read()
			bob.read()
			change(ann, bob)
		}
		both(func(ann, bob *edit) { // the first variables of an app
			ann.write("A=1\nSHARED=x")
			bob.write("B=1")
		})
		holds(map[string]string{"A": "1", "B": "1", "SHARED": "x"})
		both(func(ann, bob *edit) {
			ann.write(strings.Replace(ann.seen, "A=1", "A=2", 1))
			bob.write(bob.seen + "\nC=1")
		})
		holds(map[string]string{"A": "2", "B": "1", "C": "1", "SHARED": "x"})
		both(func(ann, bob *edit) { // ann removes B, bob changes SHARED, both remove C
			ann.write("A=2\nSHARED=x")
			bob.write("A=2\nB=1\nSHARED=y")
		})
		holds(map[string]string{"A": "2", "SHARED": "y"})
		both(func(ann, _ *edit) { // --replace reads nothing, and replaces the whole environment
			alone := &edit{convox: c.program()}
			defer alone.http.CloseIdleConnections()
			alone.write("ONLY=1")
			ann.write(ann.seen + "\nD=1")
		})
		holds(map[string]string{"ONLY": "1", "D": "1"})
		both(func(ann, bob *edit) { // env edit: while the editor is open, the CLI closes its connection
			time.Sleep(5 * time.Minute) // virtual time
			alone := &edit{convox: c.program()}
			defer alone.http.CloseIdleConnections()
			alone.read()
			alone.write(alone.seen + "\nE=1")
			ann.write("ONLY=2\nD=1")
			bob.write("ONLY=1\nF=1")
		})
		holds(map[string]string{"ONLY": "2", "E": "1", "F": "1"})
		both(func(_, _ *edit) {
			alone := &edit{convox: c.program()}
			defer alone.http.CloseIdleConnections()
			alone.write("LAST=1")
		})
		holds(map[string]string{"LAST": "1"})
	})
}
