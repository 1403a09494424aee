package detect

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// wraps reports whether the ENTRYPOINT of the app's own image runs whatever command it gets. An image without one does.
func (l *detector) wraps() bool {
	entry := strings.Join(l.own.entrypoint, " ")
	script := l.scriptsIn(entry)
	if entry == "" || matches(`(?:tini|dumb-init)(?: -\S+)*$|^bundle exec$`, entry) ||
		matches(`(?m)^\s*(?:exec +(?:(?:gosu|su-exec) \S+ +|bundle exec +)?)?"?\$\{?@|exec\(\*ARGV`, script) {
		return true
	}
	// These forms count only with a stated command for web, so that the workers of other live apps stay as they are.
	return l.own.web != "" && (matches(` --$|(?:^|/)env$|\b(?:poetry|uv|pipenv|pdm) run$`, entry) ||
		matches(`(?:\bexec| --|\b(?:tini|dumb-init)|\b(?:gosu|su-exec) \S+) +"?\$\{?@`, script))
}

// takesAsArguments reports whether a command is written as arguments for the ENTRYPOINT, which is how Dokku runs it.
func (l *detector) takesAsArguments(command string) bool {
	d, first := l.own, find(`^(\S+)`, command)
	entry := strings.Join(d.entrypoint, " ")
	script, word := l.scriptsIn(entry), regexp.QuoteMeta(strings.ToValidUTF8(first, "?"))
	switch {
	case entry == "" || first == "" || slices.Contains(d.entrypoint, "-c"):
		return false
	case matches(`^(?:\w+=|\(|(?:cd|exec|if|for)$)`, first): // it begins with shell syntax
		return false
	case path.Base(first) == path.Base(d.entrypoint[0]) || script != "" && !matches(`\$\{?[@*1]|(?i:argv)`, script):
		return false
	case matches(`(?m)(?:^\s*|\|\s*)["']?`+word+`["']?\s*(?:\|.*)?\)|\$\{?1\S* ==? ["']?`+word+`["' ]`, script):
		return true // the script knows this word
	case matches(`^(?:\S*/)?(?:node|bun|python[\d.]*|ruby|php|java)(?: -\S+)*$`, entry):
		return matches(`^-|\.(?:[cm]?js|ts|py|rb|php|jar)$`, first)
	}
	// If web begins like the CMD, all commands are written like the CMD.
	return first[0] == '-' || len(d.command) > 0 && (first == d.command[0] || find(`^(\S+)`, d.web) == d.command[0])
}

// avoidEntrypoint lets commands run by themselves, if the ENTRYPOINT of the image would ignore them or take them for
// its arguments. Those that are meant as its arguments get the ENTRYPOINT in front of them, because a command that
// needs a shell would otherwise reach it as "sh -c".
func (l *detector) avoidEntrypoint() {
	if l.wraps() {
		return
	}
	web := &l.Services[0]
	if web.Command == "" && (web.Release+web.AfterRelease != "" || len(l.Timers) > 0) {
		web.Command, web.Direct = l.imageCommand(), true
	}
	for i := range l.Services {
		s := &l.Services[i]
		if s.Command == "" || l.isArguments(s.Command) {
			continue
		}
		s.Direct = true
		if command := l.afterEntrypoint(s.Command); command != s.Command {
			s.Command = command
		} else {
			l.decide(s.Name+" without the ENTRYPOINT", l.own.file+" would not run its command")
		}
	}
	if web.Direct {
		web.Release, web.AfterRelease = l.afterEntrypoint(web.Release), l.afterEntrypoint(web.AfterRelease)
		for i := range l.Timers {
			l.Timers[i].Command = l.afterEntrypoint(l.Timers[i].Command)
		}
	}
}

// afterEntrypoint puts the ENTRYPOINT in front of a command of another platform that is written as its arguments.
func (l *detector) afterEntrypoint(command string) string {
	stated := slices.ContainsFunc(l.platforms, func(e *elsewhere) bool {
		return !e.earlier && (e.release == command || e.afterRelease == command ||
			slices.ContainsFunc(e.timers, func(t Timer) bool { return t.Command == command }) ||
			slices.ContainsFunc(e.services, func(s *Service) bool { return s.Command == command && !s.Direct }))
	})
	return when(stated && l.takesAsArguments(command), commandLine(l.own.entrypoint)+" ") + command
}

// isArguments reports whether a command was written for the ENTRYPOINT: Fly.io passes its commands to that.
func (l *detector) isArguments(command string) bool {
	return slices.ContainsFunc(l.platforms, func(e *elsewhere) bool {
		return e.file == "fly.toml" && slices.ContainsFunc(e.services, func(s *Service) bool { return s.Command == command })
	}) || command == l.compose.command
}
