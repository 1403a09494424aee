package manifest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/manifest"

	"github.com/google/go-cmp/cmp"
)

// load loads a manifest that must be valid.
func load(t *testing.T, text string, env map[string]string) *manifest.Manifest {
	t.Helper()
	m, err := manifest.Load(text, manifest.Options{Env: env})
	if err != nil {
		t.Fatalf("Load: %v\n%s", err, text)
	}
	return m
}

// refuse loads a manifest that must be invalid, and returns its problems.
func refuse(t *testing.T, text string, env map[string]string) *manifest.Problems {
	t.Helper()
	m, err := manifest.Load(text, manifest.Options{Env: env})
	var problems *manifest.Problems
	if !errors.As(err, &problems) {
		t.Fatalf("Load gave %+v, %v; want problems\n%s", m, err, text)
	}
	return problems
}

func TestLoadFillsDefaults(t *testing.T) {
	t.Parallel()
	m := load(t, "services:\n  web:\n    port: 3000\n", nil)
	want := api.ServiceSpec{
		Name:     "web",
		Build:    &api.BuildSpec{Path: ".", Dockerfile: "Dockerfile"},
		Port:     api.Port{Number: 3000, Scheme: api.SchemeHTTP},
		Timeout:  time.Minute,
		Redirect: true,
		Health:   api.Health{Path: "/", Grace: 5 * time.Second, Interval: 5 * time.Second, Timeout: 4 * time.Second},
		Drain:    30 * time.Second,
		Grace:    30 * time.Second,
		Minimum:  50,
		Maximum:  200,
		Scale:    api.Scale{Count: 1, Min: 1, Max: 1, Ask: api.Amount{CPU: 250, Memory: 512 * api.MiB}},
		Init:     true,
		Priority: 50,
	}
	if diff := cmp.Diff([]api.ServiceSpec{want}, m.Specs()); diff != "" {
		t.Fatalf("spec (-want +got):\n%s", diff)
	}
	if m.Dialect != manifest.V3 || len(m.Warnings) != 0 || len(m.NotActing) != 0 {
		t.Fatalf("dialect %s, warnings %v, not acting %v", m.Dialect, m.Warnings, m.NotActing)
	}
}

// TestLoadFiles compares the result for each manifest in testdata with the .golden file next to it. UPDATE=1 writes the
// .golden files.
func TestLoadFiles(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.yml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	env := map[string]string{"SECRET_KEY": "hunter2", "HOST": "www.example.org", "SHARED_URL": "redis://u:p@cache.example.org:6380/1"}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var got []byte
			m, err := manifest.Load(string(text), manifest.Options{Env: env})
			if err != nil {
				got = []byte(err.Error() + "\n")
			} else if got, err = json.MarshalIndent(m, "", "  "); err != nil {
				t.Fatal(err)
			}
			if strings.Contains(string(got), "hunter2") {
				t.Errorf("a secret value is printed:\n%s", got)
			}
			golden := strings.TrimSuffix(file, ".yml") + ".golden"
			if os.Getenv("UPDATE") != "" {
				if err := os.WriteFile(golden, got, 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(want), string(got)); diff != "" {
				t.Errorf("%s (-want +got):\n%s", golden, diff)
			}
		})
	}
}

func TestLoadEmpty(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "\n# nothing\n", "services:\n", "{}", "---\n"} {
		if m := load(t, text, nil); len(m.Services) != 0 {
			t.Errorf("%q has services %v", text, m.Specs())
		}
	}
}

func TestProblemsAreInvalidAndHaveLines(t *testing.T) {
	t.Parallel()
	problems := refuse(t, "services:\n  web:\n    port: 0\n  Bad:\n    drain: -1\n", nil)
	want := "validation errors:\n" +
		"line 3: invalid port: 0 (must be a number from 1 to 65535, or scheme:number)\n" +
		"line 4: service name Bad invalid, must contain only lowercase alphanumeric and dashes\n" +
		"line 5: services.Bad.drain must be a whole number of seconds from 0 to 86400, got \"-1\""
	if problems.Error() != want {
		t.Errorf("got:\n%s\nwant:\n%s", problems, want)
	}
	if code := api.CodeOf(problems); code != api.CodeInvalid {
		t.Errorf("code %q, want %q", code, api.CodeInvalid)
	}
}

func TestDialects(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name, text   string
		want         manifest.Dialect
		sticky, init bool
		cpu          api.MilliCPU
	}{
		{"plain", "services: {web: {scale: {cpu: 512}}}", manifest.V3, false, true, 512},
		{"v2", "services: {web: {links: [web], scale: {cpu: 512}}}", manifest.V2, true, false, 500},
		{"v2 default", "services: {web: {tags: {a: b}}}", manifest.V2, true, false, 250},
		{"v3", "services: {web: {timeout: 5, scale: {cpu: 512}}}", manifest.V3, false, true, 512},
		{"mixed", "services: {web: {timeout: 5, links: [web], scale: {cpu: 512}}}", manifest.V3, false, true, 512},
		{"explicit", "services: {web: {links: [web], sticky: no, init: yes, scale: {cpu: 1024}}}", manifest.V2, false, true, 1000},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			m := load(t, tt.text, nil)
			spec := m.Specs()[0]
			if m.Dialect != tt.want || spec.Sticky != tt.sticky || spec.Init != tt.init || spec.Scale.Ask.CPU != tt.cpu {
				t.Errorf("dialect %s sticky %t init %t cpu %d, want %+v", m.Dialect, spec.Sticky, spec.Init, spec.Scale.Ask.CPU, tt)
			}
		})
	}
}

// TestWarnings: a warning has the line and the key. For an unknown key, it also has the known key that is most similar.
func TestWarnings(t *testing.T) {
	t.Parallel()
	tests := []struct{ name, text, want string }{
		{"top level", "servicess: {}", `line 1: unknown key "servicess" is ignored; did you mean "services"?`},
		{"service", "services:\n  web:\n    comand: x", `line 3: unknown key "comand" in services.web is ignored; did you mean "command"?`},
		{"deep", "services: {web: {health: {intervall: 3}}}", `line 1: unknown key "intervall" in services.web.health is ignored; did you mean "interval"?`},
		{"far", "nothing-like-it: 1", `line 1: unknown key "nothing-like-it" is ignored`},
		{"bool", "services: {web: {pool: on}}", `line 1: services.web.pool is read as the text "on"; YAML 1.1, and so Convox, reads "true": write it in quotes`},
		{"float", "resources: {db: {type: postgres, options: {version: 9.10}}}", `line 1: resources.db.options.version is read as the text "9.10"; YAML 1.1, and so Convox, reads "9.1": write it in quotes`},
		{"image", "services: {web: {image: y}}", `line 1: services.web.image is read as the text "y"; YAML 1.1, and so Convox, reads "true": write it in quotes`},
		{"missing", "services: {web: {command: run ${NOPE}}}", `line 1: services.web.command: ${NOPE} is empty, the environment has no NOPE`},
		{"operator", "services:\n  web:\n    command: run ${NOPE%x}", `line 3: services.web.command: "${NOPE%x}" is neither a name nor one with :-, -, :?, ?, :+ or +; to leave it to a shell or to the program, begin it with $${`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			m := load(t, tt.text, map[string]string{"HOST": "a.example.org"})
			var got []string
			for _, w := range m.Warnings {
				got = append(got, w.String())
				if w.String() == tt.want {
					return
				}
			}
			t.Errorf("warnings:\n%s\nwant:\n%s", strings.Join(got, "\n"), tt.want)
		})
	}
	if m := load(t, "x-base: &b {port: 80}\nservices: {web: {<<: *b}}", nil); len(m.Warnings) != 0 || m.Specs()[0].Port.Number != 80 {
		t.Errorf("a place for anchors: warnings %v, spec %+v", m.Warnings, m.Specs()[0])
	}
}

// TestFilesThatConvoxTakes: manifests that Convox accepts are valid here too. There is a warning for what has no effect
// in Convox either.
func TestFilesThatConvoxTakes(t *testing.T) {
	t.Parallel()
	m := load(t, "services: {web: {port: 3000, scale: {count: 2, cpu: 0, memory: 0}}}", nil)
	if ask := m.Specs()[0].Scale.Ask; ask != load(t, "services: {web: {port: 3000, scale: 2}}", nil).Specs()[0].Scale.Ask || len(m.Warnings) != 0 {
		t.Errorf("a cpu of 0 asks for %+v, warnings %v", ask, m.Warnings)
	}
	const zeros = "services: {web: {port: 3000, timeout: 0, health: {interval: 0, timeout: 0}, liveness: {path: /, interval: 0, timeout: 0, successThreshold: 0, failureThreshold: 0}}}"
	if a, b := load(t, zeros, nil), load(t, "services: {web: {port: 3000, liveness: {path: /}}}", nil); !cmp.Equal(a.Specs(), b.Specs()) || len(a.Warnings) != 0 {
		t.Errorf("0 is not as if it were not written: %s, warnings %v", cmp.Diff(b.Specs(), a.Specs()), a.Warnings)
	}
	if spec := one(t, "{port: 3000, health: {interval: 10s, timeout: 5}, drain: 2m}", nil).Spec; spec.Health.Interval != 10*time.Second || spec.Drain != 2*time.Minute {
		t.Errorf("times with a unit: interval %s, drain %s", spec.Health.Interval, spec.Drain)
	}
	const published = "is ignored: this is how docker-compose publishes a port"
	for text, want := range map[string]string{
		"labels: [convox.health.path=/check]":        "services.web.labels is ignored",
		"certificate: \"arn:aws:acm:x\"":             "services.web.certificate is ignored",
		"ports: [\"3000:3000\"]":                     "services.web.ports[0] " + published,
		"ports: [\"127.0.0.1:8080:80/tcp\"]":         "services.web.ports[0] " + published,
		"ports: [\"[::1]:80:80\"]":                   "services.web.ports[0] " + published,
		"ports: [\"9090-9091:8080-8081\"]":           "services.web.ports[0] " + published,
		"ports: [3000-3005]":                         "services.web.ports[0] " + published,
		"ports: [{target: 80, published: \"8080\"}]": "services.web.ports[0] " + published,
	} {
		m := load(t, "services: {web: {port: 3000, "+text+"}}", nil)
		if !slices.ContainsFunc(m.Warnings, func(w manifest.Warning) bool { return strings.Contains(w.String(), want) }) || len(m.Specs()[0].Ports) != 0 {
			t.Errorf("%s: %v, want %s", text, m.Warnings, want)
		}
	}
}

// TestHintsForWordsOfOtherTools: if a manifest has keys or forms of docker-compose, Kubernetes or Heroku, the message
// says what to write instead.
func TestHintsForWordsOfOtherTools(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"services: {web: {healthcheck: {test: x}}}":          `unknown key "healthcheck" in services.web is ignored; write health: with the path`,
		"services: {web: {replicas: 3}}":                     `unknown key "replicas" in services.web is ignored; write scale:`,
		"services: {web: {build: {context: .}}}":             `unknown key "context" in services.web.build is ignored; write path`,
		"version: '3'":                                       `unknown key "version" is ignored; a manifest has no version`,
		"services:\nweb:\n  port: 80":                        `unknown key "web" is ignored; write services under services, with more indentation`,
		"services: {web: {environment: {A: b}}}":             `it must be a list of KEY, KEY=default or "*"; write A=b`,
		"services: {web: {environment: {A: b, C: d}}}":       "; write each as an item, such as - A=b",
		"services: {web: {environment: [CONTAINER: app]}}":   "; write CONTAINER=app",
		"services: {web: {environment: ['CONTAINER: app']}}": "; write CONTAINER=app",
		"services: {web: {environment: ['A = b c']}}":        "; write A=b c",
	} {
		m, err := manifest.Load(text, manifest.Options{})
		told := fmt.Sprint(err)
		if err == nil {
			told = fmt.Sprint(m.Warnings)
		}
		if !strings.Contains(told, want) {
			t.Errorf("%s: told %s, want %s", text, told, want)
		}
	}
}

// TestMerges: anchors, aliases and merges are replaced by what they name. A key of the map itself takes precedence over
// merged ones, and the first merged map over the next.
func TestMerges(t *testing.T) {
	t.Parallel()
	const text = `
x-base: &base {port: 80, scale: {count: 2, cpu: 100}, environment: [A=1]}
x-other: &other {port: 81, domain: [a.example.org, b.example.org], drain: 5}
x-name: &name web
services:
  *name :
    <<: [*base, *other]
    drain: 7
  api:
    <<: *other
`
	specs := load(t, text, nil).Specs()
	web, api := specs[0], specs[1]
	if web.Name != "web" || web.Port.Number != 80 || web.Drain != 7*time.Second || len(web.Domains) != 2 || web.Scale.Count != 2 || web.Environment[0] != "A" {
		t.Errorf("web: %+v", web)
	}
	if api.Name != "api" || api.Port.Number != 81 || api.Drain != 5*time.Second || api.Scale.Count != 1 {
		t.Errorf("api: %+v", api)
	}

	// A problem in a merged value has the line where the value is written, and the path where it is used.
	problems := refuse(t, "x: &x {drain: -1, ports: [80/sctp]}\nservices:\n  web:\n    <<: *x\n", nil)
	for i, want := range []string{"services.web.drain", "services.web.ports[0]"} {
		if problems.List[i].Path != want || problems.List[i].Line != 1 {
			t.Errorf("problem %d is at %s in line %d", i, problems.List[i].Path, problems.List[i].Line)
		}
	}
}

// TestManyProblems: the numbers of problems and warnings in a report are limited.
func TestManyProblems(t *testing.T) {
	t.Parallel()
	text := "services:\n  web:\n    ports:\n" + strings.Repeat("    - 0\n", 150) + "    drain: -1\n"
	problems := refuse(t, text, nil)
	if len(problems.List) != 100 || problems.More != 51 || !strings.HasSuffix(problems.Error(), "\nand 51 more") {
		t.Errorf("%d problems and %d more:\n%s", len(problems.List), problems.More, problems)
	}
	var keys strings.Builder
	for i := range 150 {
		fmt.Fprintf(&keys, "unknown-%d: 1\n", i)
	}
	if m := load(t, keys.String(), nil); len(m.Warnings) != 100 {
		t.Errorf("%d warnings", len(m.Warnings))
	}
}

func TestFileNames(t *testing.T) {
	t.Parallel()
	if diff := cmp.Diff([]string{"slipway.yml", "convox.yml"}, manifest.FileNames()); diff != "" {
		t.Error(diff)
	}
}
