package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

const (
	phpPort = 80
	phpRoot = "/var/www/html"
)

// php is an app in PHP.
type php struct {
	*detector

	composer, lock *setting
	public         string // the directory that Apache serves
}

func openPHP(l *detector) (stack, error) {
	composer, err := l.parse("composer.json")
	if err != nil {
		return nil, err
	}
	p := &php{detector: l, composer: composer, lock: l.loosely("composer.lock")}
	command, _ := l.webCommand()
	p.public = path.Clean(find(`heroku-php-\w+(?: -\w \S+)* ([\w/.-]+)$`, command))
	if p.public == "." {
		index := l.which("public/index.php", "web/index.php", "webroot/index.php", "public_html/index.php", "www/index.php",
			"htdocs/index.php", "index.php")
		if index == "" {
			return nil, l.notKnown("this source in PHP has no index.php, neither in its root nor in public or web")
		}
		p.public = path.Dir(index)
	}
	return p, nil
}

func (p *php) requires(name string) bool { return p.composer.at("require", name) != nil }

// wanted returns the versions of something that the app and the packages in its lock file ask for.
func (p *php) wanted(name string) (all []string) {
	for _, s := range slices.Concat([]*setting{p.composer}, p.lock.all("packages"), p.lock.all("packages-dev")) {
		if s.at("require", name) != nil {
			all = append(all, s.peek("require", name))
		}
	}
	return all
}

func (p *php) needs() {
	p.workdir = phpRoot
	found := drivers("postgres ext-pdo_pgsql ext-pgsql\nmysql ext-pdo_mysql ext-mysqli\nredis laravel/horizon",
		"composer.json", p.requires)
	if kind := p.exampleDatabase(); kind != "" {
		found = append(found, driver{kind, "the example of its variables"})
	}
	if name, dirs := p.editedDirs(); name != "" && p.own == nil {
		p.check("%s keeps what editors change in %s, and those files end with the process: to keep them, add these "+
			"directories under volumes in slipway.yml", name, strings.Join(dirs, ", "))
	}
	switch {
	case p.has("artisan"):
		p.laravel(found)
	case p.has("symfony.lock") || p.requires("symfony/framework-bundle"):
		p.symfony(found)
	case p.requires("cakephp/cakephp"):
		p.cake()
	default:
		p.readSettings(".php")
		p.databases(append(found, p.connects()...))
		p.web.Listens = p.composer != nil
		if file := p.which("phinx.php"); file != "" && p.requires("robmorgan/phinx") && p.database() != nil {
			p.migrate("php vendor/bin/phinx migrate", file)
		}
		if p.has("spark") {
			p.codeIgniter()
		}
		if p.has("yii") {
			p.yii()
		}
	}
}

// editedDirs returns a package that keeps pages and accounts in files, and their directories. They get no volume
// unasked, as it would hide later changes in the source.
func (p *php) editedDirs() (name string, dirs []string) {
	for _, c := range [][2]string{
		{"statamic/cms", "content users public/assets"}, {"getkirby/cms", "content site/accounts"},
	} {
		if p.requires(c[0]) {
			return c[0], strings.Fields(c[1])
		}
	}
	return "", nil
}

// bundled returns the directories of the source that have a package which the app requires, such as its framework.
func (p *php) bundled() (dirs []string) {
	for _, name := range p.glob("*/composer.json") {
		if p.requires(p.loosely(name).peek("name")) {
			dirs = append(dirs, path.Dir(name))
		}
	}
	return dirs
}

// bundleWants reports whether a bundled package, or one in its lock file, asks for something.
func (p *php) bundleWants(name string) bool {
	return slices.ContainsFunc(p.bundled(), func(dir string) bool {
		packages := append(p.loosely(dir+"/composer.lock").all("packages"), p.loosely(dir+"/composer.json"))
		return slices.ContainsFunc(packages, func(s *setting) bool { return s.at("require", name) != nil })
	})
}

// connects returns the database that the app's own code opens, if any. A framework has code for all of them.
func (p *php) connects() []driver {
	bundled := p.bundled()
	for name, text := range p.sources(".php") {
		kind := find(`(mysql)i_connect\(|new (mysql)i\(|new (SQLite3)\(|\b(pg)_connect\(|["'](mysql|pgsql|sqlite):|`+
			`(?i:(?:db_?type|driver)["'\]]* *(?:=>|=|,) *(?:["'](?:pdo_)?(mysql|pgsql)i?["']|`+
			`[\w\\]*\b(mysql|postgres)::class))`, text)
		if kind != "" && !slices.ContainsFunc(bundled, func(dir string) bool { return below(name, dir) }) {
			return []driver{{family(kind), name}}
		}
	}
	return nil
}

// phpExtensions are those that the image lacks, with the packages of Debian that they need.
var phpExtensions = map[string]string{
	"bcmath": "", "calendar": "", "exif": "", "gettext": "", "mysqli": "", "pcntl": "", "pdo_mysql": "", "sockets": "",
	"gd": "libfreetype-dev libjpeg-dev libpng-dev libwebp-dev", "gmp": "libgmp-dev", "intl": "libicu-dev",
	"ldap":      "libldap-dev",
	"pdo_pgsql": "libpq-dev", "pgsql": "libpq-dev", "soap": "libxml2-dev", "xsl": "libxslt1-dev", "zip": "libzip-dev",
}

// piePackages are the extensions that do not come with PHP, and their names for PIE.
var piePackages = map[string]string{
	"apcu": "apcu/apcu", "imagick": "imagick/imagick", "mongodb": "mongodb/mongodb-extension",
	"redis": "phpredis/phpredis",
}

// extensions returns the steps that add extensions to a version of PHP.
func (p *php) extensions(version string) string {
	var names, packages, others []string
	hasPECL := older(version, upstream.PHPWithoutPECL)
	if !hasPECL { // earlier images have it, so apps use it without saying so
		names, packages = []string{"mbstring"}, []string{"libonig-dev"}
	}
	zips := p.composer != nil || p.inSource(`ZipArchive`) != ""
	pictures := matches(`"(?:intervention/image|dompdf/dompdf|spatie/image|statamic/cms)"`,
		p.read("composer.lock")+p.read("composer.json")) ||
		p.inSource(`\bimagecreate\w*\(`) != "" // these only suggest GD
	for _, name := range sorted(phpExtensions) {
		if p.wanted("ext-"+name) != nil || p.bundleWants("ext-"+name) || name == "zip" && zips ||
			(name == "gd" || name == "exif") && pictures ||
			name == "pdo_pgsql" && p.databaseIs("postgres") || name == "pgsql" && p.inSource(`\bpg_connect\(`) != "" ||
			strings.Contains(name, "mysql") && p.databaseIs("mysql") || name == "intl" && p.has("symfony.lock") ||
			name == "pcntl" && p.requires("laravel/horizon") ||
			p.lock == nil && name == "intl" && p.composer.at("require") != nil {
			names, packages = append(names, name), append(packages, phpExtensions[name])
		}
	}
	for _, name := range sorted(piePackages) {
		if p.wanted("ext-"+name) != nil || p.bundleWants("ext-"+name) || name == "redis" && p.resource("redis") != nil {
			others = append(others, name)
			packages = append(packages, when(name == "imagick", "libmagickwand-dev"), when(!hasPECL, "libtool unzip"))
		}
	}
	configure := when(slices.Contains(names, "gd"), "docker-php-ext-configure gd --with-freetype --with-jpeg --with-webp && ")
	return apt(append(packages, when(p.composer != nil, "git unzip"))...) +
		when(len(names) > 0, "RUN "+configure+"docker-php-ext-install "+strings.Join(names, " ")+"\n") +
		when(len(others) > 0, installExtensions(others, hasPECL))
}

// installExtensions returns the steps that build and enable extensions that do not come with PHP.
func installExtensions(names []string, hasPECL bool) string {
	if hasPECL {
		return "RUN pecl install " + strings.Join(names, " ") + " && docker-php-ext-enable " + strings.Join(names, " ") + "\n"
	}
	steps := "COPY --from=" + upstream.PIE + " /pie /usr/local/bin/pie\n"
	for _, name := range names {
		steps += "RUN pie install --no-cache " + piePackages[name] + "\n"
	}
	return steps
}

// version returns the version of PHP that a file names, or else the likely one, as far as composer.json allows it.
func (p *php) version() string {
	from, version := p.managedVersion("php", ".php-version")
	if platform := find(`^(\d\.\d+)`, p.composer.peek("config", "platform", "php")); version == "" && platform != "" &&
		!older(platform, "7.4") && p.heeds("php", platform, "composer.json") {
		version, from = platform, "config.platform.php in composer.json"
	}
	if version = find(`^(\d\.\d+)`, version); version == "" {
		version, from = p.likelyVersion()
		version = belowBound(version, p.composer.peek("require", "php"))
	}
	p.decide("PHP "+version, from)
	return version
}

// belowBound returns a version, or the last one that a range such as ">=8.1 <8.4" allows.
func belowBound(version, allowed string) string {
	found := compiled(`<(=?) *(\d)\.(\d+)(\.\d*[1-9])?[^|]*$`).FindStringSubmatch(allowed)
	if found == nil {
		return version
	}
	minor := number(found[3])
	if found[4] == "" && minor > 0 { // even <=8.3 ends at 8.3.0
		minor--
	} else if found[4] == "" {
		return version
	}
	last := fmt.Sprint(found[2], ".", minor)
	if older(last, find(`>=? *(\d\.\d+)[^|]*$`, allowed)) {
		return version
	}
	return earlier(version, last)
}

// likelyVersion returns the oldest version that the app and all its packages run on, which they were tested with.
// Without a lock file, Composer takes the newest packages, and those want a recent one.
func (p *php) likelyVersion() (version, from string) {
	from, usual := "composer.json", p.usual.PHP
	if older(p.composer.peek("require", "laravel/framework"), "13") { // their settings use what later versions deprecate
		usual = earlier(usual, "8.4")
	}
	for _, allowed := range p.wanted("php") {
		low := ""
		for choice := range strings.SplitSeq(allowed, "|") {
			if least := find(`(\d\.\d+)`, strings.TrimSpace(choice)+".0"); low == "" || older(least, low) {
				low = least
			}
		}
		if !strings.HasPrefix(allowed, "<") && (version == "" || older(version, low)) {
			version = low
		}
	}
	allowed := p.composer.peek("require", "php")
	switch tried, by := p.tried("php"); {
	case version == "" && p.composer == nil && strings.Contains(tried, ".") && !older(tried, "7.4"):
		version, from = tried, by
	case p.lock == nil && strings.Contains(allowed, "^8") && !older(tried, "8.1") && !older(tried, version) &&
		strings.Contains(tried, "."): // a newer one deprecates what its packages do, and some apps take that for an error
		version, from = tried, by
	case p.lock == nil && !p.Left.IsZero() && older(version, "8") && strings.Contains(tried, ".") &&
		strings.HasPrefix(allowed, ">"): // its packages may not allow what it does
		version, from = max(tried, "7.4"), by
	case version == "" && p.composer == nil:
		version, from = usual, "no composer.json"
	case version == "", p.lock == nil && matches(`(?:\^|>=) ?8|>= ?7`, allowed) && older(version, usual) &&
		!older(p.composer.peek("require", "laravel/framework"), "11"):
		version = usual
	case older(version, "7.4"):
		version = "7.4"
	case p.lock == nil && strings.Contains(allowed, "^8") && older(version, "8.2"):
		version = "8.2"
	}
	return version, from
}

func (p *php) image() error {
	p.ignore = append(p.ignore, "node_modules")
	root, fallback := path.Join(phpRoot, p.public), ""
	if p.public == "." {
		p.ignore, p.dotenv = append(p.ignore, private...),
			slices.DeleteFunc(p.dotenv, func(string) bool { return p.composer == nil })
	} else {
		p.decide("pages from "+p.public, p.public+"/index.php")
		fallback = when(!p.has(p.public+"/.htaccess"), "FallbackResource /index.php\n")
	}
	version := p.version()
	p.Dockerfile = fmt.Sprintf(`FROM php:%s-apache
%sCOPY <<"EOF" /etc/apache2/sites-available/000-default.conf
DocumentRoot %s
%sSetEnvIf X-Forwarded-Proto https HTTPS=on
php_flag display_errors off
php_flag log_errors on
php_value output_buffering 4096
<FilesMatch "^\.env">
  Require all denied
</FilesMatch>
EOF
RUN a2enmod rewrite headers
%s`, version, p.extensions(version), root, fallback, p.withoutYiiDebug()+p.build())
	p.listen(phpPort, "Apache in the image")
	return nil
}

// build returns the steps that install the packages and build the pages. Tools for these call PHP, so Node runs here.
func (p *php) build() string {
	if p.composer == nil {
		return "COPY . .\n" + p.writableDirs()
	}
	p.ignore = append(p.ignore, "vendor")
	symfony := p.has("symfony.lock") || p.requires("symfony/framework-bundle")
	root := packageJSON{p.loosely("package.json"), "."}
	script := cmp.Or(when(root.script("build") != "", "build"), when(root.script("production") != "", "production"))
	node, pages := "", ""
	if script != "" && !p.hasAssets(root) {
		p.decide(p.scriptRunner(script), "scripts."+script+" in package.json")
		node, pages = p.nodeBeside(true)
		pages += "RUN " + p.scriptRunner(script) + " && rm -rf node_modules\n"
	}
	steps := "COPY --from=" + p.composerImage() + " /usr/bin/composer /usr/local/bin/composer\n" + node +
		when(symfony, "ENV APP_ENV=prod\n") +
		"COPY . .\n" + when(p.has("artisan"),
		"RUN mkdir -p bootstrap/cache storage/app/public storage/logs storage/framework/cache "+
			"storage/framework/sessions storage/framework/views\n") +
		"RUN COMPOSER_ALLOW_SUPERUSER=1 composer install --no-interaction --optimize-autoloader" +
		when(symfony, " --no-dev") + "\n" + p.afterInstall() + pages
	_, edited := p.editedDirs()
	steps += giveTo("www-data", edited)
	switch {
	case p.has("artisan"):
		p.ignore = append(p.ignore, "bootstrap/cache/*.php", "storage/logs/*", "database/*.sqlite", "public/hot",
			"public/storage")
		return steps + "RUN ln -sfn ../storage/app/public public/storage && " +
			when(p.database() == nil, "touch storage/app/database.sqlite && ") +
			"chown -R www-data storage bootstrap/cache\n" + when(len(p.web.Volumes) > 1, p.ownVolumes("www-data"))
	case symfony:
		p.ignore = append(p.ignore, "var/cache", "var/log")
		return steps + when(p.requires("symfonycasts/sass-bundle"), "RUN php bin/console sass:build\n") +
			when(p.requires("symfonycasts/tailwind-bundle"), "RUN php bin/console tailwind:build --minify\n") +
			when(p.requires("symfony/asset-mapper"), "RUN php bin/console asset-map:compile\n") +
			"RUN mkdir -p var && chown -R www-data var\n" + when(p.sqliteKept, "RUN mkdir -p "+dataDir+" && "+
			cmp.Or(when(p.has(p.symfonySQLite()), "cp "+p.symfonySQLite()), "touch")+" "+dataDir+"/app.db\n") +
			p.ownVolumes("www-data")
	}
	return steps + when(p.requires("vlucas/phpdotenv"), "RUN touch .env\n") + // it insists on one
		p.writableDirs()
}

// writableDirs returns the steps that let Apache write where an app does: in directories with the usual names, and in
// those whose content git ignores.
func (p *php) writableDirs() string {
	dirs := p.glob("var", "tmp", "temp", "log", "logs", "cache", "data/cache", "storage", "runtime", "writable",
		"web/assets")
	for _, dir := range findAll(`(?m)^/(\w[\w/-]*)/\*$`, p.read(".gitignore")) {
		if p.has(path.Dir(dir)) && !matches(`vendor|node_modules|test|build`, dir) {
			dirs = append(dirs, dir)
		}
	}
	for _, name := range p.glob("*/.gitignore", "*/*/.gitignore") {
		if matches(`(?m)^\*$`, p.read(name)) && !matches(`^\.|vendor|node_modules|test`, name) {
			dirs = append(dirs, path.Dir(name))
		}
	}
	if p.requires("cakephp/cakephp") { // its installer makes it
		dirs = append(dirs, "logs")
	}
	if p.composer == nil && p.sqlite {
		return "RUN chown -R www-data .\n" + p.ownVolumes("www-data")
	}
	slices.Sort(dirs)
	return giveTo("www-data", slices.Compact(dirs)) + p.ownVolumes("www-data")
}

// afterInstall returns the step that runs the app's script for an installation. Without a lock file, Composer runs only
// the one for an update.
func (p *php) afterInstall() string {
	return when(p.lock == nil && p.composer.at("scripts", "post-install-cmd") != nil &&
		p.composer.at("scripts", "post-update-cmd") == nil,
		"RUN COMPOSER_ALLOW_SUPERUSER=1 composer run-script --no-interaction post-install-cmd\n")
}

// hasAssets reports whether an app with Laravel Mix needs no build: the source has its results, or no page loads them.
func (p *php) hasAssets(root packageJSON) bool {
	built := p.has("public/js/app.js") || p.has("public/mix-manifest.json") && p.has("public/js")
	return root.uses("laravel-mix") && (built || !p.mentions(`\bmix\(|(?:js|css)/app\.(?:js|css)`, ".php"))
}

// composerImage returns the image of the Composer that wrote the lock file. Packages of its time read its own files.
func (p *php) composerImage() string {
	if len(p.lock.all("packages")) > 0 && !strings.HasPrefix(p.lock.peek("plugin-api-version"), "2") && !p.Left.IsZero() {
		return upstream.OldComposer
	}
	return upstream.Composer
}

func (p *php) port() (int, string) { return 0, "" }
