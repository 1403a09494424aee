package pools

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"slipway/api"
)

// write writes a program, and returns its path.
func write(t *testing.T, dir, text string, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, "cloud")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil { // whatever the umask is
		t.Fatal(err)
	}
	return path
}

// TestProgram: a program gets what it needs in its environment, and nothing in its arguments.
func TestProgram(t *testing.T) {
	dir := t.TempDir()
	path := write(t, dir, `cd "${0%/*}"
case $1 in
add) echo "$# $SLIPWAY_POOL $SLIPWAY_JOIN_TOKEN $SLIPWAY_SERVERS" > "m-$SLIPWAY_MACHINE" ;;
remove) rm "m-$SLIPWAY_MACHINE" || { echo "no machine with $SLIPWAY_JOIN_TOKEN." >&2; exit 3; } ;;
list) ls | sed -n s/^m-//p ;;
esac
`, 0o755)
	p, err := OpenProgram(dir, path)
	if err != nil {
		t.Fatal(err)
	}
	m := Machine{ID: "front-a", Pool: "front", Token: "slipj_x", Servers: []string{"a:1", "b:2"}}
	for range 2 {
		if err := p.Add(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	if b, err := os.ReadFile(filepath.Join(dir, "m-front-a")); err != nil || string(b) != "1 front slipj_x a:1,b:2\n" {
		t.Errorf("it got %q, %v", b, err)
	}
	if list, err := p.List(t.Context(), "front"); err != nil || !reflect.DeepEqual(list, []api.NodeID{"front-a"}) {
		t.Errorf("it lists %q, %v", list, err)
	}
	if err := p.Remove(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	if err := p.Remove(t.Context(), m); err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(err.Error(), "with (token).") {
		t.Errorf("the error of the program is %v", err)
	}
}

// TestSlowProgram: a program that takes too long is killed with what it has started.
func TestSlowProgram(t *testing.T) {
	dir := t.TempDir()
	p := Program{Path: write(t, dir, "sleep 600 & wait\n", 0o755)}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	began := time.Now()
	if err := p.Add(ctx, Machine{ID: "a"}); err == nil || !strings.Contains(err.Error(), "in time") || time.Since(began) > time.Minute {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

// TestOnlyAllowedPrograms: a server runs nothing that its operator has not put into the directory.
func TestOnlyAllowedPrograms(t *testing.T) {
	dir := t.TempDir()
	path := write(t, dir, "", 0o775)
	for _, c := range []struct{ dir, path, says string }{
		{dir, "/bin/true", "is not in"}, {dir, dir + "/../x", "is not in"}, {"", path, "has no directory"}, {dir, dir + "/other", "is not on this server"},
		{dir, path, "chmod go-w"}, {filepath.Dir(dir), dir, "is no program"},
	} {
		if _, err := OpenProgram(c.dir, c.path); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s in %q: %v, want %q", c.path, c.dir, err, c.says)
		}
	}
}

// TestHook: a webhook gets the same as JSON.
func TestHook(t *testing.T) {
	var asked []question
	answer, status := `{"machines": ["front-a"]}`, http.StatusOK
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q question
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.Header.Get("Authorization") != "Bearer secret" {
			t.Errorf("%v, %v", err, r.Header)
		}
		asked = append(asked, q)
		w.Header().Set("Location", "/other")
		w.WriteHeader(status)
		_, _ = w.Write([]byte(answer)) // the client sees if it is missing
	}))
	defer s.Close()
	client := s.Client()
	client.CheckRedirect = NewClient().CheckRedirect
	h := Hook{URL: s.URL, Secret: "secret", Client: client}
	if err := h.Add(t.Context(), Machine{ID: "front-a", Pool: "front", Token: "t", Servers: []string{"a:1"}}); err != nil {
		t.Fatal(err)
	}
	if list, err := h.List(t.Context(), "front"); err != nil || len(list) != 1 || list[0] != "front-a" {
		t.Errorf("it lists %q, %v", list, err)
	}
	for _, bad := range []string{`{}`, `[]`, `{"machines": ["a b"]}`, `no`} {
		answer = bad
		if list, err := h.List(t.Context(), "front"); err == nil {
			t.Errorf("%s is a list: %q", bad, list)
		}
	}
	for _, status = range []int{http.StatusFound, http.StatusServiceUnavailable} {
		if err := h.Remove(t.Context(), Machine{ID: "front-a", Pool: "front"}); err == nil || !strings.Contains(err.Error(), "to remove") {
			t.Errorf("status %d: %v", status, err)
		}
	}
	if want := (question{Action: "add", Pool: "front", Machine: "front-a", Token: "t", Servers: []string{"a:1"}}); !reflect.DeepEqual(asked[0], want) || len(asked) != 8 {
		t.Errorf("it was asked %+v", asked)
	}
}

// TestProgramThatLeavesAnotherRunning: an add that ends with 0 has succeeded, and what it has started can still write.
func TestProgramThatLeavesAnotherRunning(t *testing.T) {
	dir := t.TempDir()
	p := Program{Path: write(t, dir, `cd "${0%/*}"
case $1 in
add) mkfifo go done; { read line <go; echo booting; echo written >done; } & ;;
list) echo >go; timeout 60 cat done ;;
esac
`, 0o755)}
	added := p.Add(t.Context(), Machine{ID: "front-a"})
	if list, err := p.List(t.Context(), "front"); added != nil || err != nil || len(list) != 1 {
		t.Errorf("add: %v; what it has started says %q, %v", added, list, err)
	}
}
