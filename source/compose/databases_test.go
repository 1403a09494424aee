package compose

import (
	"strings"
	"testing"
)

func TestPostgresMayShareTheVariablesOfItsClients(t *testing.T) {
	for variables, want := range map[string]string{
		`PGHOST: "${HOST:-db}", PGPORT: 5432`: "resource db",
		"PGHOST: primary":                     "service db",
		"PGHOST: db, PGPORT: 5433":            "service db",
	} {
		dir := project(t, "x-env: &env {POSTGRES_PASSWORD: a, "+variables+"}\n"+
			"services: {db: {image: 'postgres:16', environment: *env}, web: {image: web, environment: *env}}\n")
		d := deploy(t, Options{Dir: dir})
		equal(t, d.Services, []string{want, "service web"})
		equal(t, hasKey(d.service(t, "web").Env, "PGHOST"), true)

		earlier := deploy(t, Options{Dir: dir, Previous: "x-compose: {databases: {db: service}}\n"})
		equal(t, earlier.Services[0], "service db")
	}
}

func TestDatabasesMayShareOneEnvFile(t *testing.T) {
	d := deploy(t, Options{Dir: project(t, `services:
  cache: {image: 'redis:7', env_file: .env}
  mysql: {image: 'mysql:8.4', env_file: .env}
  pg: {image: 'postgres:16', env_file: .env}
-- .env --
POSTGRES_PASSWORD=a
POSTGRES_INITDB_ARGS=--data-checksums
MYSQL_ROOT_PASSWORD=b
TZ=UTC
`)})
	equal(t, d.Services, []string{"resource cache", "resource mysql", "resource pg"})
	equal(t, strings.Count(d.Manifest, "POSTGRES_INITDB_ARGS="), 1)
	equal(t, strings.Count(d.Manifest, "TZ="), 3)
}

// TestAServiceWithDataNeverBecomesAResource: the resource would start empty.
func TestAServiceWithDataNeverBecomesAResource(t *testing.T) {
	file := func(image, volumes string) string {
		return project(t, "services: {my_db: {image: "+image+", environment: {POSTGRES_PASSWORD: a}, volumes: ["+
			volumes+"]}}\nvolumes: {data: {}}\n")
	}
	for volumes, want := range map[string]string{
		"data:/var/lib/postgresql/data": "service", "./data:/var/lib/postgresql/data": "service", "": "resource",
	} {
		d := deploy(t, Options{Dir: file("acme/store", volumes)})
		for range 2 {
			d = deploy(t, Options{Dir: file("postgres", volumes), Previous: d.Manifest})
			equal(t, strings.Fields(d.Services[0])[0], want)
		}
	}
}
