package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestUndeliveredNamesVariablesThatNoServiceReceives: users of Convox v3 need this note, because there services get all
// variables without declaring them.
func TestUndeliveredNamesVariablesThatNoServiceReceives(t *testing.T) {
	t.Parallel()
	env := map[string]string{"MAIL_KEY": "k", "LOG": "info", "TAG": "3", "CACHE_URL": "redis://x", "STRIPE_KEY": "s"}
	many := map[string]string{}
	for i := range 60 {
		many[fmt.Sprintf("V%02d", i)] = ""
	}
	const services = "services:\n  web:\n    image: web\n    environment: [LOG=debug, \"NAME=${TAG}\"]\n  worker:\n    image: x\n"
	const told = "no service gets MAIL_KEY, STRIPE_KEY: list variables under environment of the services that need them, or write \"*\" for all"
	for name, c := range map[string]struct {
		text string
		env  map[string]string
		want string
	}{
		"some are declared": {"resources:\n  cache:\n    type: redis\n" + services, env, told},
		"all are declared":  {services + "    environment: [\"*\"]\n", env, ""},
		"v2 wants them to be declared": {
			services + "    links: [web]\n", env, "",
		},
		"many":           {services, many, "V48, V49 and 10 more: list variables"},
		"no environment": {services, nil, ""},
		"the rack's own": {services, map[string]string{EnvFileHashes: "A:1"}, ""},
	} {
		m, err := Load(c.text, Options{Env: c.env})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := strings.Join(m.Undelivered(), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: the notes are %q, want %q", name, got, c.want)
		}
	}
}

// TestLostKeysAreTold: deployments say what they pass over, with the place where it would act.
func TestLostKeysAreTold(t *testing.T) {
	t.Parallel()
	m, err := Load("keda: {}\nvpa: {}\nservices:\n  web: {image: web, scal: 3, keda: {}}\n  worker: {image: web, scale: {count: 0-3, keda: {triggers: [{type: kafka}]}}}\n", Options{})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		`line 1: unknown key "keda" is ignored; write it under scale of a service`,
		`line 2: unknown key "vpa" is ignored; write it under scale of a service`,
		`line 4: unknown key "scal" in services.web is ignored; did you mean "scale"?`,
		`line 4: unknown key "keda" in services.web is ignored; it belongs under scale`,
		"line 5: service worker: it starts with no copies, and without copies there is no load to scale by; write a minimum of 1",
	}
	if got := m.Lost(); !slices.Equal(got, want) {
		t.Errorf("%s", strings.Join(got, "\n"))
	}
}

// TestNotesOfAComposeFileHaveNoLines: they would be those of a manifest that the user has never seen.
func TestNotesOfAComposeFileHaveNoLines(t *testing.T) {
	t.Parallel()
	m, err := Load("services: {web: {image: web, docker: {restart: always}, storage: 1}}", Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got := m.AllNotes(); len(got) != 1 || !strings.HasPrefix(got[0], "service web has storage") {
		t.Errorf("the notes are %q", got)
	}
}
