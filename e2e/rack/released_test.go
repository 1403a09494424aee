package rack

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
	"slipway/raftstore/state"
)

// typed is a command line as people and their scripts have it.
type typed struct {
	line  string // APP stands for the app and SRC for its source
	stdin string
	exit  int
}

// habits are what users of the released version do to an app, from its first day to its last.
var habits = []typed{
	{"apps create APP --json", "", 0},
	{"apps create APP", "", 3},
	{"validate SRC --json", "", 0},
	{"env set VERSION=one KEPT=still -a APP --json", "", 0},
	{"build SRC -a APP -d first --json", "", 0},
	{"promote -a APP --json", "", 0},
	{"deploy SRC -a APP --json", "", 0},
	{"env set -a APP --promote --json", "VERSION=two\nMORE=yes\n", 0},
	{"env set VERSION=three --if-release v1 -a APP --json", "", 3},
	{"env unset MORE -a APP --json", "", 0},
	{"env -a APP --json", "", 0},
	{"env get VERSION -a APP", "", 0},
	{"env get NOTHING -a APP", "", 4},
	{"releases -a APP --json", "", 0},
	{"releases info v1 -a APP --json", "", 0},
	{"releases manifest v1 -a APP", "", 0},
	{"releases diff v1 v2 -a APP --json", "", 0},
	{"releases rollback v2 -a APP --json", "", 0},
	{"releases create-from --build-from v2 --env-from v3 -a APP --json", "", 0},
	{"builds -a APP --json", "", 0},
	{"builds logs -a APP", "", 0},
	{"scale web=2 -a APP --json", "", 0},
	{"scale -a APP --json", "", 0},
	{"restart web -a APP --json", "", 0},
	{"services -a APP --json", "", 0},
	{"ps -a APP --json", "", 0},
	{"exec web -a APP -- /testapp env VERSION", "", 0},
	{"exec web -a APP -- /testapp exit 5", "", 5},
	{"cp SRC/convox.yml web:/data/kept -a APP", "", 0},
	{"run web -a APP -- exit 7", "", 7},
	{"logs --no-follow -a APP --json", "", 0},
	{"why web -a APP --json", "", 0},
	{"explain web -a APP --json", "", 0},
	{"what-if scale web=3 -a APP --json", "", 0},
	{"what-if scale web=9000 -a APP --json", "", 3},
	{"apps --json", "", 0},
	{"apps info APP --json", "", 0},
	{"apps lock APP --json", "", 0},
	{"apps delete APP --json", "", 3},
	{"apps unlock APP --json", "", 0},
	{"tokens create APP --role deployer --app APP --expires 90d --json", "", 0},
	{"tokens --json", "", 0},
	{"tokens delete APP --json", "", 0},
	{"registries add APP.example.com ann --json", "secret\n", 0},
	{"registries --json", "", 0},
	{"registries remove APP.example.com --json", "", 0},
	{"rack --json", "", 0},
	{"rack servers --json", "", 0},
	{"rack ps --json", "", 0},
	{"rack upgrade --json", "", 0},
	{"nodes --json", "", 0},
	{"pools --json", "", 0},
	{"capacity --json", "", 0},
	{"events -a APP --last 20 --json", "", 0},
	{"ps -a nothing --json", "", 4},
	{"frobnicate --json", "", 2},
	{"version --json", "", 0},
}

// ends is how an app of these users ends.
var ends = typed{"apps delete APP --json", "", 0}

// domain is what an app answers to beside its name.
func domain(app string) string { return app + ".example.com" }

// reply is what a command line came back with.
type reply struct {
	exit  int
	shape any // of all documents
	text  string
}

// types types command lines for an app and checks their exit codes.
func (r *rack) types(app string, lines ...typed) map[string]reply {
	r.T.Helper()
	extra := fmt.Sprintf("    domain: %s\n    volumes:\n      - /data\n    deployment: {overlap: true}\n", domain(app))
	src, out := r.source(app, 1, extra), map[string]reply{}
	for _, h := range lines {
		args := strings.Fields(strings.NewReplacer("APP", app, "SRC", src).Replace(h.line))
		cmd := r.CLI(r.T.Context(), args...)
		var stdout, stderr strings.Builder
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(h.stdin), &stdout, &stderr
		err := cmd.Run()
		if cmd.ProcessState == nil {
			r.T.Fatalf("slipway %q: %v", args, err)
		}
		a := reply{exit: cmd.ProcessState.ExitCode(), text: stdout.String() + stderr.String()}
		if a.exit != h.exit {
			r.T.Errorf("slipway %q: exit code %d, not %d\n%s", args, a.exit, h.exit, a.text)
		}
		if strings.Contains(h.line, "--json") {
			for _, doc := range documents(r.T, stdout.String()) {
				a.shape = merge(a.shape, shape(doc))
			}
		}
		out[h.line] = a
	}
	return out
}

// documents takes apart what --json printed: one document, or one after the other.
func documents(t *testing.T, text string) (out []any) {
	t.Helper()
	for in := json.NewDecoder(strings.NewReader(text)); ; {
		var doc any
		switch err := in.Decode(&doc); {
		case err == io.EOF:
			return out
		case err != nil:
			t.Fatalf("%v: %s", err, text)
		}
		out = append(out, doc)
	}
}

// each is the shape of a list: the one of its elements.
type each []any

// shape is a document with the names of their types in place of what it says; a list has the shape of all
// its elements.
func shape(doc any) any {
	switch doc := doc.(type) {
	case map[string]any:
		out := map[string]any{}
		for k, v := range doc {
			out[k] = shape(v)
		}
		return out
	case []any:
		var all any
		for _, v := range doc {
			all = merge(all, shape(v))
		}
		return each{all}
	case nil:
		return nil
	}
	return reflect.TypeOf(doc).String()
}

// merge joins the shapes of two documents of one kind.
func merge(a, b any) any {
	switch x := a.(type) {
	case nil:
		return b
	case map[string]any:
		if y, ok := b.(map[string]any); ok {
			x = maps.Clone(x)
			for k, v := range y {
				x[k] = merge(x[k], v)
			}
			return x
		}
	case each:
		if y, ok := b.(each); ok {
			return each{merge(x[0], y[0])}
		}
	}
	return a
}

// lacks lists what of a shape, or of a document, another one does not have. What it has beside is its own affair.
func lacks(want, got any, path string) (out []string) {
	switch want := want.(type) {
	case map[string]any:
		if got == nil && strings.HasSuffix(path, "[]") {
			return nil // a list without elements
		}
		got, ok := got.(map[string]any)
		if !ok {
			return []string{path + " is no object"}
		}
		for _, k := range slices.Sorted(maps.Keys(want)) {
			out = append(out, lacks(want[k], got[k], path+"."+k)...)
		}
		return out
	case []any:
		got, ok := got.([]any)
		if !ok || len(got) != len(want) {
			return []string{fmt.Sprintf("%s has %v in place of %v", path, got, want)}
		}
		for i := range want {
			out = append(out, lacks(want[i], got[i], fmt.Sprintf("%s[%d]", path, i))...)
		}
		return out
	case each:
		if got, ok := got.(each); ok {
			return lacks(want[0], got[0], path+"[]")
		}
		if got != nil { // a list of nothing may be left out
			return []string{path + " is no list"}
		}
		return nil
	case nil:
		return nil
	}
	if got != want {
		return []string{fmt.Sprintf("%s is %v in place of %v", path, got, want)}
	}
	return nil
}

// same compares what two users got for the same command lines.
func same(t *testing.T, who string, want, got map[string]reply) {
	t.Helper()
	for line, r := range got {
		for _, l := range lacks(want[line].shape, r.shape, "") {
			t.Errorf("%s: slipway %s: %s\n%s", who, line, l, r.text)
		}
	}
}

// records are the commands that show all that a rack knows of an app.
var records = []string{
	"apps", "apps info APP", "env -a APP", "releases -a APP", "releases info v1 -a APP", "builds -a APP", "services -a APP", "scale -a APP",
	"ps --all -a APP", "tokens", "registries", "pools", "rack", "rack servers", "nodes", "events -a APP --all --last 1000",
}

// known returns the records about an app, by their command lines, and what is not the rack's to tell.
func (r *rack) known(app string) map[string][]any {
	r.T.Helper()
	out := map[string][]any{}
	for _, line := range records {
		out[line] = documents(r.T, r.Must(append(strings.Fields(strings.ReplaceAll(line, "APP", app)), "--json")...))
		for _, doc := range out[line] {
			forgetPrograms(doc)
		}
	}
	out["its volume"] = []any{r.Must("exec", "web", "-a", app, "--", "/testapp", "read", "/data/kept")}
	out["its address"] = []any{r.get(app)}
	out["its domain"] = []any{r.shown("https://" + net.JoinHostPort(domain(app), fmt.Sprint(r.HTTPS)))}
	return out
}

// forgetPrograms takes out of a document what programs say of themselves and of the machine.
func forgetPrograms(doc any) {
	switch doc := doc.(type) {
	case map[string]any:
		delete(doc, "version")
		delete(doc, "disk") // what was free when the node started
		delete(doc, "formats")
		delete(doc, api.AttributeLevel)
		delete(doc, "changed")      // a new agent may report more attributes
		delete(doc, "routes_acked") // raising the format of 0.1.0 gives routers a new table
		for _, v := range doc {
			forgetPrograms(v)
		}
	case []any:
		for _, v := range doc {
			forgetPrograms(v)
		}
	}
}

// shown returns what a URL answers, and whose word it is that the answer comes from there.
func (r *rack) shown(url string) string {
	r.T.Helper()
	resp, err := r.client().Get(url)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	cert := resp.TLS.PeerCertificates[0]
	return fmt.Sprintf("%d %s %v, certificate of %q from %s %x", resp.StatusCode, body, err, cert.DNSNames, cert.Issuer, cert.AuthorityKeyId)
}

// keeps checks that the rack knows of an app all that it knew.
func (r *rack) keeps(app, since string, before map[string][]any) {
	r.T.Helper()
	after := r.known(app)
	for line, docs := range before {
		for i, doc := range docs {
			if i == len(after[line]) {
				r.T.Errorf("%s, slipway %s: only %d of %d", since, line, i, len(docs))
				break
			}
			for _, l := range lacks(doc, after[line][i], "") {
				r.T.Errorf("%s, slipway %s: %s", since, line, l)
			}
		}
	}
}

// TestReleasedVersions fills a rack of each release, and continues with the current programs. The rack knows all that
// it knew, and no process restarts. The CLIs of the last release and of this version work with the racks of both.
func TestReleasedVersions(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	for _, release := range programs.Releases() {
		t.Run(release.Version, func(t *testing.T) {
			if release != programs.LastRelease() {
				need.Long(t)
			}
			t.Parallel()
			r := startWith(t, rig.Config{Place: rig.InOneProcess, Bin: release.Programs(t)})
			replies := r.types("one", habits...)
			if release != programs.LastRelease() {
				r.continuesFrom(release)
				return
			}
			r.Tools = programs.Need(t)
			r.repliesAlike("the new CLI with the old rack", "two", replies)
			r.Await("end of all troubles", 20*time.Second, func() (string, bool) {
				said, code := r.Slipway("status")
				return said, code == 0
			})
			before := r.continuesFrom(release)
			r.Tools = release.Programs(t)
			r.keeps("one", "with the old CLI", before)
			r.repliesAlike("the old CLI with the new rack", "three", replies)
		})
	}
}

// repliesAlike types the habits for a new app, compares the replies with earlier ones, and deletes the app.
func (r *rack) repliesAlike(who, app string, want map[string]reply) {
	same(r.T, who, want, r.types(app, habits...))
	r.types(app, ends)
}

// continuesFrom upgrades a rack with the app "one", and returns what the release's own CLI showed of it before.
func (r *rack) continuesFrom(release programs.Release) (before map[string][]any) {
	r.Tools = release.Programs(r.T)
	before, running := r.known("one"), ids(r.settled("one", 2))
	r.Tools = programs.Need(r.T)
	r.node.Stop()
	r.node.Use(r.Tools)
	r.Launch()
	// The state calls the processes ready before the new agent has connected, but only the agent knows about their logs.
	r.awaits("an answer of the node", 40*time.Second, func() (string, bool) {
		info := r.Must("apps", "info", "one", "--json")
		return info, strings.Contains(info, `"logs"`) && !strings.Contains(info, `"missing"`)
	}, "nodes")
	if now := ids(r.settled("one", 2)); now != running {
		r.T.Errorf("processes before the upgrade:\n%s\nand after:\n%s", running, now)
	}
	r.keeps("one", "after the upgrade", before)
	if release.Format < state.FormatNewest {
		r.trouble("upgrade/rack", "unfinished")
		r.Must("rack", "upgrade", "--finish")
	}
	if out, _ := r.Slipway("status"); strings.Contains(out, "upgrade") {
		r.T.Errorf("status after the end of the upgrade:\n%s", out)
	}
	r.keeps("one", "after the end of the upgrade", before)
	return before
}
