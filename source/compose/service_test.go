package compose

import (
	"strings"
	"testing"
)

func TestADisabledCheckIsNoMistake(t *testing.T) {
	for _, check := range []string{"{disable: true}", "{test: [NONE]}"} {
		d := deploy(t, Options{Dir: project(t, "services: {clock: {image: clock, healthcheck: "+check+"}}\n")})
		if h := d.service(t, "clock").Spec.Health; h.Image || h.Command || len(d.loaded.Warnings) > 0 {
			t.Errorf("%s gives %+v and the warnings %v", check, h, d.loaded.Warnings)
		}
	}
}

func TestValuesWithoutEffectAreNamed(t *testing.T) {
	const other, db = "  other: {image: other}\n", "image: redis, "
	for keys, want := range map[string]string{
		"image: a, depends_on: {other: {condition: service_started, restart: true}}":   "depends_on.other.restart",
		"image: a, depends_on: {other: {condition: service_started, required: false}}": "depends_on.other.required",
		"image: a, restart: 'on-failure:3'":                                            "restart.retries",
		"image: a, healthcheck: {test: a, start_interval: 1s}":                         "healthcheck.start_interval",
		"image: a, deploy: {mode: replicated-job}":                                     "deploy.mode",
		"image: a, volumes: ['./a:/a:rshared']":                                        "volumes.bind.propagation",
		db + "cpus: 1":                                                                 "cpus",
		db + "deploy: {resources: {limits: {cpus: '1'}}}":                              "deploy.resources.limits.cpus",
		db + "volumes: [{type: tmpfs, target: /data}]":                                 "volumes.tmpfs",
	} {
		d := deploy(t, Options{Dir: project(t, "services:\n  web: {"+keys+"}\n"+other)})
		d.says(t, "no effect: "+want+" (of web)")
	}
	d := deploy(t, Options{Dir: project(t, "services:\n  web: {image: a, links: [other], depends_on: []}\n"+other)})
	lacks(t, strings.Join(d.Notes, "\n"), "no effect")
}

func TestDevNullIsAnEmptyFile(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  web:
    image: web
    env_file: ${ENV_FILE:-/dev/null}
    volumes: ["${CA:-/dev/null}:/etc/ca.pem:ro", "/dev/null:/app/extra"]
    configs: [extra]
    secrets: [key]
  cache: {image: redis, volumes: ["/dev/null:/extra"]}
configs: {extra: {file: /dev/null}}
secrets: {key: {file: /dev/null}}
`)})
	equal(t, d.Services, []string{"resource cache", "service web"})
	web := d.service(t, "web").Spec
	secrets := d.loaded.Secrets(d.Env)
	texts, _ := secrets.FilesOf(&web)
	var paths []string
	for _, f := range web.Files {
		if text, ok := texts[f.Config]; ok && text == "" && f.Image == "" {
			paths = append(paths, f.Path)
		}
	}
	equal(t, paths, []string{"/etc/ca.pem", "/app/extra", "/extra", "/run/secrets/key"})
	equal(t, len(web.Volumes), 0)
}

func TestTheDeploymentSaysWhereTheDataOfADatabaseIs(t *testing.T) {
	const db = "services:\n  db:\n    image: postgres:17\n    environment: {POSTGRES_PASSWORD: a}\n" +
		"    volumes: [data:/var/lib/postgresql/data]\n"
	for rest, want := range map[string]string{
		"    command: postgres -c config_file=/etc/pg.conf\nvolumes: {data: }\n":             "the database db stays a service",
		"volumes: {data: {external: true}}\n":                                                "Its data is not in the volume data",
		"volumes: {data: {driver_opts: {type: nfs, o: addr=bind.example, device: ':/a'}}}\n": "is not in the volume data",
	} {
		contains(t, strings.Join(deploy(t, Options{Dir: project(t, db+rest)}).Warnings, "\n"), want)
	}
}
