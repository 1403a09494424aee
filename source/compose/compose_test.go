package compose

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"slipway/api"
	"slipway/manifest"
)

// project writes the files of a txtar archive into a new directory. The text before them is compose.yaml.
func project(t testing.TB, archive string) string {
	t.Helper()
	dir, a := t.TempDir(), txtar.Parse([]byte(archive))
	if strings.TrimSpace(string(a.Comment)) != "" {
		a.Files = append(a.Files, txtar.File{Name: "compose.yaml", Data: a.Comment})
	}
	for _, f := range a.Files {
		put(t, dir, f.Name, string(f.Data))
	}
	return dir
}

func put(t testing.TB, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// deployed is an app, and its manifest as a rack reads it.
type deployed struct {
	*App
	loaded *manifest.Manifest
}

func deploy(t *testing.T, o Options) deployed {
	t.Helper()
	app, err := Read(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	m, err := manifest.Load(app.Manifest, manifest.Options{Env: app.Env, AllowPrivileged: true})
	if err != nil {
		t.Fatalf("%v\n%s", err, app.Manifest)
	}
	if lost := append(m.Lost(), m.Notes()...); len(lost) > 0 {
		t.Errorf("parts of the manifest have no effect: %q\n%s", lost, app.Manifest)
	}
	return deployed{app, m}
}

// next returns the options of the next deployment.
func (d deployed) next(dir string) Options {
	return Options{Dir: dir, Env: d.Env, Previous: d.Manifest}
}

func (d deployed) service(t *testing.T, name api.ServiceName) manifest.Service {
	t.Helper()
	for _, s := range d.loaded.Services {
		if s.Spec.Name == name {
			return s
		}
	}
	t.Fatalf("no service %s in\n%s", name, d.Manifest)
	return manifest.Service{}
}

func (d deployed) says(t *testing.T, parts ...string) {
	t.Helper()
	contains(t, strings.Join(d.Notes, "\n"), parts...)
}

func contains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

func lacks(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if strings.Contains(text, part) {
			t.Errorf("%q is in\n%s", part, text)
		}
	}
}

func equal[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func failure(t *testing.T, o Options) string {
	t.Helper()
	app, err := Read(t.Context(), o)
	if api.CodeOf(err) != api.CodeInvalid {
		t.Fatalf("got %v, want a refusal\n%+v", err, app)
	}
	return err.Error()
}

// withGit makes a directory a repository in which some paths are committed.
func withGit(t *testing.T, dir string, tracked ...string) Options {
	t.Helper()
	git := func(args ...string) (string, error) {
		c := exec.CommandContext(t.Context(), "git", append([]string{"-C", dir}, args...)...)
		c.Env = []string{"GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1"}
		out, err := c.Output()
		return string(out), err
	}
	for _, args := range [][]string{{"init", "-q"}, append([]string{"add", "compose.yaml"}, tracked...)} {
		if _, err := git(args...); err != nil {
			t.Fatal(err)
		}
	}
	return Options{Dir: dir, Git: git}
}

// TestTranscripts compares the notes and the manifest of each project in testdata with its file "want". UPDATE=1
// rewrites that.
func TestTranscripts(t *testing.T) {
	names, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			input, want, _ := strings.Cut(string(text), "-- want --\n")
			dir := project(t, input)
			d := deploy(t, Options{Dir: dir, App: "shop"})
			got := strings.Join(d.Notes, "\n") + "\nset: " + list(sortedKeys(d.Set)) + "\n\n" + d.Manifest
			if os.Getenv("UPDATE") != "" {
				put(t, ".", name, input+"-- want --\n"+got)
				return
			}
			equal(t, got, want)
			lacks(t, got, "s3cret")

			o := d.next(dir)
			o.App = "shop"
			again := deploy(t, o)
			equal(t, again.Manifest, d.Manifest)
			equal(t, again.Set, map[string]string{})

			remove(t, dir, d.Secret...) // a teammate
			equal(t, deploy(t, o).Manifest, d.Manifest)

			saved := project(t, input) // on Windows
			for _, f := range append([]string{d.File}, d.Secret...) {
				text, err := readFile(filepath.Join(saved, f))
				if err == nil && !strings.HasSuffix(f, ".txt") {
					put(t, saved, f, "\uFEFF"+strings.ReplaceAll(text, "\n", "\r\n"))
				}
			}
			other := deploy(t, Options{Dir: saved, App: "shop"})
			equal(t, other.Manifest, d.Manifest)
			equal(t, other.Set, d.Set)
		})
	}
}

func TestBadFilesAreRefusedWithTheirLines(t *testing.T) {
	const web = "services:\n  web:\n    image: web\n"
	for _, c := range []struct{ name, files, want string }{
		{"circle", web + "    depends_on: [api]\n  api:\n    image: api\n    depends_on: [web]\n",
			"compose.yaml:7: dependency cycle detected: api -> web -> api; remove one"},
		{"unknown dependency", web + "    depends_on: [api]\n", `compose.yaml:4: service "web" depends on undefined service "api"`},
		{"required variable", web + "    environment:\n      A: b\n      KEY: ${KEY:?ask your admin}\n",
			"compose.yaml:6: required variable KEY is missing a value: ask your admin; add it to .env"},
		{"required and empty", web + "    ports: [\"${PORT:?}:80\"]\n-- .env --\nPORT=\n", "compose.yaml:4: required variable PORT"},
		{"bad variable", web + "    environment:\n      KEY: ${KEY\n", "compose.yaml:5: invalid interpolation format"},
		{"typo", web + "    portz: [80]\n", "compose.yaml:4: services.web.portz is not a key of Compose"},
		{"syntax", web + "    ports: [80\n", "not valid YAML"},
		{"tab", web + "\tports: [80]\n", "indent with spaces, not with tabs"},
		{"code fence", "```yaml\n" + web + "```\n", "remove the lines with ```"},
		{"last code fence", web + "```\n", "remove the lines with ```"},
		{"tab in an override", web + "-- compose.override.yaml --\nservices:\n\tweb: {}\n", "with tabs"},
		{"build secret missing", "services:\n  web:\n    build: {secrets: [a]}\nsecrets:\n  a: {environment: A}\n" +
			"-- Dockerfile --\n", "compose.yaml:5: secret a needs the variable A"},
		{"port", web + "    ports:\n      - 80:eighty\n", "compose.yaml:5: "},
		{"number in a command", web + "    command: [sleep, 5]\n", "compose.yaml:4: "},
		{"open quote", web + "    command: echo 'a\n", "compose.yaml:4: "},
		{"no services", "services: {}\n", "nothing would run"},
		{"empty", "# nothing\n", "compose.yaml: "},
		{"undefined volume", web + "    volumes: [data:/data]\n", "compose.yaml:4: "},
		{"parent", web + "    volumes:\n      - ./a:/a\n      - ../b:/b\n", "compose.yaml:6: service web: ../b is outside the source"},
		{"absolute", web + "    volumes:\n      - /srv/b:/b:ro\n", "compose.yaml:5: service web: /srv/b is outside the source"},
		{"socket", web + "    volumes:\n      - /var/run/docker.sock:/var/run/docker.sock:ro\n",
			"compose.yaml:5: service web: the socket /var/run/docker.sock cannot be kept"},
		{"network", web + "    network_mode: host\n", "compose.override.yaml: services: {web: {network_mode: !reset null}}"},
		{"pid", web + "    pid: host\n", "compose.yaml:4: service web: pid: host cannot be kept"},
		{"devices in an anchor", "x-a: &a\n  devices: [/dev/dri]\n" + web + "    <<: *a\n", "compose.yaml:2: service web: devices"},
		{"in an override", web + "-- compose.override.yaml --\nservices:\n  web:\n    pid: host\n", "compose.override.yaml:3: "},
		{"in an include", "include: [a/b.yml]\n-- a/b.yml --\n" + web + "    pid: host\n", "a/b.yml:4: service web: pid"},
		{"include outside", "include: [../b.yml]\n", "compose.yaml:1: include: .. is outside the source"},
		{"remote include", "include: [\"oci://example/b\"]\n", "compose.yaml:1: oci://example/b is not in the source"},
		{"extends outside", web + "    extends: {file: ../b.yml, service: b}\n", "compose.yaml:4: ../b.yml is outside the source"},
		{"env file outside", web + "    env_file: ../b.env\n", "compose.yaml:4: ../b.env is outside the source"},
		{"env file missing", web + "    env_file: b.env\n", "compose.yaml:4: service web: env_file b.env does not exist"},
		{"env file broken", web + "-- .env --\nA=b\nB=\"s3cret\n", "unterminated quoted value; write NAME=VALUE"},
		{"secret missing", web + "    secrets: [key]\nsecrets:\n  key: {file: key.txt}\n", "compose.yaml:6: secret key has no file"},
		{"file missing", web + "    volumes: [./nginx.conf:/etc/nginx.conf]\n", "./nginx.conf does not exist"},
		{"two names", web + "  Web:\n    image: web\n", "would both have the name web"},
		{"no Dockerfile", "services:\n  web:\n    build: app\n", "compose.yaml:3: service web: app/Dockerfile does not exist"},
		{"too large", web + strings.Repeat("#", fileMax), "the limit is 1048576"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := failure(t, Options{Dir: project(t, c.files)})
			contains(t, text, c.want)
			lacks(t, text, "s3cret", markOpen)
		})
	}
}

func TestLinksDoNotLeaveTheSource(t *testing.T) {
	outside := project(t, "-- key --\nA=s3cret\n")
	for name, keys := range map[string]string{"files": "volumes: [./files:/a:ro]", ".env": "env_file: .env"} {
		dir := project(t, "services:\n  web:\n    image: web\n    "+keys+"\n")
		if err := os.Symlink(filepath.Join(outside, "key"), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		contains(t, failure(t, Options{Dir: dir}), name+" is a link that leads out of the source")
	}
}

func TestAnOverrideTakesBackWhatIsRefused(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  proxy: {image: proxy, network_mode: host}
  web:
    image: web
    pid: host
    volumes: [/var/run/docker.sock:/var/run/docker.sock, ./media:/media]
  mail: {image: mail, volumes: [/opt/mail:/mail]}
-- compose.override.yaml --
services:
  proxy: {profiles: [off]}
  web:
    pid: !reset null
    volumes: !override [./media:/media]
  mail: {volumes: [./mail:/mail]}
`)})
	equal(t, d.Services, []string{"service mail", "service web"})
}

func TestChoiceOfFilesAndProfiles(t *testing.T) {
	const text = "services:\n  web: {image: web}\n  mail: {image: mail, profiles: [mail]}\n"
	for _, name := range FileNames() {
		dir := project(t, "-- "+name+" --\n"+text+"-- docker-compose.override.yml --\nservices: {web: {image: other}}\n")
		d := deploy(t, Options{Dir: dir})
		equal(t, []string{d.File, d.service(t, "web").Spec.Image}, []string{name, "other"})
		d.says(t, "not run without --profile mail: mail")
		equal(t, deploy(t, Options{Dir: dir, File: name}).service(t, "web").Spec.Image, "web")
		equal(t, len(deploy(t, Options{Dir: dir, Profiles: []string{"mail"}}).Services), 2)
	}
	dir := project(t, text+"-- more.yml --\nservices: {api: {image: api}}\n-- .env --\nCOMPOSE_PROFILES=mail\n"+
		"COMPOSE_FILE=compose.yaml:more.yml\n")
	d := deploy(t, Options{Dir: dir})
	remove(t, dir, ".env")
	equal(t, deploy(t, d.next(dir)).Services, []string{"service api", "service mail", "service web"})
}

func TestIs(t *testing.T) {
	const both = "services:\n  web:\n    image: web\n"
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{"a/compose.yaml", both, true}, {"docker-compose.prod.yml", both, true}, {"prod.yml", both, false},
		{"compose.prod.yml", both + "    x-slipway:\n      domain: a.example\n", true},
		{"prod.yml", both + "    ports:\n      - \"80:80\"\n", true}, {"convox.prod.yml", both + "    depends_on: [a]\n", false},
		{"prod.yml", both + "    port: 80\n    depends_on: [a]\n", false}, {"from-compose.yml", both + "x-compose: {}\n", false},
	} {
		if got := Is(c.name, c.text); got != c.want {
			t.Errorf("Is(%q, %q) = %v", c.name, c.text, got)
		}
	}
}

func TestLaterErrorsLeadBackToTheService(t *testing.T) {
	app, err := Read(t.Context(), Options{Dir: project(t, "services:\n  a: {image: a}\n  my_web:\n    image: web\n    privileged: true\n")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = manifest.Load(app.Manifest, manifest.Options{}); err == nil {
		t.Fatal("a privileged service was accepted")
	}
	contains(t, app.Explain(err.Error()), "\ncompose.yaml:5: service my_web: service my-web is privileged")
}

func FuzzRead(f *testing.F) {
	f.Add("services:\n  web:\n    image: a\n    command: b ${C:-d e}\n    ports: [80]\n    volumes: [./a:/b]\n", "C=d")
	f.Add("services:\n  db:\n    image: redis\n    command: --requirepass $A\n    env_file: .env\n", "A='b c'")
	f.Fuzz(func(t *testing.T, text, env string) {
		dir := t.TempDir()
		put(t, dir, "compose.yaml", text)
		put(t, dir, ".env", env)
		if _, err := Read(t.Context(), Options{Dir: dir}); err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Fatal(err)
		}
	})
}
