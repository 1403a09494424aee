package detect

import (
	"cmp"
	"path"
	"strings"

	"slipway/internal/upstream"
)

// migrator is a tool that runs files of SQL. Programs in Go and Rust often leave that to one.
type migrator struct {
	// A migration for it has a name that matches file, and a text that matches text. needs is in the source's list.
	file, text, needs string
	// install puts it into /out, and command runs it. In both, KIND is the database and DIR has the migrations.
	install, command string
}

const goInstall = "GOTOOLCHAIN=auto CGO_ENABLED=0 GOBIN=/out go install "

var migrators = []migrator{
	{`/\d[^/]*\.sql$`, `\+goose Up`, "module", goInstall + upstream.Goose,
		`goose -dir DIR KIND "$MIGRATE_URL" up`},
	{`/\d[^/]*\.up\.sql$`, ``, "module", goInstall + "-tags KIND " + upstream.Migrate,
		`migrate -path DIR -database "$MIGRATE_URL" up`},
	{`/\d[^/]*/up\.sql$`, ``, "diesel",
		"cargo install diesel_cli --locked --no-default-features --features KIND --root /tool && cp /tool/bin/* /out",
		`diesel migration run --migration-dir DIR --database-url "$MIGRATE_URL"`},
	{`/\d[^/]*\.sql$`, ``, "sqlx",
		"cargo install sqlx-cli --locked --no-default-features --features KIND --root /tool && cp /tool/bin/* /out",
		`sqlx migrate run --source DIR --database-url "$MIGRATE_URL"`},
}

// migrateWithTool runs the migrations of a compiled program that does not do it itself. It returns the step that builds
// the tool, and the one that copies the files. list is the file with the program's packages.
func (l *detector) migrateWithTool(list string) (build, files string) {
	file := when(l.sqliteKept && list != "go.mod", l.env["DATABASE_URL"].value) // of SQLite
	if l.database() == nil && file == "" || l.migrates() {
		return "", ""
	}
	for _, m := range migrators {
		for _, name := range l.names {
			if !matches(m.file, name) || !matches(m.text, l.read(name)) || !strings.Contains(l.read(list), m.needs) ||
				!matches(`^[\w./-]+$`, name) {
				continue
			}
			dir, url := path.Dir(strings.TrimSuffix(name, "/up.sql")), cmp.Or(file, "${DATABASE_URL}")
			if l.databaseIs("mysql") && list == "go.mod" {
				url = when(m.text == "", "mysql://") + goMySQL + "&multiStatements=true"
			} else if l.databaseIs("postgres") {
				url = databaseURL("postgres") + "?sslmode=disable"
			}
			fill := strings.NewReplacer("KIND", family(cmp.Or(l.database(), &Resource{Type: "sqlite"}).Type), "DIR", dir)
			l.set("MIGRATE_URL", url, dir)
			l.migrate(fill.Replace(m.command), dir)
			return "RUN mkdir -p /out && " + fill.Replace(m.install) + "\n", "COPY " + dir + " " + dir + "\n"
		}
	}
	return "", ""
}
