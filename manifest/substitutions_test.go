package manifest_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/internal/grammar"
)

const planted = "planted_secret"

// scalarPaths returns the paths of all scalars that a rule accepts. "[]" is an item of a list, and "*" a name.
func scalarPaths(r grammar.Rule, at []string) (all [][]string) {
	if r.Scalar != nil || r.Free {
		all = append(all, slices.Clone(at))
	}
	if r.Items != nil {
		all = append(all, scalarPaths(*r.Items, append(at, "[]"))...)
	}
	if r.Named != nil {
		all = append(all, scalarPaths(*r.Named, append(at, "*"))...)
	}
	for _, key := range slices.Sorted(maps.Keys(r.Keys)) {
		all = append(all, scalarPaths(r.Keys[key], append(at, key))...)
	}
	return all
}

// neighbours has the keys that a map needs to be valid, by the end of its path.
var neighbours = map[string]string{
	"services.*":            `{"port": 3000, "scale": {"count": "1-3"}}`,
	"resources.*":           `{"type": "postgres"}`,
	"timers.*":              `{"service": "web", "schedule": "@daily", "command": "true"}`,
	"jobs.*":                `{"service": "web", "command": "true"}`,
	"alerts.*":              `{"query": "up == 0"}`,
	"balancers.*":           `{"service": "web", "ports": {"5000": 3000}}`,
	"configs.[]":            `{"id": "c"}`,
	"initContainer":         `{"command": "true"}`,
	"persistentVolumeClaim": `{"id": "v", "mountPath": "/v"}`,
	"budget":                `{"monthlyCapUsd": 1}`,
	"services.*.http":       `{"forwardAuth": "https://sso.example.org/"}`,
	"services.*.metrics":    `{"port": 3000}`,
	"*.scale":               `{"count": "1-3", "gpu": 1}`,
	"*.deployment":          `{"canary": 10}`,
	"metrics.queries.[]":    `{"max": 1}`,
	"targets.queries.[]":    `{"value": 1}`,
	"external.[]":           `{"name": "queue", "averageValue": 1}`,
	"queueDepth":            `{"threshold": 1, "query": "up"}`,
	"imagePullSecrets.[]":   `{"registry": "registry.example.org", "username": "u", "passwordEnv": "OTHER"}`,
}

// manifestWith returns a manifest that has a text at a path.
func manifestWith(t *testing.T, path []string, text string) string {
	doc, _ := json.Marshal(text)
	for i, key := range slices.Backward(path) {
		parent := strings.Join(path[:i], ".")
		table := map[string]json.RawMessage{}
		for end, keys := range neighbours {
			if strings.HasSuffix("."+parent, "."+end) && json.Unmarshal([]byte(keys), &table) != nil {
				t.Fatalf("the neighbours of %s are not JSON", end)
			}
		}
		switch {
		case i == 0:
			table["services"] = []byte(`{"web": {"port": 3000}}`)
		case key == "*" && strings.HasSuffix(parent, "errors"):
			key = "503"
		case key == "*" && parent == "services":
			key = "web"
		case key == "*":
			key = "own"
		case key == "password":
			delete(table, "passwordEnv")
		}
		table[key] = doc
		if doc, _ = json.Marshal(table); key == "[]" {
			doc = slices.Concat([]byte("["), table[key], []byte("]"))
		}
	}
	return string(doc)
}

// stored returns all that a rack stores of a manifest without encrypting it, and all that it says about it.
func stored(m *manifest.Manifest, all *manifest.Substitutions) string {
	release := api.Release{Services: slices.Concat(m.Specs(), m.Builds()), Timers: m.Schedules(), Jobs: m.JobSpecs(),
		Alerts: m.Alerts, Updates: m.Updates, Managed: m.Managed()}
	doc, _ := json.Marshal(release.WithTexts(func(setting string) string {
		written, _ := all.Written(setting)
		return written
	}))
	return string(doc) + strings.Join(m.AllNotes(), "\n")
}

// TestNoKeyKeepsASecretInTheOpen substitutes a secret into every key of the grammar. Unless the grammar calls the key
// public, the secret is in no error, no note, and no part of the release that stays unencrypted. A new key that fails
// here needs its field in api.Release.WithTexts.
func TestNoKeyKeepsASecretInTheOpen(t *testing.T) {
	t.Parallel()
	env := map[string]string{"SECRET": planted, "OTHER": "x"}
	shapes := []string{"${SECRET}", "/a/${SECRET}", "/?key=${SECRET}", "KEY=${SECRET}", "https://example.org/?${SECRET}"}
	private := 0
	for _, path := range scalarPaths(grammar.TopLevel(), nil) {
		name, loads, seals := strings.Join(path, "."), false, false
		for _, shape := range shapes {
			text := manifestWith(t, path, shape)
			all := manifest.Substituted(text, env)
			if len(all.Public) > 0 {
				break
			}
			var said string
			if m, err := manifest.Load(text, manifest.Options{Env: env}); err != nil {
				said = err.Error()
			} else {
				said, loads = stored(m, &all), true
			}
			if seals = len(all.Values) > 0; strings.Contains(said, planted) {
				t.Errorf("%s: %s is in the open: %s", name, shape, said)
			}
		}
		if seals {
			private++
		}
		if seals && !loads && !slices.Contains(neverValid, name) {
			_, err := manifest.Load(manifestWith(t, path, shapes[0]), manifest.Options{Env: env})
			t.Errorf("%s was not tried, because no manifest with it is valid; add its neighbours: %v", name, err)
		}
	}
	if private < 40 {
		t.Errorf("only %d keys are private", private)
	}
}

// neverValid are the keys whose readers refuse a variable, or need a map.
var neverValid = []string{"alerts.*.query", "alerts.*.summary",
	"services.*.scale.autoscale.custom.[]", "services.*.scale.keda.triggers.[]"}

func TestSettingsAreShownAsWritten(t *testing.T) {
	t.Parallel()
	env := map[string]string{"PIN": "42", "HOST": "shop.example.org", "PORT": "8080", "KEY": planted,
		"SSO": "https://SSO.example.org/verify?k=1"}
	const text = `
services:
  web:
    domain: ${HOST}
    port: ${PORT}
    health: /up?pin=${PIN}
    labels: {answer: "420", stage: "${STAGE:-production}"}
    http: {forwardAuth: "${SSO}"}
    scale:
      count: 1-3
      keda: {triggers: [{type: prometheus, metadata: {query: 'up{key="${KEY}"}', threshold: "1"}}]}`
	all := manifest.Substituted(text, env)
	got := stored(load(t, text, env), &all)
	for _, want := range []string{`"shop.example.org"`, `"number":8080`, `/up?pin=${PIN}`, `"answer":"420"`,
		`"stage":"production"`, `"https://sso.example.org/…"`, `up{key=\"${KEY}\"}`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing from %s", want, got)
		}
	}
}

func TestAPullPasswordInTheManifestRefusesNewBuilds(t *testing.T) {
	t.Parallel()
	const text = "services: {web: {imagePullSecrets: [{registry: r.example.org, username: u, password: " + planted + "}]}}"
	err := load(t, text, nil).CheckSlips()
	if err == nil || !strings.Contains(err.Error(), "passwordEnv") || strings.Contains(err.Error(), planted) {
		t.Errorf("the error is %v", err)
	}
	if got := manifest.Substituted(text, nil).Passwords; !slices.Equal(got, []string{planted}) {
		t.Errorf("the passwords to hide in older releases are %q", got)
	}
}
