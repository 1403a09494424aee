package buildtest

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// TestAppsHaveCachesOfTheirOwn: what the build of one app leaves in the cache of a node reaches its later builds, and
// not those of another app, or of a later app with its name.
func TestAppsHaveCachesOfTheirOwn(t *testing.T) {
	need.Rack(t)
	b := newBuilder(t, newRack(t))
	type app struct {
		name    api.AppName
		created time.Time
	}
	first := app{"first", time.Unix(1000, 0)}
	others := []app{{"second", first.created}, {"first", time.Unix(2000, 0)}}
	// run builds steps, and returns the output. The last step is never cached.
	runs := 0
	run := func(a app, steps, file string, args map[string]string) string {
		t.Helper()
		runs++
		j, out := job(source{"file": file,
			"Dockerfile": "FROM busybox\n" + steps + "\nRUN echo has-$(cat /out)-" + strings.Repeat("x", runs) + "\n"})
		j.App, j.Build.AppCreated, j.Build.Args = a.name, a.created, args
		if _, err := b.Build(t.Context(), j); err != nil {
			t.Fatalf("%s: %v\n%s", a.name, err, out)
		}
		return out.String()
	}
	for _, mount := range []string{"target=/c", "target=/c,id=npm,sharing=locked"} {
		// A mount is not part of the key of a step, so without the comment the second round would be cached.
		write := "RUN --mount=type=cache," + mount + " echo private | tee /c/package > /out # " + mount
		run(first, write, "", nil)
		read := "ARG BUILDKIT_CACHE_MOUNT_NS\nRUN --mount=type=cache," + mount + " cat /c/package > /out || echo nothing > /out # " + mount
		// Only a locked mount waits for the build before to let go of it; a shared one may begin empty.
		if out := run(first, read, "", nil); strings.HasSuffix(mount, "locked") && !strings.Contains(out, "has-private-") {
			t.Errorf("%s: the app has lost its cache:\n%s", mount, out)
		}
		for _, other := range others {
			if out := run(other, read, "", nil); !strings.Contains(out, "has-nothing-") {
				t.Errorf("%s: %v has the cache of %v:\n%s", mount, other, first, out)
			}
		}
		// Two apps that choose the same namespace still have their own.
		same := map[string]string{"BUILDKIT_CACHE_MOUNT_NS": "team"}
		run(first, "ARG BUILDKIT_CACHE_MOUNT_NS\n"+write, "", same)
		if out := run(others[0], read, "", same); !strings.Contains(out, "has-nothing-") {
			t.Errorf("%s: a build argument leads to the cache of another app:\n%s", mount, out)
		}
	}
	for what, step := range map[string]string{
		"a secret in a file":     "RUN --mount=type=secret,id=WORD cp /run/secrets/WORD /out && test $(ls -A /run/secrets) = WORD",
		"a secret in a variable": "RUN --mount=type=secret,id=WORD,env=WORD echo $WORD > /out",
		"a file of the source":   "COPY file /out", // of the same size and time
	} {
		run(first, step, "one", map[string]string{"WORD": "one"})
		for _, other := range others {
			if out := run(other, step, "two", map[string]string{"WORD": "two"}); !strings.Contains(out, "has-two-") {
				t.Errorf("%v has %s of %v:\n%s", other, what, first, out)
			}
		}
	}
	// A step that was changed keeps its name and its line.
	j, _ := job(source{"Dockerfile": "FROM busybox\nRUN --mount=type=cache,target=/c true\nRUN exit 7\n"})
	if _, err := b.Build(t.Context(), j); err == nil || !strings.Contains(err.Error(), "RUN exit 7") || !strings.Contains(err.Error(), "line 3") {
		t.Errorf("a failed step after a cache mount: %v", err)
	}
}

// TestTeamsHaveStepsOfTheirOwn builds a step that generates a key. The key shows whose result a build has got.
func TestTeamsHaveStepsOfTheirOwn(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	b := newBuilder(t, newRack(t))
	const steps = "FROM busybox\nRUN test ! -e /run/secrets && head -c 12 /dev/urandom | md5sum > /key\n"
	printed, runs := regexp.MustCompile(`key=([0-9a-f]{32})`), 0
	key := func(app api.AppName, team api.TeamName) string {
		t.Helper()
		runs++
		j, out := job(source{"Dockerfile": steps + "RUN echo key=$(cat /key) " + strings.Repeat("x", runs) + "\n"})
		j.App, j.Build.Team = app, &api.BuildTeam{Name: team}
		_, err := b.Build(t.Context(), j)
		found := printed.FindStringSubmatch(out.String())
		if err != nil || found == nil {
			t.Fatalf("%s: %v\n%s", app, err, out)
		}
		return found[1]
	}
	red, blue, none := key("a", "red"), key("b", "blue"), key("c", "")
	if red == blue || red == none || blue == none {
		t.Errorf("teams share a step: %s, %s, %s", red, blue, none)
	}
	if key("a", "red") != red || key("d", "red") != red || key("e", "") != none {
		t.Error("a step was not cached within its team")
	}
	if moved := key("a", "blue"); moved != blue {
		t.Errorf("after its move, the app has the key %s; its old team has %s, and its new one %s", moved, red, blue)
	}
}
