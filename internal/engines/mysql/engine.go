// Package mysql describes MySQL and MariaDB.
package mysql

import (
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// flavour is one of the two servers.
type flavour string

const (
	mysql   flavour = "mysql"
	mariadb flavour = "mariadb"
)

// variable returns the full name of one of the image's variables.
func (f flavour) variable(name string) string { return strings.ToUpper(string(f)) + "_" + name }

// MySQL returns the type mysql.
func MySQL() *engine.Engine {
	e := mysql.describe("MySQL")
	e.Versions.Between = skipped
	e.Detection = engine.Detection{
		Aliases: []string{"mysql2", "trilogy"}, ImageNames: []string{"mysql-server"}, SQL: true, Tag: engine.MinorTag,
	}
	return e
}

// MariaDB returns the type mariadb.
func MariaDB() *engine.Engine {
	e := mariadb.describe("MariaDB")
	e.Greeting.Leave = mariadbLogin
	e.Archive.KeepLog = withBinaryLog
	e.Detection = engine.Detection{SQL: true, Tag: engine.MinorTag, Oldest: 6}
	return e
}

func (f flavour) describe(title string) *engine.Engine {
	return &engine.Engine{
		Type: string(f), Title: title, Family: "mysql", DefaultName: "database",
		Image: string(f), Version: upstream.DefaultTag(string(f)),
		Images: []string{string(f)}, Official: []string{string(f)},

		Scheme: "mysql", Port: 3306, User: "app", Database: "app",
		Data: "/var/lib/mysql", Memory: 512 * api.MiB, Options: engine.CommonOptions(),

		Env: f.env, Command: command, Tune: f.tune,
		Reserved: pattern.New(`^MYSQL_TCP_PORT$`),
		Greeting: &engine.Greeting{Answer: answer}, // the server speaks first
		Flags:    engine.Flags{Short: map[string]string{"-P": "port", "-h": "datadir"}},
		Versions: engine.Versions{Variable: f.variable("VERSION"), ReadsOlder: true},

		Abilities: f.abilities(), Scripts: sync.OnceValue(f.tools), Elsewhere: f.elsewhere,
	}
}

func (f flavour) abilities() engine.Abilities {
	yes := engine.Yes()
	return engine.Abilities{
		Console: yes,
		Dump: engine.Dump{
			Ability: yes, Format: engine.MySQLSQL, Load: engine.ByScript, OneDatabase: true,
		},
		Prove:       yes,
		Archive:     engine.Archive{Ability: yes, Log: engine.BinaryLog},
		Standbys:    engine.No(engine.NoStandbys),
		NewPassword: engine.NewPassword{Ability: yes},
		Upgrade:     engine.Upgrade{Ability: yes, Isolate: isolate, TriesSchema: true},
		TLS:         engine.TLS{Ability: engine.No(engine.NoTLS)},
		Pooler:      engine.No(engine.NoPooler),
		Connections: yes,
		Activity:    yes,
		Locks:       yes,
		Settings:    engine.Settings{Ability: yes, Add: setting},
		OwnLogin:    f.ownLogin(),
		Compose:     compose,
	}
}

// skipped returns a version with long support that an upgrade of MySQL must not skip, but does; nil for none.
func skipped(from, to []int) []int {
	// After 9.7, a version is a year and a month. From 28.4 on, that of April in every second year has long support.
	year := max(28, from[0]+from[0]%2)
	for _, stop := range [][]int{{8, 0}, {8, 4}, {9, 7}, {year, 4}, {year + 2, 4}} {
		n := min(len(from), len(stop))
		if slices.Compare(from[:n], stop[:n]) < 0 && slices.Compare(to, stop) > 0 {
			return stop
		}
	}
	return nil
}
