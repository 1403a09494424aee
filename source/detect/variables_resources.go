package detect

import (
	"cmp"
	"path"
	"strings"
)

// connection returns the value for a variable that tells the app where a database or cache is; "" for any other.
func (l *detector) connection(name, example string) string {
	scheme := find(`^([a-z][\w+]*):`, example)
	prefix, part := "", ""
	if found := compiled(databasePart).FindStringSubmatch(strings.ReplaceAll(name, "__", "_")); found != nil {
		prefix, part = found[1], found[2]
	}
	if end := find(redisPart, name); end != "" && !matches(`SENTINEL|CLUSTER`, name) {
		prefix, part = "REDIS", end
	}
	if addon := find(`^(REDIS)(?:TOGO|CLOUD)_URL$|^(MONGO)(?:LAB|HQ)_UR[LI]$|^JAWS(DB)_URL$`, name); addon != "" {
		prefix, part = addon, "URL" // of Heroku
	}
	if part == "HOST" && matches(`^[\w.]+:\d+$`, example) {
		part = "ADDR"
	}
	whole := matches(`UR[LI]|DSN|SOURCE|STRING`, part)
	general := prefix == "DB" || prefix == "DATABASE"
	switch {
	case matches(`SHADOW|ROOT|SERVICE_NAME|_USE_`, name):
	case matches(`REPLICA|READ`, name):
	case l.resource("mongodb") != nil && (family(scheme) == "mongodb" || name == "ATLAS_URI" ||
		whole && (strings.HasPrefix(prefix, "MONGO") || general && l.database() == nil)):
		return l.mongoURL()
	case l.resource("mongodb") != nil && matches(`^(?:NAME|DATABASE|DB)$`, part) &&
		(strings.HasPrefix(prefix, "MONGO") || general && l.database() == nil && !l.sqlite):
		return "app"
	case l.resource("redis") != nil && (family(scheme) == "redis" || prefix == "REDIS" && whole ||
		example == "" && matches(`BROKER_URL$|^CELERY_RESULT_BACKEND$`, name)):
		return "${REDIS_URL}"
	case l.resource("redis") != nil && prefix == "REDIS":
		return resourcePart("REDIS", part)
	case prefix == "REDIS" || strings.HasPrefix(prefix, "MONGO"):
	case isSQL(prefix) && l.database() != nil && !l.databaseIs(family(prefix)):
		return "${" + name + "}" // it is for the database that the app does not get
	case l.database() != nil && (whole || l.databaseIs(family(scheme)) || name == "DIRECT_URL" || name == "DSN"):
		if strings.HasPrefix(name, "JDBC_DATABASE") && !l.reads("JDBC_DATABASE_USERNAME") && !l.ownSettings { // as on Heroku
			return jdbcURL(l.database().Type) + "?user=${DATABASE_USER}&password=${DATABASE_PASS}"
		}
		if strings.HasSuffix(name, "STRING") && l.which("*.sln*", "*.csproj") != "" {
			return dotnetSQL
		}
		return l.databaseAddress(scheme, example)
	case l.database() != nil && prefix != "":
		return resourcePart("DATABASE", part)
	case l.sqlite && (whole || general ||
		matches(`^(?:SQLITE_|APP_)?(?:DB|DATABASE|SQLITE)(?:_(?:PATH|FILE(?:_?NAME)?|LOCATION))?$`, name)):
		return l.sqliteAddress(name, example)
	}
	return ""
}

// isOfLink reports whether services get a variable from their link to one of the app's resources.
func (l *detector) isOfLink(name string) bool {
	return l.resource(strings.ToLower(find(`^([A-Z]+)_(?:URL|HOST|PORT|USER|PASS|NAME)$`, name))) != nil
}

// resourcePart returns the variable of a resource for the end of the name of another variable.
func resourcePart(resource, part string) string {
	switch {
	case strings.HasPrefix(part, "SSL"):
		return "disable"
	case strings.HasPrefix(part, "ADDR"):
		return "${" + resource + "_HOST}:${" + resource + "_PORT}"
	case part == "SERVER":
		part = "HOST"
	case strings.HasPrefix(part, "PW"):
		part = "PASS"
	case part == "DB" || part == "DATABASE":
		part = "NAME"
	}
	if resource == "REDIS" && part[:4] == "USER" {
		return "default"
	}
	return "${" + resource + "_" + part[:4] + "}"
}

// goMySQL is the address of the database as the driver of Go for MySQL wants it.
const goMySQL = "${DATABASE_USER}:${DATABASE_PASS}@tcp(${DATABASE_HOST}:${DATABASE_PORT})/${DATABASE_NAME}?parseTime=true"

// databaseAddress returns the address of the database in the form that an example has, or that the driver wants.
func (l *detector) databaseAddress(scheme, example string) string {
	switch {
	case scheme == "jdbc", scheme == "" && l.which("pom.xml", "build.gradle*") != "" && !l.reads("DATABASE_URL"):
		return jdbcURL(l.database().Type)
	case l.has("go.mod") && l.databaseIs("mysql") && scheme != "mysql":
		return goMySQL
	case l.databaseIs(family(scheme)) && strings.Contains(scheme, "+"):
		return databaseURL(scheme)
	case l.scheme != "":
		return databaseURL(l.scheme)
	case l.databaseIs(family(scheme)) && strings.Contains(example, "serverVersion="):
		return databaseURL(scheme) + "?serverVersion=" +
			cmp.Or(l.database().Version, find(`serverVersion=([\w.-]+)`, example))
	}
	return "${DATABASE_URL}"
}

// sqliteAddress moves the file of SQLite into a volume, if an example shows how the app wants to be told.
func (l *detector) sqliteAddress(name, example string) string {
	if file := l.compose.env[name]; path.IsAbs(file) && l.ownKeeps(file) { // the authors have put it into a volume
		l.sqliteKept = true
		return file
	}
	if example == "" && matches(`^(?:SQLITE_)?(?:DB|DATABASE|SQLITE)_(?:PATH|FILE)$`, name) {
		example = "app.db"
	}
	found := compiled(`^(sqlite[\w+]*:/{0,3}|file:)?[^:?]*\.(?:db|sqlite3?)(\?.*)?$`).FindStringSubmatch(example)
	if found == nil || strings.Contains(example, "%") {
		return ""
	}
	dir := dataDir
	if !l.keepSQLite(name + " in " + l.uses[name].from) {
		if dir = l.dataMount(); dir == "" {
			return ""
		}
	}
	l.sqliteKept = true
	return found[1] + dir + "/app.db" + found[2]
}
