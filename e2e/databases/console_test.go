package databases

import (
	"strings"
	"testing"

	"slipway/e2e/need"
)

// TestAPipedConsoleStopsAtTheFirstError, and fails. What came before the error stays.
func TestAPipedConsoleStopsAtTheFirstError(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const sql = "CREATE TABLE a (n int);\nINSERT INTO a VALUES (1);\nINSERT INTO missing VALUES (2);\nINSERT INTO a VALUES (3);\n"
	for _, kind := range []string{"postgres", "mariadb"} {
		s := start(t, kind)
		s.fails(s.tools.Console, sql, "missing")
		s.answers("SELECT n FROM a", "1")
	}
	s := startAs(t, "redis", variant{})
	for _, wrong := range []string{"NONSENSE", "LPUSH n a", `GET "open`, "MULTI\nPING\nLPUSH n a\nEXEC", "CLUSTER INFO"} {
		s.fails(s.tools.Console, "SET n 1\n"+wrong+"\nSET n 2\n", "the lines after it were not run")
		s.answers("GET n", "1")
	}
	s.fails(s.tools.Console, "NONSENSE", "line 1")

	// No value is taken for an error, and the output is that of the client.
	commands := strings.Join([]string{
		"FLUSHALL", `SET a "x\x00\xff\n\"\\q,\\\\\",ERROR,"`, "GET a", "", `SET b "ERR no\n"`, "GET b", "SET c NULL,ERROR,",
		`SET d "Invalid argument(s)"`, "GET d", `SET e ""`, "GET e\r", "MGET b none c e a", "KEYS none", "MULTI", "INCR n",
		"LPUSH l 1 2", "EXEC", "INFO keyspace", `EVAL "return {1, {2, {}, 'x'}, -3}" 0`, "SELECT 2", "GET a", "quit", "NONSENSE",
	}, "\n")
	want := s.must(clients["redis"], commands)
	for _, awk := range awks {
		if got := s.must(s.withAwk(awk)+s.tools.Console, commands); got != want {
			t.Errorf("with %s, the console writes\n%q, and the client\n%q", awk, got, want)
		}
	}
}
