package compose

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

const withValues = `services:
  web:
    build: {context: ., args: {TOKEN: s3cret-arg}}
    command: serve --token s3cret-flag --password=s3cret-word --port 80
    env_file: .env
    environment:
      KEY: s3cret-web
      URL: postgres://app:s3cret-url@${HOST}/${NAME:-s3cret-default}
      PLAIN: "@shared:KEY $${SERVICE_URL}"
    configs: [settings]
  worker:
    image: worker
    environment: {KEY: s3cret-worker}
  db:
    image: postgres:16
    environment: {POSTGRES_PASSWORD: s3cret-db, POSTGRES_INITDB_ARGS: s3cret-init}
configs:
  settings: {content: "key = s3cret-config\n"}
-- .env --
HOST=db
-- Dockerfile --
`

func TestValuesInTheFileBecomeVariables(t *testing.T) {
	dir := project(t, withValues)
	d := deploy(t, Options{Dir: dir})
	lacks(t, d.Manifest+strings.Join(d.Notes, "\n"), "s3cret")
	web := d.service(t, "web")
	equal(t, web.Env, map[string]string{
		"HOST": "db", "KEY": "s3cret-web", "URL": "postgres://app:s3cret-url@db/s3cret-default",
		"PLAIN": "@shared:KEY ${SERVICE_URL}",
	})
	equal(t, strings.Join(web.Command, " "), "serve --token s3cret-flag --password=s3cret-word --port 80")
	equal(t, d.service(t, "worker").Env, map[string]string{"KEY": "s3cret-worker"})
	for name, value := range d.Set {
		if api.IsShared(value) {
			t.Errorf("%s would fetch a shared variable", name)
		}
	}

	plain := deploy(t, Options{Dir: dir, Plain: true})
	contains(t, plain.Manifest, "KEY: s3cret-web")
	was, is := plain.loaded.Secrets(nil), d.loaded.Secrets(nil)
	equal(t, is.Services, was.Services) // so the deployment after an upgrade restarts nothing
	equal(t, is.Configs, was.Configs)
	equal(t, is.Logins, was.Logins)
	lacks(t, manifest.HideValues(plain.Manifest), "s3cret")
}

func TestAChangedValueInTheFileIsDeployed(t *testing.T) {
	first := deploy(t, Options{Dir: project(t, withValues)})
	d := deploy(t, first.next(project(t, strings.Replace(withValues, "s3cret-worker", "new", 1))))
	equal(t, d.Set, map[string]string{"COMPOSE_VALUE_WORKER_KEY": "new"})
	equal(t, d.service(t, "worker").Env["KEY"], "new")
}

func TestAMountedEnvFileIsAnEncryptedConfig(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  web: {image: web, env_file: config/web.env, volumes: ["./config:/config:ro", "./.env:/app/.env:ro"]}
-- config/web.env --
KEY=s3cret-$$
-- config/site/index.html --
-- .env --
OTHER='s3cret ${A}'
`)})
	lacks(t, d.Manifest+strings.Join(d.Notes, "\n"), "s3cret", "UNENCRYPTED")
	configs, got := d.loaded.Secrets(d.Env).Configs, map[string]string{}
	for _, f := range d.service(t, "web").Spec.Files {
		got[f.Path] = configs[f.Config]
	}
	equal(t, got, map[string]string{
		"/config/web.env": "KEY=s3cret-$$\n", "/app/.env": "OTHER='s3cret ${A}'\n", "/config/site": "",
	})
	sent := manifest.SourceFiles(d.Manifest)
	if len(sent) != 1 || sent[0].File != "config/site" {
		t.Errorf("only config/site must be sent:\n%s", d.Manifest)
	}
}
