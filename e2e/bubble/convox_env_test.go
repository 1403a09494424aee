package bubble

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"testing"

	"slipway/api"
	"slipway/api/client"
)

// TestConvoxKeepsValuesOfSeveralLines: a key of several lines survives changes with the CLI of Convox. This CLI splits
// the environment into lines, and sends back all those that contain a "=".
func TestConvoxKeepsValuesOfSeveralLines(t *testing.T) {
	const key = "-----BEGIN KEY-----\nMIIE+abc/def\nZZ99xx==\n-----END KEY-----"
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		succeeded(r, r.deploy("shop", shop))
		keyed, err := r.SetEnv(r.ctx, "shop", client.EnvChange{Set: map[string]string{"SIGNING_KEY": key, "VERSION": "one"}})
		r.must(keyed, err)
		_, text := c.send(ask{row: "GET /apps/{app}/releases/{id}", path: "/apps/shop/releases/" + string(keyed.ID)}, c.tokens["deploy"])
		var shown struct{ Build, Env string }
		r.must(text, json.Unmarshal([]byte(text), &shown))

		for _, step := range []struct {
			verb string
			form url.Values
			want map[string]string
		}{
			{"env set VERSION=two", url.Values{"env": {"SIGNING_KEY=-----BEGIN KEY-----\nVERSION=two\nZZ99xx=="}}, map[string]string{"SIGNING_KEY": key, "VERSION": "two"}},
			{"env unset SIGNING_KEY", url.Values{"env": {"VERSION=two\nZZ99xx=="}}, map[string]string{"VERSION": "two"}},
			{"releases rollback", url.Values{"build": {shown.Build}, "env": {shown.Env}}, map[string]string{"SIGNING_KEY": key, "VERSION": "one"}},
			{"apps cancel", url.Values{"build": {shown.Build}, "env": {shown.Env}}, map[string]string{"SIGNING_KEY": key, "VERSION": "one"}},
		} {
			status, text := c.send(ask{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: step.form}, c.tokens["deploy"])
			env, _, err := r.Env(r.ctx, "shop", "")
			if status != http.StatusOK || err != nil || !maps.Equal(env, step.want) {
				t.Errorf("%s: %d %s\n%q, %v", step.verb, status, text, env, err)
			}
		}
	})
}

// envSet sends what `convox env set` sends, and returns the release.
func (c *convox) envSet(form url.Values) string {
	c.r.t.Helper()
	c.expect(ask{row: "POST /apps/{app}/releases", path: "/apps/shop/releases", form: form,
		want: `"id":"(R[A-Z]{10})"`, learn: "made"})
	return c.known["made"]
}

// TestConvoxEnvSetKeepsTheDeployedBuild: a variable never starts code that nobody has promoted, or that has failed.
func TestConvoxEnvSetKeepsTheDeployedBuild(t *testing.T) {
	code := func(name string) string {
		return "environment: [SHA=none, CODE=" + name + "]\nservices:\n  web: {image: shop, port: 3000, health: /check}\n"
	}
	inBubble(t, []string{"n1"}, func(r *rack) {
		c := newConvox(r)
		defer c.http.CloseIdleConnections()
		build, test := api.BuildOptions{}, api.BuildOptions{Development: true}
		first := r.deploy("shop", code("first"))
		succeeded(r, first)
		for _, step := range []struct {
			name   string
			before func()
			parent api.ReleaseID
			want   string
		}{
			{"build", func() { r.build("shop", code("built"), build) }, "", "first"},
			{"promote", func() { succeeded(r, r.promote("shop", "")) }, "", "built"},
			{"test", func() { r.build("shop", code("tested"), test) }, "", "built"},
			{"failed", func() {
				if d := r.deploy("shop", code("sick, MODE=sick")); d.Status != api.DeployFailed {
					t.Fatalf("the deployment of a sick service is %s", d.Status)
				}
			}, "", "built"},
			{"parent", func() { r.build("shop", code("passed"), build) }, first.Release, "first"},
			{"start", func() { succeeded(r, r.deployWith("shop", code("started"), test)) }, "", "started"},
		} {
			step.before()
			form := url.Values{"env": {"SHA=" + step.name}}
			if step.parent != "" {
				form.Set("parent-release", string(step.parent))
			}
			succeeded(r, r.promote("shop", c.program().envSet(form)))
			if got, sha := r.variable("shop", "CODE"), r.variable("shop", "SHA"); got != step.want || sha != step.name {
				t.Errorf("after %s, the app runs %s with SHA=%s, want %s", step.name, got, sha, step.want)
			}
		}

		r.build("shop", code("waiting"), build)
		succeeded(r, r.set("shop", map[string]string{"SHA": "native"}))
		if got := r.variable("shop", "CODE"); got != "started" {
			t.Errorf("a variable that was set through the rack's own API has deployed the build %s", got)
		}
	})
}
