package proposals

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/need"
	"slipway/e2e/rig"
)

// all reports whether all apps are deployed, which can take more than an hour.
func all() bool { return need.Size(false, true) }

// quick are the apps that need neither a compiler nor packages from outside.
var quick = []string{"flask", "node", "pages"}

// TestProposals: what slipway init writes for an app builds, starts, answers, and ends when it is told to.
func TestProposals(t *testing.T) {
	need.Rack(t)
	names, err := filepath.Glob("testdata/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	baseImages(t, r)
	if all() {
		r.BaseImages("golang")
		r.DefaultDatabases()
		typeStartPages(t, r)
	}
	for _, file := range names {
		name := strings.TrimSuffix(filepath.Base(file), ".txtar")
		if !all() && !slices.Contains(quick, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			app, err := txtar.ParseFile(file)
			if err != nil {
				t.Fatal(err)
			}
			try(r.On(t), name, app)
		})
	}
	for _, name := range need.Size([]string{"dockerfile", "pages"}, []string{"dockerfile", "pages", "express"}) {
		t.Run("without a manifest/"+name, func(t *testing.T) { deployBare(r.On(t), name) })
	}
}

// TestGenerators is the whole goal of slipway init: what nine generators write works without an edit. Those with a
// database write to it, and get a second deployment that changes the schema.
func TestGenerators(t *testing.T) {
	need.Long(t)
	names, err := filepath.Glob("testdata/generators/*.txtar")
	if err != nil || len(names) != 9 {
		t.Fatal(names, err)
	}
	r := rig.Start(t, rig.Config{Place: rig.InOneProcess})
	baseImages(t, r)
	r.BaseImages("postgres")
	for _, file := range names {
		name := strings.TrimSuffix(filepath.Base(file), ".txtar")
		t.Run(name, func(t *testing.T) {
			app, err := txtar.ParseFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if name == "ruby-on-rails" {
				t.Setenv("UNPACKED", need.Unpacked(t, "ruby-railties", "ruby-bundler", "ruby-activerecord"))
			}
			try(r.On(t), name, app)
		})
	}
}

// deployBare deploys an app twice from a directory without a manifest, and then lets init write the one of the rack.
func deployBare(r *rig.Test, name string) {
	app, err := txtar.ParseFile("testdata/" + name + ".txtar")
	if err != nil {
		r.T.Fatal(err)
	}
	name = "bare-" + name
	dir := source(r, name, app)
	for _, says := range []string{"The rack uses this one", "the manifest is derived from the source"} {
		if out := r.Must("deploy", dir, "-a", name); !strings.Contains(out, says) {
			r.T.Errorf("the deployment does not say %q:\n%s", says, out)
		} else {
			r.T.Log(out)
		}
	}
	first := line.FindStringSubmatch(string(app.Comment))
	if status, text := get(r, name, first[2]); !strings.Contains(text, first[3]) {
		r.T.Errorf("GET %s answers %s:\n%s", first[2], status, text)
	}
	if _, err := os.Stat(filepath.Join(dir, "slipway.yml")); err == nil {
		r.T.Error("a deployment has written to the directory")
	}
	r.Must("volumes", "add", "/uploads", "-a", name)
	r.Must("init", dir, "-a", name)
	r.Must("deploy", dir, "-a", name)
	if out, _ := r.Slipway("volumes", "add", "/more", "-a", name); !strings.Contains(out, "is slipway.yml in its source") ||
		!strings.Contains(r.Must("releases", "manifest", "-a", name), "/uploads") {
		r.T.Errorf("the manifest has not moved into the source: %s", out)
	}
	r.Must("apps", "delete", name, "--yes")
}

// line matches what an app needs or answers: "ENV NAME=VALUE", or "GET PATH TEXT", where the text can be a status.
// "SET NAME=VALUE" between two requests deploys a new release, so that only what is in volumes and databases stays.
// "VISIT PATH TEXT" is a page that is broken on purpose, and what slipway apps visit says of it.
// "DEPLOY N" deploys again with the files below N/ in the archive; with a text after it, that must fail and say so.
// "ENV NAME FILE" takes the value from a file.
var line = regexp.MustCompile(`(?m)^(DEPLOY|ENV|GET|SET|VISIT) (\S+) ?(.*)$`)

// generator matches a command that writes an app, before the files of the archive are added.
var generator = regexp.MustCompile(`(?m)^RUN (.*)$`)

// generate lets the generators of frameworks write an app. They come from npm, or from Debian by testdata/debian.sh.
func generate(t *testing.T, dir string, app *txtar.Archive) {
	t.Helper()
	scripts, err := filepath.Abs("testdata")
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, found := range generator.FindAllStringSubmatch(string(app.Comment), -1) {
		c := exec.CommandContext(t.Context(), "sh", "-c", found[1])
		c.Dir, c.Env = dir, append(os.Environ(), "PATH="+scripts+":"+os.Getenv("PATH"), "CI=1", "DO_NOT_TRACK=1",
			"NEXT_TELEMETRY_DISABLED=1", "npm_config_update_notifier=false", "npm_config_yes=true")
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", found[1], err, out)
		}
	}
}

// source writes the directory of an app.
func source(r *rig.Test, name string, app *txtar.Archive) (dir string) {
	r.T.Helper()
	dir = filepath.Join(r.Dir, name)
	generate(r.T, dir, app)
	addFiles(r.T, dir, app, "")
	return dir
}

// step matches the start of the name of a file that comes with a later deployment.
var step = regexp.MustCompile(`^\d/`)

// addFiles writes the files of an archive whose names have a prefix that step matches, or none.
func addFiles(t *testing.T, dir string, app *txtar.Archive, prefix string) {
	t.Helper()
	for _, f := range app.Files {
		if step.FindString(f.Name) != prefix {
			continue
		}
		file := filepath.Join(dir, strings.TrimPrefix(f.Name, prefix))
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, f.Data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// try deploys an app as a new user would, and asks it for its pages.
func try(r *rig.Test, name string, app *txtar.Archive) {
	r.T.Helper()
	dir := source(r, name, app)
	r.T.Log(r.Must("init", dir))
	useDebian(r.T, filepath.Join(dir, "slipway.yml"))
	hasBaseImages(r.T, dir)
	r.Must("apps", "create", name)
	defer func() { r.Must("apps", "delete", name, "--yes") }()
	lines := line.FindAllStringSubmatch(string(app.Comment), -1)
	for _, l := range lines {
		if l[1] == "ENV" {
			r.Must("env", "set", assignment(r.T, dir, l[2], l[3]), "-a", name)
		}
	}
	began := time.Now()
	r.Must("deploy", dir, "-a", name)
	r.T.Logf("%s is live after %.0f s", name, time.Since(began).Seconds())
	asked := 0
	for _, l := range lines {
		switch l[1] {
		case "SET":
			r.Must("env", "set", l[2], "--promote", "-a", name)
		case "DEPLOY":
			addFiles(r.T, dir, app, l[2]+"/")
			if out, code := r.Slipway("deploy", dir, "-a", name); (code == 0) != (l[3] == "") || !strings.Contains(out, l[3]) {
				r.T.Fatalf("deployment %s ends with %d; want %q:\n%s", l[2], code, l[3], out)
			}
		case "VISIT":
			if out, code := r.Slipway("visit", l[2], "-a", name); code != 1 || !strings.Contains(out, l[3]) {
				r.T.Errorf("the visit of %s ends with %d, without %q:\n%s", l[2], code, l[3], out)
			}
		case "GET":
			asked++
			if status, text := get(r, name, l[2]); !strings.Contains(text, l[3]) && status != l[3] {
				r.T.Errorf("GET %s answers %s, without %q:\n%s", l[2], status, l[3], text)
			}
		}
	}
	if asked == 0 {
		r.T.Errorf("testdata/%s.txtar has no line with GET", name)
	}
	if status, _ := get(r, name, "/"); status == "200" {
		r.T.Log(r.Must("visit", "-a", name))
	}
	stops(r, name)
}

// assignment returns NAME=VALUE for a line with ENV.
func assignment(t *testing.T, dir, name, file string) string {
	t.Helper()
	if file == "" {
		return name
	}
	value, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Fatal(err)
	}
	return name + "=" + string(value)
}

// useDebian lets resources use the images from Debian packages, which may have other versions than the usual ones.
func useDebian(t *testing.T, manifest string) {
	t.Helper()
	text, err := os.ReadFile(manifest)
	if err == nil {
		text = regexp.MustCompile(`(?m)^    type: (postgres|redis)$`).ReplaceAll(text, []byte("$0\n    image: $1"))
		err = os.WriteFile(manifest, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// get asks the app for a page. Like a browser, it follows redirects to HTTPS.
func get(r *rig.Test, app, path string) (status, text string) {
	r.T.Helper()
	resp, err := rig.HTTP("127.0.0.1").Get(fmt.Sprintf("http://%s.localhost:%d%s", app, r.HTTP, path))
	if err != nil {
		r.T.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		r.T.Fatal(err)
	}
	if resp.StatusCode >= http.StatusInternalServerError {
		r.T.Log(r.Must("logs", "-a", app, "--no-follow"))
	}
	return fmt.Sprint(resp.StatusCode), string(body)
}

// stops checks that the processes of an app end by themselves after the stop signal, and need not be killed.
func stops(r *rig.Test, app string) {
	r.T.Helper()
	r.Must("scale", "web", "--count", "0", "-a", app)
	const killed = 137
	r.Await("the end of the process", 30*time.Second, func() (string, bool) {
		list, err := r.Processes(r.T.Context(), client.ProcessFilter{App: api.AppName(app), Service: "web", All: true})
		if err != nil || len(list) == 0 {
			return fmt.Sprint(err), false
		}
		for _, p := range list {
			if p.Exit != nil && *p.Exit == killed {
				r.T.Fatalf("%s does not end when it gets its stop signal", app)
			}
		}
		return fmt.Sprintf("%+v", list), !slices.ContainsFunc(list, func(p api.ProcessInfo) bool { return p.Ended.IsZero() })
	})
}
