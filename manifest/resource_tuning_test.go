package manifest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/internal/engines"
)

func resourceWith(text string) (*Service, error) {
	m, err := Load("resources: {db: {"+text+"}}", Options{Passwords: map[api.ResourceName]string{"db": "pw"}})
	if err != nil {
		return nil, err
	}
	return m.Resources[0].Service, nil
}

// TestReleasesKeepTheirCommands: with another command or other variables, the first deployment after an upgrade of the
// rack would restart each database.
func TestReleasesKeepTheirCommands(t *testing.T) {
	for kind, want := range map[string]string{
		"postgres": "[] map[PGDATA:/var/lib/postgresql/data POSTGRES_DB:app POSTGRES_PASSWORD:pw POSTGRES_USER:app]",
		"mysql":    "[--max-connect-errors=4294967295] map[MYSQL_DATABASE:app MYSQL_PASSWORD:pw MYSQL_ROOT_PASSWORD:pw MYSQL_USER:app]",
		"mariadb":  "[--max-connect-errors=4294967295] map[MARIADB_DATABASE:app MARIADB_PASSWORD:pw MARIADB_ROOT_PASSWORD:pw MARIADB_USER:app]",
		"redis":    "[redis-server --appendonly yes --maxmemory 2457mb --requirepass pw] map[REDISCLI_AUTH:pw]",
	} {
		s, err := resourceWith("type: " + kind + ", options: {mem: 4096}")
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(s.Command, " ", s.Env); got != want || len(s.Spec.Volumes) != 1 {
			t.Errorf("%s has %s and %d volumes, want %s", kind, got, len(s.Spec.Volumes), want)
		}
	}
}

// TestTune: a server is sized by its memory, and the settings of the manifest come last.
func TestTune(t *testing.T) {
	for text, ends := range map[string]string{
		"type: postgres":                      "",
		"type: postgis, options: {mem: 4096}": "postgres -c shared_buffers=1024MB",
		"type: postgres, image: 'registry.test/library/postgres:17', options: {mem: 128}": "postgres -c shared_buffers=32MB",
		"type: postgres, image: supabase/postgres, options: {mem: 4096}":                  "",
		`type: postgres, options: {mem: 1024, settings: "shared_buffers=1MB a.b='c d'"}`:  "postgres -c shared_buffers=256MB -c shared_buffers=1MB -c a.b=c d",
		"type: mysql":                       "--performance-schema=OFF --innodb-buffer-pool-size=128M --max-connect-errors=4294967295",
		"type: mysql, options: {mem: 1024}": "--innodb-buffer-pool-size=256M --max-connect-errors=4294967295",
		"type: mariadb, options: {mem: 4096, settings: sql_mode=}": "--innodb-buffer-pool-size=2048M --max-connect-errors=4294967295 --sql_mode=",
		"type: valkey, options: {settings: appendfsync=always}":    "--requirepass pw --appendfsync always",
	} {
		s, err := resourceWith(text)
		if err != nil {
			t.Fatal(err)
		}
		command, env := engines.Tune(&s.Spec, s.Command, s.Spec.Scale.Ask.Memory)
		if got := strings.Join(command, " "); !strings.HasSuffix(got, ends) || ends == "" && got != "" {
			t.Errorf("%s starts with %q, want %q at its end", text, got, ends)
		}
		for _, flag := range []string{"--loose-log-bin-trust-function-creators=1", "--loose-binlog-expire-logs-seconds=86400"} {
			if slices.Contains(command, flag) != (s.Spec.Resource == "mysql" || s.Spec.Resource == "mariadb") {
				t.Errorf("%s starts with %q; only and all MySQL and MariaDB need %s", text, command, flag)
			}
		}
		if (env["MARIADB_AUTO_UPGRADE"] != "") != (s.Spec.Resource == "mariadb") {
			t.Errorf("%s gets %v", text, env)
		}
	}
}

func TestBadSettings(t *testing.T) {
	for text, want := range map[string]string{
		"type: postgres, options: {settings: work_mem}":         "is not NAME=VALUE",
		`type: postgres, options: {settings: "a='b"}`:           "is not NAME=VALUE",
		"type: mysql, options: {settings: a=1 Bind-Address=::}": "the rack chooses the setting Bind-Address",
		"type: memcached, options: {settings: a=1}":             "has no settings",
	} {
		if _, err := resourceWith(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

// TestAnIsolatedPostgresRunsNoWorkers: what a subscription applied during an upgrade would be lost. The last flag wins.
func TestAnIsolatedPostgresRunsNoWorkers(t *testing.T) {
	for _, kind := range []string{"postgres", "postgis"} {
		got := engines.Isolated(kind, []string{"postgres", "-c", "max_worker_processes=16"})
		if slices.Index(got, "max_worker_processes=0") < slices.Index(got, "max_worker_processes=16") {
			t.Errorf("%s starts with %q", kind, got)
		}
	}
}
