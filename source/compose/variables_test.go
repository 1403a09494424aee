package compose

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"pgregory.net/rapid"

	"slipway/manifest"
)

// TestTextsMeanWhatTheyMeanInCompose compares what a process gets with what the library computes.
func TestTextsMeanWhatTheyMeanInCompose(t *testing.T) {
	env := map[string]string{"ONE": "s3cret", "TWO": "s3cret1 s3cret2", "ODD": `s3cret'"${ONE}`, "EMPTY": ""}
	var piece func(depth int) *rapid.Generator[string]
	piece = func(depth int) *rapid.Generator[string] {
		return rapid.Custom(func(t *rapid.T) string {
			name := rapid.SampledFrom([]string{"ONE", "TWO", "ODD", "EMPTY", "UNSET"}).Draw(t, "name")
			literals := []string{"a", " ", "$$", `"b c"`, "'", `\`, "é", "\n", "#", ": ", "$" + name + "/", "${" + name + "}"}
			if depth == 0 {
				literals = append(literals, "{", "}", "$${x}", "$ ")
			}
			if depth == 2 || rapid.Bool().Draw(t, "literal") {
				return rapid.SampledFrom(literals).Filter(func(s string) bool { return depth == 0 || s != "\n" }).Draw(t, "text")
			}
			operator := rapid.SampledFrom([]string{":-", "-", ":+", "+"}).Draw(t, "operator")
			return "${" + name + operator + strings.Join(rapid.SliceOfN(piece(depth+1), 0, 3).Draw(t, "operand"), "") + "}"
		})
	}
	dir := t.TempDir()
	rapid.Check(t, func(r *rapid.T) {
		text := strings.Join(rapid.SliceOfN(piece(0), 1, 5).Draw(r, "pieces"), "")
		value, err := template.Substitute(text, func(name string) (string, bool) { return env[name], hasKey(env, name) })
		if err != nil {
			r.Skip()
		}
		service, words := map[string]any{"image": "web", "environment": map[string]string{"ONE": text}}, types.ShellCommand{}
		if words.DecodeMapstructure(value) == nil {
			service["command"] = text
		}
		file, _ := json.Marshal(map[string]any{"services": map[string]any{"web": service}})
		put(t, dir, "compose.yaml", string(file))
		app, err := Read(t.Context(), Options{Dir: dir, Shell: env})
		if err != nil {
			r.Fatal(err)
		}
		m, err := manifest.Load(app.Manifest, manifest.Options{Env: app.Env})
		if err != nil {
			r.Fatalf("%v\n%s", err, app.Manifest)
		}
		s := m.Services[0]
		if s.Env["ONE"] != value || strings.Join(s.Command, "|") != strings.Join(words, "|") || strings.Contains(app.Manifest, "s3cret") {
			r.Fatalf("%q gives %q and %q, want %q and %q\n%s", text, s.Env["ONE"], s.Command, value, words, app.Manifest)
		}
	})
}

func TestSeveralDollarsBeforeAVariable(t *testing.T) {
	dir := project(t, "services: {web: {image: web, environment: {A: '$$$$${B}'}}}\n-- .env --\nB=b\n")
	equal(t, deploy(t, Options{Dir: dir}).service(t, "web").Env["A"], "$$b")
}

const withEnvFiles = `services:
  web:
    image: web
    env_file: [.env, web.env]
    environment: [MODE=production, PASSED, ABSENT]
  worker:
    image: worker
    env_file: worker.env
    environment: {URL: "https://${HOST}/"}
-- .env --
HOST=shop.example
MODE=development
-- web.env --
TOKEN=of-web
-- worker.env --
TOKEN=of-worker
`

func TestEachServiceKeepsItsValues(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, withEnvFiles), Shell: map[string]string{"PASSED": "yes", "OTHER": "no"}})
	equal(t, d.service(t, "web").Env,
		map[string]string{"HOST": "shop.example", "MODE": "production", "PASSED": "yes", "TOKEN": "of-web"})
	equal(t, d.service(t, "worker").Env, map[string]string{"TOKEN": "of-worker", "URL": "https://shop.example/"})
	lacks(t, d.Manifest, "of-web", "of-worker", "shop.example", "development", "OTHER")
	d.says(t, "WORKER_TOKEN for TOKEN")
}

func TestTheAppsValuesWinOverStaleFiles(t *testing.T) {
	dir := project(t, withEnvFiles)
	o := deploy(t, Options{Dir: dir}).next(dir)
	o.Env["HOST"], o.Env["WORKER_TOKEN"], o.Env["ADDED"] = "new.example", "renewed", "later"
	put(t, dir, "worker.env", "TOKEN=of-worker\nNEW=1\n")
	d := deploy(t, o)
	equal(t, d.Kept, []string{"HOST", "WORKER_TOKEN"})
	equal(t, d.Set, map[string]string{"NEW": "1"})
	equal(t, d.service(t, "worker").Env, map[string]string{"TOKEN": "renewed", "URL": "https://new.example/", "NEW": "1"})
	equal(t, d.service(t, "web").Env,
		map[string]string{"HOST": "new.example", "MODE": "production", "TOKEN": "of-web", "ADDED": "later"})

	o.UpdateEnv = true
	equal(t, deploy(t, o).Set, map[string]string{"HOST": "shop.example", "WORKER_TOKEN": "of-worker", "NEW": "1"})
}

func TestAValueIsTakenIfItHasChangedOnlyHere(t *testing.T) {
	dir := project(t, withEnvFiles)
	first := deploy(t, Options{Dir: dir})
	o := first.next(dir)
	o.Had = func(name, value string) (same, known bool) {
		had, known := first.Offered[name]
		return known && had == value, known
	}
	o.Env["HOST"] = "new.example"
	put(t, dir, "worker.env", "TOKEN=renewed\n")
	d := deploy(t, o)
	equal(t, d.Set, map[string]string{"WORKER_TOKEN": "renewed"})
	equal(t, d.Kept, []string{"HOST"})
	equal(t, len(d.Conflicts), 0)
	equal(t, d.service(t, "worker").Env, map[string]string{"TOKEN": "renewed", "URL": "https://new.example/"})

	o.Env["WORKER_TOKEN"] = "renewed in the app"
	equal(t, deploy(t, o).Conflicts, []string{"WORKER_TOKEN"})
	o.Env["WORKER_TOKEN"] = "renewed"
	equal(t, len(deploy(t, o).Conflicts), 0)
}

func TestEnvFilesAsPeopleSaveThem(t *testing.T) {
	dir := project(t, "services:\n  web: {image: web, env_file: .env}\n")
	for _, text := range []string{"A=b\rC=d", "\uFEFFexport A='b'\r\nC=d # why\r\n", "\xff\xfeA\x00=\x00b\x00\n\x00C\x00=\x00d\x00"} {
		put(t, dir, ".env", text)
		equal(t, deploy(t, Options{Dir: dir}).Set, map[string]string{"A": "b", "C": "d"})
	}
}

func TestTheLoginOfTheRackIsNotRead(t *testing.T) {
	dir := project(t, "services:\n  web:\n    image: web\n    environment: [SLIPWAY_TOKEN, A=$SLIPWAY_TOKEN]\n")
	d := deploy(t, Options{Dir: dir, Shell: map[string]string{"SLIPWAY_TOKEN": "s3cret"}})
	equal(t, d.Set, map[string]string{})
	d.says(t, "no value for SLIPWAY_TOKEN")
}

func TestSecretsAreFilesWithTheirContent(t *testing.T) {
	d := deploy(t, Options{Shell: map[string]string{"TOKEN": "${two}"}, Dir: project(t, `services:
  web: {image: web, secrets: [one, {source: two, target: /etc/two}]}
secrets:
  one: {file: one.txt}
  two: {environment: TOKEN}
-- one.txt --
s3cret
`)})
	configs, got := d.loaded.Secrets(d.Env).Configs, map[string]string{}
	for _, f := range d.service(t, "web").Spec.Files {
		got[f.Path] = configs[f.Config]
	}
	equal(t, got, map[string]string{"/run/secrets/one": "s3cret\n", "/etc/two": "${two}"})
}

func TestADatabaseGetsTheProjectNameOfItsEnvFile(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  db: {image: "postgres:16", env_file: db.env, volumes: ["./init:/docker-entrypoint-initdb.d:ro"]}
-- db.env --
COMPOSE_PROJECT_NAME=shop
POSTGRES_PASSWORD=s3cret
-- init/schema.sh --
`)})
	equal(t, d.loaded.Secrets(d.Env).Services["resource-db"].Env["COMPOSE_PROJECT_NAME"], "shop")
}

func TestAnUneditedFileDoesNotReplaceAValueFromTheShell(t *testing.T) {
	dir := project(t, withEnvFiles)
	first := deploy(t, Options{Dir: dir, Shell: map[string]string{"HOST": "production.example"}})
	o := first.next(dir)
	o.Shell = nil
	o.Had = func(name, value string) (same, known bool) {
		had, known := first.Offered[name]
		return known && had == value, known
	}
	d := deploy(t, o)
	equal(t, len(d.Set)+len(d.Conflicts), 0)
	equal(t, d.service(t, "worker").Env["URL"], "https://production.example/")

	o.Shell = map[string]string{"HOST": "next.example"}
	equal(t, deploy(t, o).Set["HOST"], "next.example")
	o.Shell = nil
	put(t, dir, ".env", "HOST=edited.example\nMODE=development\n")
	equal(t, deploy(t, o).Set["HOST"], "edited.example")
}
