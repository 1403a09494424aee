package rack

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestStart: a developer runs an app and sees each edit in the running process, without a build. A change of the
// Dockerfile builds the app again. In the end, nothing is left.
func TestStart(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.BaseImages("busybox")
	dir := filepath.Join(r.Dir, "hello")
	if err := os.CopyFS(dir, os.DirFS("../../examples/hello")); err != nil {
		t.Fatal(err)
	}
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	out, stop := r.backgroundIn(dir, "start")
	says := func(text string) {
		t.Helper()
		r.Await(text, time.Minute, func() (string, bool) { return out.String(), strings.Contains(out.String(), text) })
	}
	says("web is at")
	live := func() (ids []api.ProcessID) {
		for _, p := range r.live("hello") {
			ids = append(ids, p.ID)
		}
		return ids
	}
	first := live()
	if len(first) != 1 {
		t.Fatalf("%d processes:\n%s", len(first), out.String())
	}
	for _, text := range []string{"one", "two", "three"} {
		began := time.Now()
		write("index.html", text)
		for r.get("hello") != text {
			if time.Since(began) > time.Minute {
				t.Fatalf("the edit does not arrive:\n%s", out.String())
			}
		}
		t.Logf("an edit was served after %s", time.Since(began))
	}
	write("hello.sh", "#!/bin/sh\nprintf 'Content-Type: text/plain\\r\\n\\r\\nedited'\n") // the image has made it executable
	address := regexp.MustCompile(`and http://(localhost:\d+)`).FindStringSubmatch(out.String())
	r.Await("script", 10*time.Second, func() (string, bool) {
		resp, err := r.client().Get("http://" + address[1] + "/cgi-bin/hello")
		if err != nil {
			return err.Error(), false
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		return string(b), err == nil && string(b) == "edited"
	})
	if now := live(); !slices.Equal(now, first) {
		t.Errorf("edits have replaced the process: %q, then %q", first, now)
	}
	// A new process of the same build gets the earlier edits, and later ones.
	r.Must("env", "set", "A=b", "--promote", "-a", "hello")
	r.Must("restart", "-a", "hello") // in case the app does not use the variable
	serves := func(text string) {
		t.Helper()
		r.Await("the page "+text, time.Minute, func() (string, bool) {
			return out.String(), !slices.Contains(live(), first[0]) && r.get("hello") == text
		})
	}
	serves("three")
	write("index.html", "four")
	serves("four")
	r.Must("env", "unset", "A", "-a", "hello") // an app with variables is not deleted in the end
	first = live()
	write("Dockerfile", "FROM busybox\nCOPY . /www\nCMD [\"httpd\", \"-f\", \"-p\", \"3000\", \"-h\", \"/www\"]\n")
	serves("four") // from the new image
	write("more.html", "more")
	says("more.html in step")
	r.calm("hello")
	// A one-off has what was added, changed and deleted from its start, unless it names a release.
	write("index.html", "five")
	script := "#!/bin/sh\ncat /www/index.html /www/more.html\ntest ! -e /www/hello.sh\n"
	if err := errors.Join(os.Remove(filepath.Join(dir, "hello.sh")),
		os.WriteFile(filepath.Join(dir, "migrate"), []byte(script), 0o755)); err != nil {
		t.Fatal(err)
	}
	serves("five")
	if got := r.Must("run", "web", "-a", "hello", "--", "/www/migrate"); got != "fivemore" {
		t.Errorf("a one-off prints %q", got)
	}
	r.Must("run", "web", "--detach", "--wait", "-a", "hello", "--", "/www/migrate")
	release := string(r.live("hello")[0].Release)
	if got := r.Must("run", "web", "--release", release, "-a", "hello", "--", "cat", "/www/index.html"); got != "four" {
		t.Errorf("a one-off of the release prints %q", got)
	}
	stop(syscall.SIGINT)
	if _, err := r.App(t.Context(), "hello"); api.CodeOf(err) != api.CodeNotFound {
		t.Errorf("after the end, the app is there: %v", err)
	}
}
