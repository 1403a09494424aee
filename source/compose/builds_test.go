package compose

import (
	"strings"
	"testing"

	"slipway/api"
)

// built returns the values that the build of a service has for arguments and for secret mounts.
func (d deployed) built(t *testing.T, name api.ServiceName) (args, secrets map[string]string) {
	t.Helper()
	s := d.service(t, name)
	return s.Inputs.Arguments(d.Env, s.Spec.Build.Args), s.Inputs.Mounts(d.Env)
}

const dockerfile = "-- Dockerfile --\nFROM busybox\n"

func TestABuildArgumentThatIsOnlyNamed(t *testing.T) {
	for _, args := range []string{"[BASE, UNSET]", "{BASE: null, UNSET: null}"} {
		d := deploy(t, Options{Dir: project(t, "services: {web: {build: {args: "+args+"}}}\n"+
			"-- .env --\nBASE=busybox\n-- Dockerfile --\nARG BASE\nFROM $BASE\n")})
		got, _ := d.built(t, "web")
		equal(t, got, map[string]string{"BASE": "busybox"})
		lacks(t, d.Manifest, "busybox")
	}
}

func TestOnlyALiveAppsBuildsGetAllVariables(t *testing.T) {
	dir := project(t, "services: {web: {build: ., env_file: .env}}\n-- .env --\nNODE_ENV=production\n"+dockerfile)
	none, all := map[string]string{}, map[string]string{"NODE_ENV": "production"}
	for previous, want := range map[string]map[string]string{
		"":                                      none,
		"services: {web: {build: {path: .}}}\n": none, // written by hand
		"services: {web: {image: web}}\nx-compose: {}\n":       none,
		"services: {web: {build: {path: .}}}\nx-compose: {}\n": all,
	} {
		o := Options{Dir: dir, Previous: previous}
		for range 2 {
			d := deploy(t, o)
			args, secrets := d.built(t, "web")
			equal(t, args, want)
			equal(t, secrets, want)
			o = d.next(dir)
		}
	}

	put(t, dir, "compose.override.yaml", "services: {web: {x-slipway: {build: {appVariables: false}}}}\n")
	args, _ := deploy(t, Options{Dir: dir, Previous: "x-compose: {buildsGetVariables: true}\n"}).built(t, "web")
	equal(t, args, none)
}

func TestABuildKnowsTheAddressOfItsApp(t *testing.T) {
	const url = "https://web.app.rack.example"
	dir := project(t, `x-build: &build
  args: ["A=${PUBLIC_URL}", PUBLIC_URL, "B=${SERVICE_URL}/b", "C=${SERVICE_HOST_WEB}", "D=$${SERVICE_URL}"]
services:
  web: {build: *build, ports: [3000]}
  worker: {build: *build}
-- .env --
PUBLIC_URL=${SERVICE_URL}/a
`+dockerfile)
	d := deploy(t, Options{Dir: dir})
	for _, name := range []api.ServiceName{"web", "worker"} {
		args, _ := d.built(t, name)
		equal(t, args, map[string]string{
			"A": url + "/a", "PUBLIC_URL": url + "/a", "B": url + "/b", "C": "web.app.rack.example", "D": "${SERVICE_URL}",
		})
	}
}

func TestTheSecretsOfABuildReachNoProcess(t *testing.T) {
	dir := project(t, `services:
  web:
    build:
      secrets: [npm_token, {source: key, target: deploy.key}, shared]
    env_file: .env
  plain: {image: plain, build: {context: missing, secrets: [unset]}}
secrets:
  npm_token: {environment: NPM_TOKEN}
  key: {file: key.txt}
  shared: {environment: SHARED}
  unset: {environment: UNSET}
-- .env --
SHARED=both
-- key.txt --
s3cret-key
`+dockerfile)
	o := Options{Dir: dir, Shell: map[string]string{"NPM_TOKEN": "s3cret-token"}}
	for range 2 {
		d := deploy(t, o)
		args, secrets := d.built(t, "web")
		equal(t, args, map[string]string{})
		equal(t, secrets, map[string]string{"npm_token": "s3cret-token", "deploy.key": "s3cret-key\n", "shared": "both"})
		equal(t, d.service(t, "web").Env, map[string]string{"SHARED": "both"})
		equal(t, len(d.service(t, "web").Spec.Files), 0)
		lacks(t, d.Manifest+strings.Join(d.Notes, "\n"), "s3cret")

		remove(t, dir, d.Secret...) // a teammate, who also lacks the token
		o = d.next(dir)
	}
}
