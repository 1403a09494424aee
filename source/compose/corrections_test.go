package compose

import (
	"strings"
	"testing"
	"time"

	"slipway/manifest"
)

func TestAForgottenPasswordIsRefused(t *testing.T) {
	for _, keys := range []string{
		`image: postgres, environment: {POSTGRES_PASSWORD: "${DB_PASSWORD}"}`,
		`image: mariadb, environment: {MARIADB_ROOT_PASSWORD: "${DB_PASSWORD}"}`,
		`image: mysql, environment: {MYSQL_ROOT_PASSWORD: a, MYSQL_USER: b, MYSQL_DATABASE: c, MYSQL_PASSWORD: $DB_PASSWORD}`,
	} {
		dir := project(t, "services:\n  db: {"+keys+"}\n-- .env --\nDB_PASSWORD=\n")
		contains(t, failure(t, Options{Dir: dir}), "compose.yaml:2: service db: it has no password", "give DB_PASSWORD a value")
		put(t, dir, ".env", "DB_PASSWORD=s3cret")
		equal(t, deploy(t, Options{Dir: dir}).Services, []string{"resource db"})
		older := deploy(t, Options{Dir: dir, Previous: "x-compose: {databases: {db: service}}"})
		contains(t, strings.Join(older.Warnings, "\n"), "it gets no dumps")
	}
}

func TestEnvFilesCanReferToTheURL(t *testing.T) {
	dir := project(t, `services:
  web:
    image: web
    env_file: prod.env
    environment: ["VIA=${SITE}/a", "TEXT=$${SERVICE_URL}"]
    ports: ["3000:3000"]
  worker: {image: web, env_file: [.env, own.env]}
-- .env --
SITE=${SERVICE_URL}
-- prod.env --
HOSTS=localhost,$SERVICE_HOST_WEB
-- own.env --
SERVICE_HOST=mine
OWN=${SERVICE_HOST}
`)
	first := deploy(t, Options{Dir: dir})
	remove(t, dir, first.Secret...)
	for _, d := range []deployed{first, deploy(t, first.next(dir))} {
		const host = "web.app.rack.example"
		web, worker := d.service(t, "web").Env, d.service(t, "worker").Env
		equal(t, []string{web["VIA"], web["HOSTS"], web["TEXT"], worker["SITE"], worker["OWN"]},
			[]string{"https://" + host + "/a", "localhost," + host, "${SERVICE_URL}", "https://" + host, "mine"})
	}
	first.Env["SITE"] = "${SERVICE_URL_NONE}"
	m, err := manifest.Load(first.Manifest, manifest.Options{Env: first.Env})
	if err != nil || m.CheckSlips() == nil {
		t.Errorf("an address that does not exist must load, and refuse a new build: %v", err)
	}
}

func TestTheDotEnvBesideAChosenFileIsRead(t *testing.T) {
	dir := project(t, `-- docker/compose.yaml --
services: {web: {image: web, environment: ["SECRET=${SECRET:-changeme}"]}}
-- docker/.env --
SECRET=mine
`)
	d := deploy(t, Options{Dir: dir, Shell: map[string]string{"COMPOSE_FILE": "docker/compose.yaml"}})
	equal(t, d.service(t, "web").Env["SECRET"], "mine")
	put(t, dir, ".env", "COMPOSE_FILE=docker/compose.yaml")
	equal(t, deploy(t, Options{Dir: dir, Upload: true}).service(t, "web").Env["SECRET"], "mine")
}

func TestDefaultsFollowDocker(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  web: {image: web, ports: ["80:80"]}
  beat: {image: web}
  api: {image: web, x-slipway: {deployment: {maximum: 200}}}
`)})
	web, beat, api := d.service(t, "web").Spec, d.service(t, "beat").Spec, d.service(t, "api").Spec
	equal(t, web.Timeout, time.Hour)
	equal(t, []int{web.Maximum, beat.Minimum, beat.Maximum, api.Maximum}, []int{200, 0, 100, 200})
}
