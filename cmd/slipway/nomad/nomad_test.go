package nomad

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"slipway/api"
	"slipway/manifest"
)

var rewrite = flag.Bool("rewrite", false, "write the files in testdata that have the results")

// given has the variables of the files in testdata.
var given = Options{Shell: map[string]string{"NOMAD_VAR_token": "s3cret-token"}}

func readFile(t testing.TB, name string) File {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return File{name, string(text)}
}

func examples(t testing.TB) (all []File) {
	names, _ := filepath.Glob("testdata/*.nomad.*")
	for _, name := range names {
		all = append(all, readFile(t, name))
	}
	if len(all) == 0 {
		t.Fatal("no job files")
	}
	return all
}

func mustRead(t testing.TB, f File, o Options) *App {
	t.Helper()
	app, err := Read(f, o)
	if err != nil {
		t.Fatal(err)
	}
	return app
}

// load reads the manifest as a rack would, with the variables that are known.
func load(app *App) (*manifest.Manifest, error) {
	env := map[string]string{}
	for _, v := range app.Variables {
		if v.Known {
			env[v.Name] = v.Value
		}
	}
	return manifest.Load(app.Manifest, manifest.Options{Env: env, SkipRequired: true, AllowPrivileged: true})
}

// withTask returns a job file with more lines in its task, from line 4, and after its job.
func withTask(inTask, after string) File {
	return File{"job.hcl", "job \"j\" {\n group \"g\" {\n task \"t\" {\n" + inTask +
		"\n driver = \"docker\"\n config { image = \"busybox\" }\n }\n }\n}\n" + after + "\n"}
}

func TestExamples(t *testing.T) {
	for _, f := range examples(t) {
		app := mustRead(t, f, given)
		got := app.Manifest
		for _, r := range app.Remarks {
			if r.Kind == NoEffect {
				got += fmt.Sprintf("# no effect: %s %s\n", r.Lines(), r.What)
			}
		}
		golden := strings.Replace(f.Name, ".nomad.", ".", 1) + ".yml"
		if *rewrite {
			if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if diff := cmp.Diff(readFile(t, golden).Text, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", golden, diff)
		}
		if m, err := load(app); err != nil {
			t.Errorf("%s: %v", f.Name, err)
		} else if len(m.NotActing) > 0 || strings.Contains(fmt.Sprint(m.Warnings), "unknown") {
			t.Errorf("%s has keys without effect: %v %v", f.Name, m.NotActing, m.Warnings)
		}
		f.Text = strings.ReplaceAll(f.Text, "\n", "\r\n")
		if diff := cmp.Diff(app, mustRead(t, f, given)); diff != "" {
			t.Errorf("%s with CRLF:\n%s", f.Name, diff)
		}
	}
}

func TestBadInput(t *testing.T) {
	dir := t.TempDir()
	jobs := filepath.Join(dir, "jobs")
	for _, err := range []error{
		os.Mkdir(jobs, 0o755), os.WriteFile(filepath.Join(dir, "private"), []byte("hunter2"), 0o600),
		os.Symlink("../private", filepath.Join(jobs, "link")),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	env := func(value string) File { return withTask("env { A = "+value+" }", "") }
	doubling := "locals {\n l0 = \"xx\"\n"
	for i := range 60 {
		doubling += fmt.Sprintf("l%d = \"${local.l%d}${local.l%[2]d}\"\n", i+1, i)
	}
	for _, c := range []struct {
		file File
		want string
	}{
		{File{}, "it has 0 job blocks"},
		{withTask("", `job "k" {}`), "it has 2 job blocks"},
		{withTask("count = ", ""), "job.hcl:4: this is not HCL"},
		{withTask("", `variable "tag" {}`), `job.hcl:10: variable "tag" has no value; give it one with --var tag=VALUE`},
		{withTask("", "variable \"n\" {\n type = number\n default = \"x\"\n}"), "has no value of its type"},
		{env(`file("../private")`), `job.hcl:4: file("../private"): it is outside`},
		{env(`try(file("../private"), "")`), "it is outside"},
		{env(`file(` + strconv.Quote(filepath.Join(dir, "private")) + `)`), "it is outside"},
		{env(`file("link")`), "only texts in the directory of the job file"},
		{env(`file(".")`), "it is no file"},
		{env(`file("gone")`), `file("gone") does not exist`},
		{env(strings.Repeat("[", 1000)), "more than 64 levels"},
		{env("1e999999999"), "digits in a number"},
		{env(`[for a in range(999): [for b in range(999): [for c in range(999): c]]]`), "compute more than"},
		{env(`indent(30000000000, "a\nb")`), "compute more than"},
		{env(`format("%9999999999s", "")`), "compute more than"},
		{env(strings.Repeat("replace(", 9) + `"a"` + strings.Repeat(`, "", format("%999s", ""))`, 9)), "compute more than"},
		{withTask("", doubling+"}"), "compute more than"},
		{File{Text: strings.Repeat("#", 1<<20+1)}, "larger than"},
		{File{Text: "job \"j\" {\n task \"t\" { driver = \"exec\" }\n}"}, "no task can run on a rack"},
		{File{Text: "{\n\"Job\": {"}, "job.hcl:2: this is not JSON"},
		{File{Text: `{"a":` + strings.Repeat("[", 1000)}, "more than 64 levels"},
		{File{Text: `{"services": {}}`}, "it has no TaskGroups"},
	} {
		c.file.Name = filepath.Join(jobs, "job.hcl")
		_, err := Read(c.file, Options{})
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.200s\nwant %q, got: %v", c.file.Text, c.want, err)
		}
	}
	if _, err := Read(withTask("", ""), Options{Vars: map[string]string{"tpyo": "1"}}); err == nil {
		t.Error("a value for an unknown variable is accepted")
	}
}

func TestWhatIsNotTakenIsNamed(t *testing.T) {
	for lines, want := range map[string]string{
		"teleport \"far\" {\n to = 1\n}":       `4-6 teleport "far"`,
		`colour = "red"`:                       "4 colour",
		`resources { memory = "much" }`:        "4 memory",
		`resources = 3`:                        "4 resources",
		"resources {}\nresources { cpu = 9 }":  "5 resources",
		`env { A = bcrypt("x") }`:              "4 A",
		`env { A = ["x"] }`:                    "4 A",
		"env = {\n A = 1\n \"a b\" = 2\n}":     "6 a b",
		`dynamic "env" { for_each = [1] }`:     "4 env",
		`template { source = "local/a.tmpl" }`: "4 template",
	} {
		var got []string
		for _, r := range mustRead(t, withTask(lines, ""), Options{}).Remarks {
			if r.Kind == LeftOut {
				got = append(got, r.Lines()+" "+r.What)
			}
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s: left out %q, want %q", lines, got, want)
		}
	}
}

func TestSecretsStayOutOfTheManifest(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"token": "hunter2-file", "app.env": "E=hunter2-env\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f := withTask(`
		env {
			A = "postgres://u:${var.flag}@db"
			B = upper(var.in_file)
			C = var.map["k"]
			D = file("token")
			F = var.marked
			G = var.flag == "" ? "off" : "on"
			H = local.copy
			I = 1 + var.flag
		}
		template {
			destination = "local/x"
			data = "password ${var.shell}"
		}
		template {
			destination = "local/env"
			env = true
			data = file("app.env")
		}`, `
		variable "flag" {}
		variable "in_file" {}
		variable "shell" {}
		variable "map" { type = map(string) }
		variable "marked" {
			default = "hunter2-default"
			sensitive = true
		}
		locals { copy = "<${var.flag}>" }`)
	f.Name = filepath.Join(dir, f.Name)
	app := mustRead(t, f, Options{
		Vars: map[string]string{"flag": "hunter2-flag", "map": `{k = "hunter2-map"}`}, VarFiles: []File{{Text: `in_file = "hunter2"`}},
		Shell: map[string]string{"NOMAD_VAR_shell": "hunter2-shell", "NOMAD_VAR_flag": "loses"},
	})
	if all := app.Manifest + fmt.Sprint(app.Remarks); strings.Contains(strings.ToLower(all), "hunter2") {
		t.Errorf("a secret is in:\n%s", all)
	}
	m, err := load(app)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"A": "postgres://u:hunter2-flag@db", "B": "HUNTER2", "C": "hunter2-map", "D": "hunter2-file", "E": "hunter2-env",
		"F": "hunter2-default", "G": "on", "H": "<hunter2-flag>",
	}
	if diff := cmp.Diff(want, m.Services[0].Env); diff != "" {
		t.Errorf("the variables of the service (-want +got):\n%s", diff)
	}
	if got := m.Configs[0].Value; got != "password hunter2-shell" {
		t.Errorf("the file has %q", got)
	}
}

// TestTextsArriveAsTheyAre: no text of a job file is read as YAML or as a variable of the manifest.
func TestTextsArriveAsTheyAre(t *testing.T) {
	part := rapid.SampledFrom([]string{"$", "${", "}", "a", " ", "\n", "\t", `"`, "'", `\`, "#", ": ", "é", "- ", "\x01"})
	rapid.Check(t, func(rt *rapid.T) {
		text := strings.Join(rapid.SliceOfN(part, 1, 8).Draw(rt, "text"), "")
		quoted := `"`
		for _, r := range text {
			quoted += fmt.Sprintf(`\u%04x`, r)
		}
		app := mustRead(t, withTask("env { A = "+quoted+"${var.v}\" }\ntemplate {\ndestination = \"f\"\ndata = "+quoted+"\"\n}",
			`variable "v" {}`), Options{Vars: map[string]string{"v": "!"}})
		m, err := load(app)
		if err != nil || m.Services[0].Env["A"] != text+"!" || m.Configs[0].Value != text {
			rt.Fatalf("%q does not arrive (%v):\n%s", text, err, app.Manifest)
		}
	})
}

func TestRoutes(t *testing.T) {
	const on, router = `"traefik.enable=true", `, `"traefik.http.routers.r.`
	for tags, want := range map[string]string{
		on + router + "rule=Host(`a.example`)\", " + router + "middlewares=login\"": "internal a.example",
		``:                                     "internal",
		on:                                     "internal",
		router + "rule=Host(`a.example`)\"":    "internal",
		`"urlprefix-a.example/"`:               "public a.example",
		`"urlprefix-/api strip=/api"`:          "public /api",
		`"urlprefix-a.example/ auth=basic"`:    "internal",
		on + router + "entrypoints=vpn\"":      "internal",
		on + router + "middlewares=login\"":    "internal",
		on + router + "rule=ClientIP(`::1`)\"": "internal",
		on + router + "rule=Host(`a.example`) || Host(`b.example`) && PathPrefix(`/b`)\"": "public a.example b.example/b",
	} {
		app := mustRead(t, withTask("service {\nport = 80\ntags = ["+tags+"]\ncheck { type = \"tcp\" }\n}", ""), Options{})
		m, err := load(app)
		if err != nil {
			t.Fatal(err)
		}
		words := strings.Fields(want)
		domains := len(words) == 1 != strings.Contains(app.Manifest, "domain: ["+strings.Join(words[1:], ", ")+"]")
		if m.Services[0].Spec.Routed() != (words[0] == "public") || !domains {
			t.Errorf("%s: want %s, got:\n%s", tags, want, app.Manifest)
		}
	}
}

// TestDifferencesAreTold: where a rack does otherwise than Nomad, the manifest or its comments have it.
func TestDifferencesAreTold(t *testing.T) {
	const batch = "type = \"batch\"\nparameterized { meta_optional = [\"size\"] }\nmeta { size = 800 }"
	route := func(path, prefixes, used string) string {
		return "service {\nport = 80\ntags = [\"traefik.enable=true\", \"traefik.http.routers.r.rule=PathPrefix(`" + path +
			"`)\", \"traefik.http.middlewares.m.stripprefix.prefixes=" + prefixes + "\", \"" + used + "\"]\n}"
	}
	const used = "traefik.http.routers.r.middlewares=m@consul"
	const port = "network {\nport \"ui\" { to = 81 }\n}\n"
	const first = "task \"first\" {\ndriver = \"docker\"\nconfig { image = \"b\" }\n}\n"
	check := func(inService, inCheck string) string {
		return "service {\n" + inService + "\ncheck {\n" + inCheck + "\n}\n}"
	}
	const script = "type = \"script\"\ncommand = \"probe\"\n"
	for _, c := range []struct{ job, group, config, after, want, not string }{
		{group: "count = 3", config: `volumes = ["/srv/db:/db"]`, want: "stateful: true"},
		{config: `volumes = ["/srv/db:/db"]`, want: "WITHOUT your data", not: "stateful"},
		{group: "network {\nport \"db\" { static = 5432 }\n}", want: "OPEN on all networks"},
		{group: route("/api", "/api", used), want: "stripPrefix: true"},
		{group: route("/api/v1", "/api", used), want: "NO prefix is removed", not: "stripPrefix: true"},
		{group: route("/api", "/api", "other"), want: "domain: [/api]", not: "stripPrefix: true"},
		{job: "task \"db\" {\ndriver = \"docker\"\nconfig { image = \"b\" }\n}", group: `service { name = "db" }`, want: "name, left out"},
		{group: port + first, want: `port "ui", changed: no task lists it under ports, so the service first has it`},
		{group: port + first, config: `ports = ["ui"]`, want: `ports: ["81"]`, not: "no task lists it"},
		{group: port, want: `ports: ["81"]`, not: "no task lists it"},
		{group: first + check("", script+`task = "t"`), want: `it runs in the task "t"`, not: "[probe]"},
		{group: first + check(`task = "t"`, script), want: `it runs in the task "t"`, not: "[probe]"},
		{group: first + check(`task = "t"`, script+`task = "first"`), want: "command: [probe]"},
		{group: check("port = 81", "type = \"http\"\nprotocol = \"https\""), want: "protocol, left out"},
		{config: "shm_size = 1024", want: "shm_size, changed: it is in bytes, and is rounded up to 1 MiB"},
		{config: "shm_size = 2097152", want: "2Mi", not: "rounded"},
		{config: `volumes = ["/etc/localtime:/etc/localtime:ro"]`, want: "set TZ", not: "configs"},
		{config: "privileged = true", want: "--allow-privileged"},
		{job: batch + "\npriority = 70", want: "priority, left out", not: "priority: 70"},
		{job: batch, group: "constraint { distinct_hosts = true }", want: "constraint, left out"},
		{job: batch, config: "command = \"a\"\nargs = [NOMAD_META_SIZE]", want: "NOMAD_META_SIZE=$${NOMAD_META_size}"},
		{job: batch, config: "command = \"a\"\nargs = [NOMAD_META_size]", want: "ENTRYPOINT"},
		{job: batch, config: "command = \"sh\"\nargs = [\"-c\", NOMAD_META_size]", want: "single quotes"},
		{after: "variable \"v\" {\ndefault = 1\nvalidation {}\n}", want: "validation, left out"},
	} {
		text := fmt.Sprintf("job \"j\" {\n%s\ngroup \"g\" {\n%s\ntask \"t\" {\ndriver = \"docker\"\n"+
			"config {\nimage = \"a\"\n%s\n}\n}\n}\n}\n%s\n", c.job, c.group, c.config, c.after)
		app := mustRead(t, File{"job.hcl", text}, Options{})
		_, err := load(app)
		if err != nil || !strings.Contains(app.Manifest, c.want) || c.not != "" && strings.Contains(app.Manifest, c.not) {
			t.Errorf("%+v: %v\n%s", c, err, app.Manifest)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, example := range examples(f) {
		f.Add(example.Text)
	}
	name := filepath.Join(f.TempDir(), "job.hcl")
	f.Fuzz(func(t *testing.T, text string) {
		app, err := Read(File{name, text}, given)
		if err != nil {
			return
		}
		if _, err := load(app); err != nil && strings.Contains(err.Error(), "yaml:") {
			t.Errorf("%v\n%s", err, app.Manifest)
		}
	})
}

func TestWaitingForADisconnectedNode(t *testing.T) {
	for disconnect, want := range map[string]time.Duration{
		"lost_after = \"6h\"\n replace = false":    6 * time.Hour,
		"lost_after = \"5s\"\n replace = false":    time.Minute,
		"lost_after = \"9999h\"\n replace = false": api.TaskTimeoutMax,
		"lost_after = \"6h\"":                      0,
	} {
		f := withTask("", "")
		f.Text = strings.Replace(f.Text, `group "g" {`, "type = \"batch\"\n group \"g\" {\n disconnect {\n"+disconnect+"\n}", 1)
		m, err := load(mustRead(t, f, given))
		if err != nil || m.Jobs[0].Spec.LostAfter != want {
			t.Errorf("%s: %v, %+v", disconnect, err, m)
		}
	}
}
