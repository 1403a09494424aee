package detect

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ownImage is what the app's own Dockerfile says.
type ownImage struct {
	*declared

	file string
	// web is the command that another platform runs instead of its CMD; "" if there is none.
	web string
	// line is what web runs, with the ENTRYPOINT. start also has the scripts of the source that it names.
	line, start string
	// runsAll says that it starts the workers too.
	runsAll bool
	// required is a directory that it must have, because the app does not start without it.
	required string
}

// usage is what a Compose file tells about running the app's own image.
type usage struct {
	port     int
	portFrom string
	mounts   [][2]string // a directory of the image, and the file that names it
}

// mount notes a directory, if its name says that it has data.
func (u *usage) mount(dir, from string) {
	if dir = path.Clean(dir); path.IsAbs(dir) && path.Ext(dir) == "" && !strings.Contains(dir, "static") &&
		matches(`(?i)data|upload|storage|media|files|\bdb\b|sqlite|instance|attachments|^/config$|^/var/lib/`, dir) {
		u.mounts = append(u.mounts, [2]string{dir, from})
	}
}

// ownStart returns what the app's own image runs; "" if it has none.
func (l *detector) ownStart() string {
	if l.own == nil {
		return ""
	}
	return l.own.start
}

// findDockerfile reads the app's own Dockerfile, if it has one.
func (l *detector) findDockerfile() {
	var b Build
	for _, e := range l.platforms {
		if name := path.Clean("./" + e.build.Dockerfile); e.build.Dockerfile != "" && !l.has(name) {
			l.check("%s names the Dockerfile %s, which does not exist", e.file, name)
		} else if e.build.Dockerfile != "" {
			b.Dockerfile, l.keepOwn = name, l.keepOwn || !e.earlier // the user has chosen it
		}
		b.Target, b.Args = cmp.Or(e.build.Target, b.Target), append(b.Args, e.build.Args...)
	}
	file := cmp.Or(b.Dockerfile, l.which("Dockerfile.prod", "Dockerfile.production", "prod.Dockerfile",
		"production.Dockerfile", "Dockerfile", "dockerfile", "Containerfile"))
	if file == "" {
		file = l.dockerfileBelow(b)
	}
	l.Build.Args = b.Args
	if file == "" {
		return
	}
	l.readDockerfile(file, b)
	if why := cmp.Or(l.passOver, l.unfit()); why != "" && l.keepOwn {
		l.check("%s %s: correct it before you deploy", file, why)
	} else if why != "" {
		l.own, l.Build, l.passed = nil, Build{Dockerfile: Beside}, file
		l.check("%s %s, so the app is built with %s: add to that what else it needs", file, why, Beside)
		return
	}
	if why := l.outrun(); why != "" && !l.isPlain() {
		l.check("%s %s: name a version of that tool", file, why)
	}
	if why := l.lacksTool(); why != "" && !l.installsUsual() {
		l.doubt("%s %s: correct it before you deploy", file, why)
	}
	l.decide("the image", file)
	for _, name := range sorted(l.own.env) { // its authors expect a volume there, also without VOLUME
		dir := find(`^(?:\w+:/*)?(/(?:data|storage|uploads|db))(?:/|$)`, l.own.env[name])
		if matches(`DATA|DB|SQLITE|STOR|UPLOAD|MEDIA`, name) &&
			!matches(`^XDG_|URL_|ROUTE|(?:MEDIA|UPLOADS?|STORAGE)_URL`, name) &&
			!matches(`(?m)^(?:COPY|ADD) .* `+dir+`\b`, l.code(file)) {
			l.run.mount(dir, name+" in "+file)
		}
	}
	if dir := path.Dir(file); dir != "." && l.compose.file == "" {
		name := l.which(dir+"/compose.y*ml", dir+"/docker-compose.y*ml")
		doc := l.loosely(name)
		l.readUsage(cmp.Or(publishedApp(doc), composeApp(doc)), name)
	}
	if l.own.healthCheck {
		l.decide("the rack's own health check; to use HEALTHCHECK instead, set health.image", file)
	}
	if l.own.runsAll {
		l.platforms = slices.DeleteFunc(l.platforms, func(e *elsewhere) bool { return e.file == "Procfile" })
		l.decide("one service", file+" runs the Procfile itself")
	}
}

// dockerfileBelow returns a Dockerfile in a directory such as docker that builds the source for production, or "".
func (l *detector) dockerfileBelow(b Build) string {
	defer func() { l.own, l.Build.Dockerfile, l.Build.Target = nil, "", "" }()
	for _, name := range l.glob("*/Dockerfile.prod*", "*/prod*/Dockerfile", "*/[dD]ockerfile", "*/Containerfile",
		"*/prod*.Dockerfile", "*/default.Dockerfile") {
		if !matches(`^\.?(?:docker|deploy\w*|etc|build|packaging|container|ops|infra)/`, name) {
			continue
		}
		l.readDockerfile(name, b)
		source := slices.ContainsFunc(l.own.copies, func(dir string) bool { return dir == "." || l.hasCode(dir) })
		if source && l.own.start != "" && l.unfit() == "" && !l.compose.mounts {
			return name
		}
	}
	return ""
}

// Beside is the name of our Dockerfile, if the app has one that is not for production.
const Beside = "slipway.Dockerfile"

// readDockerfile reads the stage for production.
func (l *detector) readDockerfile(file string, b Build) {
	d := declaredBy(l.read(file), b.Target)
	if stage := l.stageToBuild(d); b.Target == "" && stage != "" {
		b.Target = stage
		d = declaredBy(l.read(file), b.Target)
	}
	if stage := d.usualProcessor(); b.Target == "" && stage != "" {
		b.Target = stage
		d = declaredBy(l.read(file), b.Target)
		l.check("%s has a last stage for each kind of processor, and %s is built: change target in slipway.yml if the "+
			"rack has another kind", file, b.Target)
	}
	b.Dockerfile = when(!strings.EqualFold(file, "Dockerfile"), file)
	l.Build, l.own = b, &ownImage{declared: d, file: file}
	l.startWith(strings.Join(slices.Concat(d.entrypoint, d.command), " "))
	l.own.runsAll = matches(`Procfile|foreman|honcho|overmind|hivemind`, l.own.start)
	for _, e := range l.platforms {
		if command := l.ownWebCommand(e); command != "" && (e.file != "Procfile" || !l.own.runsAll) {
			l.own.web = when(!e.earlier, command)
		}
	}
	if web := l.own.web; web != "" {
		passes := l.wraps() || l.isArguments(web) || l.afterEntrypoint(web) != web
		l.startWith(strings.TrimSpace(when(passes, strings.Join(d.entrypoint, " ")) + " " + web))
	}
}

// stageToBuild returns the stage for production if the last one is for development; otherwise "". A live app that
// was built from a last stage such as app-dev keeps it.
func (l *detector) stageToBuild(d *declared) string {
	wanted := `^(?:prod|release|runner|runtime)`
	prefix := find(`^(.+[-_])(?:dev|development|test|debug)$`, d.name)
	switch {
	case matches(`^(?:dev|test|debug)`, d.name):
	case prefix != "" && (l.LiveManifest == "" || matches(`target: "?`+regexp.QuoteMeta(prefix), l.LiveManifest)):
		wanted = `^` + regexp.QuoteMeta(prefix) + `(?:prod|production|release|runner|runtime)$`
	default:
		return ""
	}
	if at := slices.IndexFunc(d.stages, func(name string) bool { return matches(wanted, name) }); at >= 0 {
		return d.stages[at]
	}
	return ""
}

// startWith records what web runs in the app's own image.
func (l *detector) startWith(line string) {
	d := l.own
	l.own.line, l.own.start = line, line+l.scriptsIn(line)
	if name := find(`(?:npm|yarn|pnpm|bun)(?: run)? ([\w:-]+)`, line); name != "" {
		p := l.loosely("package.json")
		l.own.start += "\n" + p.peek("scripts", "pre"+name) + "\n" + p.peek("scripts", name)
	}
	if l.own.start == "" && matches(`nginx|httpd|apache|caddy|php|tomcat`, d.base) {
		l.own.start = d.base
	}
}

// usualProcessor returns the stage for amd64, if d is one of several that differ in the processor in their names.
func (d *declared) usualProcessor() string {
	const processor = `amd64|x86[-_]64|arm64|aarch64|\barm(?:v\d|hf)?\b|riscv64|s390x|ppc64le`
	rest := func(name string) string { return compiled(processor).ReplaceAllString(name, "*") }
	alike := slices.DeleteFunc(slices.Clone(d.stages), func(name string) bool { return rest(name) != rest(d.name) })
	at := slices.IndexFunc(alike, func(name string) bool { return matches(`amd64|x86`, name) })
	if at >= 0 && len(alike) > 1 {
		return alike[at]
	}
	return ""
}

// hasTools reports whether the image has the whole source and the packages for developers, as ours do.
func (l *detector) hasTools() bool {
	text := l.code(l.Build.Dockerfile, "Dockerfile")
	return l.own == nil || slices.Contains(l.own.copies, ".") && len(findAll(`(?mi)^(FROM) `, text)) == 1 &&
		!matches(`--prod|--omit|--only|prune|NODE_ENV`, text)
}

// inOwnImage returns a command as the app's own image has to run it: like its server.
func (l *detector) inOwnImage(command string) string {
	if l.own == nil {
		return command
	}
	return find(`\b((?:poetry|uv|pipenv|pdm) run )`, l.own.start) + command
}

// scriptsIn returns the texts of the scripts that a command of an image names, as far as the source has them.
func (l *detector) scriptsIn(command string) (text string) {
	for _, name := range findAll(`([\w.-]*(?:\.sh|entrypoint(?:\.js)?|start|boot|run))(?:$|[\s;"'])`, command) {
		if file := l.which(name, "*/"+name, "*/*/"+name, name+".sh", "*/"+name+".sh"); file != "" {
			text += "\n" + l.code(file)
		}
	}
	return text
}

// ownPort finds the port of an app with its own Dockerfile. A command that names one knows best.
func (l *detector) ownPort(s stack) {
	d := l.own
	command := cmp.Or(d.line, l.compose.command)
	for _, e := range l.platforms {
		if e.docker && e.port != 0 {
			l.listen(e.port, e.file)
			return
		}
	}
	switch port := commandPort(command); {
	case port == 0 && strings.Contains(d.base, "frankenphp") && !matches(`octane|php-server|SERVER_NAME=`, d.start) &&
		d.env["SERVER_NAME"] == "" && len(d.ports) == 0:
		l.env["SERVER_NAME"] = variable{value: ":80"}
		l.listen(80, "FrankenPHP, which answers only for localhost without SERVER_NAME")
	case port != 0:
		l.listen(port, "the command in "+d.file)
	case len(d.ports) > 0:
		if port = l.exposed(d.file, d.ports); port != 0 {
			l.listen(port, "EXPOSE in "+d.file)
		}
	case portIn(`^(\d+)$`, d.env["PORT"]) != 0:
		l.listen(number(d.env["PORT"]), "PORT in "+d.file)
	case portIn(`^:(\d+)$`, d.env["SERVER_NAME"]) != 0:
		l.listen(number(d.env["SERVER_NAME"]), "SERVER_NAME in "+d.file)
	case l.run.port != 0:
		l.listen(l.run.port, l.run.portFrom)
	case matches(`nginx-unprivileged|serversideup|trafex|tomcat|aspnet:(?:[89]|1\d)`, d.base):
		l.listen(8080, d.base)
	case matches(`nginx|httpd|apache|caddy|aspnet`, d.base):
		l.listen(80, d.base)
	case matches(`\$\{?PORT\b`, d.start):
		l.listen(8080, d.file+" reads the variable PORT")
	default:
		port, from := l.unexposedPort(s, command)
		if port != 0 {
			l.listen(port, from)
			return
		}
		l.PortCheck = d.file + l.forManifest(" has no EXPOSE: set the port of web in slipway.yml, if it answers requests")
		l.check("%s", l.PortCheck)
	}
}

// unexposedPort returns the port of an app whose Dockerfile names none. One that a file states beats the usual one of
// the app's server.
func (l *detector) unexposedPort(s stack, command string) (port int, from string) {
	port, from = s.port()
	if bound := commandPort(l.withGunicornBind(command)); bound != 0 {
		return bound, "the settings of gunicorn"
	}
	for _, e := range l.platforms {
		if !e.earlier && (port == 0 || e.port != 0 && e.port != dokkuPort) {
			port, from = e.port, e.file
		}
	}
	return port, from
}

// fitDockerfile fits the services to the app's own Dockerfile, and says what will go wrong with it.
func (l *detector) fitDockerfile() {
	d := l.own
	if d == nil {
		for i := range l.Services {
			l.Services[i].Direct = false // ours run any command
		}
		return
	}
	l.keepDeclared()
	if l.sqlite && l.database() == nil {
		l.run.mount(path.Dir(find(`(/[\w./-]+\.(?:db|sqlite3?))\b`, d.start+"\n"+l.code(d.file))), d.file)
	}
	l.keepMounted()
	l.checkImageDebugging()
	l.avoidEntrypoint()
	for _, name := range d.copies {
		if matches(`^\.env[\w.]*$`, name) {
			l.ignore = append(l.ignore, "!"+name)
		}
	}
	if web := &l.Services[0]; web.Command == "" && d.start == "" && l.compose.command != "" && !l.compose.mounts {
		web.Command = l.compose.command
		l.decide("web: "+web.Command, l.compose.file)
	}
}

var (
	// webPorts are where web servers usually listen, the most usual first.
	webPorts = []int{80, 8080, 3000, 8000, 5000, 4000}
	// otherPorts speak other protocols than plain HTTP: FTP, SSH, mail, DNS, TLS, databases, a debugger.
	otherPorts = []int{21, 22, 2022, 2222, 10022, 25, 110, 143, 465, 587, 993, 995, 53, 443, 8443, 3306, 5432, 6379, 11211,
		27017, 9229, 1025, 1433, 5672, 9092, 9200, 2525}
)

// exposed returns the port for requests among those of the app's own Dockerfile; 0 if there is none.
func (l *detector) exposed(name string, ports []int) int {
	candidates := slices.DeleteFunc(slices.Clone(ports), func(p int) bool { return slices.Contains(otherPorts, p) })
	if len(candidates) == 0 {
		l.check("%s exposes no port for plain HTTP, only %s: set the port of web in slipway.yml, if it answers requests",
			name,
			listed(ports))
		return 0
	}
	port := candidates[0]
	if at := slices.IndexFunc(webPorts, func(p int) bool { return slices.Contains(candidates, p) }); at >= 0 {
		port = webPorts[at]
	}
	if len(candidates) > 1 || len(ports) > 1 && !slices.Contains(ports, 443) {
		l.check("%s exposes %s, and requests go to %d: change the port if that is wrong; others need ports or a balancer",
			name,
			listed(ports), port)
	}
	return port
}

func listed(ports []int) string {
	var words []string
	for _, p := range slices.Sorted(slices.Values(ports)) {
		words = append(words, strconv.Itoa(p))
	}
	return strings.Join(words, ", ")
}

// keepDeclared gives web a volume for each VOLUME of the app's own Dockerfile that it has none for.
func (l *detector) keepDeclared() {
	web := &l.Services[0]
	slices.Sort(l.own.volumes) // a directory before those in it
	for _, dir := range l.own.volumes {
		if !path.IsAbs(dir) || strings.ContainsAny(dir, "$:") || path.Clean(dir) == "/" {
			continue // the rack reads the path from the finished image
		}
		if dir = path.Clean(dir); dir == "/tmp" || dir == l.own.workdir && len(l.own.copies) > 0 {
			continue // the volume would keep the files of the first release
		}
		if l.has("symfony.lock") && dir == path.Join(l.own.workdir, "var") {
			l.moveSymfonyCache(dir)
		}
		name, kept := Name(path.Base(dir)), false
		for _, v := range web.Volumes {
			other, at, named := strings.Cut(v, ":")
			if !named {
				at = other
			}
			kept = kept || dir == at || strings.HasPrefix(dir, at+"/")
			if other == name {
				name = ""
			}
		}
		if kept {
			continue
		}
		v := dir // the rack makes a name of it
		taken := slices.ContainsFunc(l.Resources, func(r Resource) bool { return r.Name == name })
		if name != "" && !taken {
			v = name + ":" + dir
		}
		web.Volumes = append(web.Volumes, v)
		l.decide("volume "+v, "VOLUME in "+l.own.file)
	}
}

// moveSymfonyCache takes the compiled cache out of the volume at dir, where later releases would get that of the first.
func (l *detector) moveSymfonyCache(dir string) {
	// Symfony reads the variable since 5.2.
	if matches(`"symfony/framework-bundle":\s*"[^"\d]*(?:5\.[2-9]|[6-9]|\d\d)`, l.read("composer.json")) &&
		!strings.Contains(l.code("src/Kernel.php"), "getCacheDir") {
		l.set("APP_CACHE_DIR", "/tmp/symfony", "VOLUME "+dir+" would keep the cache of an old release")
		return
	}
	l.check("%s has VOLUME %s, so later releases get the compiled cache of the first: remove that line and the "+
		"volume in slipway.yml, or keep only the directories with data", l.own.file, dir)
}

// keepMounted gives web a volume for each directory with data that the authors mount into their image.
func (l *detector) keepMounted() {
	web := &l.Services[0]
	for _, m := range l.run.mounts {
		dir, name := m[0], Name(m[0])
		if name == "" || slices.ContainsFunc(web.Volumes, func(v string) bool {
			return below(dir, mountPath(v)) || below(mountPath(v), dir) || strings.HasPrefix(v, name+":")
		}) || below(l.own.workdir, dir) && len(l.own.copies) > 0 && l.own.workdir != "" {
			continue
		}
		web.Volumes = append(web.Volumes, name+":"+dir)
		l.decide("volume "+name+":"+dir, m[1])
		if !l.own.runsAsRoot() && !strings.Contains(l.read(l.own.file), path.Base(dir)) {
			l.check("%s does not make %s, so the volume there belongs to root: add a step that makes it for the user of "+
				"the image", l.own.file, dir)
		}
	}
}
