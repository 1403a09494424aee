package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"slipway/manifest/cron"
)

// elsewhere is what the settings for another platform say about an app.
type elsewhere struct {
	// amended means that a guessed migration was put before its release command.
	amended bool

	file string
	// docker says that the commands are for the app's own Dockerfile, and not for an image that the platform makes.
	docker bool
	build  Build
	// port, health, release and volumes are those of web.
	port            int
	health, release string
	volumes         []string
	services        []*Service
	env             map[string]variable
	timers          []Timer
	needs           []Resource
	nearby          []string // variables with an address on localhost
	rest            []string // what has no counterpart here, besides the settings that were not taken
}

// service returns the service of a name, and adds it if there is none.
func (e *elsewhere) service(name string) *Service {
	name = cmp.Or(Name(name), "worker")
	for _, s := range e.services {
		if s.Name == name {
			return s
		}
	}
	e.services = append(e.services, &Service{Name: name})
	return e.services[len(e.services)-1]
}

// command returns that of a service, or "".
func (e *elsewhere) command(name string) string {
	if at := slices.IndexFunc(e.services, func(s *Service) bool { return s.Name == name }); at >= 0 {
		return e.services[at].Command
	}
	return ""
}

// setEnv adds a variable with a value. An address at the other platform becomes that of web.
func (e *elsewhere) setEnv(name, value string) {
	const host = `[\w-]+\.(?:fly\.dev|onrender\.com|herokuapp\.com|up\.railway\.app)`
	switch value = literal(value); {
	case matches(`HOST|DOMAIN`, name) && matches(`^`+host+`$`, value):
		value = ownHost
	case matches(`^(?:APP|SITE|BASE|PUBLIC|AUTH|NEXTAUTH)_URL$|^ORIGIN$`, name) && matches(`^https://`+host+`/?$`, value):
		value = ownURL
	case matches(`://(?:`+local+`)`, value):
		e.nearby = append(e.nearby, name)
	}
	e.env[name] = variable{value: value}
}

// readPlatforms reads the settings for other platforms, and names each key that has no effect here.
func (l *detector) readPlatforms() {
	l.procfile()
	for _, p := range []struct {
		file string
		read func(*elsewhere, *setting)
	}{
		{"app.json", heroku}, {"heroku.yml", herokuDocker}, {"fly.toml", fly}, {"render.yaml", render},
		{"scalingo.json", heroku}, {"railway.json", railway}, {"railway.toml", railway},
	} {
		s, err := l.parse(p.file)
		if err != nil {
			l.check("%v; nothing is taken from this file", err)
		}
		if s == nil || s.at("expo") != nil || s.at("displayName") != nil { // apps for phones have an app.json too
			continue
		}
		e := &elsewhere{file: p.file, env: map[string]variable{}}
		p.read(e, s)
		l.platforms = append(l.platforms, e)
		l.nameRest(p.file, s, e.rest)
		if len(e.nearby) > 0 {
			l.check("%s gives %s an address on localhost: change that in slipway.yml", p.file, strings.Join(e.nearby, ", "))
		}
	}
	for _, name := range l.glob("netlify.toml", "vercel.json", "app.yaml", "nixpacks.toml", "Aptfile", "Procfile.*") {
		if !matches(`^Procfile\.(?:dev|windows|local)`, name) {
			l.check("%s is not read: move what it says and the app needs to slipway.yml or the Dockerfile", name)
		}
	}
	if l.has("config/deploy.yml") && !strings.Contains(l.read("config/deploy.yml"), "192.168.0.1") { // as Rails writes it
		l.check("config/deploy.yml is not read: move its variables, roles and accessories to slipway.yml")
	}
}

// nameRest names the settings of a file that were not taken.
func (l *detector) nameRest(file string, s *setting, more []string) {
	lost, unneeded := s.rest()
	if lost = append(lost, more...); len(lost) > 0 {
		l.check("slipway.yml has nothing for these parts of %s: %s", file, strings.Join(lost, ", "))
	}
	if len(unneeded) > 0 {
		l.decide("the rest of "+file+" is not needed", strings.Join(unneeded, ", "))
	}
}

// buildpackWrappers matches programs that only Heroku's buildpacks bring, and that a command runs without.
const buildpackWrappers = `^\s*(jemalloc\.sh|bin/start-(?:pgbouncer|stunnel)[\w-]*|bin/qgtunnel) `

// procfile reads the process types of a Procfile.
func (l *detector) procfile() {
	e := &elsewhere{file: "Procfile"}
	for line := range strings.Lines(l.code("Procfile")) {
		name, command, _ := strings.Cut(strings.TrimSpace(line), ":")
		if wrapper := find(buildpackWrappers, command); !l.has(wrapper) {
			command = strings.Replace(command, wrapper+" ", "", min(len(wrapper), 1))
		}
		switch name, command = strings.TrimSpace(name), strings.TrimSpace(command); {
		case name == "":
		case !matches(`^[\w-]+$`, name) || command == "":
			l.check("this line of Procfile is not NAME: COMMAND, and is left out: %s", strings.TrimSpace(line))
		case name == "release", name == "postdeploy" && e.release == "" && matches(migrations, command):
			e.release = command
		case name == "console" || name == "rake" || name == "postdeploy":
			l.check("%s of Procfile is no service; to run it, type: slipway run web %s", name, command)
		case name != "web" && matches(`dev-server|vite dev|[ :-]watch\b`, command):
			l.decide("no service "+name, "its command in Procfile is for development")
		default:
			e.service(name).Command = command
		}
	}
	if l.has("Procfile") {
		l.platforms = append(l.platforms, e)
	}
}

// processes returns the commands that other platforms run beside web.
func (l *detector) processes() (commands []string) {
	for _, e := range l.platforms {
		for _, s := range e.services {
			if s.Name != "web" && s.Command != "" {
				commands = append(commands, s.Command)
			}
		}
	}
	return commands
}

// webCommand returns the command that other platforms have for web, and the file.
func (l *detector) webCommand() (command, from string) {
	for _, e := range l.platforms {
		if c := e.command("web"); c != "" {
			command, from = c, e.file
		}
	}
	return command, from
}

// takeNeeds takes over the databases, variables and volumes of other platforms, before a framework adds its own.
func (l *detector) takeNeeds() {
	for _, e := range l.platforms {
		for _, r := range e.needs {
			l.need(r.Type, e.file)
			if d := l.database(); d != nil && r.Version != "" {
				d.Version = r.Version
			}
		}
		for _, name := range sorted(e.env) {
			switch v := e.env[name]; {
			case name == "PORT": // the rack sets it
				e.port = cmp.Or(e.port, portIn(`^(\d+)$`, v.value))
			case v.required: // unless the rack knows its value
				u := l.about(name, e.file)
				u.read, u.bare, u.strict = true, true, true
			case strings.HasPrefix(v.value, "${DATABASE_URL") && matches(databasePart, name): // in the form of the driver
				l.about(name, e.file)
			case l.database() != nil && matches(`^(?:DB|DATABASE|POSTGRES|MYSQL)_(?:NAME|DB|DATABASE|USER|HOST)$`, name) &&
				!strings.Contains(v.value, "${"): // it describes the database at that platform
				l.about(name, e.file)
			default:
				l.declare(name, v)
			}
		}
		for _, v := range e.volumes {
			if !l.keeps(mountPath(v)) {
				l.web.Volumes = append(l.web.Volumes, v)
				l.decide("volume "+v, e.file)
			}
		}
		for _, v := range e.env {
			l.sqliteKept = l.sqliteKept || l.keeps(find(`(?:^|:)/*(/[\w./-]+\.(?:db|sqlite3?))\b`, v.value))
		}
		if e.health != "" && e.health != "/" {
			l.healthAt(e.health, e.file)
		}
	}
}

// takeProcesses makes the services: those of the framework, and those of other platforms.
func (l *detector) takeProcesses() {
	l.Services = append([]Service{l.web}, l.workers...)
	for _, e := range l.platforms {
		if e.release != "" && !l.closed {
			l.Services[0].Release = e.release
			l.HookDeclared = !e.amended
			l.decide(e.release+" before each deployment", e.file)
		} else if e.release != "" && l.web.Release != "" && matches(migrations+`|efbundle`, e.release) {
			l.decide("the migrations of the image, not "+e.release, e.file)
		} else if e.release != "" {
			l.check("the image cannot run this command of %s, so it is left out: %s", e.file, e.release)
		}
		for _, s := range e.services {
			l.process(s, e)
		}
		for _, t := range e.timers {
			if _, err := cron.Parse(t.Schedule, ""); err != nil || t.Command == "" || l.closed {
				l.check("the timer %s of %s is left out: add it to slipway.yml, with a schedule and a command", t.Name, e.file)
				continue
			}
			l.Timers = append(l.Timers, t)
			l.decide("timer "+t.Name, e.file)
		}
	}
	for i := range l.Services[1:] {
		l.Services[i+1].Restart = l.restartWorkers
	}
}

// process adds a service of another platform, or adds to the one of its name.
func (l *detector) process(s *Service, e *elsewhere) {
	at := slices.IndexFunc(l.Services, func(known Service) bool { return known.Name == s.Name })
	switch {
	case at < 0 && s.Command == "":
		l.check("%s has no command for %s, so it is left out", e.file, s.Name)
		return
	case at < 0 && l.closed:
		l.check("the image cannot run this command of %s, so %s is left out: %s", e.file, s.Name, s.Command)
		return
	case at < 0:
		at, l.Services = len(l.Services), append(l.Services, Service{Name: s.Name})
	}
	to := &l.Services[at]
	to.Count, to.Memory = cmp.Or(s.Count, to.Count), cmp.Or(s.Memory, to.Memory)
	to.Grace, to.Signal = cmp.Or(s.Grace, to.Grace), cmp.Or(s.Signal, to.Signal)
	to.Port, to.Listens, to.Private = cmp.Or(to.Port, s.Port), to.Listens || s.Listens, s.Private
	to.Volumes, to.Environment = append(to.Volumes, s.Volumes...), append(to.Environment, s.Environment...)
	switch {
	case s.Command == "":
		return
	case at > 0:
		to.Command, to.Direct = s.Command, s.Direct
	case l.own != nil && (e.docker || l.own.start == ""):
		to.Command, to.Direct = s.Command, s.Direct
	case l.own != nil || l.closed || !l.replaceCommand(s.Command):
		l.decide("the server of the image, not "+s.Command, e.file)
		return
	default:
		l.fitCommand(to, s.Command, e.file)
	}
	l.decide(s.Name+": "+s.Command, e.file)
}

// replaceCommand replaces the command of our image. It returns false if the last stage leaves that to its base, which
// is a web server. An earlier stage can have a command for development.
func (l *detector) replaceCommand(command string) bool {
	at := strings.LastIndex(strings.TrimSuffix(l.Dockerfile, "\n"), "\n") + 1
	if !strings.HasPrefix(l.Dockerfile[at:], "CMD ") || matches(`heroku-php|^bin/start-nginx`, command) {
		return false
	}
	if script := find(`^(\S+\.sh)\b`, command); script != "" && l.has(path.Clean(script)) {
		command = "bash " + command // it may not be executable
	}
	l.Dockerfile = l.Dockerfile[:at] + "CMD " + list(words(command)) + "\n"
	return true
}

// fitCommand gives web the port that its command names.
func (l *detector) fitCommand(web *Service, command, from string) {
	if strings.Contains(command, "gunicorn") && !matches(`\s(?:-b|--bind)\b`, command) {
		file := cmp.Or(find(`\s(?:-c|--config)[ =](\S+\.py)`, command), "gunicorn.conf.py")
		command += " " + find(`(?m)^bind\s*=\s*\[?["']([^"']+)`, l.code(path.Clean(file)))
	}
	if port := commandPort(command); port != 0 && port != web.Port && !strings.Contains(command, "PORT:-") {
		web.Port = port
		l.Decisions = slices.DeleteFunc(l.Decisions, func(d Decision) bool { return strings.HasPrefix(d.What, "port ") })
		l.listen(port, from)
	}
	if matches(`(?:uvicorn|flask run|runserver|hypercorn|daphne)\b`, find(`(?:^|&&|;)([^&;]*)$`, command)) &&
		!matches(`gunicorn|0\.0\.0\.0|::`, command) {
		l.check("the command of web in %s listens on localhost, where no request arrives: add 0.0.0.0 to it in the "+
			"Dockerfile", from)
	}
}

// commandTools returns the step that installs programs which other platforms have, and their commands use.
func (l *detector) commandTools() string {
	command, _ := l.webCommand()
	return apt(findAll(`(?:^|[&;|] *)(rsync|curl|wget|make|git|jq) `, command)...)
}
