package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

const rubyPort = 3000

// ruby is an app in Ruby.
type ruby struct {
	*detector

	gems    []string // for production
	isRails bool
}

func openRuby(l *detector) (stack, error) {
	r := &ruby{detector: l, isRails: l.has("config/application.rb") &&
		(!l.has("config.ru") || matches(`(?i)rails|railties`, l.code("Gemfile", "config/application.rb")))}
	skip := false
	for line := range strings.Lines(l.code("Gemfile")) {
		only := matches(`\bgroups?\b.*:(?:development|test)`, line) && !strings.Contains(line, "production")
		if name := find(`^\s*gem\s+["']([\w-]+)["']`, line); name != "" && !skip && !only {
			r.gems = append(r.gems, name)
		} else if name == "" {
			skip = only || skip && !strings.HasPrefix(line, "end")
		}
	}
	if from, line := l.first(".ruby-version"); l.own == nil && matches(`^(?:jruby|truffleruby)`, line) {
		return nil, l.notKnown("%s asks for %s, and slipway init knows only the standard Ruby", from, line)
	}
	if command, _ := l.webCommand(); !r.isRails && !l.has("config.ru") && command == "" && r.classic() == "" {
		return nil, l.notKnown("this source in Ruby has neither Rails nor a config.ru")
	}
	return r, nil
}

func (r *ruby) uses(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(r.gems, name) })
}

// classic returns the file of an app of Sinatra that starts its own server, or "".
func (r *ruby) classic() string {
	name, _ := r.search(`(?m)^require ["']sinatra["']`, ".rb")
	return name
}

// locked returns the version of a gem in Gemfile.lock, or "".
func (l *detector) locked(gem string) string {
	return find(`(?m)^    `+gem+` \(([\d.]+)`, l.read("Gemfile.lock"))
}

const rubyDrivers = "postgres pg sequel_pg\nmysql mysql2 trilogy\nsqlite sqlite3\n" +
	"mongodb mongoid mongo\nredis redis sidekiq resque"

func (r *ruby) needs() {
	r.readSettings(".rb", ".ru", ".yml")
	r.packageVariables("Gemfile", func(name string) bool { return r.uses(name) })
	r.databases(drivers(rubyDrivers, "Gemfile", func(name string) bool { return r.uses(name) }))
	if r.isRails {
		r.rails()
		return
	}
	r.answers(".rb", ".ru")
	r.migrations()
}

// migrations runs those of an app without Rails.
func (r *ruby) migrations() {
	sequel, _ := r.search(`Sequel\.migration`, ".rb")
	command := ""
	switch {
	case r.database() == nil && !r.sqlite:
	case r.uses("sinatra-activerecord") && r.has("db/migrate"):
		command = "rake db:migrate"
	case r.uses("hanami-db"):
		command = "hanami db migrate --no-dump"
	case sequel != "" && r.databaseIs("postgres"):
		r.migrate("bundle exec sequel -m "+commandLine([]string{path.Dir(sequel)})+` "$DATABASE_URL"`, sequel)
	}
	if command == "" {
		return
	}
	if r.database() == nil && r.inSource(`set :database\b|establish_connection`) == "" && r.keepSQLite("Gemfile") {
		r.sqliteKept = true
		r.set("DATABASE_URL", cmp.Or(when(r.uses("hanami-db"), "sqlite://"), "sqlite3:")+dataDir+"/app.db", "Gemfile")
	}
	r.migrate("bundle exec "+command, "Gemfile")
}

// rubyLimits are gems whose versions before some release do not install or run on a later Ruby.
var rubyLimits = []struct{ gem, before, ruby string }{
	{"nokogiri", "1.18", "3.3"}, {"nokogiri", "1.16", "3.2"}, {"nokogiri", "1.14", "3.1"}, {"liquid", "4.0.4", "3.1"},
	{"jekyll", "4.4", "3.3"},
}

// rubyVersion returns the tag of the image. Bundler insists on the very version that a Gemfile names.
func (l *detector) rubyVersion(usual string) string {
	from, line := l.pinnedVersion("ruby", ".ruby-version")
	gemfile := l.code("Gemfile")
	version := find(`(\d+\.\d+)`, line)
	switch exact := find(`(?m)^\s*ruby[ (]+["'](\d+\.\d+\.\d+)["']`, gemfile); {
	case exact != "":
		version, from = exact, "Gemfile"
	case version != "" && matches(`(?m)^\s*ruby[ (].*(?:ruby-version|tool-versions)`, gemfile):
		version = find(`(\d+\.\d+(?:\.\d+)?)`, line)
	case version == "":
		version, from = find(`(?m)^\s*ruby[ (]+["']~>\s*(\d+\.\d+)|^\s*ruby (\d+\.\d+)`, gemfile+l.read("Gemfile.lock")),
			"Gemfile"
	}
	if version == "" {
		version, from = l.likelyRuby(usual)
		if allowed := rubyRangeOf(gemfile); allowed != nil {
			if tag := allowed.nearest(version); tag != "" && (tag != version || version == usual) {
				version, from = tag, "the range in Gemfile"
			}
		}
	}
	l.decide("Ruby "+version, from)
	return version
}

// likelyRuby returns the series for an app that names none: the newest that its gems run on.
func (l *detector) likelyRuby(usual string) (version, from string) {
	version, from = usual, "no .ruby-version, and no version in Gemfile"
	const beforeBundler4 = "3.4"
	if bundler := find(`BUNDLED WITH\s+(\S+)`, l.read("Gemfile.lock")); older(bundler, "4") &&
		older(beforeBundler4, version) {
		version, from = beforeBundler4, "Bundler "+bundler+" in Gemfile.lock"
	}
	if rails := find(`gem ["']rails["'], *["'][~>= ]*(\d[\d.]*)`, l.code("Gemfile")); older(rails, "8.1") &&
		!l.has("Gemfile.lock") && older(beforeBundler4, version) {
		version, from = beforeBundler4, "Rails "+rails+" in Gemfile"
	}
	if tried, by := l.tried("ruby"); strings.Contains(tried, ".") {
		version, from = tried, by
	}
	for _, c := range [][2]string{{"7.1", "3.2"}, {"6.1", "2.7"}, {"5", "2.3"}} {
		if older(l.locked("railties"), c[0]) {
			version, from = c[1], "Rails "+l.locked("railties")+" in Gemfile.lock"
		}
	}
	for _, c := range rubyLimits {
		if has := l.locked(c.gem); older(has, c.before) && older(c.ruby, version) {
			version, from = c.ruby, c.gem+" "+has+" in Gemfile.lock"
		}
	}
	return version, from
}

// bundle returns the steps that install the gems and copy the source. Gems in directories of the app need that first.
// Bundler may have added this platform to the lock file, which the source must not undo.
func (l *detector) bundle() string {
	lock := l.read("Gemfile.lock")
	fits := matches(`(?m)^  (?:ruby|x86_64-linux\S*)$`, lock)
	if matches(`(?m)^\s*gemspec\b|\bpath:|:path\s*=>|eval_gemfile|require_relative`, l.code("Gemfile")) ||
		lock != "" && !fits {
		return "COPY . .\nRUN bundle install\n"
	}
	names := l.glob("Gemfile", "Gemfile.lock", ".ruby-version", ".tool-versions") // a Gemfile can read the latter
	return "COPY " + strings.Join(names, " ") + " ./\nRUN bundle install\nCOPY . .\n"
}

func (r *ruby) image() error {
	version := r.rubyVersion(r.usual.Ruby)
	r.ignore = append(r.ignore, "log/*", "tmp/*", "storage/*", "node_modules", "public/assets", "config/*.key",
		"config/credentials/*.key")
	tools := apt("build-essential git libyaml-dev pkg-config", when(r.uses("pg", "sequel_pg"), "libpq-dev"),
		when(r.uses("mysql2"), "default-libmysqlclient-dev"), when(r.uses("trilogy"), "libssl-dev"),
		when(older(r.locked("sqlite3"), "1.5"), "libsqlite3-dev"), when(r.uses("image_processing", "ruby-vips"), "libvips"),
		when(r.uses("mini_magick", "paperclip"), "imagemagick"))
	image := "ruby:" + version + "-slim"
	if older(version, "3.1") || matches(`^3\.(?:1\.[0-3]|2\.[01])$`, version) && !strings.Contains(tools, "vips") {
		// Debian no longer has packages for it, but the full image has the tools
		image, tools = "ruby:"+version, ""
	}
	if older(version, "2.5") {
		r.check("the image of Ruby %s is too old for the registries and databases of today: move the app to Ruby 2.7 or "+
			"later", version)
	}
	var server []string
	build := "ENV RACK_ENV=production\n" // otherwise Sinatra refuses requests for unknown hosts
	if r.isRails {
		server, build = strings.Fields(fmt.Sprint("bundle exec rails server --binding 0.0.0.0 --port ", rubyPort)),
			r.railsBuild()
	} else {
		server, r.web.Restart = r.rack(), true
		if r.uses("hanami") {
			build += "ENV HANAMI_ENV=production\n" +
				when(r.uses("hanami-assets"), r.buildStep("bundle exec hanami assets compile"))
		}
		build += writable
	}
	node, packages := r.nodeBeside(r.locked("execjs") != "" && r.locked("mini_racer") == "")
	if r.lacksServer() {
		r.decide("puma in the image", "Gemfile has no web server")
		packages += "RUN bundle add puma" + when(!r.uses("rackup") && !older(r.locked("rack"), "3"), " rackup") + "\n"
	}
	r.Dockerfile = fmt.Sprintf("FROM %s AS base\nWORKDIR /app\nENV HOME=/tmp\n%s%s%s%s%s\nFROM base AS development\nCMD %s\n\n"+
		"FROM base\n%sUSER 1000\nCMD %[7]s\n", image, tools, node, r.bundle(), packages, r.ownVolumes("1000"), list(server),
		build)
	r.listen(rubyPort, "the server that the Dockerfile starts")
	return nil
}

// lacksServer reports whether the app counts on the web server that Ruby had before version 3.
func (r *ruby) lacksServer() bool {
	return !r.isRails && !matches(`puma|thin|webrick|falcon|unicorn|passenger|iodine|pitchfork`, r.code("Gemfile"))
}

// rack returns the command that serves an app without Rails.
func (r *ruby) rack() []string {
	port := fmt.Sprint(rubyPort)
	switch {
	case !r.has("config.ru") && r.classic() != "":
		r.decide("ruby "+r.classic(), "sinatra in it")
		return []string{"bundle", "exec", "ruby", r.classic(), "-o", "0.0.0.0", "-p", port}
	case r.uses("puma") || r.lacksServer():
		r.decide("puma", "Gemfile")
		return []string{"bundle", "exec", "puma", "--bind", "tcp://0.0.0.0:" + port}
	}
	r.decide("rackup", "config.ru")
	return []string{"bundle", "exec", "rackup", "--host", "0.0.0.0", "--port", port}
}

func (r *ruby) port() (int, string) {
	return cmp.Or(commandPort(r.own.start), rubyPort), "the usual one"
}
