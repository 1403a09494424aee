package detect

import (
	"cmp"
	"slices"
	"strings"

	"slipway/internal/engines"
)

// driver is a package for a kind of database: a type of resource, or sqlite or sqlserver.
type driver struct{ kind, from string }

// drivers returns those of a table that an app has. Each line of the table is a kind and its packages.
func drivers(table, file string, has func(name string) bool) (found []driver) {
	for line := range strings.Lines(table) {
		words := strings.Fields(line)
		if at := slices.IndexFunc(words[1:], has); at >= 0 {
			found = append(found, driver{words[0], words[at+1] + " in " + file})
		}
	}
	return found
}

// detectable returns the types that init proposes. It leaves out the built-in ones: an app that mentions S3 or SMTP has
// a provider in mind, and the rack's mailbox would deliver none of its mail.
func detectable() []*engines.Engine {
	return slices.DeleteFunc(engines.All(), (*engines.Engine).BuiltIn)
}

// engineNamed returns the database or cache that a source calls by a name.
func engineNamed(name string) (*engines.Engine, bool) {
	for _, e := range detectable() {
		if e.Type == name || slices.Contains(e.Detection.Aliases, name) {
			return e, true
		}
	}
	return nil, false
}

// family returns the kind of database whose protocol another speaks, also for the scheme of a URL.
func family(kind string) string {
	kind, _, _ = strings.Cut(strings.ToLower(kind), "+")
	if e, ok := engineNamed(kind); ok {
		return e.Family
	}
	switch kind {
	case "sqlite3", "better-sqlite3", "file":
		return "sqlite"
	case "mssql", "sqlsrv":
		return "sqlserver"
	}
	return kind
}

func isSQL(kind string) bool {
	kind = family(kind)
	return engines.Of(kind).Detection.SQL || kind == "sqlite" || kind == "sqlserver"
}

// databases adds the databases and caches for the drivers of an app. Of several for SQL it takes one: the one that the
// example settings name, or the Compose file, or else the first.
func (l *detector) databases(found []driver) {
	var sql []driver
	for _, d := range found {
		if isSQL(d.kind) && l.sqliteKept { // another platform has chosen that
			sql = []driver{{"sqlite", d.from}}
		} else if isSQL(d.kind) {
			sql = append(sql, d)
		} else {
			l.need(d.kind, d.from)
		}
	}
	if len(sql) == 0 && !l.outside {
		sql = l.unknownDriver()
	}
	if len(sql) > 0 && l.database() == nil {
		at := slices.IndexFunc(sql, func(d driver) bool { return family(d.kind) == l.exampleDatabase() })
		if at < 0 {
			at = slices.IndexFunc(sql, func(d driver) bool { return l.compose.like(d.kind) != nil })
		}
		if at < 0 && len(sql) > 1 && sql[1].kind != "sqlite" && family(sql[1].kind) != family(sql[0].kind) {
			l.check("the app has drivers for %s and %s, and gets %[1]s: change the type in slipway.yml if that is wrong",
				sql[0].kind, sql[1].kind)
		}
		l.need(sql[max(at, 0)].kind, sql[max(at, 0)].from)
	}
	for _, r := range l.compose.resources {
		if !isSQL(r.Type) || len(sql) == 0 {
			l.need(r.Type, "service "+r.Name+" in "+l.compose.file)
		}
	}
}

// unknownDriver returns the database that an address shows, for an app without a driver that we know.
func (l *detector) unknownDriver() []driver {
	u := cmp.Or(l.uses["DATABASE_URL"], &use{})
	if kind := find(`^(postgres|mysql).*@(?:`+local+`)`, u.example); kind != "" {
		return []driver{{kind, "DATABASE_URL in " + u.from}}
	}
	return nil
}

// exampleDatabase returns the family of the database for SQL that the examples of the variables name, or the
// command of the image.
func (l *detector) exampleDatabase() string {
	for _, name := range sorted(l.uses) {
		value := cmp.Or(l.env[name].value, l.uses[name].example)
		kind := family(find(`^(?:jdbc:)?([a-z][\w+]*):`, value))
		if matches(`^(?:DB|DATABASE)_(?:CONNECTION|DRIVER|DIALECT|TYPE|CLIENT|ENGINE)$`, name) {
			kind = family(value[strings.LastIndex(value, ".")+1:])
		}
		if isSQL(kind) && matches(`DB|DATABASE|SQL|POSTGRES|DSN`, name) {
			return kind
		}
	}
	return when(matches(`/\w+\.(?:db|sqlite3?)\b`, l.ownStart()), "sqlite")
}

// need adds a database or cache, unless there is one for the same purpose. A Compose file may know its version.
func (l *detector) need(kind, from string) {
	r := Resource{Name: family(kind), Type: kind}
	_, known := engineNamed(r.Name)
	switch {
	case kind == "sqlite":
		l.sqlite = true
		return
	case kind == "sqlserver":
		l.needOutside("SQL Server", from)
		return
	case isSQL(kind):
		r.Name = "database" // as most frameworks read DATABASE_URL, and REDIS_URL
	case kind == "null": // as settings say that there is none
		return
	case !known:
		l.needOutside(kind, from)
		return
	}
	if l.resource(r.Name) != nil {
		return
	}
	if like := l.compose.like(kind); like != nil {
		r.Type, r.Version, r.Image = like.Type, like.Version, like.Image
		if !strings.HasSuffix(from, l.compose.file) {
			from += ", and " + l.compose.file
		}
	}
	l.Resources = append(l.Resources, r)
	l.decide(strings.TrimSpace(r.Type+" "+r.Version), from)
}

// needOutside names a database that the rack does not run.
func (l *detector) needOutside(name, from string) {
	l.outside = true
	l.check("the app needs %s (%s), which the rack does not run: give it the address of one", name, from)
}

func (l *detector) resource(name string) *Resource {
	if at := slices.IndexFunc(l.Resources, func(r Resource) bool { return r.Name == name }); at >= 0 {
		return &l.Resources[at]
	}
	return nil
}

// database returns the database for SQL that the rack runs for the app; nil if there is none.
func (l *detector) database() *Resource { return l.resource("database") }

// databaseIs reports whether the rack runs a database of a family for the app.
func (l *detector) databaseIs(kind string) bool {
	return l.database() != nil && family(l.database().Type) == kind
}

// databaseURL returns the address of the database, for a driver that wants another scheme than the rack gives.
func databaseURL(scheme string) string {
	return scheme + "://${DATABASE_USER}:${DATABASE_PASS}@${DATABASE_HOST}:${DATABASE_PORT}/${DATABASE_NAME}"
}

// extendPostgres takes another image for an app that needs an extension which the usual one lacks.
func (l *detector) extendPostgres() {
	const needs = `(?i)(?:create extension (?:if not exists )?|enable_extension )\W*(vector|postgis)\b|` +
		`\b(Vector)Extension\(`
	r := l.database()
	if r.Type != "postgres" || r.Image != "" {
		return
	}
	switch name, extension := l.search(needs, append([]string{".sql"}, programEndings...)...); strings.ToLower(extension) {
	case "vector":
		r.Image, r.Version = l.pgvector(r.Version), ""
		l.decide("pgvector", name)
	case "postgis":
		r.Type, r.Version = "postgis", ""
		l.decide("PostGIS", name)
	}
}

// checkDatabase says what stands between the app and its data.
func (l *detector) checkDatabase() {
	if l.database() != nil {
		l.extendPostgres()
		l.checkTables()
		return
	}
	forData := func(v string) bool { return !matches(`(?i)upload|media|static|logs?$`, v) }
	if l.sqlite && !l.sqliteKept && (l.own == nil || !slices.ContainsFunc(l.Services[0].Volumes, forData)) {
		l.check("the data of SQLite end with the process: once it has made its file, slipway status prints the line " +
			"for slipway.yml that keeps it")
	}
}

// checkRedis leaves out the password for an app whose variables have the host of Redis, and none for that.
func (l *detector) checkRedis() {
	gets := func(part string) bool {
		return l.reads(part) || slices.ContainsFunc(sorted(l.env),
			func(name string) bool { return strings.Contains(l.env[name].value, "${"+part+"}") })
	}
	if r := l.resource("redis"); r != nil && l.which("Gemfile", "artisan") == "" &&
		gets("REDIS_HOST") && !gets("REDIS_URL") && !gets("REDIS_PASS") {
		r.Login = `{password: ""}`
	}
}
