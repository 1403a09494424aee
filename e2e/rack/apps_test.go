package rack

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/programs"
)

// TestOneRack runs stories that need no rack of their own, each with an app of its own.
func TestOneRack(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	share(t, map[string]func(*testing.T, *rack){
		"liveness": livenessReplaces, "fade": fadeGoesBack, "stubborn": stubbornIsKilled, "memory": memoryIsNamed,
		"killed-cli": deployOutlivesItsCLI, "newest": newestPromotionWins, "twice": twoDeploysAtOnce,
		"badbuild": buildThatFails, "script": scriptThatCannotRun, "canary": valuesStayInTheRack,
		"files": filesAreGiven, "prepared": copiesArePrepared, "numbered": copiesKeepTheirVolumes, "noimage": imageThatCannotBePulled, "noroom": noRoomIsSaid,
		"follow": logsFollowDeploys, "tools": toolsReachProcesses, "ports": portsAreReached, "runs": runsPassOnTheirEnd, "edit": envIsEdited,
		"restart": restartReplaces, "kept": databaseOutlivesDeploys, "delete": deleteLeavesNothing, "share": canaryGoesBack,
		"blind": canarySeesMoreThanErrors, "asks": canaryFollowsQueries, "compose": composeFileRuns,
		"writable": newVolumesAreWritable,
	})
}

// TestEverydayWork is like TestOneRack, for longer stories.
func TestEverydayWork(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	share(t, map[string]func(*testing.T, *rack){
		"verbs": verbsWork, "bad-releases": badReleasesGoBack, "push": pushDeploys, "import": importedImagesRun,
		"clone": cloneHasTheData, "copy": databaseMovesToAnother,
		"pasted": pastedURLHidesTheDatabase, "shared": copiesLeaveASharedDatabase, "mail": copiesMailNobody,
		"forms": formsKeepTheirFileNames, "late": releaseStartsItsDatabase,
	})
}

// share starts a rack, and runs stories on it at the same time.
func share(t *testing.T, stories map[string]func(*testing.T, *rack)) {
	r := start(t)
	r.scale = "      cpu: 20\n      memory: 64\n" // many apps have to fit on the node
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(t, r.on(t))
		})
	}
}

// processes lists the processes of an app, those that have ended as well.
func (r *rack) processes(app string) []api.ProcessInfo {
	r.T.Helper()
	return r.list(client.ProcessFilter{App: api.AppName(app), All: true})
}

// live lists the copies that run, without old ones that were told to stop.
func (r *rack) live(app string) (out []api.ProcessInfo) {
	r.T.Helper()
	if r.usesAReleasedCLI() { // the current client refuses the racks of most releases
		if err := json.Unmarshal([]byte(r.Must("ps", "-a", app, "--json")), &out); err != nil {
			r.T.Fatal(err)
		}
		return out
	}
	return slices.DeleteFunc(r.list(client.ProcessFilter{App: api.AppName(app)}),
		func(p api.ProcessInfo) bool { return !p.FinishBy.IsZero() })
}

func (r *rack) usesAReleasedCLI() bool {
	return slices.ContainsFunc(programs.Releases(), func(release programs.Release) bool {
		return filepath.Base(r.Tools) == release.Version
	})
}

// list asks as "slipway ps" does, over a connection of its own, but starts no program: many tests ask all the time.
func (r *rack) list(f client.ProcessFilter) []api.ProcessInfo {
	r.T.Helper()
	c, err := r.Dial(0)
	if err != nil {
		r.T.Fatal(err)
	}
	defer c.Close()
	list, err := c.Processes(r.T.Context(), f)
	if err != nil {
		r.T.Fatal(err)
	}
	return list
}

// document runs a command that answers with one.
func document[T any](r *rack, args ...string) (v T) {
	r.T.Helper()
	cmd := r.CLI(r.T.Context(), args...)
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		r.T.Fatalf("slipway %q: %v\n%s%s", args, err, out, said.String())
	}
	if err := json.Unmarshal(out, &v); err != nil {
		r.T.Fatalf("slipway %q: %v\n%s", args, err, out)
	}
	return v
}

// ask sends a request to a path of an app and returns the answer, or the error.
func (r *rack) ask(app, path string) string {
	client := r.client()
	defer client.CloseIdleConnections()
	resp, err := client.Post(r.url(app)+path, "", http.NoBody)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// contains checks that a text says everything that it should.
func contains(t *testing.T, what, text string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(text, p) {
			t.Errorf("%s does not say %q:\n%s", what, p, text)
		}
	}
}

// replaced waits until an app has one ready copy that is not the old one.
func (r *rack) replaced(app string, old api.ProcessID) {
	r.T.Helper()
	r.awaits("replacement of "+string(old), 30*time.Second, func() (string, bool) {
		live := r.live(app)
		return ids(live), len(live) == 1 && live[0].ID != old && live[0].Ready
	}, "ps", "--all", "-a", app)
}

const live = `    liveness:
      path: /live
      grace: 0
      interval: 1
      failureThreshold: 2
    termination:
      grace: 2
`

func livenessReplaces(t *testing.T, r *rack) {
	r.Must("deploy", r.source("lively", 1, live), "-a", "lively")
	old := r.live("lively")[0].ID
	r.ask("lively", "/sick")
	r.replaced("lively", old)
	if got := r.get("lively"); got != "one GET 0\n" {
		t.Errorf("after the replacement the app answers %q", got)
	}
	contains(t, "why", r.Must("why", string(old), "-a", "lively"), "liveness check failed 2 times", "/live", "500")
	contains(t, "the log", r.Must("logs", "--no-follow", "--process", string(old), "-a", "lively"), "liveness check failed")
}

// fadeGoesBack deploys a release whose copies fail their checks after a while, but while they are still watched.
func fadeGoesBack(t *testing.T, r *rack) {
	r.Must("deploy", r.source("fade", 1, live), "-a", "fade")
	r.Must("env", "set", "MODE=fade", "VERSION=two", "-a", "fade")
	out, code := r.Slipway("deploy", r.source("fade", 1, live+"    deployment:\n      watch: 60\n"), "-a", "fade")
	if code != 10 {
		t.Errorf("exit code %d\n%s", code, out)
	}
	contains(t, "deploy", out, "/live", "500", "is active again")
	if got := r.get("fade"); got != "one GET 0\n" {
		t.Errorf("after the rollback the app answers %q", got)
	}
}

func stubbornIsKilled(t *testing.T, r *rack) {
	src := r.source("stubborn", 1, "    termination:\n      grace: 2\n")
	r.Must("deploy", src, "-a", "stubborn")
	r.Must("env", "set", "MODE=stubborn", "--promote", "-a", "stubborn")
	old := r.live("stubborn")[0].ID
	began := time.Now()
	r.Must("env", "set", "MODE=", "--promote", "-a", "stubborn")
	r.Await("the end of the old copy", time.Minute, func() (string, bool) {
		p, err := r.Process(t.Context(), "stubborn", old)
		return p.Status, err == nil && !p.Ended.IsZero()
	})
	if took := time.Since(began); took < 2*time.Second {
		t.Errorf("with a grace of 2 s, the old copy ended after %s", took)
	}
	const says = "ignored SIGTERM for 2s and was killed"
	contains(t, "why", r.Must("why", string(old), "-a", "stubborn"), says)
	contains(t, "ps info", r.Must("ps", "info", string(old), "-a", "stubborn"), says, "137")
	contains(t, "the log", r.Must("logs", "--no-follow", "-a", "stubborn"), says)
}

func memoryIsNamed(t *testing.T, r *rack) {
	r.Must("deploy", r.source("hungry", 1, ""), "-a", "hungry")
	old := r.live("hungry")[0].ID
	r.ask("hungry", "/eat")
	r.replaced("hungry", old)
	says := []string{"killed for memory", "the limit is 64 MiB", "it used up to 6", "raise scale.memory"}
	contains(t, "why", r.Must("why", string(old), "-a", "hungry"), says...)
	contains(t, "the log", r.Must("logs", "--no-follow", "-a", "hungry"), says...)

	out, code := r.Slipway("env", "set", "MODE=greedy", "--promote", "-a", "hungry")
	if code != 10 {
		t.Errorf("a release that eats memory: exit code %d\n%s", code, out)
	}
	contains(t, "deploy", out, says...)
	if got := r.get("hungry"); got != "one GET 0\n" {
		t.Errorf("after the rollback the app answers %q", got)
	}
}
