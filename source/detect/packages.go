package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// packageJSON is a package.json.
type packageJSON struct {
	*setting

	dir string
}

// version returns the versions that a package may have; "" if the app does not use it.
func (p packageJSON) version(name string) string {
	return cmp.Or(p.peek("dependencies", name), p.peek("devDependencies", name))
}

func (p packageJSON) uses(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return p.version(name) != "" })
}

func (p packageJSON) script(name string) string { return strings.TrimSpace(p.peek("scripts", name)) }

// expanded returns a script with those that it names.
func (p packageJSON) expanded(name string) string {
	text := p.script(name)
	for word := range strings.FieldsSeq(text) {
		for _, s := range p.all("scripts") {
			if named, _ := path.Match(strings.Trim(word, `"'`), s.key); named && s.key != name {
				text += "\n" + s.scalar
			}
		}
	}
	return text
}

// in returns the path of a file of the package.
func (p packageJSON) in(name string) string { return path.Join(p.dir, name) }

// installer is the program that installs the packages of an app.
type installer struct {
	name, lock string
	// setup installs the program, and install the packages.
	setup, install string
}

// lockFiles are the installers with their lock files. Of several, the first one counts.
var lockFiles = [][2]string{
	{"pnpm", "pnpm-lock.yaml"}, {"yarn", "yarn.lock"}, {"bun", "bun.lock"}, {"bun", "bun.lockb"},
	{"npm", "package-lock.json"}, {"npm", "npm-shrinkwrap.json"},
}

// lockOf returns the installer and the lock file of a package. Many sources have several, of which one is kept up.
func (l *detector) lockOf(p packageJSON, only string) (name, file string, current bool) {
	for _, c := range lockFiles {
		if !l.has(p.in(c[1])) || only != "" && only != c[0] {
			continue
		}
		if l.isCurrent(p, c[1]) {
			return c[0], c[1], true
		}
		name, file = cmp.Or(name, c[0]), cmp.Or(file, c[1])
	}
	return name, file, false
}

// isCurrent reports whether a lock file has each package, in the versions that package.json asks for.
func (l *detector) isCurrent(p packageJSON, file string) bool {
	text := l.read(p.in(file))
	if file == "bun.lockb" {
		return true // it is no text
	}
	ranges := !matches(`"lockfileVersion": 1\b`, text[:min(len(text), 300)]) || file == "bun.lock"
	return !slices.ContainsFunc(append(p.all("dependencies"), p.all("devDependencies")...), func(s *setting) bool {
		return matches(`^[\^~]?\d`, s.scalar) &&
			(!strings.Contains(text, s.key) || ranges && !strings.Contains(text, s.scalar))
	})
}

// installerOf returns the installer that package.json names, or else the one whose lock file is there.
func (l *detector) installerOf(root packageJSON) installer {
	named, version, _ := strings.Cut(root.peek("packageManager"), "@")
	version, _, _ = strings.Cut(version, "+") // the digest of corepack
	if !matches(installerNames, named) {
		named, version = l.devInstaller(root), ""
	}
	name, lock, current := l.lockOf(root, named)
	name = cmp.Or(named, name, when(l.has(root.in("pnpm-workspace.yaml")), "pnpm"),
		when(root.uses("@types/bun", "bun-types", "elysia"), "bun"), "npm")
	if lock != "" && !current {
		l.decide("packages that "+root.in(lock)+" lacks", root.in("package.json")+" is newer")
	}
	i := installer{name: name, lock: lock, install: name + " install" + when(current, " --frozen-lockfile")}
	if name == "npm" {
		i.setup = npmSetup(root)
	} else if !matches(`^\d[\w.-]*$`, version) {
		format := find(`(?m)^lockfileVersion: '?(\d+)|^__metadata:\n\s+version: (\d+)`, l.read(root.in(lock)))
		usual := map[string]string{"pnpm": l.usual.PNPM, "yarn": upstream.Yarn, "bun": upstream.Bun}[name]
		usual = cmp.Or(upstream.Installers[name+" "+format], usual)
		version = l.installerVersion(root, name, usual)
	}
	switch {
	case name == "npm" && lock == "" && !l.Left.IsZero():
		i.install = "(npm install --legacy-peer-deps --before=" + l.packagesBefore() + " || npm install)"
	case name == "npm": // since version 7 it refuses packages that disagree about their peers, as many do
		i.install = "(npm " + cmp.Or(when(current, "ci"), "install") + " || npm install --legacy-peer-deps)"
	case name == "pnpm" || name == "bun":
		i.setup = "npm install -g " + name + "@" + version
	case name == "yarn" && number(version) > 1:
		i.setup = "npm install -g --force @yarnpkg/cli-dist@" + version
		i.install = "yarn install" + when(current, " --immutable")
	case name == "yarn": // newer images have no Yarn, and older ones have version 1, which only --force replaces
		i.setup = "npm install -g --force yarn@" + version
	}
	return i
}

// run returns the command that runs a script.
func (i installer) run(script string) string { return i.name + " run " + script }

// line returns the command that installs the program and the packages.
func (i installer) line() string {
	return cmp.Or(when(i.setup != "", i.setup+" && "+i.install), strings.Trim(i.install, "()"))
}

// env returns the settings that the installer needs. Programs find packages in node_modules only.
func (i installer) env() string {
	return when(strings.Contains(i.setup, "cli-dist"), "ENV YARN_NODE_LINKER=node-modules YARN_IGNORE_PATH=1\n")
}

// install returns the steps that install the packages and copy the source. If a package runs a script of the app when
// it is installed, or is in a directory of the app, the whole source has to be there first.
func (n *node) install() string {
	i := n.installer
	n.decide(i.name, cmp.Or(i.lock, "no lock file"))
	if n.apart {
		return i.env() + "COPY . .\n" + n.buildStep("cd "+n.app.dir+" && "+i.line())
	}
	scripts := n.root.script("preinstall") + n.root.script("install") + n.root.script("postinstall") +
		n.root.script("prepare")
	own := slices.ContainsFunc(append(n.root.all("dependencies"), n.root.all("devDependencies")...),
		func(s *setting) bool {
			return matches(`^(?:file|link|patch):`, s.scalar)
		})
	if matches(`prisma|nuxt|nuxi|build`, scripts) {
		return i.env() + "COPY . .\n" + n.buildStep(i.line())
	}
	if own || scripts != "" || n.app.dir != "." || n.root.at("workspaces") != nil || n.has("patches") ||
		n.has(".yarn/plugins") ||
		strings.Contains(n.read("pnpm-workspace.yaml"), "packages:") {
		return i.env() + "COPY . .\nRUN " + i.line() + "\n"
	}
	names := n.glob("package.json", i.lock, ".npmrc", ".yarnrc.yml", "pnpm-workspace.yaml", "bunfig.toml")
	return fmt.Sprintf("%sCOPY %s ./\nRUN %s\nCOPY . .\n", i.env(), strings.Join(names, " "), i.line())
}

// nodeLimits are packages whose versions before some release do not run on the newest Node.
var nodeLimits = []struct {
	name, before string
	node         int
}{
	{"node-sass", "6", 14}, {"pg", "8", 12}, {"gulp", "4", 10}, {"bcrypt", "4", 12}, {"sqlite3", "5", 12},
	{"node-sass", "8", 16},
	{"react-scripts", "5", 16}, {"@vue/cli-service", "5", 16}, {"webpack", "5", 16}, {"next", "12", 16}, {"nuxt", "3", 16},
	{"gatsby", "4", 16}, {"@angular/core", "13", 14}, {"@angular/core", "16", 16}, {"better-sqlite3", "9", 18},
	{"@angular/core", "18", 20}, {"prisma", "5", 18}, {"better-sqlite3", "11", 20}, {"node-sass", "10", 20},
	{"laravel-mix", "6", 14}, {"laravel-mix", "7", 18}, {"@strapi/strapi", "5", 20},
	{"gatsby", "6", 20}, {"@vue/cli-service", "6", 22}, {"@angular/core", "20", 22}, {"better-sqlite3", "12", 22},
	{"better-sqlite3", "12.10", 24},
}

// lockLimits are old formats of lock files. They tell the age of all packages, also of those that are not known here.
var lockLimits = []struct {
	file, format string
	node         int
}{
	{"package-lock.json", `^[^\[]{0,300}?"lockfileVersion": 1\b`, 16},
	{"package-lock.json", `^[^\[]{0,300}?"lockfileVersion": 2\b`, 22},
	{"pnpm-lock.yaml", `^lockfileVersion: '?5`, 18}, {"pnpm-lock.yaml", `^lockfileVersion: '?6`, 22},
	{"package-lock.json", oldJWA, 24}, {"pnpm-lock.yaml", oldJWA, 24}, {"yarn.lock", oldJWA, 24},
}

// oldJWA matches versions of a package below jsonwebtoken that fail to load without SlowBuffer, which Node 25 removed.
const oldJWA = `\bjwa(?:-|@|@npm:)(?:1\.[0-3]\.\d+|1\.4\.[01]|2\.0\.0)\b`

// nodeVersion returns the tag for the version of Node that a file names, or the newest that the app and its packages
// allow.
func (l *detector) nodeVersion(packages ...packageJSON) string {
	file, line := l.pinnedVersion("node|nodejs", packages[0].in(".nvmrc"), ".nvmrc", ".node-version")
	asked := line
	if name := find(`^lts[/-](\S+)`, line); name != "" {
		if asked = l.namedNode(name, file); asked != "" && number(asked) == 0 {
			l.decide("Node "+asked, file)
			return asked
		}
	}
	if number(asked) != 0 {
		return l.atLeast(number(asked), file, packages[0])
	}
	version, from := number(l.usual.Node), "no version in package.json, .nvmrc or .node-version"
	if matches(`^(?:lts(?:/\*)?|node|stable|latest|current)$`, line) {
		from = line + " in " + file
	}
	// Without a lock file, the app gets the packages of today. One of them may ask for a newer Node than it ever ran on.
	strict := l.installerOf(packages[0]).lock == "" && l.Left.IsZero() &&
		matches(`(?m)^engine-strict *= *true`, l.read(".npmrc"))
	if tried, by := l.tried("node"); number(tried) >= 14 && !strict {
		version, from = number(tried), by
	}
	for _, p := range packages {
		for _, c := range nodeLimits {
			if has := p.version(c.name); older(has, c.before) && c.node < version {
				version, from = c.node, c.name+" "+has+" in "+p.in("package.json")
			}
		}
		for _, c := range lockLimits {
			if name := p.in(c.file); c.node < version && matches(c.format, l.read(name)) &&
				l.installerOf(p).lock == c.file {
				version, from = c.node, "the age of "+name
			}
		}
	}
	if allowed, by := l.allowedNode(packages, version); allowed != 0 {
		version, from = allowed, by
	}
	return l.atLeast(version, from, packages[0])
}

// nodeFloors are packages that need a version of Node since some release. Files that pin Node are often forgotten.
var nodeFloors = []struct {
	name, since string
	node        int
}{
	{"next", "13.5", 18}, {"next", "16", 20}, {"vite", "5", 18}, {"vite", "7", 20}, {"astro", "3", 18}, {"astro", "6", 22},
	{"nuxt", "3.8", 18}, {"nuxt", "4", 20}, {"gatsby", "5", 18}, {"prisma", "6", 18}, {"prisma", "7", 20},
	{"@nestjs/core", "11", 20}, {"express", "5", 18}, {"mongoose", "8", 16}, {"tailwindcss", "4", 20},
}

// atLeast decides on a version of Node, or on a newer one if the packages need that.
func (l *detector) atLeast(version int, from string, p packageJSON) string {
	for _, c := range nodeFloors {
		if has := p.version(c.name); number(has) > 0 && !older(has, c.since) && version < c.node {
			version, from = c.node, c.name+" "+has+" in package.json"
		}
	}
	if i := l.installerOf(p); version < 18 && matches(`pnpm@(?:9|1\d)`, i.setup) {
		version, from = 18, i.lock
	}
	if version < 22 && matches(`pnpm@11\b`, l.installerOf(p).setup) {
		version, from = 22, "pnpm 11 needs it"
	}
	tag := l.nodeTag(version, p)
	l.decide("Node "+tag, from)
	return tag
}

// newestAllowed is newestMajor for Node.
func newestAllowed(allowed string, limit int) int { return newestMajor(allowed, limit, true) }

// newestMajor returns the newest major version in a range of npm that is not after limit, or else the oldest.
func newestMajor(allowed string, limit int, isNode bool) int {
	best, oldest := 0, 0
	for part := range strings.SplitSeq(allowed, "||") {
		low, high := number(part), number(part)
		switch upper := find(`<\s*v?(\d+)(?:\.[0x]){0,2}\s*$`, part); {
		case upper != "":
			high = number(upper) - 1
			if isNode && high < 27 { // until then, odd ones had no long-term support
				high -= high % 2
			}
		case matches(`<|\s-\s`, part):
			high = number(find(`(?:<=?|\s-)\s*v?(\d+)`, part))
		case strings.Contains(part, ">"):
			high = max(low, limit)
		}
		if strings.HasPrefix(strings.TrimSpace(part), "<") {
			low = 0
		}
		if low <= limit {
			best = max(best, low, min(high, limit))
		} else if oldest == 0 {
			oldest = low
		}
	}
	return cmp.Or(best, oldest, limit)
}
