package detect

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
)

// variable is a variable of the manifest: one with a default, a generated one, or one that the user has to set.
type variable struct {
	value               string
	generated, required bool
	length              int // of a generated one
}

// The address of web, as the rack fills it in.
const ownURL, ownHost = "${SERVICE_URL_WEB}", "${SERVICE_HOST_WEB}"

// declare adds a variable. The first one of a name stays.
func (l *detector) declare(name string, v variable) (added bool) {
	if _, known := l.env[name]; known {
		return false
	}
	l.env[name] = v
	return true
}

// set gives a variable a default, unless the app's own image has one and ours is no address of the rack.
func (l *detector) set(name, value, from string) {
	if l.own != nil && l.own.env[name] != "" && !strings.Contains(value, "${") {
		return
	}
	if l.declare(name, variable{value: value}) {
		l.decide("variable "+name, from)
	}
}

func (l *detector) generate(name string, length int, from string) {
	if l.declare(name, variable{generated: true, length: length}) {
		l.decide("a random "+name, from)
	}
}

func (l *detector) require(name string) { l.declare(name, variable{required: true}) }

// Names of variables, by what they are for.
const (
	// ambient variables are set by the rack, the image or tools, or say where else the app runs.
	ambient = `^(?:PORT|CI|HOME|PATH|PWD|USER|TZ|LANG|TERM|TMPDIR|DEV|PROD|MODE|SSR|DYNO|PIDFILE|ANALYZE|ENV|ENVIRONMENT|` +
		`DEBUG|DJANGO_SETTINGS_MODULE|WEB_CONCURRENCY|SKIP_\w+|\w*_(?:ENV|DEBUG|ENVIRONMENT)|(?:\w*_)?TEST(?:ING)?(?:_\w*)?|` +
		`DEV_\w+|\w+_DEV|(?:NEXT_PUBLIC_)?VERCEL\w*|(?:NETLIFY|RENDER|RAILWAY|FLY|HEROKU|NODE|NPM|RUST|BUNDLE|RAILS|VITEST|JEST|` +
		`PYTHON|COMPOSE|DOCKER|GITHUB_ACTION|NEXT_RUNTIME|GIN_MODE|CARGO|PGADMIN|FLASK)\w*|` +
		`(?:GITHUB_)?CODESPACE\w+|WEBSITE_HOSTNAME|K_(?:SERVICE|REVISION)|GAE_\w+|` +
		`PRIMARY_REGION|REMIX_DEV_\w+|` +
		`CI_\w+|HOSTNAME|SYSTEMROOT|APPDATA|HTTPS?_PROXY|REQUEST_(?:URI|PATH|METHOD)|REDIRECT_HTTP\w+|` +
		`RELEASE_NAME|SCRIPT_NAME|PATH_INFO|QUERY_STRING|REMOTE_ADDR|HTTPS|HTTP_(?:X_\w+|CF_\w+|USER_AGENT|` +
		`AUTHORIZATION|REFERER|ACCEPT\w*))$`
	// ownSecret is one that nobody but the app has to know.
	ownSecret = `^(?:(?:APP|DJANGO|FLASK|AUTH|NEXTAUTH|BETTER_AUTH|PAYLOAD|HMAC|TOKEN|GUARDIAN|DEVISE|` +
		`TOKEN_SIGNING|ACCESS|REFRESH|` +
		`SECURITY|HONEYPOT|(?:\w+_)?(?:JWT|SESSIONS?|COOKIE|CSRF)(?:_\w+)?|AUTH_(?:REFRESH|FORGOT|CONFIRM)\w*|` +
		`(?:ACCESS|REFRESH|API|TRANSFER|ACTIVATION|RESET)_TOKEN)_(?:SECRET(?:_KEY)?|SALT)|SECRET(?:_KEY(?:_BASE)?|_TOKEN)?|` +
		`(?:JWT|HMAC|SESSION|COOKIE|SIGNING|JWT_(?:SIGNING|ACCESS|REFRESH))_KEY|JWT_?SECRET(?:_(?:ACCESS|REFRESH))?|` +
		`NUXT_SESSION_PASSWORD|(?:\w+_)?REMEMBER_ME_KEY|SECURITY_PASSWORD_SALT)$`
	credential   = `KEY|SECRET|TOKEN$|PASS|_ID$|CLIENT_?ID|DSN|_SID$|USER|MAIL|SMTP|BUCKET|ACCOUNT|WEBHOOK|CREDENTIAL|SERVICE_ROLE`
	databasePart = `^(?:\w+_)??(DB|DATABASE|POSTGRES|POSTGRESQL|PG|MYSQL|MARIADB|SQL|SQLALCHEMY_DATABASE|TYPEORM|REDIS|MONGO|MONGODB)_?` +
		`(?:DB_|SERVICE_)?(HOST|HOSTNAME|SERVER|PORT|USER|USERNAME|PASS|PASSWORD|PWD?|NAME|DATABASE|DB|ADDR|ADDRESS|URL|URI|DSN|SOURCE|` +
		`CONN(?:ECTION)?_?STRING|CONNECTION_UR[LI]|PRIVATE_URL|PRISMA_URL|URL_NON_POOLING|URL_UNPOOLED|SSL_?MODE)$`
	// redisPart is for apps that have an address of Redis for each purpose.
	redisPart = `^REDIS_\w+_(HOST|PORT|PASS|PASSWORD)$`
	// siteAddress tells a generator where its pages will be, which the rack knows only after the build.
	siteAddress = `^(?:(?:SITE|BASE|ROOT|SITE_BASE)_)?URL$`
	local       = `localhost|127\.0\.0\.1`
)

// platformAddresses are the variables in which other platforms tell an app its own address.
var platformAddresses = map[string]string{
	"RENDER_EXTERNAL_HOSTNAME": ownHost, "RENDER_EXTERNAL_URL": ownURL, "RAILWAY_PUBLIC_DOMAIN": ownHost,
	"RAILWAY_STATIC_URL": ownHost, "KOYEB_PUBLIC_DOMAIN": ownHost, "HEROKU_APP_DEFAULT_DOMAIN_NAME": ownHost,
}

// fillVariables gives a value to each variable of the app whose purpose is clear, and names the others.
func (l *detector) fillVariables() {
	var open []string
	for _, name := range sorted(l.uses) {
		u := l.uses[name]
		l.fillStage(name, u)
		l.replaceAdminPassword(name, u)
		if value := platformAddresses[name]; value != "" && !l.pages {
			l.set(name, value, u.from)
		}
		insists := u.strict && matches(`^(?:FLY|HEROKU|RENDER|RAILWAY)_|^PRIMARY_REGION$`, name) // on another platform
		if _, known := l.env[name]; known || matches(ambient, name) && !insists && !matches(ownSecret, name) ||
			name == "HTTP_HOST" && l.has("composer.json") {
			continue
		}
		if l.pages && l.own == nil && u.nearby && matches(siteAddress, name) && (!u.kept || matches(local, u.example)) {
			l.buildWithStandIn(name, u)
			continue
		}
		if l.pages && !l.isPublic(name) && !u.baked { // only the build can need it
			u.open = u.bare && (matches(credential, name) || matches(`API`, name) && matches(local, u.example))
		} else {
			u.open = !l.fill(name, u) && !l.takeExample(name, u)
		}
		u.open = u.open && !slices.Contains(l.Supplied, name)
		if u.open && (!strings.HasSuffix(name, "_FILE") || !l.reads(strings.TrimSuffix(name, "_FILE"))) {
			open = append(open, name)
		}
	}
	if len(l.sampled) > 0 {
		l.check("these values are from an example, and may be meant for tests; change those that are in slipway.yml: %s",
			strings.Join(l.sampled, ", "))
	}
	if len(open) > 0 {
		l.check("the source reads these variables; if the app needs any that are not set, set them with slipway env set: %s",
			strings.Join(open, ", "))
	}
}

// isAdminPassword reports whether a variable is the password of the app's admin, and has a default in the source.
func isAdminPassword(name string, u *use) bool {
	return u.fallback != "" && matches(`(?:ADMIN|SUPERUSER)\w*_PASS(?:WORD)?$`, name)
}

// replaceAdminPassword generates a password in place of a default that everyone who reads the source knows.
func (l *detector) replaceAdminPassword(name string, u *use) {
	const length = 24
	if isAdminPassword(name, u) && !l.pages && !l.isPublic(name) &&
		l.connection(name, u.fallback) == "" && (l.own == nil || l.own.env[name] == "") {
		l.generate(name, length, u.from+" has a default for it; to log in, run: slipway env get "+name)
	}
}

// fillStage sees to a variable such as APP_ENV, which tells an app whether it is in production.
func (l *detector) fillStage(name string, u *use) {
	if l.pages || !matches(`(?:^|_)ENV(?:IRONMENT)?$`, name) || l.isPublic(name) ||
		matches(`^(?:NODE|RAILS|RACK|MIX|ASPNETCORE)_|VERCEL|SENTRY`, name) {
		return
	}
	if value := declaredBy(l.read(l.passed), "").env[name]; matches(`(?i)^prod(?:uction)?$`, value) {
		l.set(name, value, l.passed)
	}
	_, known := l.env[name]
	const forDevelopers = `(?i)^(?:dev|local)`
	if known || !matches(forDevelopers, u.fallback) || l.own != nil && l.own.env[name] != "" ||
		u.kept && u.example != "" && !matches(forDevelopers, u.example) {
		return
	}
	if stage := l.productionStage(u); stage != "" && l.mayAdd(name) {
		l.set(name, stage, u.reader+" takes "+strconv.Quote(u.fallback)+" without it")
		return
	}
	l.check("without %s, %s takes %q, which is for developers: set it with slipway env set", name, u.reader, u.fallback)
}

// productionStage returns the app's word for production; "" if it has a file for each stage, and none for that.
func (l *detector) productionStage(u *use) string {
	fileOf := func(stage string) bool {
		return matches(`^[\w-]+$`, stage) &&
			l.which("*/"+stage+".*", "*/*/"+stage+".*", "*.env."+stage, "*."+stage+".*") != ""
	}
	long := cmp.Or(when(u.fallback == strings.ToUpper(u.fallback), "PRODUCTION"),
		when(u.fallback != strings.ToLower(u.fallback), "Production"), "production")
	for _, stage := range []string{long, long[:len("prod")]} {
		if fileOf(stage) || matches(`["']`+stage+`["']|\b`+stage+` *:`, l.code(u.reader)) {
			return stage
		}
	}
	if fileOf(u.fallback) {
		return ""
	}
	if short := long[:len("prod")]; len(u.fallback) < len("development") &&
		l.mentions(`["']`+short+`["']`, programEndings...) {
		return short
	}
	return long
}

// fill gives a variable what the rack knows: addresses and secrets. It reports whether the variable is such a one.
func (l *detector) fill(name string, u *use) bool {
	example := cmp.Or(u.example, u.fallback)
	if name == "PUBLIC_URL" && l.mentions(`"react-scripts"`, ".json") { // without it, pages link to their own host
		return true
	}
	if l.isPublic(name) && name != "PUBLIC_URL" || u.baked {
		return false
	}
	if value := l.connection(name, example); value != "" {
		if value != "${"+name+"}" {
			l.set(name, value, u.from)
		}
		return true
	}
	switch {
	case matches(`\.(?:pem|key)$`, example) && matches(`JWT`, name):
		if file := path.Clean(find(`^(?:%[\w.]+%/)?(.*)`, example)); !l.has(file) {
			l.doubt("%s names the key %s, which is not in the source: nobody can log in until you give it one", name, file)
		}
	case matches(ownSecret, name):
		length := 64
		if l.which("pom.xml", "build.gradle*") != "" {
			length = signingLength
		}
		l.generate(name, length, u.from)
	case l.own != nil && l.own.env[name] != "":
	case l.ownAddress(name, u) != "":
		l.set(name, l.ownAddress(name, u), u.from)
	case matches(`ALLOWED_HOSTS$`, name): // the routers pass on only requests for the app
		l.set(name, cmp.Or(when(strings.HasPrefix(example, "["), `["*"]`), "*"), u.from)
	case matches(`(?:^|_)(?:DB|DATABASE)_(?:DIALECT|TYPE|DRIVER)$`, name) && l.database() != nil && u.read &&
		(example == "" && u.bare || isSQL(example) && !l.databaseIs(family(example))):
		l.set(name, family(l.database().Type), u.from)
	case matches(`CSRF_TRUSTED_ORIGINS$`, name):
		l.set(name, ownURL, u.from)
	case matches(`^(?:(?:APP|SERVER|HTTP|LISTEN|BIND)_)?HOST$`, name):
		return l.fillHost(name, example, u.from)
	case matches(portVariable, name): // finishVariables knows the port
	default:
		return false
	}
	return true
}

// ownAddress returns the value for a variable that tells the app where its users reach it; "" for any other.
func (l *detector) ownAddress(name string, u *use) string {
	const (
		whole = `^(?:APP|SITE|BASE|PUBLIC|AUTH|NEXTAUTH|BETTER_AUTH|SERVER|ROOT|(?:APP|PUBLIC|SITE|AUTH0)_BASE|WEBSITE|` +
			`DEFAULT|EXTERNAL|WEB|(?:PROD_)?HOST)_UR[LI]$|^(?:ORIGIN|SITE_ROOT)$`
		near = `^https?://(?:` + local + `)[:\d]*`
	)
	switch example := cmp.Or(u.example, u.fallback); {
	case l.pages:
	case matches(whole, name) && example == "" && (u.bare || u.optional || u.nearby),
		matches(whole, name) && matches(`(?i)^https?://(?:www\.)?(?:your|my)[-_]?(?:app|site|domain)[\w.-]*$`, example),
		matches(whole+`|^(?:(?:APP|PUBLIC|SITE)_(?:HOST|DOMAIN|ORIGIN)|DOMAIN(?:_URL)?|HOST_URL|URL)$`, name) &&
			matches(near+`/?$`, example):
		return ownURL + when(strings.HasSuffix(example, "/"), "/")
	case matches(`^(?:(?:APP|SITE|PUBLIC|DEFAULT)_DOMAIN|(?:URL|PUBLIC)_HOST)$`, name) &&
		(u.strict || matches(`^(?:`+local+`)[:\d]*$`, example)) && !matches(`://`, example),
		name == "SERVER_NAME" && u.strict && !l.has("composer.json"):
		return ownHost
	case matches(`(?:CALLBACK|REDIRECT)_UR[LI]$`, name) && matches(near+`/[\w/-]*callback[\w/-]*$`, example):
		return ownURL + find(near+`(.*)`, example)
	}
	return ""
}

// fillHost sets a variable such as APP_HOST. Where the command says what to listen on, it is the public name.
func (l *detector) fillHost(name, example, from string) bool {
	switch {
	case example != "0.0.0.0" && l.which("Gemfile", "composer.json", "manage.py", "mix.exs") != "":
		l.set(name, ownHost, from)
	case matches(`^(?:`+local+`|0\.0\.0\.0)$`, example) || example == "" && (name == "HOST" || l.uses[name].strict):
		l.set(name, "0.0.0.0", from)
	default:
		return false
	}
	return true
}

// portVariable matches other names for PORT.
const portVariable = `^(?:APP|SERVER|HTTP|HTTP_SERVER|API|WEB|LISTEN)_PORT$`

// takeExample gives a variable the value of its example, if that is one for any place. It reports false if the user
// may have to set the variable.
func (l *detector) takeExample(name string, u *use) bool {
	usable := u.example != "" && !matches(`(?:^|_)(?:SSL|TLS)$`, name) &&
		!strings.HasSuffix("_"+name, "_"+strings.ToUpper(u.example)) &&
		(!matches(credential, strings.ToUpper(name)) ||
			matches(`^(?:\d{1,3}[smhd]?|true|false)$`, u.example) && matches(`EXPIR|TTL|LENGTH|ROUNDS|ENABLE`, name)) &&
		!matches(placeholder, u.example) &&
		!matches(`(?i)`+local+`|\b(?:test|dev|development)(?:$|/)|[<{$\[]|^[a-z+]+://[^/.]*(?:\.local)?(?:/|$)|@`, u.example)
	// The default counts unless the app gets the example.
	nearby := matches(local, u.example) ||
		(u.nearby || matches(local, u.fallback)) && (u.example == "" || !u.kept && !usable)
	built := l.isPublic(name) || u.baked
	switch {
	case u.kept && u.example != "" && !nearby, u.preset:
	case u.optional && !nearby && !usable:
		return !matches(credential, name)
	case u.read && !u.bare && !nearby && (!u.listed || !matches(credential, name) || u.fallback != ""):
	case usable && built: // buildStep passes it on
		u.fallback = u.example
	case usable:
		l.set(name, literal(u.example), u.from)
		l.sampled = append(l.sampled, name+"="+u.example)
	case u.strict || built && u.read && (u.bare || nearby) && matches(`(?:URL|URI|API|HOST|ENDPOINT)$`, name):
		l.require(name)
	default:
		return !u.bare && !u.listed && !nearby || u.kept && !u.read
	}
	return true
}

// buildStep returns a RUN for a command that loads the app, and so wants its variables. Addresses and secrets of the
// rack do not exist yet, so it gets stand-ins. What goes into pages is an argument.
func (l *detector) buildStep(command string) string {
	var args, mounts, values []string
	standIns := strings.NewReplacer("${DATABASE_URL}", l.standInURL(), "${REDIS_URL}", "redis://localhost",
		"${MONGODB_URL}", "mongodb://localhost/unused", "${MONGODB_PORT}", "1", "${MEMCACHED_PORT}", "1",
		ownURL, "http://localhost", "${DATABASE_PORT}", "1", "${REDIS_PORT}", "1", "${REDIS_NAME}", "0")
	for _, name := range sorted(l.uses) {
		l.askForAddress(name, l.uses[name])
		u, v := l.uses[name], l.env[name]
		if _, known := l.env[name]; !known && l.isOfLink(name) {
			v.value = "${" + name + "}"
		}
		value := compiled(`\$\{\w+\}`).ReplaceAllString(standIns.Replace(v.value), "unused")
		switch {
		case !u.read && (u.kept || !l.has("package.json")), strings.Contains(value, "\n"):
		case name == "PUBLIC_URL" && !u.baked && !v.required: // the stand-in would end up in pages
		case v.value == ownURL && strings.Contains(l.read("package.json"), `"@strapi/strapi"`): // the same
		case l.isPublic(name) && !matches(ambient, name) || u.baked && !v.required:
			value = cmp.Or(u.standIn, value, when(!u.kept && u.fallback == u.example && !v.required, u.example))
			args = append(args, "ARG "+name+when(value != "", "="+strconv.Quote(value))+"\n")
		case v.generated:
			values = append(values, name+"=unused-while-the-image-is-being-built")
		case v.required || u.open && (u.listed || u.bare):
			mounts = append(mounts, "--mount=type=secret,id="+name+",env="+name)
		case value != "" && name != "HOST":
			values = append(values, name+"="+commandLine([]string{value}))
		}
	}
	if len(values) > 0 && strings.ContainsAny(command, "&|(") { // else only the first program gets them
		values[0] = "export " + values[0]
		values[len(values)-1] += " &&"
	}
	return strings.Join(args, "") + "RUN " + strings.Join(slices.Concat(mounts, values, []string{command}), " \\\n    ") +
		"\n"
}

func (l *detector) standInURL() string {
	if l.databaseIs("mysql") {
		return "mysql://unused@localhost/unused"
	}
	return "postgres://unused@localhost/unused"
}

// finishVariables writes the variables into the proposal.
func (l *detector) finishVariables() {
	for _, name := range sorted(l.uses) {
		if port := l.Services[0].Port; matches(portVariable, name) && port != 0 {
			l.set(name, strconv.Itoa(port), l.uses[name].from)
		}
	}
	l.renameDatabase()
	l.Environment = []string{"*"} // what users set reaches the app
	var required []string
	for _, name := range sorted(l.env) {
		switch v := l.env[name]; {
		case v.generated:
			l.Generate = append(l.Generate, Secret{name, v.length})
		case v.required:
			l.Environment, required = append(l.Environment, name), append(required, name+"=...")
		case v.value != "${"+name+"}":
			l.Environment = append(l.Environment, name+"="+v.value)
		}
	}
	if len(required) > 0 {
		l.check("set a value before you deploy: slipway env set %s", strings.Join(required, " "))
	}
}

// renameDatabase gives the database another name if the app wants a DATABASE_URL of another form than the rack's.
// A live app's database keeps its name, because one with another name would be a second, empty database.
func (l *detector) renameDatabase() {
	r := l.database()
	if r == nil || !strings.Contains(l.env["DATABASE_URL"].value, "${DATABASE_") {
		return
	}
	if l.LiveResources[r.Name] != "" && l.LiveResources["sql"] == "" {
		l.check("DATABASE_URL stays as the rack sets it, so that the app keeps its database; if a library needs the form "+
			"%s, convert the URL in your code", l.env["DATABASE_URL"].value)
		delete(l.env, "DATABASE_URL")
		return
	}
	r.Name = "sql"
	for _, part := range strings.Fields("HOST PORT USER PASS NAME") {
		if name := "DATABASE_" + part; l.reads(name) {
			l.declare(name, variable{value: "${" + name + "}"})
		}
	}
	for name, v := range l.env {
		v.value = strings.ReplaceAll(v.value, "${DATABASE_", "${SQL_")
		l.env[name] = v
	}
}

// placeholder matches a value that stands for one which the reader has to fill in.
const placeholder = `(?i)your|example|change|replace|placeholder|todo|fill|insert|\benter\b|[_ -]here\b|xxx|\*\*\*|\.\.\.|` +
	`path/to|^my[-_]|//my[-_]|^<.*>$`
