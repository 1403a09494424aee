package databases

import (
	"testing"

	"slipway/e2e/need"
)

// TestMariaDBReplaysItsBinaryLog: a replay works whatever the settings call the relay log, and a proof notices a server
// that applies nothing.
func TestMariaDBReplaysItsBinaryLog(t *testing.T) {
	need.Time(t)
	t.Parallel()
	startWith := func(t *testing.T, options string) *server {
		return startAs(t, "mariadb", variant{first: initialised(t, "mariadb"), options: options})
	}
	source := startWith(t, "settings: log_bin=source")
	source.answers("SELECT @@pid_file", "/run/mysqld/mysqld.pid") // from the packages, as in the official image
	dump := source.must(source.tools.Base, "")
	source.sql("CREATE TABLE orders (n int); INSERT INTO orders VALUES (7)")
	log := source.must("cat /var/lib/mysql/source.000001", "")
	source.stop()

	for name, options := range map[string]string{
		"the packaged settings": "",
		"another pid file":      "settings: pid_file=/tmp/db.example.pid",
		"a name for all logs":   "settings: log_basename=shop",
		"a relay log elsewhere": "settings: relay_log=/tmp/relay",
		"an index of its own":   "settings: relay_log_index=list.index",
	} {
		t.Run(name, func(t *testing.T) {
			s := startWith(t, options)
			s.must(s.tools.Rehearse, dump)
			s.must(s.tools.TryReplay, log)
			s.answers("SHOW TABLES; SELECT n FROM orders", "orders\n7")
		})
	}
	filtered := startWith(t, "settings: replicate_ignore_db=app")
	filtered.fails(filtered.tools.TryReplay, log, "was not replayed")
}
