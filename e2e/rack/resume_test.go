package rack

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestACommandOutlivesItsConnection: `slipway run` connects again after the daemon was killed. Without a client, the
// process would be stopped. Its output may have a gap, which a script must notice.
func TestACommandOutlivesItsConnection(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := start(t)
	r.Must("deploy", r.source("shop", 1, ""), "-a", "shop")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := r.CLI(ctx, "run", "web", "-a", "shop", "--", "wait")
	file := filepath.Join(r.Dir, "run.out")
	out, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	printed := func(text string) {
		t.Helper()
		r.Await(text, time.Minute, func() (string, bool) {
			said := readFile(t, file)
			return said, strings.Contains(said, text)
		})
	}
	printed("waiting")
	r.node.Kill()
	printed("connecting again")
	r.Launch()
	for _, p := range r.live("shop") {
		if p.Kind == api.KindRun {
			r.Await("the end of the one-off", time.Minute, func() (string, bool) {
				said, _ := r.Slipway("exec", string(p.ID), "-a", "shop", "--", "/testapp", "release") // it dies with its container
				now, err := r.Process(ctx, "shop", p.ID)
				return said, err == nil && !now.Ended.IsZero()
			})
		}
	}
	_ = cmd.Wait() // the exit code says it all
	if code := cmd.ProcessState.ExitCode(); code != 6 {
		t.Errorf("exit code %d", code)
	}
	contains(t, "the end", readFile(t, file), "ended with exit code 0, but some of its output may be missing here")
}
