package manifest

import (
	"fmt"
	"strings"
	"testing"

	"slipway/api"
)

func TestCopies(t *testing.T) {
	for _, c := range []struct {
		resource string
		copies   int
		warning  string
	}{
		{"postgres, options: {}", 0, ""},
		{"postgres, options: {durable: true}", 3, ""},
		{"postgis, options: {durable: yes, copies: 4}", 4, ""},
		{"postgres, options: {copies: 2}", 2, "commits are on one disk only"},
		{"postgres, options: {durable: true, copies: 9}", 3, "copies must be from 1 to 5"},
		{"postgres, options: {durable: maybe}", 0, "true or false"},
		{"mysql, options: {durable: true}", 0, "only postgres and postgis have standbys"},
	} {
		m, err := Load("resources: {db: {type: "+c.resource+"}}\nservices: {web: {image: a, resources: [db]}}",
			Options{Passwords: map[api.ResourceName]string{"db": "secret"}})
		if err != nil {
			t.Fatalf("%s: %v", c.resource, err)
		}
		warnings := fmt.Sprint(m.Warnings)
		if got := m.Resources[0].Service.Spec.Copies; got != c.copies || !strings.Contains(warnings, c.warning) ||
			c.warning == "" && strings.Contains(warnings, "resource db") {
			t.Errorf("%s has %d copies, and the warnings %s", c.resource, got, warnings)
		}
		want := ""
		if c.copies > 1 {
			want = "postgres://app:secret@resource-db-read:5432/app?sslmode=disable"
		}
		if got := m.Services[0].Env["DB_READ_URL"]; got != want {
			t.Errorf("%s has the read URL %q", c.resource, got)
		}
	}
}

func TestOptionsOfPostgres(t *testing.T) {
	for _, c := range []struct {
		options string
		// says is a part of its problems, or else of its warnings.
		refused bool
		says    string
	}{
		{"durable: true, strict: true, superuser: false, pooler: session", false, ""},
		{"strict: false, superuser: true, pooler: false", false, ""},
		{"strict: true", true, "add durable: true"},
		{"copies: 2, strict: true", false, "refuses writes while either copy is away"},
		{"superuser: never", true, "true or false"},
		{"pooler: statement", true, "transaction or session"},
		{"durable: true, settings: synchronous_commit=off fsync=off", false, "not durable with synchronous_commit=off"},
		{"durable: true, settings: fsync=OFF", false, "not durable with fsync=off"},
		{"durable: true, settings: fsync=off fsync=on synchronous_commit=remote_apply", false, ""},
		{"settings: fsync=off", false, ""},
	} {
		m, err := Load("resources: {db: {type: postgres, options: {"+c.options+"}}}\nservices: {web: {image: a, resources: [db]}}",
			Options{})
		said := fmt.Sprint(err)
		if err == nil {
			said = fmt.Sprint(m.Warnings)
		}
		if (err != nil) != c.refused || !strings.Contains(said, c.says) || c.says == "" && strings.Contains(said, "resource db") {
			t.Errorf("%s: %s", c.options, said)
		}
	}
}

func TestOnlyWhoAsksGoesThroughThePooler(t *testing.T) {
	m, err := Load(`resources: {db: {type: postgres, options: {pooler: true}}, db-2: {type: postgres}}
services:
  web: {image: a, resources: [db, db-2], environment: ["DSN=host=${DB_HOST} port=5432", "DIRECT_URL=${DB_URL}"]}
  other: {image: a}`, Options{Passwords: map[api.ResourceName]string{"db": "secret"}})
	if err != nil {
		t.Fatal(err)
	}
	web, specs := m.Services[0], m.Specs()
	if len(specs) != 5 || specs[3].PoolerOf != "resource-db" || len(web.Spec.DependsOn) != 1 ||
		len(m.Services[1].Spec.DependsOn) != 0 || web.Env["DB_HOST"] != "resource-db" {
		t.Fatalf("the services are %+v", specs)
	}
	const direct = "postgres://app:secret@resource-db:5432/app?sslmode=disable"
	pooled := ThroughPooler(web.Env, "resource-db")
	for name, want := range map[string]string{
		"DB_URL": strings.Replace(direct, "-db", "-db-pool", 1), "DB_HOST": "resource-db-pool", "DB_2_HOST": "resource-db-2",
		"DSN": "host=resource-db-pool port=5432", "DB_DIRECT_URL": direct, "DIRECT_URL": direct,
	} {
		if pooled[name] != want {
			t.Errorf("%s is %q, want %q", name, pooled[name], want)
		}
	}
}

func TestOnlyADatabaseThatLacksItsStandbysIsRefused(t *testing.T) {
	for resource, refused := range map[string]bool{
		"mysql, options: {durable: true}":     true,
		"redis, options: {copies: 3}":         true,
		"rds-mysql, options: {durable: true}": false, // AWS runs the standby
		"memcached, options: {durable: true}": false, // it has no data to keep
		"postgres, options: {durable: true}":  false,
		"mysql, options: {durable: false}":    false,
	} {
		m, err := Load("resources: {db: {type: "+resource+"}}\nservices: {web: {image: a, resources: [db]}}",
			Options{AWS: true, SkipRequired: true, Placeholders: true})
		if err != nil {
			t.Fatalf("%s: %v", resource, err)
		}
		if err := m.CheckDurable(); (err != nil) != refused {
			t.Errorf("%s: %v", resource, err)
		}
	}
}
