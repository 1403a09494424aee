package detect

import (
	"cmp"
	"fmt"
	"path"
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
		p.checkAlembic()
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

// checkAlembic warns if Alembic takes the address of the database only from alembic.ini.
func (p *python) checkAlembic() {
	const overrides = `set_\w+_option|create_\w*engine\(|"sqlalchemy\.url"\] *=`
	name := p.which("alembic/env.py", "migrations/env.py", "*/alembic/env.py", "*/migrations/env.py")
	if name != "" && p.database() != nil && !matches(overrides, p.code(name)) {
		p.check(`%s takes the address of the database from alembic.ini: add config.set_main_option("sqlalchemy.url", `+
			`os.environ["DATABASE_URL"])`, name)
	}
}
