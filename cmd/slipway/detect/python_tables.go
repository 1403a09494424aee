package detect

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// alchemy gives SQLAlchemy an address that it understands, and runs the migrations of Alembic.
func (p *python) alchemy() {
	var from string
	p.object, from = p.findObject()
	if p.object != "" {
		p.decide("the app "+p.object, from)
	}
	if !p.list.hasAny("sqlalchemy", "flask-sqlalchemy", "sqlmodel", "alembic") {
		return
	}
	waits := p.mentions(`create_async_engine|ext\.asyncio`, ".py")
	for _, c := range []struct{ name, scheme string }{
		{when(waits, "asyncpg"), "postgresql+asyncpg"}, {when(waits, "aiomysql"), "mysql+aiomysql"},
		{"psycopg2", "postgresql"}, {"psycopg2-binary", "postgresql"}, {"psycopg", "postgresql+psycopg"},
		{"asyncpg", "postgresql"}, {"pymysql", "mysql+pymysql"}, {"mysql-connector-python", "mysql+mysqlconnector"},
	} {
		if p.scheme == "" && p.list.has(c.name) && p.databaseIs(family(c.scheme)) {
			p.scheme = c.scheme
		}
	}
	for _, name := range []string{"DATABASE_URL", "DATABASE_URI", "SQLALCHEMY_DATABASE_URI"} {
		if u := p.uses[name]; u != nil && p.sqlite && p.database() == nil && u.example == "" {
			u.example = cmp.Or(find(`^(sqlite.*\.\w+)$`, u.fallback), "sqlite:///app.db")
		}
	}
	if name, _ := p.search(`["']sqlite:///(?:\w[\w.-]*|\{DB_NAME\})["']`, ".py"); name != "" &&
		p.list.has("flask-sqlalchemy") &&
		p.own == nil &&
		p.database() == nil && !older(find(`==(.*)`, p.list.packages["flask-sqlalchemy"]), "3") && p.root(from) == "." {
		p.sqliteKept = true
		p.keep("instance", "/app/instance", "SQLite", name) // Flask-SQLAlchemy puts it there
	}
	if command := find(`\bflask (\w+)`, p.ownStart()); command != "" { // a command of the app may run the migrations
		p.ownTables = p.mentions(`(?m)^def `+command+`\(.*\n(?:[ \t].*\n|\n)*?[ \t]+upgrade\(`, ".py")
	}
	p.checkColumns()
	switch dir := path.Dir(p.which("migrations/versions", "*/migrations/versions")); {
	case p.ownTables:
	case p.migrationsOnlyAlter():
		p.ownTables = true
		p.check("the first migration expects tables, so none is run: once the app has made them, mark them with " +
			"alembic stamp head, and add hooks: {before-promote: alembic upgrade head} to web in slipway.yml")
	case p.list.has("flask-migrate") && dir != "." && p.object != "":
		p.set("FLASK_APP", strings.TrimSuffix(p.object, "()"), from)
		p.migrate("flask db upgrade"+when(dir != "migrations", " --directory "+commandLine([]string{dir})), dir)
	case p.list.has("alembic") && p.has("alembic.ini"):
		p.pointAlembic()
		p.migrate("alembic upgrade head", "alembic.ini")
	case p.list.has("flask-sqlalchemy") && p.object != "" && p.own == nil && (p.database() != nil || p.sqlite):
		module, app, _ := strings.Cut(p.object, ":")
		p.migrate(fmt.Sprintf(`python -c 'from %s import %s; a = %s; a.app_context().push(); `+
			`db = a.extensions.get("sqlalchemy"); db and getattr(db, "db", db).create_all()'`, module,
			strings.TrimSuffix(app, "()"), app),
			"Flask-SQLAlchemy without migrations") // it only adds tables that are missing
	}
}

// migrationsOnlyAlter reports whether the app makes its tables itself, and its migrations fail on a new database.
func (p *python) migrationsOnlyAlter() bool {
	name, _ := p.search(`(?m)^down_revision\b.*= None`, ".py")
	up := find(`(?s)def upgrade(.*?)(?:def downgrade|$)`, p.code(name))
	return matches(`op\.(?:add|alter|drop)_column`, up) && !matches(`create_table|execute`, up) &&
		p.mentions(`create_all\(`, ".py")
}

// checkColumns names a column of a model that no migration of Alembic has. Each query of that model fails.
func (p *python) checkColumns() {
	const column = `(?m)^    (\w+)(?:: .*)? = (?:\w+\.)?(?:Column|mapped_column)\(\s*[^"'\s]`
	var revisions string
	for _, text := range p.sources(".py") {
		revisions += when(matches(`(?m)^down_revision\b`, text), text)
	}
	if !strings.Contains(revisions, "create_table") || matches(`create_all|\.sql\b`, revisions) {
		return
	}
	for name, text := range p.sources(".py") {
		for _, class := range strings.Split(when(inProduction(name), text), "\nclass ") {
			columns := findAll(column, class)
			missing := slices.DeleteFunc(slices.Clone(columns), func(c string) bool { return strings.Contains(revisions, c) })
			if len(missing) > 0 && 2*len(missing) < len(columns) { // else the migrations are not for this model
				p.doubt("%s has the column %s, and no migration adds it: write one before you deploy", name, missing[0])
				return
			}
		}
	}
}

// pointAlembic gives Alembic the address of the database, if it takes only the one in alembic.ini.
func (p *python) pointAlembic() {
	const line = "config = context.config"
	name, _ := p.search(line, ".py")
	if name == "" || p.own != nil || p.database() == nil ||
		matches(`set_\w+_option|create_\w*engine\(|"sqlalchemy\.url"\] *=`, p.code(name)) {
		return
	}
	if scheme := find(`(?m)^sqlalchemy\.url *= *([\w+]+):`, p.read("alembic.ini")); p.databaseIs(family(scheme)) {
		p.set("MIGRATE_URL", databaseURL(scheme), "alembic.ini has the address of a developer")
		p.patch += p.replaceStep(name, line,
			line+`; config.set_main_option("sqlalchemy.url", `+getenv(name, "MIGRATE_URL")+")")
	}
}

// checkMain is for tables that an app makes only when it is started as a script, or by a command of its own. A function
// that only adds missing tables runs before each deployment, and any other gets a check.
func (p *python) checkMain() {
	const (
		below = `(?m)(?:^if __name__ ==|^@\S*command\b.*\n(?:@.*\n)*def ).*\n(?:[ \t].*\n|\n)*`
		makes = `([\w.]*(?:create_all|init_db|create_tables?|create_db)\w*)\(`
	)
	command, _ := p.webCommand()
	if p.own != nil || p.migrates() || strings.HasPrefix(command, "python") {
		return
	}
	file, call := "", ""
	for name, text := range p.sources(".py") {
		if matches(`(?m)^[ \t]*`+makes, compiled(below).ReplaceAllString(text, "")) &&
			!matches(`(?:^|/)(?:init|create|setup|seed)\w*\.py$`, name) &&
			!matches(`def (?:init_db|create_tables?|create_db)`, text) {
			return
		}
		if found := find(`(?m)^[ \t]*`+makes, text); found != "" && file == "" {
			file, call = name, found
		}
		if alone := find(`(?m)^if __name__ ==.*\n\s+(\w+)\(\)\s*\z`, text); alone != "" && p.onlyAddsTables(alone) {
			p.migrate("python "+commandLine([]string{name}), name)
			return
		}
	}
	text := p.code(file)
	if matches(`(?m)^def `+regexp.QuoteMeta(call)+`\(\)`, text) && matches(`(?i)create table if not|create_all`, text) &&
		!matches(`(?i)\bdrop[ _]|insert into|\.add\(|current_app|@\S*command|\bg\.`, text) {
		p.migrate(fmt.Sprintf("python -c 'from %s import %s; %[2]s()'", p.module(file), call), file)
	} else if file != "" {
		p.check("the database starts empty: %s calls %s only as a script or command, and not in a server; move the "+
			"call, or add hooks: {before-promote: COMMAND} to web in slipway.yml", file, call)
	}
}

// onlyAddsTables reports whether the source has a function of a name, whose one statement adds the missing tables.
func (p *python) onlyAddsTables(function string) bool {
	return p.mentions(`(?m)^def `+regexp.QuoteMeta(function)+`\(\).*\n\s+(?:return )?[\w.]+\.create_all\(.*\n+(?:\S|\z)`, ".py")
}

// checkCommands names the commands of Flask that make the tables and do more, such as adding the first rows. It leaves
// out those that always delete the tables.
func (p *python) checkCommands() {
	const (
		command = `(?m)^([ \t]*)@(?:app\.cli|click)\.command\((?:(?:name=)?["']([\w-]+))?.*\n(?:[ \t]*@.*\n)*[ \t]*def (\w+).*\n`
		usual   = `\b(?:click\.\w+|print|create_all|drop_all|app_context)\(.*`
	)
	if !p.list.hasAny("flask", "flask-sqlalchemy") || p.object == "" {
		return
	}
	for name, text := range p.sources(".py") {
		for _, at := range compiled(command).FindAllStringIndex(text, -1) {
			found := compiled(command).FindStringSubmatch(text[at[0]:at[1]])
			body := find(`^((?:`+found[1]+`[ \t].*\n|[ \t]*\n)*)`, text[at[1]:])
			drops := matches(`(?m)^`+find(`(?m)^([ \t]+)\S`, body)+`[\w.]*drop_all\(`, body)
			if strings.Contains(body, "create_all(") && !drops && matches(`\w\(`, compiled(usual).ReplaceAllString(body, "")) {
				p.set("FLASK_APP", strings.TrimSuffix(p.object, "()"), name)
				p.check("a command in %s makes the tables and does more; if the app needs that, run it after the first "+
					"deployment: slipway run web flask %s", name, cmp.Or(found[2], strings.ReplaceAll(found[3], "_", "-")))
			}
		}
	}
}
