package manifest

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/upstream"
)

// recordedTypes and recordedCases are fixed, so that a new type or option leaves the record alone.
var recordedTypes = strings.Fields("postgres postgis mysql mariadb redis valkey mongodb memcached s3 smtp")

var recordedCases = []string{
	"",
	"options: {mem: 100}",
	"options: {mem: 1024, limit: 2048}",
	"options: {mem: 8192, cpu: 500, storage: 20}",
	"options: {version: 9-alpine}",
	"options: {history: 0}",
	`options: {settings: "a=1 b='x y'"}`,
	"options: {settings: log_bin=own}",
	"options: {durable: true, strict: true}",
	"options: {superuser: false}",
	"options: {pooler: true}",
	"options: {pooler: session, copies: 2, settings: max_connections=500}",
	"image: 'registry.test:5000/docker/library/mariadb:11'",
	"image: 'pgvector/pgvector:pg17'",
	"image: 'example/own:1'",
	"image: 'example/own:1', options: {settings: a=1}",
	"arguments: [--verbose, -c, a=1]",
	"arguments: [/etc/server.conf, --verbose]",
	"arguments: [-p, '1']",
	"environment: [TZ=UTC]",
	"environment: [PGDATA=/x]",
	"environment: [MYSQL_PASSWORD_FILE=/x]",
	"login: {password: own}",
	"login: {password: ''}",
	"login: {database: sys}",
	"login: {user: shop, password: own, database: orders}, options: {superuser: false}",
	"login: {user: root, password: ''}",
	"login: {user: root}",
	"login: {user: shop, rootPassword: other}",
}

// TestResourcesStartAsRecorded compares each type's image, command and variables with the record of an earlier version.
// If they differ, the next deployment after an upgrade of the rack restarts the user's database. So fix the code, and
// not the record. Only the lines "at start" are in no release, and may change on purpose.
func TestResourcesStartAsRecorded(t *testing.T) {
	var got []string
	for _, kind := range recordedTypes {
		plain := describeResource(t, kind, "")
		for _, keys := range recordedCases {
			got = append(got, fmt.Sprintf("%s {%s}", kind, keys))
			for i, line := range describeResource(t, kind, keys) {
				if keys == "" || i >= len(plain) || line != plain[i] {
					got = append(got, "\t"+line)
				}
			}
		}
	}
	const file = "testdata/resources.golden"
	if os.Getenv("UPDATE") == "resources" {
		if err := os.WriteFile(file, []byte(strings.Join(got, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, "")
	for i, want := range strings.Split(string(recorded), "\n") {
		if got[i] != want {
			t.Fatalf("%s:%d:\n got %s\nwant %s", file, i+1, got[i], want)
		}
	}
}

func describeResource(t *testing.T, kind, keys string) []string {
	text := fmt.Sprintf("resources:\n  db: {type: %s, %s}\nservices:\n  web: {image: web, resources: [db]}\n", kind, keys)
	m, err := Load(text, Options{
		Passwords: map[api.ResourceName]string{"db": "secret"},
		KeptDefaults: map[api.ServiceName]string{ // the record is of existing resources
			"resource-db":      upstream.FirstDefault(engines.Of(kind).Image),
			"resource-db-pool": upstream.FirstDefault(upstream.Pooler),
		},
	})
	if err != nil {
		return []string{"refused"}
	}
	r := m.Resources[0]
	s := r.Service
	command, env := engines.Tune(&s.Spec, s.Command, s.Spec.Scale.Ask.Memory)
	command = engines.WithLog(&s.Spec, command, nil)
	postgres := engines.Of("postgres")
	if engines.HasTLS(&s.Spec) {
		command = postgres.Archive.AfterFiles(postgres.Statistics(postgres.TLS.Command(command, "/key")))
	}
	_, firstSQL := postgres.FirstFile(s.Env)
	lines := append(describeServer(t, s),
		"url "+r.URL,
		fmt.Sprintf("at start %q %v %q", hashScripts(command), env, hashScripts([]string{firstSQL})),
		fmt.Sprintf("at start, isolated %q", hashScripts(engines.Isolated(kind, s.Command))),
		"next user "+NextLogin(kind, FirstLogin(kind, "a"), "b").User+".",
	)
	if r.pooler != nil {
		lines = append(lines, describeServer(t, r.pooler)...)
	}
	return lines
}

func describeServer(t *testing.T, s *Service) []string {
	spec := s.Spec
	spec.Image = ""
	spec.Environment = nil
	spec.Scale = api.Scale{}
	encoded, err := json.Marshal(spec)
	if err != nil {
		t.Fatal(err)
	}
	return []string{
		"image " + s.Spec.Image,
		fmt.Sprintf("command %q %q", hashScripts(s.Command), s.Moments),
		fmt.Sprint("variables ", s.Env, s.Spec.Environment),
		fmt.Sprint("size ", s.Spec.Scale.Ask.CPU, s.Spec.Scale.Ask.Memory, s.Spec.Scale.Ask.Disk, s.Spec.Scale.MemoryLimit),
		"spec " + string(encoded),
	}
}

// hashScripts replaces the words that have several lines with their hashes.
func hashScripts(command []string) []string {
	command = slices.Clone(command)
	for i, word := range command {
		if strings.Contains(word, "\n") {
			command[i] = fmt.Sprintf("script %.6x", sha256.Sum256([]byte(word)))
		}
	}
	return command
}
