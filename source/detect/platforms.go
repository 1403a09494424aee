package detect

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
)

// elsewhere is what the settings for another platform say about an app.
type elsewhere struct {
	// amended means that a guessed migration was put before its release command.
	amended bool

	file string
	// earlier means that a live app keeps the reading of this file that it went live with; see platforms_live.go.
	earlier bool
	// withoutWeb means that the file lists the processes, and web is not among them. With scheduled, the command of web
	// runs only as the timer.
	withoutWeb, scheduled bool
	// types are the lines of a Procfile.
	types []processType
	// afterRelease runs once a release is live, and predeploy has the steps of release that come from Dokku's predeploy.
	afterRelease string
	predeploy    []string
	// buildCommand builds the app. buildSteps are those that our image should run, and unbuilt those that it cannot.
	buildCommand        string
	buildSteps, unbuilt []string
	// groups are the names of the groups of variables that the file defines.
	groups []string
	// mistakes are values that the file must not have.
	mistakes []string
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

func (l *detector) newElsewhere(file string) *elsewhere {
	return &elsewhere{file: file, earlier: slices.Contains(l.earlier, file), env: map[string]variable{}}
}

// ErrPlatformFile is in the error for a file of another platform that is malformed or ambiguous.
var ErrPlatformFile = errors.New("correct that file, or remove it")

// refuse records a mistake in the file of another platform. An app that is already live with it keeps deploying.
func (l *detector) refuse(file, format string, args ...any) {
	problem := fmt.Sprintf(format, args...)
	if slices.Contains(l.earlier, file) {
		l.check("%s; %v", problem, ErrPlatformFile)
	} else if l.refusal == nil {
		l.refusal = api.Errorf(api.CodeInvalid, "%s; %w", problem, ErrPlatformFile)
	}
}

func serviceName(process string) string { return cmp.Or(Name(process), "worker") }

// service returns the service of a name, and adds it if there is none.
func (e *elsewhere) service(name string) *Service {
	name = serviceName(name)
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

// platformFiles are read after the Procfile, in this order.
var platformFiles = []struct {
	file string
	read func(*elsewhere, *setting)
}{
	{"app.json", appJSON}, {"heroku.yml", herokuDocker}, {"fly.toml", fly}, {"render.yaml", render},
	{"scalingo.json", heroku}, {"railway.json", railway}, {"railway.toml", railway},
}

// readPlatforms reads the settings for other platforms, and names each key that has no effect here.
func (l *detector) readPlatforms() {
	l.procfile()
	for _, p := range platformFiles {
		s, err := l.parse(p.file)
		switch {
		case err == nil:
		case p.file == "app.json" && !matches(appJSONKey, l.read(p.file)): // other tools use that name too
			l.decide("app.json is for another tool", "it has no key of Heroku or Dokku")
		default:
			l.refuse(p.file, "%v", err)
		}
		if s == nil || s.at("expo") != nil || s.at("displayName") != nil { // apps for phones have an app.json too
			continue
		}
		e := l.newElsewhere(p.file)
		p.read(e, s)
		for _, mistake := range e.mistakes {
			l.refuse(p.file, "%s: %s", p.file, mistake)
		}
		if p.file == "app.json" {
			l.joinProcfile(e)
		}
		l.nameDisagreements(e)
		l.platforms = append(l.platforms, e)
		l.nameRest(p.file, s, e.rest)
		if len(e.nearby) > 0 {
			l.check("%s gives %s an address on localhost: change that in slipway.yml", p.file, strings.Join(e.nearby, ", "))
		}
	}
	for _, name := range l.glob("netlify.toml", "vercel.json", "app.yaml", "nixpacks.toml", "Aptfile", "Procfile.*",
		"CHECKS", "DOKKU_SCALE", ".buildpacks") {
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

// statements returns what a file says about the things that an app has only one of.
func (e *elsewhere) statements() map[string]string {
	all := map[string]string{"the release command": e.release, "the health check": e.health,
		"the Dockerfile": when(e.build.Dockerfile != "", path.Clean(e.build.Dockerfile))}
	for _, s := range e.services {
		all["the command of "+s.Name], all["the replica count of "+s.Name] = s.Command, s.Count
	}
	for name, v := range e.env {
		all[name] = v.value
	}
	return all
}

// nameDisagreements names what a file says differently than those that were read before it.
func (l *detector) nameDisagreements(e *elsewhere) {
	these := e.statements()
	for _, other := range l.platforms {
		those := other.statements()
		differ := slices.DeleteFunc(sorted(these), func(key string) bool {
			return these[key] == "" || those[key] == "" || these[key] == those[key]
		})
		if len(differ) > 0 {
			l.check("%s and %s disagree about %s, and slipway.yml has only one value: remove the other from its file",
				other.file, e.file, strings.Join(differ, ", "))
		}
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

// webCommand returns the command that other platforms have for web, and the file. For an app that has only workers,
// it may be that of the first one.
func (l *detector) webCommand() (command, from string) {
	if l.onlyCommand != "" {
		return l.onlyCommand, l.listedWithoutWeb().file
	}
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
				!strings.Contains(v.value, "${") && !e.hasOutsideDatabase(): // it describes the database at that platform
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
		if e.health != "" && (e.health != "/" || !e.earlier) {
			l.healthAt(e.health, e.file)
		}
	}
}

// hasOutsideDatabase reports whether the variables of a file name a database server that is not part of its platform.
func (e *elsewhere) hasOutsideDatabase() bool {
	return !e.earlier && slices.ContainsFunc(sorted(e.env), func(name string) bool {
		host := e.env[name].value
		return matches(`^(?:DB|DATABASE|POSTGRES|MYSQL)_HOST$`, name) && matches(`^[\w.-]+\.[a-z]+$`, host) &&
			!matches(`\.(?:internal|flycast|local|localhost)$|\bexample\.`, host)
	})
}

// takeProcesses makes the services: those of the framework, and those of other platforms.
func (l *detector) takeProcesses() {
	l.Services = append([]Service{l.web}, l.workers...)
	l.runProcfileInRoot()
	for _, e := range l.platforms {
		l.takeHooks(e)
		for _, s := range e.services {
			l.process(s, e)
		}
	}
	for _, e := range l.platforms {
		for _, t := range e.timers {
			l.takeTimer(t, e)
		}
	}
	for i := range l.Services[1:] {
		l.Services[i+1].Restart = l.restartWorkers
	}
	l.leaveOutWeb()
}

// takeHooks takes the commands that another platform runs before and after each deployment.
func (l *detector) takeHooks(e *elsewhere) {
	web, left := &l.Services[0], when(l.closed, e.afterRelease)
	switch {
	case e.release == "":
	case !l.closed:
		l.DropHook()
		web.Release, l.HookDeclared = e.release, !e.amended
		l.decide(e.release+" before each deployment", e.file)
	case l.web.Release != "" && matches(migrations+`|efbundle`, e.release):
		l.decide("the migrations of the image, not "+e.release, e.file)
	default:
		left = inOrder(e.release, left)
	}
	if left != "" {
		l.check("the image cannot run this command of %s, so it is left out: %s", e.file, left)
	}
	if e.afterRelease != "" && !l.closed {
		web.AfterRelease, l.HookDeclared = e.afterRelease, l.HookDeclared || web.Release == ""
		l.decide(e.afterRelease+" after each deployment", e.file)
	}
}

// process adds a service of another platform, or adds to the one of its name.
func (l *detector) process(s *Service, e *elsewhere) {
	at := slices.IndexFunc(l.Services, func(known Service) bool { return known.Name == s.Name })
	switch {
	case at < 0 && s.Command == "" && !e.earlier && !l.closed && l.hasCommandFor(s.Name): // in a later file
		at, l.Services = len(l.Services), append(l.Services, Service{Name: s.Name})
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
	to.Port, to.Listens, to.Private = cmp.Or(to.Port, s.Port), to.Listens || s.Listens, to.Private || s.Private
	to.Volumes, to.Environment = append(to.Volumes, s.Volumes...), append(to.Environment, s.Environment...)
	l.takeProbes(to, s, e.file)
	switch {
	case s.Command == "":
		return
	case at > 0:
		to.Command, to.Direct = s.Command, s.Direct
	case !l.startWeb(to, s, e):
		l.decide("the server of the image, not "+s.Command, e.file)
		return
	}
	l.undecide(`^` + s.Name + `: `)
	l.decide(s.Name+": "+s.Command, e.file)
}

func (l *detector) hasCommandFor(service string) bool {
	return slices.ContainsFunc(l.platforms, func(e *elsewhere) bool { return e.command(service) != "" })
}

// takeProbes gives a service the health checks that another platform has for it. They replace the guess that it has a
// page at /.
func (l *detector) takeProbes(to, stated *Service, from string) {
	if stated.Readiness == nil && stated.Startup == nil && stated.Liveness == nil && stated.Watch == 0 {
		return
	}
	to.Readiness, to.Startup, to.Liveness, to.Watch = stated.Readiness, stated.Startup, stated.Liveness, stated.Watch
	to.Listens = to.Port != 0 && to.Readiness == nil && (to.Listens || to.Startup != nil)
	if to.Readiness != nil && to.Health != "" {
		l.undecide(`^health check `)
	}
	l.decide("the health checks of "+to.Name, from)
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
	command = l.withGunicornBind(command)
	if port := commandPort(command); port != 0 && port != web.Port && !strings.Contains(command, "PORT:-") {
		web.Port = port
		l.undecide(`^port `)
		l.listen(port, from)
	}
	if matches(`(?:uvicorn|flask run|runserver|hypercorn|daphne)\b`, find(`(?:^|&&|;)([^&;]*)$`, command)) &&
		!matches(`gunicorn|0\.0\.0\.0|::`, command) {
		l.check("the command of web in %s listens on localhost, where no request arrives: add 0.0.0.0 to it in the "+
			"Dockerfile", from)
	}
}

// withGunicornBind adds the address from gunicorn's settings to a command that names none.
func (l *detector) withGunicornBind(command string) string {
	if !strings.Contains(command, "gunicorn") || matches(`\s(?:-b|--bind)\b`, command) {
		return command
	}
	file := path.Clean(cmp.Or(find(`\s(?:-c|--config)[ =](\S+\.py)`, command), "gunicorn.conf.py"))
	if path.IsAbs(file) { // its first directory is where the image has the source
		_, file, _ = strings.Cut(file[1:], "/")
	}
	return command + " " + find(`(?m)^bind\s*=\s*\[?["']([^"']+)`, l.code(file))
}

// commandTools returns the step that installs programs which other platforms have, and their commands use.
func (l *detector) commandTools() string {
	command, _ := l.webCommand()
	return apt(findAll(`(?:^|[&;|] *)(rsync|curl|wget|make|git|jq) `, command)...)
}
