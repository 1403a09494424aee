package detect

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

// usesTables matches a query, or a model of a library that does not make its table unasked.
const usesTables = `(?i:\b(?:select [\w*, .()]+\s+from|insert into|delete from) ["\w\x60])|\(db\.Model\)|__tablename__|table=True|` +
	`@Entity\b|\b(?:pg|mysql|sqlite)Table\(|\bDbSet<|\bgorm\.Model\b|sequelize\.define\(|\bDataTypes\.|\btable! *\{|` +
	`\.(?:selectFrom|insertInto)\(|\bknex\(["']|(?m:^\s*schema "\w+" do)|< (?:ActiveRecord::Base|Sequel::Model)|` +
	`(?m:^model \w+ \{)|supabase\s*\.from\(|\b(?:postgres|sqlite)Adapter\(`

// seesToTables reports whether something makes the tables, or a check already says that nothing does.
func (l *detector) seesToTables() bool {
	named := slices.ContainsFunc(l.Checks, func(text string) bool { return strings.Contains(text, "starts empty") })
	return named || l.env["SPRING_JPA_HIBERNATE_DDL_AUTO"].value == "update" || l.ownTables ||
		l.migrates() || l.makesTables()
}

// checkOtherTables is checkTables for SQLite, and for a database outside the rack. That may have tables and data
// already, so nothing is run there unasked.
func (l *detector) checkOtherTables() {
	if !l.outside && !l.sqlite || l.pages || l.seesToTables() {
		return
	}
	shipped := slices.ContainsFunc(l.sqliteHints(), l.has)
	if !l.outside && (shipped || l.inSource(`(?i)create table|createTable|create_table|executescript`) != "") {
		return
	}
	name, _ := l.search(`(?i)create table`, ".sql")
	if name = cmp.Or(name, l.inSource(usesTables)); name != "" {
		l.lacks = cmp.Or(l.lacks, when(!l.outside, "the tools for the migrations"))
		l.check("a new database starts empty, and nothing makes the tables of %s: add the command that does to web in "+
			"slipway.yml, as hooks: {before-promote: COMMAND}%s", name, when(l.outside, ", or make them before you deploy"))
	}
}

// checkTables says if nothing makes the tables of the database.
func (l *detector) checkTables() {
	if l.seesToTables() {
		return
	}
	if l.firstScript() {
		return
	}
	for _, name := range l.names {
		if path.Ext(name) == ".sql" && !matches(`(?i)migrat|/\d`, name) && matches(`(?i)create table`, l.read(name)) {
			l.check("the database starts empty, and nothing runs %s: remove its lines that make or choose a database or "+
				"a user, and run after the first deployment: slipway resources import database -f %[1]s", name)
			return
		}
		if path.Ext(name) == ".sql" || matches(`(?i)(?:^|/)migrations?/`, name) {
			l.lacks = "the tools for the migrations"
			l.check("the database starts empty, and nothing runs %s: add the command that does to web in slipway.yml, "+
				"as hooks: {before-promote: COMMAND}", name)
			return
		}
	}
	if name := l.inSource(usesTables); name != "" && !matches(`(?i)create table`, l.code(name)) {
		l.lacks = "the tools for the migrations"
		l.check("the database starts empty, and no file makes the tables that %s uses: make them after the first "+
			"deployment, with slipway resources import or a command of the app", name)
	}
}

// firstSQLite returns the step that makes the only file of SQLite from the only script with tables, if the app does not
// do that itself. A new volume starts with that file.
func (l *detector) firstSQLite(files []string) string {
	name, text := l.onlyScript()
	if name == "" || len(files) != 1 || l.has(files[0]) || l.origin != "." || l.migrates() || l.makesTables() ||
		l.which("go.mod", "Cargo.toml", "*.sln*", "*.csproj") != "" || l.inSource(`(?i)create table`) != "" ||
		matches(`(?i)auto_increment|\bserial\b|create database`, text) {
		return ""
	}
	if user := l.inSource(regexp.QuoteMeta(path.Base(name))); user != "" && !l.standsAlone(user) {
		return ""
	}
	l.ownTables = true
	l.decide("SQLite starts with the tables of "+name, "nothing else makes them")
	return apt("sqlite3") + "RUN mkdir -p " + path.Dir(files[0]) + " && sqlite3 " + files[0] + " < " +
		commandLine([]string{name}) + "\n"
}

// onlyScript returns the file with the app's tables, if there is one such, and it is no migration. If the Compose
// file gives scripts to its database, only these count.
func (l *detector) onlyScript() (name, text string) {
	mounted := findAll(`([\w./-]+):/docker-entrypoint-initdb`, l.code(l.compose.file))
	dir := "."
	if len(mounted) == 1 &&
		matches(`(?i)create table`, l.code(l.glob(path.Clean(mounted[0]), path.Join(mounted[0], "*"))...)) {
		dir = path.Clean(mounted[0])
	}
	for other, code := range l.sources(".sql") {
		if below(other, dir) && matches(`(?i)create table`, code) && code != text {
			if name != "" || matches(`(?i)migrat`, other) {
				return "", ""
			}
			name, text = other, code
		}
	}
	return name, text
}

// sqlMax is the size of the largest script that the manifest gets a copy of, without its lines about the database.
const sqlMax = 4 << 10

// firstScript lets a new database run that file, or else the statements of the README.
func (l *detector) firstScript() bool {
	name, text := l.onlyScript()
	foreign := `(?i)autoincrement|owner to|\bgrant |create (?:user|role)|\\c(?:onnect)? |create database (?:[^i]|i[^f])|` +
		`drop database|` + cmp.Or(when(l.databaseIs("postgres"), "auto_increment|`"), `\bserial\b`)
	sql := ""
	if name == "" {
		name, sql = l.readmeTables()
	} else if matches(foreign, text) && len(text) < sqlMax &&
		!matches(`(?is)(?:pass|token|secret|_key).*insert into|insert into.*(?:pass|token|secret|key)|identified`, text) {
		sql = compiled(`(?mi)^\s*(?:(?:(?:create|drop) database|use) [^;]*;|\\c.*|--.*)\n*`).ReplaceAllString(text, "")
	}
	if text = cmp.Or(sql, text); text == "" || matches(foreign, text) {
		return false
	}
	r := l.database()
	const chosen, qualified = "(?mi)^use `?(\\w+)", "|create table (?:if not exists )?`?(\\w+)`?\\."
	r.Script, r.SQL = name, sql
	r.Login = inline("database", find(chosen+when(l.databaseIs("mysql"), qualified), text))
	l.decide("the database runs "+name+" at its first start", "nothing else makes its tables")
	return true
}

// makesTables reports whether the app makes its tables when it starts. Programs and scripts beside it do not count.
func (l *detector) makesTables() bool {
	const makes = `(?i)migrate(?:async)?\w*[!(]|migrat\w+\.(?:up|run|new|latest)|goose\.up|create table if not|create_all|` +
		`(?-i:\.sync\()|synchronize: *[^f\s]|migrationsRun: *true|EnsureCreated|run_pending|flyway|liquibase|` +
		`ddl-auto\W+(?:\w+:)?(?:update|create)|sql\.init|Schema\.Create|generate_schemas`
	// These only look like it.
	const others = `= Migrate\(|\bMigrate\(app, *db|(?i:glob|mkdirp|rimraf|resolve|which|spawn)\.sync\(|` +
		`synchronize:.*(?:!==? *["']prod|===? *["']dev|!\w*[pP]rod|isDev)`
	off := slices.ContainsFunc(sorted(l.uses), func(name string) bool {
		return matches(`_SYNC(?:HRONIZE)?$`, name) && l.uses[name].example != "true" && l.uses[name].fallback != "true"
	})
	for name, text := range l.sources(slices.Concat(codeEndings, []string{".xml", ".gradle", ".kts"})...) {
		if off { // a variable decides, and nothing sets it
			text = compiled(`synchronize: *(?:[^t\s]|t[^r]).*`).ReplaceAllString(text, "")
		}
		if !matches(`(?i)\.\w*tests?/|(?:^|/)(?:cmd/\w*(?:migrat|seed)\w*|scripts?|migrations?|tools|bin)/|^migrate/`, name) &&
			matches(makes, text) && matches(makes, compiled(others).ReplaceAllString(withoutDevelopment(text), "")) &&
			!l.standsAlone(name) && !matches(migrateCommand, text) {
			return true
		}
	}
	return false
}

// standsAlone reports whether a file is a script for the database that no other source loads.
func (l *detector) standsAlone(name string) bool {
	const named = `(?i)migrat|seed|setup|^schema$|init[_-]?(?:db|database)|db[_-]?init|create[_-]?(?:db|tables)`
	stem := strings.TrimSuffix(path.Base(name), path.Ext(name))
	if !matches(named, stem) ||
		!matches(`\.(?:py|[cm]?[jt]s)$`, name) {
		return false
	}
	quoted := regexp.QuoteMeta(stem)
	loads := `["'][.@~][\w./-]*/` + quoted + `(?:\.\w+)?["']|` +
		`(?m:^\s*(?:from|import) [\w. ,]*\b` + quoted + `\b[\w ,]*$)`
	for other, text := range l.sources(path.Ext(name)) {
		if !matches(`(?:^|/)(?:scripts?|bin)/\w*(?:migrat|seed|setup|init)`, other) && matches(loads, text) {
			return false
		}
	}
	return true
}
