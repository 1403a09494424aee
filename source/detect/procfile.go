package detect

import (
	"slices"
	"strings"
)

// buildpackWrappers matches programs that only Heroku's buildpacks bring, and that a command runs without.
const buildpackWrappers = `^\s*(jemalloc\.sh|bin/start-(?:pgbouncer|stunnel)[\w-]*|bin/qgtunnel) `

// processType is a line of a Procfile.
type processType struct{ name, command string }

// processTypes returns the lines of the Procfile.
func (l *detector) processTypes() (types []processType) {
	for line := range strings.Lines(l.code("Procfile")) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, command, _ := strings.Cut(line, ":")
		if wrapper := find(buildpackWrappers, command); wrapper != "" && !l.has(wrapper) {
			command = strings.Replace(command, wrapper+" ", "", 1)
			l.decide("commands run without "+wrapper+", which only a buildpack has", "Procfile")
		}
		t := processType{strings.TrimSpace(name), strings.TrimSpace(command)}
		if !matches(`^[\w-]+$`, t.name) || t.command == "" {
			l.refuse("Procfile", "this line of Procfile is not NAME: COMMAND: %s", line)
			continue
		}
		if slices.ContainsFunc(types, func(other processType) bool {
			return serviceName(other.name) == serviceName(t.name) && other.command != t.command
		}) {
			l.refuse("Procfile", "Procfile has two commands for %s", serviceName(t.name))
		}
		types = append(types, t)
	}
	return types
}

// procfile reads the processes of a Procfile.
func (l *detector) procfile() {
	if !l.has("Procfile") {
		return
	}
	e := l.newElsewhere("Procfile")
	e.types = l.processTypes()
	hasRelease := slices.ContainsFunc(e.types, func(t processType) bool { return t.name == "release" })
	for _, t := range e.types {
		switch {
		case t.name == "release", t.name == "postdeploy" && !hasRelease && matches(migrations, t.command):
			e.release = t.command
		case t.name == "console" || t.name == "rake" || t.name == "postdeploy":
			l.check("%s of Procfile is no service; to run it, type: slipway run web %s", t.name, t.command)
		case e.earlier && wasLeftOut(t):
			l.decide("no service "+t.name, "its command in Procfile is for development")
		default:
			e.service(t.name).Command = t.command
		}
	}
	e.withoutWeb = len(e.services) > 0 && e.command("web") == ""
	l.platforms = append(l.platforms, e)
}
