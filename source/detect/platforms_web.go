package detect

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// buildpackServer matches the web servers that only Heroku's buildpacks bring.
const buildpackServer = `(?:\S*heroku-php-|bin/start-nginx)`

// withServer returns a command with the server of an image in the place of a buildpack's. It returns "" if nothing else
// is left of the command, or if that server is unknown.
func (l *detector) withServer(command, server string) string {
	if !matches(buildpackServer, command) || l.has(find(`(bin/start-nginx\S*)`, command)) {
		return command
	}
	steps := find(`^(.*(?:&&|;))\s*`+buildpackServer, command)
	return when(steps != "" && server != "", steps+" exec "+server)
}

// ownWebCommand returns the command that a file gives web in the app's own image; "" for that of the image.
func (l *detector) ownWebCommand(e *elsewhere) string {
	d := l.own
	if e.earlier {
		return when(e.docker || d.start == "", e.command("web"))
	}
	server := commandLine(slices.Concat(d.entrypoint, d.command))
	return l.withServer(e.command("web"), cmp.Or(server, when(matches(`php.*apache`, d.base), "apache2-foreground")))
}

// startWeb gives web the command of another platform, and reports whether the image can run it.
func (l *detector) startWeb(web, stated *Service, e *elsewhere) bool {
	command := ""
	switch {
	case l.own != nil:
		command = l.ownWebCommand(e)
	case l.closed:
	case l.replaceCommand(stated.Command):
		l.fitCommand(web, stated.Command, e.file)
		return true
	case !e.earlier && matches(`(?m)^FROM php:\S+apache`, l.Dockerfile):
		command = l.withServer(stated.Command, "apache2-foreground")
		l.fitCommand(web, command, e.file)
	}
	if command != "" {
		web.Command, web.Direct = command, stated.Direct
	}
	return command != ""
}

// imageCommand returns what the image runs by default.
func (l *detector) imageCommand() string {
	if l.own != nil {
		return commandLine(slices.Concat(l.own.entrypoint, l.own.command))
	}
	return commandLine(declaredBy(l.Dockerfile, "").command)
}

// listedWithoutWeb returns the file that lists the app's processes without web, unless any file has a command for web.
func (l *detector) listedWithoutWeb() *elsewhere {
	at := slices.IndexFunc(l.platforms, func(e *elsewhere) bool { return e.withoutWeb && !e.earlier })
	if at < 0 || slices.ContainsFunc(l.platforms, func(e *elsewhere) bool { return e.command("web") != "" }) {
		return nil
	}
	return l.platforms[at]
}

// stackOfWorker finds the stack of an app that has no server, and that only the command of its worker can start.
func (l *detector) stackOfWorker() stack {
	workers := l.processes()
	if l.listedWithoutWeb() == nil || len(workers) == 0 {
		return nil
	}
	l.onlyCommand = workers[0]
	s, err := l.stack()
	if err != nil {
		return nil
	}
	return s
}

// needsWeb reports whether an app has a web service, although a file lists its processes without one. On Heroku and
// Dokku, the buildpack or the Dockerfile supplies web in that case, so a server stays. So does the web of a live app,
// whose user has only added a worker. But no command runs twice.
func (l *detector) needsWeb(e *elsewhere) bool {
	start := l.program(l.imageCommand())
	if l.onlyCommand != "" || slices.ContainsFunc(l.processes(), func(c string) bool { return l.program(c) == start }) {
		return false
	}
	return l.Services[0].Port != 0 || l.PortGiven || l.liveWeb() != nil && !l.hadWebCommand(e.file)
}

// program returns a command in a form that is the same for the usual ways to write it.
func (l *detector) program(command string) string {
	if script := find(`\b(?:npm|yarn|pnpm|bun)(?: run)? ([\w:-]+)'?$`, command); script != "" {
		command = cmp.Or(l.loosely("package.json").peek("scripts", script), command)
	}
	parts := strings.Fields(compiled(`["']|\S*/`).ReplaceAllString(strings.ReplaceAll(command, "python3", "python"), ""))
	return strings.Join(slices.DeleteFunc(parts, func(word string) bool {
		return matches(`^(?:sh|bash|-c|-u|--|exec|bundle|env|tini|dumb-init|.*entrypoint.*)$`, word)
	}), " ")
}

// leaveOutWeb removes web from an app that has only workers and timers. The first worker takes over its hooks and its
// volumes. Without a worker, web remains for the timers, and has no copies.
func (l *detector) leaveOutWeb() {
	web, e := l.Services[0], l.listedWithoutWeb()
	at := slices.IndexFunc(l.platforms, func(e *elsewhere) bool { return e.scheduled })
	switch {
	case at >= 0 && len(l.Timers) > 0:
		e = l.platforms[at]
	case e == nil || len(l.Services)+len(l.Timers) == 1 || l.needsWeb(e):
		return
	}
	l.WithoutWeb = true
	l.Checks = slices.DeleteFunc(l.Checks, func(c string) bool {
		return c == l.PortCheck || matches(`^no file (?:starts a server|tells the port)`, c)
	})
	l.undecide(`^(?:port \d|health check )`)
	maps.DeleteFunc(l.env, func(_ string, v variable) bool { return matches(`\$\{SERVICE_\w+_WEB\}`, v.value) })
	if len(l.Services) == 1 || e.scheduled {
		l.Services[0].Port, l.Services[0].Count = 0, "0"
		l.decide("web runs only for its timers", e.file)
		return
	}
	l.Services = l.Services[1:]
	main := &l.Services[0]
	main.Release, main.AfterRelease = web.Release, web.AfterRelease
	for _, v := range web.Volumes {
		if !slices.ContainsFunc(main.Volumes, func(own string) bool { return mountPath(own) == mountPath(v) }) {
			main.Volumes = append(main.Volumes, v)
		}
	}
	l.decide("no service web", e.file+" lists none")
}
