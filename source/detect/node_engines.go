package detect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// devEngines returns the entries of a kind, which is runtime or packageManager. There may be one, or a list.
func (p packageJSON) devEngines(kind string) []*setting {
	if one := p.at("devEngines", kind); one.peek("name") != "" {
		return []*setting{one}
	}
	return p.all("devEngines", kind)
}

// devEngine returns the entry for a program; nil if there is none.
func (p packageJSON) devEngine(name string) *setting {
	for _, s := range slices.Concat(p.devEngines("packageManager"), p.devEngines("runtime")) {
		if s.peek("name") == name {
			return s
		}
	}
	return nil
}

// narrow returns the patch or minor version that a range of npm is limited to; "" if it allows more.
func narrow(allowed string) string {
	return find(`^[=v]*(\d+\.\d+\.\d+)(?:\+\S+)?$|^[=v]*(\d+\.\d+)(?:\.[x*])?$|^~(\d+\.\d+)(?:\.\w+)?$`, allowed)
}

// installerNames matches the programs that install packages.
const installerNames = `^(?:npm|pnpm|yarn|bun)$`

// devInstaller returns the installer that devEngines names, or "". Of several, it prefers one that has a lock file.
func (l *detector) devInstaller(p packageJSON) (first string) {
	for _, s := range p.devEngines("packageManager") {
		name := when(matches(installerNames, s.peek("name")), s.peek("name"))
		if _, lock, _ := l.lockOf(p, name); name != "" && lock != "" {
			return name
		}
		first = cmp.Or(first, name)
	}
	return first
}

// installerVersion returns the version of pnpm, Yarn or Bun for a package without packageManager. usual is the one
// that fits its lock file.
func (l *detector) installerVersion(p packageJSON, name, usual string) string {
	tool := name + when(name == "yarn", "|cli-dist")
	from, version := l.writtenVersion(tool, "."+name+"-version")
	allowed := cmp.Or(p.devEngine(name).peek("version"), p.peek("volta", name), p.peek("engines", name))
	if number(version) == 0 && number(allowed) != 0 {
		from, version = "package.json", cmp.Or(narrow(allowed), fmt.Sprint(newestMajor(allowed, number(usual), false)))
	}
	handsOver := name == "yarn" && number(version) == 1 && number(usual) > 1 // Yarn 1 only starts the app's own Yarn
	if number(version) == 0 || handsOver || !l.heeds(tool, version, from) {
		return usual
	}
	return version
}

// npmSetup returns the command that installs the npm that devEngines asks for, because another one would refuse to run.
func npmSetup(p packageJSON) string {
	s := p.devEngine("npm")
	allowed := s.peek("version")
	return when(isEnforced(s) && matches(`^[\d^~<>=v][\w .^~<>=|*-]*$`, allowed),
		"npm install -g "+commandLine([]string{"npm@" + allowed}))
}

// isEnforced reports whether installers stop if an entry of devEngines is not met.
func isEnforced(s *setting) bool { return s != nil && matches(`^(?:error)?$`, s.peek("onFail")) }

// scriptRunner returns the command that runs a script of the root package. npm refuses to, if devEngines names another
// installer.
func (l *detector) scriptRunner(script string) string {
	root := packageJSON{l.loosely("package.json"), "."}
	installs := root.at("dependencies") != nil || root.at("devDependencies") != nil
	if l.devInstaller(root) != "" && installs {
		return l.installerOf(root).run(script)
	}
	return "npm run " + script
}

// allowedNode returns the version of Node that the first of some packages allows, and where it says so. It returns 0
// if none does. usual is the version that the app would get otherwise.
func (l *detector) allowedNode(packages []packageJSON, usual int) (version int, from string) {
	for _, p := range packages {
		if pinned := p.peek("volta", "node"); number(pinned) != 0 {
			return newestAllowed(pinned, usual), "volta.node in package.json"
		}
		if allowed := p.devEngine("node").peek("version"); number(allowed) != 0 {
			if version = newestAllowed(allowed, usual); l.heeds("node", fmt.Sprint(version), "package.json") {
				return version, "devEngines.runtime in package.json"
			}
		}
		if allowed := p.peek("engines", "node"); number(allowed) != 0 {
			return newestAllowed(allowed, usual), "engines.node in package.json"
		}
	}
	return 0, ""
}

// nodeTag returns the tag for a major version. It is more exact if the installer would refuse the newest release.
func (l *detector) nodeTag(version int, p packageJSON) string {
	s := p.devEngine("node")
	exact := narrow(s.peek("version"))
	if number(exact) == version && isEnforced(s) && (l.installerOf(p).name == "npm" || s.peek("onFail") != "") {
		return exact
	}
	return fmt.Sprint(version)
}

// namedNode returns the version that a name such as lts/iron or lts/-1 stands for. A name that is newer than this
// program is returned as it is, because it is also a tag. For lts/*, the usual rules decide, so it returns "".
func (l *detector) namedNode(name, from string) string {
	all := upstream.NodeReleases
	at := slices.IndexFunc(all, func(r upstream.NodeRelease) bool { return r.Name == strings.ToLower(name) })
	if back := number(name); name[0] == '-' && back > 0 {
		at = slices.IndexFunc(all, func(r upstream.NodeRelease) bool { return r.Version == number(l.usual.Node) }) - back
	}
	version := find(`^([a-z]+)$`, strings.ToLower(name))
	if at >= 0 {
		version = fmt.Sprint(all[at].Version)
	}
	const alwaysRead = `^(?:fermium|gallium|hydrogen|iron|jod|krypton)$`
	return when(version != "" && (matches(alwaysRead, name) || l.heeds("node", version, from)), version)
}
