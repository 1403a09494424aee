package contract

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/rig"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
)

const imagesVariable = "SLIPWAY_IMAGES"

// publishedImages reads the value of imagesVariable, and returns the image of each type that it names.
func publishedImages(value string) (map[string]string, error) {
	images := map[string]string{}
	for word := range strings.FieldsSeq(value) {
		kind, image, _ := strings.Cut(word, "=")
		e, ok := engines.ByType(kind)
		if !ok || e.BuiltIn() {
			return nil, fmt.Errorf("%s names the type %q; the types with images are %s", imagesVariable, kind,
				engines.Names(func(e *engines.Engine) bool { return !e.BuiltIn() }))
		}
		images[kind] = cmp.Or(image, e.Image+":"+e.Version)
	}
	return images, nil
}

func TestResourceContract(t *testing.T) {
	need.Long(t)
	published, err := publishedImages(os.Getenv(imagesVariable))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range engines.All() {
		if len(published) > 0 && published[e.Type] == "" {
			continue
		}
		t.Run(e.Type, func(t *testing.T) {
			s := start(t, e, published[e.Type])
			s.run("serves", (*subject).serves)
			for _, ability := range e.Abilities.List() {
				switch check := checks[ability.Name]; {
				case ability.Can():
					s.run(ability.Name, check.works)
				case check.command != "":
					s.run("no "+ability.Name, func(s *subject) { s.refuses(check.command) })
				}
			}
		})
	}
}

// TestTheContractLeavesNothingOut fails when a new type or ability would never run on a real server.
func TestTheContractLeavesNothingOut(t *testing.T) {
	workflow, err := os.ReadFile(filepath.Join(need.Repository(t), ".github/workflows/official-images.yml"))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range engines.All() {
		if _, ok := dialects[e.Family]; !ok {
			t.Errorf("dialects has no client for %s", e.Type)
		}
		if !e.BuiltIn() && !strings.Contains(string(workflow), "- "+e.Type+"\n") {
			t.Errorf("the workflow for official images leaves out %s", e.Type)
		}
	}
	for _, ability := range engines.All()[0].Abilities.List() {
		if checks[ability.Name].works == nil {
			t.Errorf("checks has nothing for the ability %q", ability.Name)
		}
	}
}

func TestImagesAreChosenByName(t *testing.T) {
	got, err := publishedImages(" postgres  mariadb=example.test/db/maria:12")
	want := map[string]string{"postgres": "postgres:18", "mariadb": "example.test/db/maria:12"}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	for _, value := range []string{"postgres:17", "s3=minio"} {
		if _, err := publishedImages(value); err == nil {
			t.Errorf("%q is accepted, and would test nothing", value)
		}
	}
}

// subject is an app with the resource db, and the service client that runs the same image.
type subject struct {
	*rig.Test
	dialect
	engine    *engines.Engine
	app       api.AppName
	image     string // "" if the server is built in
	published bool
}

func start(t *testing.T, e *engines.Engine, published string) *subject {
	cfg := rig.Config{Servers: 1, Nodes: 1}
	if e.Standbys.Can() {
		cfg.Nodes = 2
	}
	s := &subject{Test: rig.Start(t, cfg), dialect: dialects[e.Family], engine: e, app: "contract"}
	s.published = published != ""
	if s.published {
		s.image = s.Mirror(published)
	} else {
		s.image = s.ResourceImage(e.Type)
	}
	if e.BuiltIn() {
		s.BaseImages("busybox")
	}
	s.deploy(extra{})
	return s
}

// run runs a check as a subtest.
func (s *subject) run(name string, check func(*subject)) {
	s.T.Run(name, func(t *testing.T) {
		part := *s
		part.Test = s.On(t)
		check(&part)
	})
}

// extra has more keys for the resource and for its client, in YAML's flow style.
type extra struct{ resource, client string }

func (s *subject) deploy(more extra, flags ...string) string {
	s.T.Helper()
	if s.image != "" {
		more.resource = fmt.Sprintf("image: %q, %s", s.image, more.resource)
	}
	return s.deployFile("slipway.yml", fmt.Sprintf(`resources:
  db: {type: %s, %s}
services:
  client: {image: %q, entrypoint: [], command: sleep 86400, init: true, resources: [db], %s}
`, s.engine.Type, more.resource, cmp.Or(s.image, "busybox"), more.client), flags...)
}

func (s *subject) deployFile(name, text string, flags ...string) string {
	s.T.Helper()
	dir := s.T.TempDir()
	s.check(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	return s.do("deploy", append(flags, dir)...)
}

// do runs a command of the CLI for the app. The command is split into words, and the arguments are not.
func (s *subject) do(command string, args ...string) string {
	s.T.Helper()
	return s.Must(s.words(command, args...)...)
}

func (s *subject) words(command string, args ...string) []string {
	return slices.Concat([]string{"-a", string(s.app)}, strings.Fields(command), args)
}

func (s *subject) info() api.ResourceInfo {
	s.T.Helper()
	info, err := s.Resource(s.T.Context(), s.app, "db")
	s.check(err)
	return info
}

// official reports whether the rack adds its own flags to the command of the image.
func (s *subject) official() bool {
	return slices.Contains(s.engine.Official, engine.Repository(s.image))
}

func (s *subject) check(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *subject) mentions(out, want string) {
	s.T.Helper()
	if !strings.Contains(out, want) {
		s.T.Fatalf("want %q in:\n%s", want, out)
	}
}
