package detect

import (
	"cmp"
	"path"
	"strings"
)

// rails decides what an app with Rails needs.
func (r *ruby) rails() {
	r.decide("Rails", "config/application.rb")
	routes, production := r.code("config/routes.rb"), r.code("config/environments/production.rb")
	if found := find(`["']/?([\w/]+)["']\s*(?:=>|, to:)\s*["']rails/health#show`, routes); found != "" {
		r.healthAt("/"+found, "config/routes.rb")
	}
	r.web.Listens = !matches(`(?m)^  root\b`, routes)
	if matches(`config\.hosts\s*(?:=|<<)\s*\[?\s*["']`, production) {
		r.check("config.hosts in config/environments/production.rb must have the domain of the app")
	}
	const fixed = `(?:(?:action_controller|routes)\.default_url_options(?:\[:host\] *=|[^}]*?\bhost(?::| =>))|` +
		`config\.(?:action_controller\.)?asset_host *=) *["']([\w.:/-]+)["']`
	if host := find(fixed, production); host != "" {
		r.doubt("links or redirects lead to %s: put the domain of the app into config/environments/production.rb", host)
	}
	if r.resource("redis") == nil { // each new app has it in config/cable.yml, and cannot use it without the gem
		delete(r.detector.uses, "REDIS_URL")
	}
	r.railsSecrets(production)
	r.railsMail(production)
	r.railsDatabase()
	r.checkSeeds()
	r.railsStorage(production)
	r.railsWorker(production)
}

// task returns the command for a task. Before version 5, only Rake runs these.
func (r *ruby) task(name string) string {
	return "bundle exec " + cmp.Or(when(older(r.locked("railties"), "5"), "rake"), "rails") + " " + name
}

// railsSecrets asks for the key of the credentials if the app cannot start without it.
func (r *ruby) railsSecrets(production string) {
	encrypted := r.which("config/credentials.yml.enc", "config/credentials/production.yml.enc") != ""
	if encrypted && (matches(`require_master_key = true`, production) || r.has("config/master.key")) {
		r.require("RAILS_MASTER_KEY")
		return
	}
	r.generate("SECRET_KEY_BASE", 64, "Rails")
	switch name, _ := r.search(`application\.credentials[.\[]`, ".rb"); {
	case name != "" && encrypted:
		u := r.about("RAILS_MASTER_KEY", name)
		u.open, u.bare = true, true // so that the build gets it
		r.check("%s reads credentials, which are empty until you run: slipway env set RAILS_MASTER_KEY=...", name)
	case name != "":
		r.check("%s reads credentials, and the source has none: write them with rails credentials:edit, and set "+
			"RAILS_MASTER_KEY", name)
	}
}

// railsMail warns of mail that Rails would hand to a server on localhost.
func (r *ruby) railsMail(production string) {
	settings := production + r.code(r.glob(
		"config/application.rb", "config/environment.rb", "config/initializers/*.rb")...)
	name, _ := r.search(`\.deliver_(?:now|later)\b|\bdevise\b[\s\w:,]*:(?:confirmable|recoverable)`, ".rb")
	if name != "" && !matches(`smtp_settings|delivery_method`, settings) {
		r.check("the app sends mail (%s): set config.action_mailer.smtp_settings in config/environments/production.rb",
			name)
	}
	if host := find(`\bhost(?::| =>?) *["']([\w.-]+)["']`, production); name != "" && host != "" &&
		strings.Contains(production, "default_url_options") {
		r.check("links in mail lead to %s: put the domain of the app into config/environments/production.rb", host)
	}
}

// databaseFile returns config/database.yml, or the sample that each developer makes it from.
func (r *ruby) databaseFile() string {
	return r.which("config/database.yml", "config/database.*[sx]ample*", "config/database.yml.*")
}

// railsDatabase tells Rails where its databases are. Since version 8 it has several: for the cache, the queue and more.
func (r *ruby) railsDatabase() {
	prepare := "bundle exec rails db:prepare"
	// db:prepare would fail on seeds that need gems for developers, or that refuse production.
	samples := matches(`Faker|FactoryBot|(?:raise|abort) .*Rails\.env|Rails\.env.*\n(?:.*\n)?\s*(?:raise|abort)\b`,
		r.code("db/seeds.rb"))
	if (samples || r.seedsAccounts()) && !r.uses("solid_queue") || older(r.locked("railties"), "6") {
		prepare = r.task("db:migrate")
	}
	if r.database() == nil {
		if r.sqlite {
			r.migrate(prepare, "config/database.yml")
		}
		return
	}
	scheme := cmp.Or(when(r.uses("trilogy") && r.databaseIs("mysql"), "trilogy"), when(r.databaseIs("mysql"), "mysql2"),
		"postgres")
	if scheme != "postgres" {
		r.set("DATABASE_URL", databaseURL(scheme), "Gemfile")
	}
	production := find(`(?m)^production:.*\n((?:[ \t].*\n|\n)*)`, r.code(r.databaseFile()))
	for _, name := range findAll(`(?m)^  (\w+):(?: &\w+)? *\n    `, production) {
		switch {
		case name == "primary" || name == "variables":
		case scheme == "postgres":
			r.set(strings.ToUpper(name)+"_DATABASE_URL", databaseURL(scheme)+"_"+name, "config/database.yml")
		default:
			r.require(strings.ToUpper(name) + "_DATABASE_URL")
			r.check("config/database.yml has the database %s, which Rails may not create in MySQL: create it yourself", name)
		}
	}
	r.migrate(prepare, "config/database.yml")
}

// seedsAccounts reports whether the seeds give accounts a fixed password, wherever they run.
func (r *ruby) seedsAccounts() bool {
	seeds := r.code(r.glob("db/seeds.rb", "db/seeds/*.rb")...)
	return matches(`(?i)password["']?(?::| =>?) *["'][^"'#]`, seeds) && !strings.Contains(seeds, "Rails.env")
}

// checkSeeds says what becomes of those accounts. db:prepare gives the seeds to a new database.
func (r *ruby) checkSeeds() {
	if !r.seedsAccounts() {
		return
	}
	commands := r.web.Release + r.ownStart()
	for _, e := range r.platforms {
		commands += e.release + e.command("web")
	}
	if matches(`db:(?:prepare|seed|setup)`, commands) {
		r.expose(Exposure{
			Problem: "db/seeds.rb gives a new database accounts whose password is in the source, so its readers can log in",
			Remedy:  `read it with ENV.fetch("ADMIN_PASSWORD"), or create them only if Rails.env.development?`,
		})
	} else {
		r.check("db/seeds.rb has accounts whose password is in the source, and is not run; if the app needs its rows, "+
			"change that and run once: slipway run web %s", r.task("db:seed"))
	}
}

// railsStorage keeps the data of SQLite and uploads.
func (r *ruby) railsStorage(production string) {
	dir := "/app/storage"
	if r.own != nil {
		dir = path.Join(r.own.workdir, "storage")
	}
	if !path.IsAbs(dir) && r.own.source != "" && r.own.runsAsRoot() {
		dir = path.Join(r.own.source, "storage")
	}
	sqlite := r.sqlite && r.database() == nil
	uploads := matches(`active_storage\.service = .*\blocal\b`, production) &&
		r.mentions(`has_(?:one|many)_attached|has_rich_text`, ".rb")
	if uploads && !path.IsAbs(dir) {
		r.check("uploads end with the process: add the directory storage of the image under volumes in slipway.yml")
	}
	if path.IsAbs(dir) && (uploads || sqlite && len(r.web.Volumes) == 0) {
		r.keep("storage", dir, "SQLite and uploads", "config/database.yml and config/environments/production.rb")
	}
	r.sqliteKept = r.keeps(dir)
	database := find(`(?m)^production:.*\n((?:[ \t].*\n|\n)*)`, r.code(r.databaseFile()))
	if sqlite && !strings.Contains(database, "storage/") && r.keeps(dir) {
		r.set("DATABASE_URL", "sqlite3:"+dir+"/production.sqlite3", "config/database.yml has it outside of storage")
	}
}

// railsWorker adds the service that does what the app puts off. With SQLite, Puma does it if it can.
func (r *ruby) railsWorker(production string) {
	switch {
	case r.uses("sidekiq"):
		r.work("worker", "bundle exec sidekiq", "sidekiq in Gemfile")
	case r.uses("good_job"):
		r.work("worker", "bundle exec good_job start", "good_job in Gemfile")
	case r.uses("delayed_job_active_record"):
		r.work("worker", r.task("jobs:work"), "delayed_job in Gemfile")
	case !r.uses("solid_queue") || !r.has("bin/jobs") && !strings.Contains(production, "solid_queue"):
	case r.database() == nil && strings.Contains(r.code("config/puma.rb"), "SOLID_QUEUE_IN_PUMA"):
		r.set("SOLID_QUEUE_IN_PUMA", "true", "solid_queue with SQLite")
		r.web.Memory = 1024
	default:
		r.work("worker", "bundle exec rails solid_queue:start", "solid_queue in Gemfile")
	}
}

// railsBuild returns the steps that prepare the app for production.
func (r *ruby) railsBuild() string {
	build := "ENV RAILS_ENV=production BUNDLE_WITHOUT=development:test RAILS_LOG_TO_STDOUT=1 RAILS_SERVE_STATIC_FILES=1\n"
	if file := r.databaseFile(); file != "config/database.yml" && file != "" {
		r.decide("config/database.yml in the image", file)
		build += "RUN cp " + commandLine([]string{file}) + " config/database.yml\n"
	}
	plain := matches(`(?m)^# *require .sprockets/railtie`, r.read("config/application.rb")) && !r.uses("propshaft")
	if r.has("app/assets") && !plain && !matches(`api_only = true`, r.code("config/application.rb")) ||
		r.uses("webpacker", "vite_rails") {
		r.about("SECRET_KEY_BASE", "Rails").read = true
		r.about("RAILS_MASTER_KEY", "Rails").read = true
		build += r.buildStep(when(!r.env["SECRET_KEY_BASE"].generated, "SECRET_KEY_BASE=unused ") +
			r.task("assets:precompile"))
	}
	return build + "RUN mkdir -p db log storage tmp/pids && chown -R 1000 db log storage tmp Gemfile*\n"
}
