package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// The checks in this file hold for every language and every image. They look for what lets an app pass its health
// checks and still fail its users.

// doubt adds a check about the source itself, which also holds if a Compose file runs it.
func (l *detector) doubt(format string, args ...any) {
	l.check(format, args...)
	l.doubts = append(l.doubts, fmt.Sprintf(format, args...))
}

func (l *detector) checkSource() {
	l.checkLocalhost()
	l.checkOldHome()
	l.checkSiteAddress()
	l.checkSamples()
	l.checkRegistries()
	if l.pages {
		return
	}
	l.checkWritten()
	l.checkMemory()
	l.checkReset()
	l.checkPlaceholders()
	l.checkMail()
	l.checkSessions()
	l.checkSecrets()
	l.checkOrigins()
	l.checkSubdomains()
	l.checkCookieDomain()
	if name := l.inSource(`AddRedirectToWww|(?m)^PREPEND_WWW = True`); name != "" {
		l.doubt("%s can send visitors to www. before the host: turn that off, or give the app such a domain", name)
	}
	l.checkNeighbours()
	l.checkPrograms()
	l.checkNetlify()
	l.checkMigrationStep()
	l.checkSetup()
}

// inProduction reports whether a source seems to be part of the app as it runs, and not of its tools.
func inProduction(name string) bool {
	if at := compiled(`src/main/(?:java|kotlin)/`).FindStringIndex(name); at != nil { // any package is, even com.example
		name = name[:at[0]] + path.Base(name)
	}
	return !matches(aside+`|(?:^|/)(?:bin|seed\w*|migrations?|fixtures|mocks?|stories|locales?|lang|libs?/vendor)/|`+
		`/env/development/|^lib/mix/|`+
		`(?:^|(?:public|static|assets|wwwroot|js|admin)/(?:.*/)?)plugins/|`+
		`(?:^|[/._-])(?:dev|development|local|test|testing|ci|seed\w*|stories|example|sample)[._-]|swagger|openapi|`+
		`\.config\.\w+$|(?:^|/)(?:gulpfile|gruntfile|setup|fabfile|launchsettings|setupproxy|healthcheck)\.|\.\w*tests?/|compose|^[^/]*\.ya?ml$`, name)
}

// withoutDevelopment returns a source without the blocks that only developers reach.
func withoutDevelopment(text string) string {
	const (
		condition = `if *\([\w.]*(?:\.IsDevelopment\(\)|(?i:env) *(?:===? *["']dev\w*|!==? *["']prod\w*)["'])\)\s*`
		block     = `\{(?:[^{}]|\{(?:[^{}]|\{[^{}]*\})*\})*\}`
		python    = `\nif (?i:not (?:is_)?prod(?:uction)?):.*(?:\n+[ \t].*)*`
	)
	text = compiled(python).ReplaceAllString(text, "")
	return compiled(condition+block).ReplaceAllString(text, "")
}

// settingsFiles returns the files with settings that are not code.
func (l *detector) settingsFiles() (names []string) {
	for name := range l.sources(".json", ".toml", ".yaml", ".yml", ".properties", ".ini") {
		if matches(`(?i)(?:^|/)(?:appsettings|application|config|settings|default)(?:[.-]prod\w*)?\.\w+$|`+
			`^conf\w*/(?:prod\w*|base|app)\.\w+$`, name) && !matches(aside+`|^supabase/`, name) {
			names = append(names, name)
		}
	}
	return names
}

// checkLocalhost names sources that expect a server on the machine of their author, whatever the variables say.
func (l *detector) checkLocalhost() {
	const (
		address = "((?:https?|wss?|amqp|nats|mongodb|postgres\\w*|mysql|redis)://(?:[^\\s\"'@/]*@)?(?:" + local + ")(?::\\d+)?)"
		// harmless matches a line that only has a default, prints the address, or lets it in.
		harmless = `(?i)env|\|\||\?\?|\s\?\s|^\s*[?:]|\bor\b|\$\{\w+:|default[^s]|fallback|\bdev(?:\b|elop|_)|` +
			`isDev|log(?:ger|ging|f)?\b|` +
			`print|\bputs\b|\binfof?!?\(|Information|debug|cors|` +
			`origin|allow|swagger|example|placeholder|listen|running|@Value|new URL\(|includes|startsWith|==|` +
			`^\s*["'][^"']*["'],?\s*$|"urls?":|UseUrls|\.Run\(|\burl: *["']{2}|'url' =>|help|usage|description`
	)
	var found []string
	look := func(name, text string) {
		for line := range strings.Lines(text) {
			if !strings.Contains(line, "://") ||
				slices.Contains(pageEndings, path.Ext(name)) && !matches("[\"'`]\\w+://", line) { // it is prose
				continue
			}
			line = compiled(`\s(?://|#) .*`).ReplaceAllString(line, "")
			at := find(address, line)
			kind := family(find(`^(\w+)`, at))
			connected := l.resource(kind) != nil || isSQL(kind) && (l.database() != nil || l.sqlite)
			if at != "" && !connected && !matches(harmless, strings.Replace(line, at, "", 1)) {
				found = append(found, name+" has "+compiled(`//.*@`).ReplaceAllString(at, "//"))
				return
			}
		}
	}
	for _, name := range l.settingsFiles() {
		look(name, when(!l.pages, l.code(name)))
	}
	for name, text := range l.sources(slices.Concat(programEndings, pageEndings)...) {
		replaced := strings.HasSuffix(name, "environments/environment.ts") && l.which(path.Dir(name)+"/*prod*") != ""
		if inProduction(name) && !replaced && !slices.Contains(l.relinked, name) {
			look(name, text)
		}
		if at := browserHost(name, text); at != "" {
			found = append(found, name+" has "+at)
		}
	}
	if len(found) > 0 {
		l.doubt("%s: neither visitors nor the app reach a server there, so change the address if it is used",
			some(found))
	}
}

// browserHost returns an address on localhost that a source gives to browsers without a scheme, or as the only server
// in the description of its API; "" if it has none.
func browserHost(name, text string) string {
	const (
		at      = `((?:` + local + `):\d+)`
		called  = "(?:\\bio(?:\\.connect)?\\(\\s*[\"'`]|(?:fetch\\(|src=|action=|(?i:url)\\W{1,3})[\"'`]//)" + at
		swagger = `\b[hH]ost["']?\s*[:=]\s*["']` + at + "|servers:\\s*\\[\\s*\\{\\s*url: *[\"'`](http://(?:" + local +
			`)(?::\d+)?)(?:\$\{[^{}]*\}|[^{}])*\},?\s*\]`
	)
	if !strings.Contains(text, "localhost") && !strings.Contains(text, "127.0.0.1") {
		return ""
	}
	return cmp.Or(when(inProduction(name), find(called, text)),
		when(matches(`(?i)swagger|openapi`, name+text), find(swagger, withoutDevelopment(text))))
}

// checkOrigins names a source that lets only pages on localhost call the app. Pages that it serves itself need no CORS.
func (l *detector) checkOrigins() {
	const (
		one  = `["']https?://(?:` + local + `)[:\d]*/?["']`
		many = `\s*(?:` + one + `,?\s*)+`
		only = `(?i:origins?(?:_whitelist)?)["']?(?:\(` + many + `[).]|(?: *(?:=>|[:=,(]))? *(?:` + one +
			`(?:,?\s*[;)}]|,?\n|, *\w+ *[:=])|(?:\[\]string\{|List\.of\(|Arrays\.asList\(|[\[({])` + many + `[\])}]))`
		// more matches a source that adds other origins, or serves the pages.
		more = `(?i)origins?(?:\.(?:push|append|extend)\(| \+=)|allowed_origin\((?:[&\w]|"https)|MapFallbackTo`
	)
	for name, text := range l.sources(programEndings...) {
		if len(l.built) == 0 && (strings.Contains(text, "//localhost") || strings.Contains(text, "//127.")) &&
			inProduction(name) && matches(`(?i)cors|CrossOrigin|Allow-Origin`, text) && !matches(more, text) &&
			matches(only, strings.ReplaceAll(withoutDevelopment(text), "TRUSTED_ORIGINS", "")) {
			l.doubt("%s allows only localhost for CORS: if pages at another address call the app, add that address", name)
			return
		}
	}
}

// checkCookieDomain names a source that gives its cookies to localhost. Browsers refuse them from any other host.
func (l *detector) checkCookieDomain() {
	const domain = `(?m)(?i:(?:\b|cookie_?)domain)["'\]]* *(?:=>|[:=(]) *["']\.?(?:` + local + `)["'] *(?:[,;)}#/]|$)|` +
		`\.SetCookie\(.*, "(?:` + local + `)", \w+, \w+\)`
	var found []string
	for name, text := range l.sources(programEndings...) {
		if inProduction(name) && matches(domain, text) && hasWord(text, "cookie", "session") &&
			matches(domain, withoutDevelopment(text)) {
			found = append(found, name)
		}
	}
	if len(found) > 0 {
		l.doubt("cookies have the domain localhost (%s), so browsers refuse them and nobody stays logged in: remove "+
			"that domain", some(found))
	}
}

// placeholder matches a value that stands for one which the reader has to fill in.
const placeholder = `(?i)your|example|change|replace|placeholder|todo|fill|insert|\benter\b|[_ -]here\b|xxx|\*\*\*|\.\.\.|` +
	`path/to|^my[-_]|//my[-_]|^<.*>$`

// checkPlaceholders names credentials in files with settings that nobody has filled in.
func (l *detector) checkPlaceholders() {
	const line = `(?m)^\s*"?([\w.-]*(?i:secret|key|token|password|client-?_?id|smtp\w+))"?\s*[:=] *"?([^"\n]*)`
	const inCode = `["'<](?i:your[_ -][\w -]*(?:api[_ -]?key|client[_ -]?id|access[_ -]?token|project[_ -]?id))`
	for name, text := range l.sources(programEndings...) {
		if line := find(`(?m)^(.*[=:(] *["']?`+inCode+`[\w>-]*["'].*)`, text); line != "" && inProduction(name) &&
			!matches(`(?i)env|placeholder|==|label`, line) {
			l.doubt("%s has a placeholder for a key: give it a real value before you deploy", name)
		}
	}
	for _, name := range l.settingsFiles() {
		var keys []string
		for _, found := range compiled(line).FindAllStringSubmatch(l.code(name), -1) {
			empty := found[2] == "" && strings.HasSuffix(found[0], `"`) && matches(`(?i)secret|api.?key`, found[1])
			if (empty || matches(placeholder, found[2])) && !strings.HasPrefix(found[2], "${") &&
				!matches(`datasource|^password$`, found[1]) &&
				(!l.overrides(found[1]) || strings.Count(l.code(name), found[1]) > 1) {
				keys = append(keys, found[1])
			}
		}
		if len(keys) > 0 {
			l.doubt("%s has placeholders for %s: give them real values before you deploy", name,
				strings.Join(slices.Compact(keys), ", "))
		}
	}
}

// checkMail warns of an app that sends mail, unless another check or the manifest has its settings.
func (l *detector) checkMail() {
	const sends = `createTransport\(|JavaMailSender|new SmtpClient|smtplib\.SMTP|flask_mail|\bsend_mail\(|EmailMessage\(|` +
		`PasswordResetView|allauth\.urls|smtp\.SendMail\(|gomail\.|new PHPMailer|MailerInterface|lettre::|Mailer\.deliver\(`
	if matches(`(?i)mail|smtp`, strings.Join(l.Checks, "\n")) || slices.ContainsFunc(sorted(l.env),
		func(name string) bool { return l.env[name].required && matches(`MAIL|SMTP`, name) }) {
		return
	}
	for name, text := range l.sources(programEndings...) {
		if inProduction(name) && matches(sends, text) {
			l.doubt("the app sends mail (%s), and the rack has no server for that: put one of yours into its settings", name)
			return
		}
	}
}

// checkSessions warns of settings with which nobody stays logged in.
func (l *detector) checkSessions() {
	name := l.distrustsRouters()
	if name != "" && !matches(`trust proxy|trustProxy`, l.patch) {
		l.doubt(`%s sends its cookie only over HTTPS, which ends at the routers: add app.set("trust proxy", 1), or `+
			"trustProxy for Fastify", name)
	}
	const late = `(?m)^if __name__ ==.*\n(?:[ \t].*\n|\n)*?[ \t]+app\.(?:secret_key|config\[.SECRET_KEY)`
	if name = l.inSource(late); name != "" && l.own == nil {
		l.check("%s sets its secret key only as a script, and not in a server: move that line out of the block "+
			"__main__", name)
	}
}

// checkRegistries names the lists of packages with a source that wants a login, which the build does not have.
func (l *detector) checkRegistries() {
	const private = `(?i)_?authToken\W+\$\{|nova\.laravel|composer\.fluxui|spark\.laravel|contribsys`
	for _, name := range l.glob(".npmrc", ".yarnrc.yml", "composer.json", "Gemfile") {
		if l.own == nil && matches(private, l.code(name)) {
			l.check("%s has a registry that wants a login: if the build needs it, set it with slipway env set, and give "+
				"it to the step that installs, with --mount=type=secret", name)
		}
	}
}

// neighbours are servers and programs that slipway init does not add, by the packages that need them.
var neighbours = [][2]string{
	{"Elasticsearch", `elasticsearch|opensearch|searchkick|chewy`}, {"Meilisearch", `meilisearch`},
	{"Solr", `sunspot|pysolr`},
	{"RabbitMQ", `amqplib|amqp091|streadway/amqp|starter-amqp|\bpika\b|\bbunny\b|RabbitMQ|\blapin\b`},
	{"Kafka", `kafka|sarama`}, {"Cassandra", `cassandra|gocql`}, {"Neo4j", `neo4j`}, {"ClickHouse", `clickhouse`},
	{"a server of Spring Cloud", `eureka-client|cloud-starter-config`}, {"Keycloak", `keycloak`}, {"Ollama", `ollama`},
	{"a browser", `"puppeteer"|pyppeteer|chromedp|browsershot`}, {"ffmpeg", `fluent-ffmpeg|php-ffmpeg|streamio`},
	{"the storage of Netlify", `@netlify/(?:blobs|neon)`},
	{"wkhtmltopdf", `pdfkit[=>]|wicked_pdf|laravel-snappy`},
}

// checkNetlify names what works only there.
func (l *detector) checkNetlify() {
	name, _ := l.search(`/\.netlify/(?:images|identity|functions)`, scriptEndings...)
	if name = cmp.Or(l.which("netlify/edge-functions"), name); name != "" {
		l.check("%s needs Netlify: the rack runs none of its functions, and serves nothing below /.netlify/", name)
	}
}

// checkNeighbours names the servers and programs that the app's packages need, and that it does not get.
func (l *detector) checkNeighbours() {
	var lists strings.Builder
	for _, name := range l.glob("package.json", "composer.json") {
		for _, s := range append(l.loosely(name).all("dependencies"), l.loosely(name).all("require")...) {
			fmt.Fprintf(&lists, "%q\n", s.key)
		}
	}
	others := l.glob("requirements.txt", "requirements/base.txt", "pyproject.toml", "Pipfile", "Gemfile", "go.mod",
		"Cargo.toml", "pom.xml", "build.gradle*", "*.csproj", "*/*.csproj", "src/*/*.csproj")
	lists.WriteString(compiled(`(?m)^.*// indirect$`).ReplaceAllString(l.code(others...), ""))
	var needed []string
	for _, n := range neighbours {
		if matches(n[1], lists.String()) && (l.own == nil || !matches(`^a browser|^[a-z]+$`, n[0])) {
			needed = append(needed, n[0])
		}
	}
	if len(needed) > 0 {
		l.check("the app has packages for %s, which it does not get: if it needs that, add it to slipway.yml or the "+
			"Dockerfile", strings.Join(needed, ", "))
	}
}

// checkPrograms names a program that the app starts, and that our image does not have.
func (l *detector) checkPrograms() {
	const starts = `(?:subprocess\.\w+|\bsystem|\bspawn\w*|(?:\b|_)exec(?:File)?(?:Sync)?|exec\.Command|Command::new|` +
		`ProcessBuilder|System\.cmd)\([\s\[]*f?["'\x60](ffmpeg|ffprobe|convert|magick|pandoc|libreoffice|soffice|` +
		`pdf\w+|wkhtmltopdf|tesseract|yt-dlp|docker|pg_dump|mysqldump)\b|\bpy(tesseract)\.|` +
		`\bfilters=\(?["'](scss|sass|less|coffeescript|uglifyjs)\b`
	name := l.inSource(starts)
	if program := find(starts, l.code(name)); l.own == nil && !strings.Contains(l.Dockerfile, program) {
		l.check("%s needs a program for %s, which the image does not have: install it in the Dockerfile", name, program)
	}
}
