package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// Many apps have the address of a database on localhost in their source, and read none from a variable. For
// JavaScript, Python, PHP, Go and Rust, the image gets a copy of that file which does.

// patchDatabase adds the steps for that.
func (l *detector) patchDatabase() {
	if l.own == nil && l.has("Cargo.toml") {
		l.patchRust()
	}
	if l.own != nil || l.which("Cargo.toml", "pom.xml", "build.gradle*", "Gemfile", "mix.exs", "*.sln", "*.csproj") != "" {
		return
	}
	mongo, sql := l.resource("mongodb") != nil && !l.hasValue(l.mongoURL()), l.database() != nil && !l.wired
	endings := []string{".js", ".mjs", ".cjs", ".ts", ".py", ".php"}
	if l.has("go.mod") {
		endings = []string{".go"}
	}
	for name, text := range l.sources(endings...) {
		if !mongo && !sql || !inProduction(name) && !matches(`(?:db|database|orm)\.config\.`, name) {
			continue
		}
		var changes [][2]string
		if path.Ext(name) == ".go" {
			changes = l.goChanges(name, text, mongo, sql)
		} else if changes = l.urlChanges(name, text, mongo, sql); sql && len(changes) == 0 {
			changes = partChanges(name, text)
			l.wired = l.wired || len(changes) > 0
		}
		for _, c := range changes {
			l.patch += l.replaceStep(name, c[0], c[1])
			l.decide("the image reads the address of the database from variables", name+" has one on localhost")
		}
	}
}

// patchRust changes an address that goes straight to a driver. A .env with another is often only for the tools of sqlx.
func (l *detector) patchRust() {
	const call = `\b(?:connect(?:_lazy)?|establish)\(("(?:postgres|mysql)\w*://(?:[^"@]*@)?(?:` + local + `)[^"]*")\)`
	for name, text := range l.sources(".rs") {
		for _, literal := range findAll(call, when(inProduction(name), text)) {
			if l.databaseIs(family(find(`(\w+):`, literal))) {
				l.wired = true
				l.set("APP_DATABASE_URL", "${DATABASE_URL}", name)
				l.patch += l.replaceStep(name, "("+literal+")", `(&std::env::var("APP_DATABASE_URL").unwrap())`)
				l.decide("the image reads the address of the database from variables", name+" has one on localhost")
			}
		}
	}
}

// patchRedis does the same for Redis, in JavaScript and Python.
func (l *detector) patchRedis() {
	const address = `(["']redis://(?:` + local + `)[:\d]*(?:/\d*)?["'])[,;)\]\s]`
	const pair = `["']hosts["']: *\[(\(["'](?:redis|` + local + `)["'], *6379\))` // of Django Channels
	if l.own != nil || l.resource("redis") == nil || l.sourceDir() != "app" ||
		l.which("pom.xml", "build.gradle*", "Gemfile", "mix.exs", "*.sln", "*.csproj") != "" {
		return
	}
	for name, text := range l.sources(".js", ".mjs", ".ts", ".py") {
		for line := range strings.Lines(when(inProduction(name) && matches(`redis://|6379`, text), text)) {
			if url := find(`[=:(] *`+address+`|`+pair, line); url != "" && !matches(`(?i)env|default|: str`, line) {
				l.patch += l.replaceStep(name, url, getenv(name, "REDIS_URL"))
				l.about("REDIS_URL", name).read = true
				l.decide("the image reads the address of Redis from a variable", name+" has one on localhost")
			}
		}
	}
}

// getenv returns the expression that reads a variable in the language of a file.
func getenv(file, variable string) string {
	switch path.Ext(file) {
	case ".py":
		return `__import__("os").getenv("` + variable + `")`
	case ".go":
		return `rackos.Getenv("` + variable + `")`
	case ".php":
		return `getenv("` + variable + `")`
	}
	return "String(process.env." + variable + ")"
}

// urlChanges returns the URLs of databases in a file, each with what replaces it.
func (l *detector) urlChanges(name, text string, mongo, sql bool) (changes [][2]string) {
	const address = `(?m)(["'](?:mongodb|postgres|mysql)[\w+]*://(?:[^\s"'@/]*@)?(?:` + local + `)[^\s"']*["'])\s*(?:[,;)]|$)`
	// One for MongoDB that is put together without a login cannot work, whatever its parts are.
	const joined = "(`mongodb://(?:\\$\\{|" + local + ")[^`@\\n]*`)\\s*[,;)\\n]"
	for _, literal := range findAll(address+"|"+joined, text) {
		switch scheme := find(`([\w+]+):`, literal); {
		case scheme == "mongodb" && mongo:
			l.set("MONGODB_URL", l.mongoURL(), name)
			changes = append(changes, [2]string{literal, getenv(name, "MONGODB_URL")})
		case sql && l.databaseIs(family(scheme)):
			l.set("APP_DATABASE_URL", databaseURL(scheme), name)
			changes, l.wired = append(changes, [2]string{literal, getenv(name, "APP_DATABASE_URL")}), true
		}
	}
	return changes
}

// goChanges does the same for the forms that drivers of Go take. A constant cannot come from a variable, so only
// arguments and new variables count.
func (l *detector) goChanges(name, text string, mongo, sql bool) (changes [][2]string) {
	const (
		at      = `(?:` + local + `)`
		address = `(?:\(|, |:= |var \w+ = )("(?:(?:mongodb|postgres\w*)://(?:[^"%@]*@)?` + at + `|[^"%]*\bhost=` + at +
			`|\w+:[^"%@]*@(?:(?:tcp)?\(` + at + `[:\d]*\))?/\w)[^"%]*")(?:\)|,|\n)`
	)
	for _, literal := range findAll(address, text) {
		switch isMongo := strings.HasPrefix(literal, `"mongodb`); {
		case isMongo && mongo:
			l.set("MONGODB_URL", l.mongoURL(), name)
			changes = append(changes, [2]string{literal, getenv(name, "MONGODB_URL")})
		case !isMongo && sql && l.databaseIs("postgres") == matches(`^"postgres\w*://|host=`, literal):
			l.set("APP_DATABASE_URL", l.databaseAddress("", ""), name)
			changes, l.wired = append(changes, [2]string{literal, getenv(name, "APP_DATABASE_URL")}), true
		}
	}
	if clause := find(`(?m)^(package \w+)`, text); len(changes) > 0 {
		changes = append(changes, [2]string{clause, clause + `; import rackos "os"`})
	}
	return changes
}

// partChanges does the same for an address in parts. It returns nothing unless it finds all four, close together.
func partChanges(name, text string) (changes [][2]string) {
	const (
		value = `(?:"[^"\n]*"|'[^'\n]*')`
		calls = `((?:mysqli_connect|new mysqli)\s*\()\s*["'](?:` + local + `)["'](?:\s*, *` + value + `){3}`
		dsn   = `["'](mysql|pgsql):host=(?:` + local + `);dbname=[\w-]+(;charset=\w+)?["']` // of PDO
		host  = `(?i)(?:host|server)\w*["'\]]* *(?:=>|=|:|,) *["'](?:` + local + `)["']|` + dsn
	)
	read := func(part string) string { return getenv(name, "DATABASE_"+part) }
	if found := compiled(calls).FindStringSubmatch(text); found != nil && !strings.Contains(found[0], "\n") {
		arguments := []string{read("HOST"), read("USER"), read("PASS"), read("NAME")}
		return [][2]string{{found[0], found[1] + strings.Join(arguments, ", ")}}
	}
	at := compiled(host).FindStringIndex(text)
	if at == nil {
		return nil
	}
	near := text[max(at[0]-200, 0):min(at[1]+300, len(text))]
	parts := [][2]string{
		{"USER", `\w*user(?:_?name)?`}, {"PASS", `\w*(?:pass(?:word|wd)?|pwd)`},
		{"HOST", `\w*(?:host|server)(?:_?name)?`}, {"NAME", `(?:\w+_)?(?:db|database)(?:_?name)?`},
	}
	if found := compiled(dsn).FindStringSubmatch(near); found != nil {
		parts, changes = parts[:2], [][2]string{{found[0],
			`"` + found[1] + `:host=" . ` + read("HOST") + ` . ";dbname=" . ` + read("NAME") + ` . "` + found[2] + `"`}}
	}
	for _, p := range parts {
		pattern := `(?i)(\b` + p[1] + `["'\]]* *(?:=>|=|:|,) *)` + value
		all := compiled(pattern).FindAllStringSubmatch(near, -1)
		if len(all) != 1 || strings.Count(text, all[0][0]) != 1 { // another $password must never get that of the database
			return nil
		}
		changes = append(changes, [2]string{all[0][0], all[0][1] + read(p[0])})
	}
	const moved = `(?i)(port["']? *(?:=>|=|:) *["']?)(?:(33(?:0[7-9]|1\d)|8889)|543[3-9])\b`
	if found := compiled(moved).FindStringSubmatch(near); found != nil {
		changes = append(changes, [2]string{found[0], found[1] + cmp.Or(when(found[2] != "", "3306"), "5432")})
	}
	return changes
}

// hasValue reports whether a variable of the manifest has a value.
func (l *detector) hasValue(value string) bool {
	return slices.ContainsFunc(sorted(l.env), func(name string) bool { return l.env[name].value == value })
}

// connectsIn returns the words that name the file with the address of the database, for a check; "" if none is found.
func (l *detector) connectsIn() string {
	const address = `(?i)(?:host|server)\w*["'\]]*\s*(?:=>|:?=|:|,)\s*["']?(?:` + local + `)|tcp\((?:` + local + `)|` +
		`(?:mysqli\w*|mysql_connect)\(\s*["']|(?:mongodb|postgres|mysql)[\w+]*://`
	name := l.inSource(address)
	for _, other := range l.settingsFiles() {
		name = cmp.Or(name, when(matches(address, l.code(other)), other))
	}
	return when(name != "", "; "+name+" seems to have it")
}
