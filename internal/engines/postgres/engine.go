// Package postgres describes PostgreSQL and PostGIS.
package postgres

import (
	"sync"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines/engine"
	"slipway/internal/upstream"
)

// data is set explicitly, because the image's default data directory depends on its version. A volume mounted anywhere
// else would stay empty.
const data = "/var/lib/postgresql/data"

// Postgres returns the type postgres.
func Postgres() *engine.Engine {
	return &engine.Engine{
		Type: "postgres", Title: "Postgres", Family: "postgres", DefaultName: "database",
		Image: "postgres", Version: upstream.DefaultTag("postgres"),
		Images: []string{
			"postgres", "pgvector/pgvector", "ankane/pgvector", "tensorchord/pgvecto-rs", "tensorchord/vchord-postgres",
			"immich-app/postgres",
		},
		Official: []string{"postgres", "pgvector/pgvector"},

		Scheme: "postgres", Port: 5432, User: "app", Database: "app", Query: "sslmode=disable",
		Data: data, Memory: 256 * api.MiB,
		Options: engine.CommonOptions("pooler", "poolerImage", "strict", "superuser"),

		Env: env, Program: program, ImageFlags: imageFlags, Tune: tune, Statistics: withStatistics, FirstFile: firstFile,
		// As the first process, it would inherit what commands leave behind, and take the end of that for a crash.
		NeedsInit: true,
		Reserved:  pattern.New(`^(PGDATA|PGPORT|PGHOST|POSTGRES_INITDB_WALDIR)$`),
		Greeting:  greeting,
		Flags: engine.Flags{
			Setting: "-c", Short: map[string]string{"-p": "port", "-D": "data_directory", "-h": "listen_addresses"},
		},
		Versions: engine.Versions{Variable: "PG_VERSION", SortsWithLibc: true, Major: major},
		Detection: engine.Detection{
			Aliases: []string{"postgresql", "pgsql", "psql", "pg", "ecto"}, ImageNames: []string{"postgresql"},
			SQL: true, Tag: engine.MajorTag, Oldest: 12,
		},

		Abilities: abilities(), Scripts: sync.OnceValue(tools), Elsewhere: elsewhere,
	}
}

// PostGIS returns the type postgis, which differs only in its image.
func PostGIS() *engine.Engine {
	e := Postgres()
	e.Type, e.Title = "postgis", "PostGIS"
	e.Image, e.Version = "postgis/postgis", upstream.DefaultTag("postgis/postgis")
	e.Images = []string{"postgis/postgis", "imresamu/postgis"}
	e.Official = []string{"postgis/postgis"}
	e.Detection = engine.Detection{SQL: true, Tag: pattern.New(`^\d+-[\d.]+`)}
	return e
}

func abilities() engine.Abilities {
	yes := engine.Yes()
	return engine.Abilities{
		Console: yes,
		Dump: engine.Dump{
			Ability: yes, Format: engine.PostgresSQL, Load: engine.ByScript, OneDatabase: true, InTransaction: true,
		},
		Prove:       yes,
		Archive:     engine.Archive{Ability: yes, Log: engine.WAL, AfterFiles: afterFiles, FilesAreThere: filesAreThere},
		Standbys:    yes,
		NewPassword: engine.NewPassword{Ability: yes, Alternate: Alternate},
		Upgrade:     engine.Upgrade{Ability: yes, Isolate: isolate, TriesSchema: true, HasExtensions: true},
		TLS:         engine.TLS{Ability: yes, Command: withTLS},
		Pooler:      yes,
		Connections: yes,
		Activity:    yes,
		Locks:       yes,
		Settings:    engine.Settings{Ability: yes, Add: setting},
		OwnLogin:    ownLogin,
		Compose:     compose,
	}
}

// major drops the second number of a version, which has counted fixes since Postgres 10.
func major(version []int) []int {
	if len(version) > 1 && version[0] != 9 {
		return version[:1]
	}
	return version
}
