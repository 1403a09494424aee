package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// migrations finds the command that makes the tables.
func (n *node) migrations(packages []packageJSON) {
	if n.database() == nil && !n.sqlite || !n.hasTools() || matches(`migrat|db[ :]push`, n.server) ||
		n.inSource(`migrationsRun: *true`) != "" { // TypeORM then runs them at each start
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

func (n *node) migration(p packageJSON) (command, from string) {
	has := func(patterns ...string) bool {
		return slices.ContainsFunc(patterns, func(pattern string) bool { return n.which(p.in(pattern)) != "" })
	}
	switch {
	case p.uses("prisma") && has("prisma/migrations", "*/prisma/migrations", "prisma/*/migrations"):
		return "prisma migrate deploy" + n.schemaFlag(p), "the migrations of Prisma"
	case p.uses("prisma") && n.mentions(`datasource`, ".prisma"): // it refuses a change that loses data
		return "prisma db push" + when(older(p.version("prisma"), "7"), " --skip-generate") + n.schemaFlag(p),
			"Prisma without migrations"
	case p.uses("@prisma/client") && !p.uses("prisma") && len(n.parts) == 0 && !n.root.uses("prisma"):
		n.check("the database starts empty, and the client of Prisma is not generated: add the package prisma, and run " +
			"slipway init again")
		return "", ""
	case p.uses("drizzle-kit") && !older(p.version("drizzle-kit"), "0.21") && has("drizzle.config.*"):
		if n.mentions(`"entries"`, ".json") {
			return "drizzle-kit migrate", "the migrations of Drizzle"
		}
		return "drizzle-kit push", "Drizzle without migrations" // it does not lose data unasked
	case p.uses("drizzle-kit") && strings.Contains(p.script("db:push"), "push:") && !n.mentions(`"entries"`, ".json"):
		return n.installer.run("db:push"), "Drizzle without migrations"
	case p.uses("@nuxthub/core") && !older(p.version("@nuxthub/core"), "0.10") && has("server/db/migrations"):
		return "nuxt db migrate", "@nuxthub/core in package.json"
	case p.uses("@adonisjs/lucid"):
		return "node build/ace" + when(!older(p.version("@adonisjs/core"), "6"), ".js") + " migration:run --force",
			"@adonisjs/lucid in package.json"
	}
	if name := n.migrationScript(p); name != "" {
		return n.installer.run(name), "scripts." + name + " in package.json"
	}
	switch {
	case p.uses("sequelize-cli") && has("migrations", "*/migrations", "*/*/migrations"):
		return "sequelize db:migrate", "sequelize-cli in package.json"
	case p.uses("knex") && has("knexfile.*js", "knexfile.ts"):
		return "knex migrate:latest", "the knexfile"
	case p.uses("node-pg-migrate") && has("migrations"):
		return "node-pg-migrate up", "node-pg-migrate in package.json"
	case p.uses("payload") && has("src/migrations"):
		return "payload migrate", "payload in package.json"
	}
	return "", ""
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
		case matches(`migration:run|migrate:latest`, s.scalar) || n.onlyAddsTables(p, s.scalar):
			found = cmp.Or(found, when(!matches(more, s.key+" "+s.scalar), s.key))
		}
	}
	return found
}

// onlyAddsTables reports whether a command runs a script that adds the missing tables, and changes no rows.
func (n *node) onlyAddsTables(p packageJSON, command string) bool {
	file := p.in(find(`^(?:node|tsx|bun|ts-node) (\S+)$`, command))
	file = n.which(file+".[jt]s", file)
	return matches(`(?i)create table if not`, n.code(file)) && n.standsAlone(file) &&
		!matches(`(?i)drop |insert |delete from|truncate|create database|unlink`, n.code(file))
}
