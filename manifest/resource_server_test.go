package manifest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
)

// TestServersAsTheManifestDescribesThem: what the image gets, and the URL for services.
func TestServersAsTheManifestDescribesThem(t *testing.T) {
	t.Parallel()
	env := map[string]string{"PW": "c4n4ry/@ x", "TZ": "UTC", "LANG": "de"}
	for resource, want := range map[string][]string{
		`type: postgres, login: {user: Wiki, password: "${PW}", database: postgres}, arguments: [-c, fsync=off]`: {
			"postgres://Wiki:c4n4ry%2F%40%20x@resource-db:5432/postgres?sslmode=disable", "[postgres -c fsync=off]",
			"POSTGRES_DB:postgres POSTGRES_PASSWORD:c4n4ry/@ x POSTGRES_USER:Wiki]",
		},
		`type: postgres, login: {password: ""}, environment: [TZ, LANG=C]`: {
			"postgres://app@resource-db", "POSTGRES_HOST_AUTH_METHOD:trust", "LANG:C", "TZ:UTC",
		},
		`type: mariadb, login: {user: wp, password: a, rootPassword: b, database: wp}`: {
			"mysql://wp:a@resource-db:3306/wp", "MARIADB_DATABASE:wp MARIADB_PASSWORD:a MARIADB_ROOT_PASSWORD:b MARIADB_USER:wp]",
		},
		`type: mysql, login: {user: wp, password: a}, arguments: [--bind-address=0.0.0.0]`: {
			"MYSQL_ROOT_PASSWORD:made", "4294967295 --bind-address=0.0.0.0]",
		},
		`type: mysql, login: {user: root, password: a}`: {
			"mysql://root:a@resource-db:3306/app", "MYSQL_PASSWORD:made MYSQL_ROOT_PASSWORD:a MYSQL_USER:app]",
		},
		`type: mysql, login: {user: root, password: ""}`: {"mysql://root@", "MYSQL_ALLOW_EMPTY_PASSWORD:yes", "ROOT_PASSWORD: "},
		`type: redis, login: {password: ${NO:-}}, arguments: [/etc/r.conf, --appendonly, "yes"], options: {limit: 1000}`: {
			"redis://resource-db:6379/0", "map[]", "[redis-server /etc/r.conf --appendonly yes --maxmemory 600mb --requirepass  --protected-mode no",
		},
		`type: valkey, login: {password: "${PW}"}`: {"REDISCLI_AUTH:c4n4ry/@ x", "--requirepass c4n4ry/@ x]"},
	} {
		m := loadWith(t, "resources: {db: {"+resource+"}}",
			manifest.Options{Env: env, Passwords: map[api.ResourceName]string{"db": "made"}})
		r := m.Resources[0]
		has(t, fmt.Sprint(r.URL, r.Service.Env, r.Service.Command, warningsOf(m)), want...)
		public, err := json.Marshal([]any{m, m.Specs()})
		if err != nil || strings.Contains(string(public), "c4n4ry") || !r.Service.Spec.OwnLogin || m.LeadsToData() == "" {
			t.Errorf("%s is %s, %v", resource, public, err)
		}
	}
	if m := load(t, "resources: {db: {type: postgres, login: {user: app, database: app}}}", nil); m.Resources[0].Service.Spec.OwnLogin {
		t.Error("the default is a login of its own")
	}
}

// TestAliasesKeepAResourceInTheRack: the variables of such an app say how to reach it, and are no other database.
func TestAliasesKeepAResourceInTheRack(t *testing.T) {
	t.Parallel()
	m := load(t, `
resources: {db: {type: postgres, aliases: [db, my_db]}}
services: {web: {command: "run ${DB_URL} ${DB_HOST:-db} ${DB_PORT}"}}`, map[string]string{"DB_URL": "jdbc:db"})
	if s := m.Resources[0].Service; s == nil || fmt.Sprint(s.Spec.Aliases, m.Services[0].Command) != "[db my_db] [run jdbc:db db 5432]" {
		t.Errorf("the resource is %+v, the command %q", s, m.Services[0].Command)
	}
}

func TestServersThatTheRackCouldNotKeep(t *testing.T) {
	t.Parallel()
	for resource, want := range map[string]string{
		`type: postgres, login: {user: "${BAD}"}`:                                "must be a name of at most 63",
		`type: postgres, login: {password: "${BAD}\n"}`:                          "has a line break",
		`type: postgres, login: {password: "${UNSET}"}`:                          `required env: UNSET ("the password of a database")`,
		`type: postgres, login: {rootPassword: x}`:                               "has no rootPassword",
		`type: redis, login: {user: x}`:                                          "has no user",
		`type: memcached, login: {password: x}`:                                  "has no password",
		`type: mysql, login: {database: mysql}`:                                  "backups leave it out",
		`type: mysql, login: {user: x, password: ""}`:                            "only root can be without",
		`type: mysql, login: {user: root, password: a, rootPassword: b}`:         "remove rootPassword",
		`type: mariadb, environment: [MYSQL_ROOT_PASSWORD_FILE=/x]`:              "write it as login",
		`type: postgres, environment: [PGDATA=/x]`:                               "the rack chooses PGDATA",
		`type: postgres, environment: [UNSET]`:                                   "required env: UNSET",
		`type: postgres, arguments: [-c, data_directory=/x]`:                     "setting data_directory",
		`type: postgres, arguments: [-p5433]`:                                    "setting port",
		`type: postgres, arguments: [postgres]`:                                  "leave out the name of the program",
		`type: mysql, arguments: [--datadir, /x]`:                                "setting datadir",
		`type: redis, arguments: ["--requirepass ${BAD}"]`:                       "setting requirepass",
		`type: redis, arguments: [--appendonly, "no"]`:                           "setting appendonly",
		`type: redis, options: {limit: 64}`:                                      "less than the 128 MB",
		`type: redis, configMounts: [{id: a, dir: /data, filename: redis.conf}]`: "can not be among its data",
	} {
		got := refuse(t, "configs: [{id: a}]\nresources: {db: {"+resource+"}}", map[string]string{"BAD": "c4n4ry;"}).Error()
		if !strings.Contains(got, want) || strings.Contains(got, "c4n4ry") {
			t.Errorf("%s: %s", resource, got)
		}
	}
}
