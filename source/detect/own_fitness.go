package detect

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// forDevelopment matches commands that start a server for developers.
const forDevelopment = `\b(runserver(?:_plus)?|(?:run|yarn|pnpm|bun) dev(?:elop)?|start:dev|(?:ng|ember) serve|` +
	`react-scripts start|` +
	`(?:next|nuxt|nuxi|astro|fastapi) dev|vue-cli-service serve|webpack-dev-server|nodemon|ts-node-dev|air|` +
	`CompileDaemon|cargo watch|dotnet watch|artisan serve|(?:hugo|jekyll) serve|spring-boot:run|bootRun)\b|\s(--reload)\b`

// unfit returns why the app's own Dockerfile does not give an image for production, or "".
func (l *detector) unfit() string {
	d := l.own
	for _, name := range d.copies {
		if l.which(name) == "" && !strings.HasSuffix(name, "*") &&
			(!strings.Contains(name, "*") || strings.Contains(name, "/")) {
			return "copies " + name + ", which is not in the source"
		}
	}
	if why := l.outgrown(); why != "" {
		return why
	}
	if name := find(`(?mi)^FROM (?:docker\.io/)?((?:openjdk|java):(?:\d|1\d|2[0-4])\b\S*)`, l.code(d.file)); name != "" &&
		l.isPlain() {
		return "begins with " + name + ", which its makers have given up"
	}
	const floating = `(?mi)^FROM ((?:node|python|ruby)(?::(?:latest|alpine|slim|current|lts|3)(?:-[a-z]+)?)?)(?:\s|$)`
	if name := find(floating, l.code(d.file)); name != "" && !l.Left.IsZero() && l.Left.Year() < 2024 && l.isPlain() {
		return "begins with " + name + ", which is now years newer than the source"
	}
	for _, r := range l.compose.resources { // these have other names in the manifest
		if r.Name != "database" && isSQL(r.Type) &&
			matches(`(?:wait|nc -z)\S* (?:-\S+ )*`+regexp.QuoteMeta(r.Name)+`[: ]\d`, d.start) {
			return "waits for the host " + r.Name + ", which only Compose has"
		}
	}
	if base := aptFails(l.code(d.file)); base != "" && l.installsUsual() {
		return "installs packages on " + base + ", whose Debian has ended"
	}
	if why := l.outrun(); why != "" && l.isPlain() {
		return why
	}
	if why := l.lacksTool(); why != "" && l.installsUsual() {
		return why
	}
	if slices.ContainsFunc(l.platforms, func(e *elsewhere) bool { return e.docker && e.command("web") != "" }) {
		return ""
	}
	start := cmp.Or(d.start, when(!l.compose.mounts, l.compose.command))
	start = when(!matches(`^\S*(?:dumb-init|tini)(?: -\S+)*$`, start), start) // these only run another program
	source := slices.ContainsFunc(d.copies, func(name string) bool {
		return !matches(`package|lock|requirements|Gemfile|Pipfile|pyproject|composer|go\.(?:mod|sum)|\.(?:sh|ini|conf)$`, name)
	})
	switch {
	case !source && l.compose.mounts:
		return "does not copy the source"
	case start == "" && matches(`(?:^|/)(?:node|python|ruby|golang|alpine|debian|ubuntu|openjdk|rust|elixir|bun)\b`, d.base):
		return "has no CMD"
	case matches(`php\S*fpm`, d.base) && !matches(`nginx|caddy|supervisor|serve`, start+d.base):
		return "runs php-fpm, which does not speak HTTP"
	case l.has("artisan") && source && !l.has("vendor") && !matches(`composer(?:\.phar)? |vendor`, l.code(d.file)+start):
		return "does not install the packages of Composer"
	case strings.Contains(start, "litefs"):
		return "runs LiteFS, which needs Fly.io"
	case d.web == "" && matches(forDevelopment, start) && !matches(`gunicorn|uwsgi|daphne|prod`, start):
		return "starts a server for development (" + find(forDevelopment, start) + ")"
	}
	return ""
}

// outgrown returns which compiler of the app's own Dockerfile is too old for the source, or "". Samples often move on
// without their Dockerfile.
func (l *detector) outgrown() string {
	for _, c := range []struct{ language, image, files, needs string }{
		{"Go", `golang:(\d+\.\d+)`, "go.mod", `(?m)^go (1\.(?:2[1-9]|[3-9]\d))`},
		{"Python", `python:(\d)`, "runtime.txt .python-version", `(3)\.\d`},
		{"Ruby", `ruby:(\d\.\d)`, "Gemfile", `(?m)^ruby ["'](\d\.\d)`},
		{"PHP", `php:(\d\.\d)`, "composer.json", `"php": *"[>=^~ ]*(\d\.\d)`},
		{".NET", `dotnet/(?:core/)?sdk:(\d+)`, "*.csproj */*.csproj src/*/*.csproj", `<TargetFramework>net(\d+)\.`},
		{"Java", `(?:jdk[:-]?|temurin[:-]|corretto[:-]|\bjava:)(\d+)`, "pom.xml build.gradle*",
			`(?:<java\.version>|<maven\.compiler\.\w+>|JavaLanguageVersion\.of\(|jvmToolchain\(|VERSION_)(\d\d)`},
	} {
		has := find(`(?m)^FROM .*?`+c.image, l.code(l.own.file))
		if needs := find(c.needs, l.code(l.glob(strings.Fields(c.files)...)...)); needs != "" && older(has, needs) {
			return "has " + c.language + " " + has + " for a source that needs " + needs
		}
		if c.language == "Go" && older(has, "1.13") && l.has("go.mod") && !l.has("vendor") {
			return "has Go " + has + ", which does not know the proxy for modules"
		}
	}
	return ""
}

// outrun returns which tool the app's own Dockerfile installs in its newest version with an old Go, or "". Tools follow
// the releases of Go, and its images fetch no newer compiler.
func (l *detector) outrun() string {
	const recent = "1.25"
	for _, stage := range compiled(`(?mi)^FROM `).Split(l.code(l.own.file), -1) {
		version, tool := find(`^.*\bgolang:(\d+\.\d+)`, stage), find(`\bgo (?:install|run) (?:-\S+ )*(\S+@latest)`, stage)
		if tool != "" && older(version, recent) && !strings.Contains(stage, "GOTOOLCHAIN") {
			return "installs " + tool + " with Go " + version + ", which may be too old for it"
		}
	}
	return ""
}

// lacksTool returns which program the app's own Dockerfile runs and does not have, or "".
func (l *detector) lacksTool() string {
	text := strings.ReplaceAll(l.code(l.own.file), "\\\n", " ")
	return cmp.Or(lacksCorepack(text), l.lacksYarn(text), l.lacksPythonServer(text))
}

// lacksCorepack is for Node, which has left that out since version 25.
func lacksCorepack(dockerfile string) string {
	const newest = `(?:^|/)node(?:$|:(?:latest|current|alpine|slim))`
	if matches(`(?:npm (?:install|i)|apk add) [^&;\n]*corepack`, dockerfile) {
		return ""
	}
	for _, step := range compiled(`(?mi)^RUN .*\bcorepack (?:enable|prepare).*`).FindAllStringIndex(dockerfile, -1) {
		base := declaredBy(dockerfile[:step[1]], "").base
		if number(find(`(?:^|/)node:(\d+)`, base)) >= 25 || matches(newest, base) {
			return "runs corepack, which " + base + " does not have"
		}
	}
	return ""
}

// lacksYarn is for Yarn 1, which hands over to a later one only if it finds the settings that name it.
func (l *detector) lacksYarn(dockerfile string) string {
	before, _, installs := strings.Cut(dockerfile, "yarn install")
	yarn := find(`^(yarn@[2-9][\d.]*)`, l.loosely("package.json").peek("packageManager"))
	return when(installs && yarn != "" && matches(`(?m)^FROM (?:\S*/)?node\b|-g yarn`, before) &&
		!matches(`corepack|\.yarn|yarn set version|cli-dist|(?m)^(?:COPY|ADD) (?:--\S+ )*\./? `, before),
		"installs packages with Yarn 1 for a source that needs "+yarn)
}

// lacksPythonServer is for the servers of Python. Some packages bring one.
func (l *detector) lacksPythonServer(dockerfile string) string {
	server := find(`^(?:sh -c )?(?:exec )?(gunicorn|uvicorn|daphne|hypercorn)\b`, l.own.start)
	brings := server + when(server == "uvicorn", `|fastapi(?:\[|-|.*extras)|gradio|chainlit|fasthtml|nicegui|mcp|\[standard`) +
		when(server == "daphne", `|channels`) + when(server == "hypercorn", `|quart`)
	lists := l.glob("*.txt", "*/*.txt", "*.toml", "*/*.toml", "*.lock", "Pipfile", "setup.*", "environment.y*ml")
	return when(server != "" && matches(`(?:^|/)python\b`, l.own.base) && len(lists) > 0 &&
		!matches(`(?:install|add) .*(?:`+brings+`)`, dockerfile) && !matches(`(?i)`+brings, l.code(lists...)),
		"starts "+server+", which nothing installs")
}

// isPlain reports whether the app's own Dockerfile does nothing that ours would not: it has no script of its own, and
// installs only compilers and drivers.
func (l *detector) isPlain() bool {
	return l.installsUsual() && !matches(`\.sh\b|entrypoint|supervisor`, l.own.start)
}

// installsUsual reports whether it has no volume, and no package of the system that ours would lack.
func (l *detector) installsUsual() bool {
	const usual = `^(?:-.*|build-(?:essential|base)|g?cc|g\+\+|make|git|curl|bash|tzdata|ca-certificates|openssl|libssl.*|` +
		`pkg-?config|musl-dev|libc6?-.*|libffi-dev|python.*|node-gyp|libpq.*|postgresql.*|.*mysql.*|.*mariadb.*|netcat.*|` +
		`libstdc.*|libncurses.*|(?:lib)?sqlite.*|locales|nodejs|npm|dumb-init|tini|wget|(?:un)?zip|gnupg|` +
		`libjemalloc2|libvips|lib(?:zip|png|onig|xml2|icu|yaml)-dev)$`
	text := strings.ReplaceAll(l.code(l.own.file), "\\\n", " ")
	for _, names := range findAll(`(?:apt(?:-get)?|apk)(?: -\S+)* (?:install|add) ([^&;\n]*)`, text) {
		if slices.ContainsFunc(strings.Fields(names), func(name string) bool { return !matches(usual, name) }) {
			return false
		}
	}
	return len(l.own.volumes) == 0
}
