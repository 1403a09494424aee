package detect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// dokkuPort is the port that Dokku gives a process in the variable PORT, unless its Dockerfile exposes another.
const dokkuPort = 5000

// appJSONKey matches a key that an app.json has only for Heroku or Dokku.
const appJSONKey = `["']?\b(?:addons|buildpacks|cron|env|formation|healthchecks|scripts)["']?\s*:`

// appJSON reads an app.json, with the keys that Dokku adds to those of Heroku.
func appJSON(e *elsewhere, s *setting) {
	heroku(e, s)
	if e.earlier {
		return
	}
	for _, c := range s.all("cron") {
		dokkuCron(e, c)
	}
	for _, process := range s.all("healthchecks") {
		for _, c := range process.list() {
			dokkuCheck(e, e.service(process.key), c)
		}
	}
	// Dokku keeps the files that predeploy writes in the image. A hook does not, so such steps go into the build.
	for _, step := range stepsOf(s.text("scripts", "dokku", "predeploy")) {
		if matches(`collectstatic|compilemessages|assets:precompile|[ :]build\b|manage\.py compress`, step) &&
			!matches(migrations, step) {
			e.buildSteps = append(e.buildSteps, step)
		} else {
			e.predeploy = append(e.predeploy, step)
		}
	}
	e.release, e.afterRelease = inOrder(e.predeploy...), s.text("scripts", "dokku", "postdeploy")
}

// dokkuCron reads a cron task. Tasks have no names, so a timer is named after its command.
func dokkuCron(e *elsewhere, c *setting) {
	if c.text("maintenance") == "true" { // Dokku does not run it
		c.take()
		e.rest = append(e.rest, c.path+", which is in maintenance")
		return
	}
	t := Timer{Command: strings.TrimSpace(c.text("command")), Schedule: c.text("schedule")}
	t.Name = cmp.Or(Name(fmt.Sprintf("%.40s", Name(t.Command))), "cron")
	policy := c.text("concurrency_policy")
	concurrency, known := map[string]string{"": "", "allow": "", "forbid": "Forbid", "replace": "Replace"}[policy]
	if !known {
		e.mistakes = append(e.mistakes, fmt.Sprintf("%s.concurrency_policy is %q, and not allow, forbid or replace",
			c.path, policy))
	}
	t.Concurrency = concurrency
	e.timers = append(e.timers, t)
}

// dokkuCheck reads a health check of a process. A service has one check of each type. Whatever is not taken here is
// named, such as a second check, one that only warns, or the text that a page must contain.
func dokkuCheck(e *elsewhere, to *Service, c *setting) {
	kind := cmp.Or(c.peek("type"), "startup")
	slot := map[string]**Probe{"startup": &to.Startup, "readiness": &to.Readiness, "liveness": &to.Liveness}[kind]
	p := Probe{
		Port: number(c.peek("port")), Grace: number(c.peek("initialDelay")), Interval: cmp.Or(number(c.peek("wait")), 5),
		Timeout: cmp.Or(number(c.peek("timeout")), 5), Attempts: cmp.Or(number(c.peek("attempts")), 3),
	}
	if to.Name == "web" && p.Port == dokkuPort {
		p.Port = 0 // the rack puts the port of the service into PORT
	}
	hasPort, uptime := to.Name == "web" || p.Port != 0, number(c.peek("uptime"))
	switch {
	case slot == nil || c.peek("warn") == "true":
		return
	case uptime > 0 && uptime <= watchMax && kind == "startup":
		to.Watch = max(to.Watch, uptime)
		c.take("uptime", "type", "name", "description", "warn")
		return
	case *slot != nil && !(*slot).TCP || *slot != nil && c.peek("listening") == "true":
		return
	case len(c.all("command")) > 0:
		p.Command, p.Port = c.texts("command"), 0
	case hasPort && strings.HasPrefix(c.peek("path"), "/") && cmp.Or(c.peek("scheme"), "http") == "http":
		p.Path = c.text("path")
	case hasPort && c.peek("listening") == "true" && kind != "liveness":
		p.TCP = true
		c.take("listening")
	default:
		return
	}
	*slot = &p
	c.take("type", "name", "description", "warn", "scheme", "port", "initialDelay", "wait", "timeout", "attempts")
	if to.Name == "web" && p.Command == nil {
		e.port = cmp.Or(e.port, p.Port, dokkuPort)
	}
}

// watchMax is the limit of deployment.watch, in seconds.
const watchMax = 300

// joinProcfile combines an app.json with the Procfile, as Dokku does: predeploy runs before release, and a cron task
// can name a process type. Such a process is no service, unless the formation asks for copies.
func (l *detector) joinProcfile(e *elsewhere) {
	if left := slices.DeleteFunc(slices.Clone(e.predeploy), func(step string) bool {
		return matches(migrations, step) && !strings.ContainsAny(step, "&;")
	}); len(left) > 0 {
		l.check("predeploy of %s runs before each deployment, but the image does not keep the files that it writes; "+
			"if this writes any, move it to the Dockerfile: %s", e.file, inOrder(left...))
	}
	if len(l.platforms) == 0 || l.platforms[0].file != "Procfile" {
		return
	}
	procfile := l.platforms[0]
	if e.release != "" && procfile.release != e.release {
		e.release, procfile.release = inOrder(e.release, procfile.release), ""
	}
	for i, t := range e.timers {
		at := slices.IndexFunc(procfile.types, func(p processType) bool { return p.name == t.Command })
		if at < 0 {
			continue
		}
		e.timers[i].Command = procfile.types[at].command
		name := serviceName(t.Command)
		isProcess := func(s *Service) bool { return s.Name == name }
		hasCopies := slices.ContainsFunc(e.services, func(s *Service) bool { return isProcess(s) && number(s.Count) > 0 })
		if name != "web" && !hasCopies {
			procfile.services = slices.DeleteFunc(procfile.services, isProcess)
			e.services = slices.DeleteFunc(e.services, isProcess)
		}
	}
}
