package engines

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestElsewhere: with the variables for a resource elsewhere, the tools connect there, encrypted, and not to this machine.
func TestElsewhere(t *testing.T) {
	const program = "#!/bin/sh\necho \"$(basename \"$0\") $* $PGHOST:$PGPORT $PGSSLMODE $PGUSER$MYSQL_PWD$REDISCLI_AUTH\"\n"
	for _, c := range []struct {
		kind, url string
		programs  string
		console   string
		export    string
	}{
		{"postgres", "postgres://app:secret@db.test:5432/shop?sslmode=require", "psql pg_dump",
			"psql -v ON_ERROR_STOP=1 shop db.test:5432 require app", "pg_dump --no-owner --no-acl shop db.test:5432 require app"},
		{"mysql", "mysql://app:secret@db.test:3306/shop", "mysql mysqldump",
			"mysql -uapp -hdb.test -P3306 --default-character-set=utf8mb4 shop :  secret", "mysqldump -uapp -hdb.test -P3306 --set-gtid-purged=OFF "},
		{"mariadb", "mysql://app:secret@db.test:3306/shop", "mariadb mariadb-dump",
			"mariadb -uapp -hdb.test -P3306 --ssl --skip-ssl-verify-server-cert --default-character-set=utf8mb4 shop :  secret", "mariadb-dump -uapp -hdb.test -P3306 --ssl "},
		{"redis", "redis://cache.test:6379/0", "redis-cli",
			"redis-cli -h cache.test -p 6379 : ", ""},
		{"valkey", "rediss://:secret@cache.test:6379/0", "valkey-cli",
			"valkey-cli -h cache.test -p 6379 --tls --insecure :  secret", ""},
	} {
		dir := t.TempDir()
		for _, name := range strings.Fields(c.programs) {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(program), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		for _, tool := range []string{"awk", "basename", "grep", "sed"} { // and no real client that this machine may have
			if err := os.Symlink(need.Path(t, tool), filepath.Join(dir, tool)); err != nil {
				t.Fatal(err)
			}
		}
		env, err := Elsewhere(c.kind, c.url)
		if err != nil {
			t.Fatal(err)
		}
		run := func(script string) string {
			cmd := exec.Command("sh", "-c", script)
			cmd.Env = []string{"PATH=" + dir}
			for name, value := range env {
				cmd.Env = append(cmd.Env, name+"="+value)
			}
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%s: %v %s", c.kind, err, out)
			}
			return string(out)
		}
		if got := run(Of(c.kind).Tools().Console); strings.TrimSpace(got) != strings.TrimSpace(c.console) {
			t.Errorf("the console of %s runs %q, want %q", c.kind, got, c.console)
		}
		if got := run(Of(c.kind).Tools().Export); c.export != "" && !strings.HasPrefix(got, c.export) {
			t.Errorf("the export of %s runs %q, want %q", c.kind, got, c.export)
		}
	}
}
