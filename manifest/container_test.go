package manifest_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

// TestContainerCommandsAreSecret: values of the environment are only in the part of a release that is encrypted.
func TestContainerCommandsAreSecret(t *testing.T) {
	t.Parallel()
	env := map[string]string{"A": "canary", "PULL": "canary"}
	m, err := manifest.Load(`
services:
  web:
    image: r.example.org/web
    entrypoint: a ${A}
    health: {command: "b ${A}"}
    liveness: {command: [c, "${A}"]}
    startupProbe: {command: "d ${A}"}
    initContainer: {image: r.example.org/init}
    imagePullSecrets:
      - {registry: "https://R.example.org", username: ann, passwordEnv: PULL}
      - {registry: docker.io, username: bob, password: "${A}"}
`, manifest.Options{Env: env})
	if err != nil {
		t.Fatal(err)
	}
	if open, err := json.Marshal([]any{m, m.Builds(), m.Notes()}); err != nil || strings.Contains(string(open), "canary") {
		t.Errorf("%s, %v", open, err)
	}
	const want = "map[entrypoint:[a canary] health:[b canary] liveness:[c canary] startupProbe:[d canary]]"
	if got := fmt.Sprint(m.Secrets(env).Services["web"].Moments); got != want {
		t.Errorf("commands %s", got)
	}
	logins := []api.PullLogin{{Server: "r.example.org", Username: "ann", Variable: "PULL"}, {Server: "docker.io", Username: "bob", Variable: "A"}}
	if b := m.Builds(); !slices.Equal(b[0].PullLogins, logins) || !slices.Equal(b[1].PullLogins, logins) ||
		len(m.Warnings)+len(m.Undelivered()) > 0 {
		t.Errorf("%+v, %v, %v", b, m.Warnings, m.Undelivered())
	}
}
