package manifest

import (
	"strings"
	"testing"

	"slipway/api"
)

// TestMisfit: a database does not start on data that its version cannot read, or that another C library has sorted.
func TestMisfit(t *testing.T) {
	const debian, alpine = " PG_VERSION=17.2-1.pgdg120+1", " PG_VERSION=17.2 PG_SHA256=82ef"
	for _, c := range []struct{ kind, before, next, says string }{
		{"postgres", "pgvector/pgvector:pg17", "pgvector/pgvector:pg18", "version 18 does not read the data of version 17"},
		{"postgres", "pgvector/pgvector:0.7.4-pg17", "pgvector/pgvector:0.8.0-pg17", ""},
		{"postgres", "timescale/timescaledb:2.17.2-pg16", "timescale/timescaledb:2.17.2-pg17", "version 17"},
		{"postgres", "postgres:17.4", "postgres:17.2", ""},
		{"postgres", "postgres:17", "pgvector/pgvector:pg17", ""},
		{"postgres", "postgres:9.5", "postgres:9.6", "version 9.6"},
		{"postgres", "postgres:17", "postgres:17-alpine", "Alpine sorts text differently"},
		{"postgis", "postgis/postgis:17-3.5-alpine", "postgis/postgis:17-3.5", "Debian sorts text differently"},
		{"postgres", "postgres:17" + debian, "own/pg:new" + alpine, "sorts text differently"},
		{"postgres", "postgres:17-alpine" + alpine, "own/pg:new" + alpine, ""},
		{"postgres", "postgres:17" + debian, "postgres:latest PG_VERSION=18.0-1.pgdg13+3", "version 18"},
		{"postgres", "postgres:17" + debian, "postgres:latest" + debian, ""},
		{"postgres", "postgres:17", "postgres:latest", ""},
		{"postgres", "postgres:17.2" + debian, "postgres:17.6 PG_VERSION=17.6-1.pgdg13+1", "Debian 13 may sort text differently than that of Debian 12, which breaks indexes; choose a tag that ends in -bookworm"},
		{"postgres", "postgres:17 PG_VERSION=17.6-1.pgdg13+1", "postgres:17.2" + debian, "ends in -trixie"},
		{"postgres", "postgres:17.2" + debian, "postgres:17.6-bookworm PG_VERSION=17.6-1.pgdg12+1", ""},
		{"postgis", "postgis/postgis:17-3.4 PG_VERSION=17.0-1.pgdg110+1", "postgis/postgis:17-3.5" + debian, "Debian 11"},
		{"postgres", "postgres:17-bookworm", "postgres:17-trixie", "Debian 13"},
		{"postgres", "postgres:17.2" + debian, "postgres:17-trixie", "Debian 13"},
		{"postgres", "postgres:17", "postgres:17-trixie", ""},
		{"redis", "redis:7.2-bookworm", "redis:7.2-trixie", ""},
		{"mysql", "mysql:8.4", "mysql:8.0", "version 8.0 does not read the data of version 8.4"},
		{"mysql", "mysql:8.0", "mysql:8.4", ""},
		{"mysql", "mysql:8.4.3", "mysql:8.4.2", ""},
		{"mysql", "mysql:8", "mysql:9", ""},
		{"mysql", "mysql:8.4", "mysql:9.7", ""},
		{"mysql", "mysql:8.4", "mysql:latest MYSQL_VERSION=26.10.0.1-1.el9", "version 9.7 must come between"},
		{"mysql", "mysql:9.5", "mysql:26.7", "version 9.7 must come between"},
		{"mysql", "mysql:9", "mysql:26", ""},
		{"mysql", "mysql:9.7", "mysql:28.4", ""},
		{"mysql", "mysql:27.1", "mysql:28.7", "version 28.4 must come between"},
		{"mysql", "mysql:28.4", "mysql:30.4", ""},
		{"mysql", "mysql:28.7", "mysql:31.1", "version 30.4 must come between"},
		{"mysql", "mysql:41.10", "mysql:42.7", "version 42.4 must come between"},
		{"mysql", "mysql:5.7", "mysql:8.4", "version 8.0 must come between"},
		{"mysql", "mysql:8.0", "mysql:9.1", "version 8.4 must come between"},
		{"mysql", "mysql:8 MYSQL_VERSION=8.4.2-1.el9", "mysql:8.0 MYSQL_VERSION=8.0.40-1.el9", "version 8.0"},
		{"mysql", "mysql:8.4 MYSQL_VERSION=8.4.2-1.el9", "mariadb:11 MARIADB_VERSION=1:11.8.2+maria~ubu2404", "mariadb does not read"},
		{"mariadb", "mariadb:latest MARIADB_VERSION=1:11.8.2+maria~ubu2404", "mariadb:11.4", "version 11.4"},
		{"mariadb", "mariadb:10.6", "mariadb:11.4", ""},
		{"redis", "redis:7.4", "redis:7.2", "version 7.2"},
		{"redis", "redis:7.2", "redis:7.4-alpine", ""},
	} {
		before, next := strings.Fields(c.before), strings.Fields(c.next)
		got := Misfit(&api.ServiceSpec{Resource: c.kind, Image: next[0]}, &api.ServiceSpec{Resource: c.kind, Image: before[0]}, next[1:], before[1:])
		if !strings.Contains(got, c.says) || c.says == "" && got != "" {
			t.Errorf("%s after %s: %q, want %q", c.next, c.before, got, c.says)
		}
	}
}
