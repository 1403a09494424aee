package detect

import (
	"cmp"
	"slices"
	"strings"
)

// laravel decides what an app with Laravel needs. Its settings read a hundred variables, each with a default.
func (p *php) laravel(found []driver) {
	p.decide("Laravel", "artisan")
	example := assignments(p.read(".env.example"))
	if found == nil {
		kind := find(`env\('DB_CONNECTION',\s*'(\w+)'`, p.read("config/database.php"))
		found = []driver{{family(cmp.Or(kind, "sqlite")), "config/database.php"}}
	}
	if slices.Contains([]string{example["QUEUE_CONNECTION"], example["CACHE_STORE"], example["CACHE_DRIVER"],
		example["SESSION_DRIVER"]}, "redis") {
		found = append(found, driver{"redis", ".env.example"})
	}
	p.compose.resources = slices.DeleteFunc(p.compose.resources, func(r Resource) bool { return !isSQL(r.Type) })
	p.databases(found)
	p.laravelVariables(example)
	if path := find(`health: '(/[\w/]+)'`, p.code("bootstrap/app.php")); path != "" &&
		!matches(`(?s)withRouting\(.*\busing:`, p.code("bootstrap/app.php")) { // with that, Laravel adds no routes
		p.healthAt(path, "bootstrap/app.php")
	}
	p.web.Listens = !matches(`Route::(?:get|view|inertia)\(\s*["']/["']`, p.code("routes/web.php"))
	if p.own == nil {
		p.keep("storage", "/var/www/html/storage/app", "SQLite and uploads", "Laravel")
	}
	if p.has("database/migrations") && (p.database() != nil || p.own == nil) {
		p.migrate("php artisan migrate --force", "database/migrations")
	}
	if p.requires("laravel/horizon") {
		p.work("worker", "php artisan horizon", "laravel/horizon in composer.json")
	} else if name, _ := p.search(`implements [\w, ]*ShouldQueue`, ".php"); name != "" &&
		p.env["QUEUE_CONNECTION"].value != "sync" {
		p.work("worker", "php artisan queue:work", name)
	}
	if name, _ := p.search(`Schedule::|\$schedule->`, ".php"); matches(`migrate:(?:fresh|refresh|reset)|db:wipe`,
		p.code(name)) {
		p.check("the schedule in %s empties the database, so no timer runs it", name)
	} else if name != "" {
		p.Timers = append(p.Timers, Timer{Name: "schedule", Schedule: "* * * * *", Command: "php artisan schedule:run"})
		p.decide("timer schedule", name)
	}
}

func (p *php) laravelVariables(example map[string]string) {
	const from = "Laravel"
	for name := range p.uses { // the examples of every new app
		if matches(`^(?:APP|LOG|DB|BCRYPT|SESSION|BROADCAST|FILESYSTEM|QUEUE|CACHE|MEMCACHED|REDIS|MAIL|AWS|PUSHER|MIX|VITE_APP|VITE_PUSHER|`+
			`PHP_|SAIL|WWW|LARAVEL|XDEBUG|IGNITION)`, name) {
			delete(p.uses, name)
		}
	}
	p.laravelReads()
	p.generate("APP_KEY", 0, from)
	if p.requires("tymon/jwt-auth") || p.requires("php-open-source-saver/jwt-auth") {
		p.generate("JWT_SECRET", 64, "jwt-auth in composer.json")
	}
	if p.requires("laravel/passport") {
		p.check("Passport needs keys: make them with php artisan passport:keys, and set PASSPORT_PRIVATE_KEY and " +
			"PASSPORT_PUBLIC_KEY with slipway env set")
	}
	if len(p.dotenv) > 0 { // it is that of a developer, whose pages of errors show secrets
		p.set("APP_ENV", "production", from)
		p.set("APP_DEBUG", "false", from)
	}
	p.set("APP_URL", ownURL, from)
	p.set("LOG_CHANNEL", "stderr", from)
	for _, name := range []string{"APP_NAME", "APP_LOCALE", "SESSION_DRIVER", "CACHE_STORE", "CACHE_DRIVER",
		"QUEUE_CONNECTION"} {
		if matches(`^[\w -]+$`, example[name]) {
			p.set(name, example[name], ".env.example")
		}
	}
	if r := p.database(); r != nil {
		p.set("DB_CONNECTION", cmp.Or(when(p.databaseIs("postgres"), "pgsql"), "mysql"), from)
		for _, part := range strings.Fields("HOST PORT DATABASE USERNAME PASSWORD") {
			p.declare("DB_"+part, variable{value: resourcePart("DATABASE", part)})
		}
	} else if p.own == nil {
		p.sqliteKept = true
		p.set("DB_CONNECTION", "sqlite", from)
		p.set("DB_DATABASE", "/var/www/html/storage/app/database.sqlite", from)
	}
}

// laravelReads notes the variables that the authors have added to those of a new app.
func (p *php) laravelReads() {
	for name, text := range p.sources(".php") {
		for line := range strings.Lines(when(matches(`^config/(?:services|database)\.php`, name), text)) {
			const usual = `^(?:APP|DB|DATABASE|MYSQL_ATTR|REDIS|MAIL\w*|POSTMARK|RESEND|AWS|SES|SLACK|SPARKPOST)_`
			if variable := find(`\benv\(["'](\w+)`, line); variable != "" && !matches(usual, variable) &&
				(!strings.HasPrefix(variable, "STRIPE") || matches(`stripe|cashier`, p.read("composer.json"))) {
				p.readLine(name, line, false)
			}
		}
	}
}
