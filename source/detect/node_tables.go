package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// migrations finds the command that makes the tables.
func (n *node) migrations(packages []packageJSON) {
	if n.database() == nil && !n.sqlite || !n.hasTools() || matches(`migrat|db[ :]push`, n.server) {
		return
	}
	for _, p := range packages {
		command, from := n.migration(p)
		if command == "" {
			continue
		}
		if n.own != nil && !matches(`^(?:npm|yarn|pnpm|bun|node) `, command) {
			command = "npx " + command
		}
		if p.dir != n.app.dir {
			command = "cd " + commandLine([]string{path.Join("/app", p.dir)}) + " && PATH=node_modules/.bin:$PATH " + command
		}
		n.migrate(command, from)
	}
	if _, moved := n.buildScript("build"); len(moved) > 0 && n.own == nil {
		n.migrate(strings.Join(moved, " && "), "scripts.build in package.json")
	}
}

// nodeMigrator is a package that runs migrations, if the app has one of some files.
type nodeMigrator struct{ name, files, command string }

// frameworkMigrators go before a script of the app, and otherMigrators after it.
var (
	frameworkMigrators = []nodeMigrator{
		{"@nuxthub/core", "server/db/migrations", "nuxt db migrate"},
		{"@adonisjs/lucid", "ace.js", "node build/ace.js migration:run --force"},
		{"@adonisjs/lucid", "package.json", "node build/ace migration:run --force"},
	}
	otherMigrators = []nodeMigrator{
		{"sequelize-cli", "migrations */migrations */*/migrations", "sequelize db:migrate"},
		{"knex", "knexfile.*js knexfile.ts", "knex migrate:latest"},
		{"node-pg-migrate", "migrations", "node-pg-migrate up"},
		{"payload", "src/migrations", "payload migrate"},
	}
)

// migration returns the command that makes the tables of a package, and what tells it.
func (n *node) migration(p packageJSON) (command, from string) {
	switch {
	case p.uses("prisma") && n.within(p, "prisma/migrations */prisma/migrations prisma/*/migrations") != "":
		return "prisma migrate deploy" + n.schemaFlag(p), "the migrations of Prisma"
	case p.uses("prisma") && n.mentions(`datasource`, ".prisma"): // it refuses a change that loses data
		return "prisma db push" + when(older(p.version("prisma"), "7"), " --skip-generate") + n.schemaFlag(p),
			"Prisma without migrations"
	case p.uses("@prisma/client") && !p.uses("prisma") && len(n.parts) == 0 && !n.root.uses("prisma"):
		n.checkNoTables("the client of Prisma is not generated: add the package prisma, and run " +
			"slipway init again")
		return "", ""
	case p.uses("drizzle-kit") && n.within(p, "drizzle.config.*") != "":
		return n.drizzle(p)
	}
	if command, from = n.migrator(p, frameworkMigrators); command != "" {
		return command, from
	}
	if name := n.migrationScript(p); name != "" {
		return n.installer.run(name), "scripts." + name + " in package.json"
	}
	return n.migrator(p, otherMigrators)
}

func (n *node) migrator(p packageJSON, all []nodeMigrator) (command, from string) {
	for _, m := range all {
		if p.uses(m.name) && n.within(p, m.files) != "" {
			return m.command, m.name + " in package.json"
		}
	}
	return "", ""
}

// within returns the first file of a package that matches one of some patterns, or "".
func (n *node) within(p packageJSON, patterns string) string {
	for pattern := range strings.FieldsSeq(patterns) {
		if name := n.which(p.in(pattern)); name != "" {
			return name
		}
	}
	return ""
}

// linkPrisma returns the step that keeps a file of SQLite whose path is in the schema, by a link into a volume.
func (n *node) linkPrisma() string {
	schema, _ := n.prismaSchema()
	file := find(`url *= *"file:([\w.][\w./-]*)`, n.code(schema))
	if file == "" || n.sqliteKept || n.origin != "." {
		return ""
	}
	n.sqliteKept = n.keepSQLite(schema)
	return link(path.Join(path.Dir(schema), file))
}

// prismaSchema returns the schema of Prisma and its kind of database. Of several, that is the one that Prisma takes,
// or else the one that suits a rack best.
func (n *node) prismaSchema() (schema, kind string) {
	settings := n.code(n.glob(n.app.in("prisma.config.*"), n.app.in("package.json"))...)
	taken, best := cmp.Or(find(`schema"?: .*?([\w.-]+\.prisma)`, settings), "schema.prisma"), -2
	for name, text := range n.sources(".prisma") {
		provider := find(`datasource \w+ \{[^}]*provider\s*=\s*"(\w+)"`, text)
		if provider == "" {
			continue
		}
		if path.Base(name) == taken {
			return name, provider
		}
		if rank := slices.Index([]string{"mongodb", "sqlite", "mysql", "postgres"}, family(provider)); rank > best {
			schema, kind, best = name, provider, rank
		}
	}
	return schema, kind
}

// schemaFlag returns the option that names the schema of a package, if Prisma does not find it by itself.
func (n *node) schemaFlag(p packageJSON) string {
	schema, _ := n.prismaSchema()
	if schema == "" || !below(schema, p.dir) || p.peek("prisma", "schema") != "" ||
		n.which(p.in("schema.prisma"), p.in("prisma/schema.prisma"),
			p.in("prisma.config.*"), p.in(".config/prisma.*")) != "" {
		return ""
	}
	beside := n.glob(path.Dir(schema) + "/*.prisma")
	if len(findAll(`(datasource) \w+ \{`, n.code(beside...))) > 1 {
		n.check("Prisma has several schemas, and %s is used: for another one, copy it to %s and run slipway init again",
			schema, p.in("prisma/schema.prisma"))
	} else if len(beside) > 1 { // they are parts of one
		schema = path.Dir(schema)
	}
	return " --schema " + commandLine([]string{strings.TrimPrefix(schema, p.dir+"/")})
}

// migrationScript returns the script of a package that runs its migrations, by its name or else by what it does.
func (n *node) migrationScript(p packageJSON) (found string) {
	const (
		named = `^(?:(?:db|typeorm|knex)[:-])?(?:migrate(?:[:-](?:up|latest|deploy|run|prod|db))?|` +
			`migrations?[:-](?:run|up)|run[:-]migrations?)$`
		other = `^node-pg-migrate$|migrat\w+:(?:generate|make|revert|rollback|undo)|:drop`
		more  = `^(?:pre|post|build)|start|\bdev\b|test|reset|fresh|seed|docker`
	)
	for _, s := range p.all("scripts") {
		switch {
		case matches(other, s.scalar):
		case matches(named, s.key):
			return s.key
		case matches(`migration:run|migrate:latest`, s.scalar):
			found = cmp.Or(found, when(!matches(more, s.key+" "+s.scalar), s.key))
		}
	}
	return found
}
