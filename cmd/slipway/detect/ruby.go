package detect

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

const rubyPort = 3000

// rubyDefault is the version for an app that asks for none.
const rubyDefault = "3.4"

var (
	gem      = regexp.MustCompile(`(?m)^\s*gem\s+["']([\w-]+)["']`)
	askedFor = regexp.MustCompile(`(?m)^\s*ruby\s+["']\D*(\d+\.\d+)`)
	minor    = regexp.MustCompile(`\d+\.\d+`)
	workdir  = regexp.MustCompile(`(?mi)^\s*WORKDIR\s+"?(/[^\s"]*)`)
	// railsStart matches a route for the start page.
	railsStart = regexp.MustCompile(`(?m)^\s*root\b`)
)

// ruby proposes the image of an app in Ruby, and returns its port.
func (l *detector) ruby() (port int, err error) {
	gemfile := l.read("Gemfile")
	gems, packages := l.gems(gemfile)
	version := l.rubyVersion(gemfile)
	tools := "build-essential git libyaml-dev pkg-config" + packages
	l.ignore = append(l.ignore, "log/*", "tmp/*", "storage/*", "node_modules", "public/assets", "config/*.key")
	pages := ""
	if l.has("package.json") {
		l.decide("nodejs and npm, to build pages", "package.json")
		tools += " nodejs npm"
		if l.has("yarn.lock") {
			pages = "RUN npm install -g yarn\n"
		}
	}
	base := fmt.Sprintf(`FROM ruby:%s-slim AS base
WORKDIR /app
RUN apt-get update && apt-get install --no-install-recommends -y %s && rm -rf /var/lib/apt/lists/*
%s%s`, version, tools, pages, l.bundle(gemfile))
	serve := l.rack
	if l.has("config/application.rb") {
		serve = l.rails
	}
	server, build := serve(gems)
	l.Dockerfile = fmt.Sprintf(`%s
FROM base AS development
CMD %s

FROM base
%sUSER 1000
CMD %s
`, base, list(server), build, list(server))
	l.decide(fmt.Sprintf("port %d", rubyPort), "the server that the Dockerfile starts")
	return rubyPort, nil
}

// gems returns the gems that an app names, and the packages of Debian that they need.
func (l *detector) gems(gemfile string) (gems map[string]bool, packages string) {
	gems = map[string]bool{}
	for _, found := range gem.FindAllStringSubmatch(gemfile, -1) {
		gems[found[1]] = true
	}
	for _, c := range []struct{ gem, kind, packages string }{
		{"pg", "postgres", " libpq-dev"}, {"mysql2", "mysql", " default-libmysqlclient-dev"}, {"trilogy", "mysql", ""},
		{"redis", "redis", ""}, {"sidekiq", "redis", ""}, {"image_processing", "", " libvips"}, {"ruby-vips", "", " libvips"},
	} {
		if gems[c.gem] && !strings.HasSuffix(packages, c.packages) {
			packages += c.packages
		}
		if gems[c.gem] && c.kind != "" {
			l.need(c.kind, "gem "+c.gem+" in Gemfile")
		}
	}
	return gems, packages
}

func (l *detector) rubyVersion(gemfile string) string {
	if name, line := l.first(".ruby-version"); minor.MatchString(line) {
		l.decide("Ruby "+minor.FindString(line), name)
		return minor.FindString(line)
	}
	if found := askedFor.FindStringSubmatch(gemfile); found != nil {
		l.decide("Ruby "+found[1], "Gemfile")
		return found[1]
	}
	l.decide("Ruby "+rubyDefault, "no .ruby-version, and no version in Gemfile")
	return rubyDefault
}

// bundle returns the steps that install the gems. Those in directories of the app need the whole source.
func (l *detector) bundle(gemfile string) string {
	if regexp.MustCompile(`(?m)^\s*gemspec\b|\bpath:|:path\s*=>`).MatchString(gemfile) {
		return "COPY . .\nRUN bundle install\n"
	}
	names := "Gemfile"
	for _, name := range []string{"Gemfile.lock", ".ruby-version"} { // a Gemfile can read the latter
		if l.has(name) {
			names += " " + name
		}
	}
	return "COPY " + names + " ./\nRUN bundle install\nCOPY . .\n"
}

// rack returns the command that serves an app without Rails.
func (l *detector) rack(gems map[string]bool) (server []string, build string) {
	l.answers(".rb", ".ru")
	build = "ENV RACK_ENV=production\n" // otherwise Sinatra refuses requests for unknown hosts
	if gems["puma"] {
		l.decide("puma", "gem puma in Gemfile")
		return []string{"bundle", "exec", "puma", "--bind", fmt.Sprintf("tcp://0.0.0.0:%d", rubyPort)}, build
	}
	l.decide("rackup", "the usual one")
	if !l.has("config.ru") {
		l.check("there is no config.ru: replace the command in the Dockerfile by what starts the app")
	}
	return []string{"bundle", "exec", "rackup", "--host", "0.0.0.0", "--port", fmt.Sprint(rubyPort)}, build
}

// rails returns the command that serves an app with Rails, and the steps that prepare it for production.
func (l *detector) rails(gems map[string]bool) (server []string, build string) {
	l.decide("Rails", "config/application.rb")
	build = "ENV RAILS_ENV=production BUNDLE_WITHOUT=development:test RAILS_LOG_TO_STDOUT=1 RAILS_SERVE_STATIC_FILES=1\n"
	if l.has("app/assets") {
		build += "RUN SECRET_KEY_BASE=unused bundle exec rails assets:precompile\n"
	}
	build += "RUN mkdir -p db log storage tmp && chown -R 1000 db log storage tmp\n"
	l.railsHealth()
	if l.hasDatabase() && l.has("db/migrate") {
		l.release = "bundle exec rails db:prepare"
		l.decide(l.release+" before each deployment", "db/migrate")
	}
	l.railsWorker(gems)
	l.railsSecret()
	server = []string{"bundle", "exec", "rails", "server", "--binding", "0.0.0.0", "--port", fmt.Sprint(rubyPort)}
	if gems["sqlite3"] && !l.hasDatabase() {
		l.sqlite("/app")
		return []string{"sh", "-c", "bundle exec rails db:prepare && exec " + strings.Join(server, " ")}, build
	}
	return server, build
}

// sqlite keeps the data of SQLite, if they are in the directory that newer versions of Rails have for them. dir is
// where the image has the app.
func (l *detector) sqlite(dir string) {
	if strings.Contains(l.read("config/database.yml"), "storage/") {
		l.volumes = []string{"storage:" + path.Join(dir, "storage")}
		l.decide("volume storage, for SQLite and uploads", "config/database.yml")
		return
	}
	l.check("the data of SQLite end with the process; in config/database.yml, move them from db to storage, and add the "+
		"volume storage:%s to web", path.Join(dir, "storage"))
}

// railsWorker adds the service that does what the app puts off.
func (l *detector) railsWorker(gems map[string]bool) {
	switch {
	case gems["sidekiq"]:
		l.work("bundle exec sidekiq", "gem sidekiq in Gemfile")
	case gems["good_job"]:
		l.work("bundle exec good_job start", "gem good_job in Gemfile")
	case gems["solid_queue"] && l.has("bin/jobs"):
		l.work("bundle exec ruby bin/jobs", "gem solid_queue in Gemfile")
	}
}

// railsImage proposes the rest for an app with Rails that has a Dockerfile, as newer versions write it. Its image
// prepares the database by itself.
func (l *detector) railsImage(dockerfile string) {
	l.decide("Rails", "config/application.rb")
	gems, _ := l.gems(l.read("Gemfile"))
	l.railsHealth()
	l.railsWorker(gems)
	l.railsSecret()
	if dir := workdir.FindStringSubmatch(dockerfile); gems["sqlite3"] && !l.hasDatabase() && dir != nil {
		l.sqlite(dir[1])
	}
}

// railsHealth chooses the health check: the page that newer versions have for it, or the start page.
func (l *detector) railsHealth() {
	routes := l.read("config/routes.rb")
	if strings.Contains(routes, "rails/health#show") {
		l.health = "/up"
		l.decide("health check /up", "config/routes.rb")
	} else {
		l.listens = !railsStart.MatchString(routes)
	}
}

// railsSecret declares the secret that Rails needs in production.
func (l *detector) railsSecret() {
	if l.has("config/credentials.yml.enc") {
		l.secret("RAILS_MASTER_KEY")
		return
	}
	l.secret("SECRET_KEY_BASE")
}

// work adds a service that works in the background.
func (l *detector) work(command, from string) {
	l.workers = append(l.workers, Service{Name: "worker", Command: command})
	l.decide("worker: "+command, from)
}
