package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// nodeDrivers are the packages for each kind of database. The package mysql cannot log in to MySQL 8.
const nodeDrivers = `postgres pg postgres pg-promise @prisma/adapter-pg slonik @mikro-orm/postgresql @payloadcms/db-postgres
mysql mysql2 @mikro-orm/mysql
mariadb mariadb mysql
sqlite better-sqlite3 sqlite3 @libsql/client
sqlserver mssql tedious
mongodb mongoose mongodb @payloadcms/db-mongodb
redis redis ioredis bull bullmq connect-redis`

func (n *node) needs() {
	n.workdir, n.origin = path.Join("/app", n.app.dir), n.app.dir
	n.readSettings(scriptEndings...)
	if n.pages {
		n.checkPages()
		n.checkRoutes()
		return
	}
	packages := append([]packageJSON{n.app}, n.parts...)
	uses := func(name string) bool {
		return slices.ContainsFunc(packages, func(p packageJSON) bool {
			return p.peek("dependencies", name) != "" || n.framework != nil && p.uses(name)
		})
	}
	found := drivers(nodeDrivers, "package.json", uses)
	if schema, kind := n.prismaSchema(); schema != "" {
		found = slices.DeleteFunc(found, func(d driver) bool { return isSQL(d.kind) })
		found = append(found, driver{family(kind), schema})
	}
	if at := slices.IndexFunc(hostedDrivers, uses); at >= 0 &&
		!slices.ContainsFunc(found, func(d driver) bool { return isSQL(d.kind) }) {
		n.check("%s reaches only the databases of its maker: set the address of one, or use another driver",
			hostedDrivers[at])
		n.compose.resources, n.outside = nil, true
	}
	n.outside = n.outside || uses("@supabase/supabase-js") || uses("@supabase/ssr")
	n.databases(found)
	n.variables()
	n.volumes()
	n.packageVariables("package.json", func(name string) bool { return n.app.uses(name) })
	n.checkBaked()
	n.migrations(packages)
	if n.framework == nil {
		n.answers(scriptEndings...)
		if strings.Contains(n.server+n.ownStart(), "fastify start") {
			n.set("FASTIFY_ADDRESS", "0.0.0.0", "fastify start listens on localhost")
		}
	} else {
		n.web.Listens = !n.framework.hasStart(n)
	}
}

// hostedDrivers speak HTTP to a company's databases.
var hostedDrivers = []string{"@neondatabase/serverless", "@vercel/postgres", "@planetscale/database"}

// variables adds those that packages read.
func (n *node) variables() {
	const from = "package.json"
	if name := "DATABASE_URL"; n.sqlite && n.database() == nil && n.reads(name) && n.uses[name].example == "" {
		n.uses[name].example = when(n.app.uses("prisma", "@prisma/client", "@libsql/client"), "file:") + "app.db"
	}
	switch auth := n.app.version("next-auth"); {
	case older(auth, "5"):
		n.generate("NEXTAUTH_SECRET", 64, "next-auth in "+from)
		n.set("NEXTAUTH_URL", ownURL, "next-auth in "+from)
	case auth != "" || n.app.uses("@auth/sveltekit", "@auth/express"):
		n.generate("AUTH_SECRET", 64, "Auth.js in "+from)
		n.set("AUTH_TRUST_HOST", "true", "Auth.js in "+from)
		n.set("AUTH_URL", ownURL, "Auth.js in "+from)
	}
	if n.app.uses("better-auth") {
		n.generate("BETTER_AUTH_SECRET", 64, "better-auth in "+from)
		n.set("BETTER_AUTH_URL", ownURL, "better-auth in "+from)
	}
	if n.app.uses("nuxt-auth-utils") {
		n.generate("NUXT_SESSION_PASSWORD", 64, "nuxt-auth-utils in "+from)
	}
	if n.app.uses("@adonisjs/core", "@strapi/strapi") {
		n.generate(cmp.Or(when(n.reads("APP_KEYS"), "APP_KEYS"), "APP_KEY"), 0, from)
	}
}

// volumes keeps what packages write by themselves.
func (n *node) volumes() {
	const from = "package.json"
	if n.app.uses("@nuxthub/core") && n.own == nil {
		n.sqliteKept = true
		n.keep("data", path.Join(n.workdir, ".data"), "SQLite and uploads", "@nuxthub/core in "+from)
	}
	if n.app.uses("@nuxt/content") && !n.app.uses("drizzle-orm", "@prisma/client") { // it has only pages there
		n.sqliteKept = true
	}
	if n.app.uses("payload") && n.own == nil && n.inSource(`\bupload: *true`) != "" {
		n.keep("uploads", path.Join(n.workdir, "media"), "uploads", "payload in "+from)
	}
	if n.app.uses("@adonisjs/lucid") && n.sqlite && n.own == nil && n.mentions(`tmpPath\(`, ".ts") {
		n.sqliteKept = true
		n.keep("data", path.Join(n.workdir, "build/tmp"), "SQLite", "@adonisjs/lucid in "+from)
	}
	if n.app.uses("@strapi/strapi") && n.own == nil {
		n.keep("uploads", path.Join(n.workdir, "public/uploads"), "uploads", "@strapi/strapi in "+from)
	}
	if n.app.uses("@strapi/strapi", "payload") && n.own != nil && len(n.web.Volumes)+len(n.own.volumes) == 0 {
		n.lacks = "a volume for uploads"
		dir := inside(n.runDir(), n.uploadsDir())
		n.own.required = when(n.app.uses("@strapi/strapi"), dir)
		if !n.keepInPlace(dir, "uploads", from) {
			n.check("uploads end with the process: add their directory under volumes in slipway.yml")
		}
	}
}

// uploadsDir returns where Strapi or Payload saves uploads, relative to the app; "" if that is unknown.
func (n *node) uploadsDir() string {
	if matches(`provider-upload-|@payloadcms/(?:storage-|plugin-cloud|payload-cloud)`, n.read("package.json")) {
		return "" // they may go to a bucket, and a needless volume would limit the app to one copy
	}
	if n.app.uses("@strapi/strapi") {
		return "public/uploads"
	}
	return when(n.inSource(`\bupload: *true`) != "", "media")
}
