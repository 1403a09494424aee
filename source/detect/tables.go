package detect

import (
	"cmp"
	"path"
)

// checkTables says if nothing is known to make the tables of the database.
func (l *detector) checkTables() {
	if l.noTables || l.env["SPRING_JPA_HIBERNATE_DDL_AUTO"].value == "update" || l.ownTables || l.migrates() {
		return
	}
	if l.firstScript() || l.HasDatabase {
		return
	}
	l.check("the database starts empty: unless the app makes its tables when it starts, add the command that does " +
		"to web in slipway.yml, as hooks: {before-promote: COMMAND}")
}

// checkNoTables says why nothing makes the tables of the database.
func (l *detector) checkNoTables(format string, args ...any) {
	l.noTables = true
	l.check(when(!l.HasDatabase, "the database starts empty, and ")+format, args...)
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

// firstScript lets a new database run that file.
func (l *detector) firstScript() bool {
	name, text := l.onlyScript()
	foreign := `(?i)autoincrement|owner to|\bgrant |create (?:user|role)|\\c(?:onnect)? |create database (?:[^i]|i[^f])|` +
		`drop database|` + cmp.Or(when(l.databaseIs("postgres"), "auto_increment|`"), `\bserial\b`)
	sql := ""
	if matches(foreign, text) && len(text) < sqlMax &&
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
