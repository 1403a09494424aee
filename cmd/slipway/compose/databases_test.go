package compose

import "testing"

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
