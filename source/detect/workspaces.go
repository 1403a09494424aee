package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// members returns the packages of a workspace of npm, pnpm, Yarn or Bun.
func (n *node) members() (members []packageJSON, err error) {
	patterns := slices.Concat(n.root.texts("workspaces"), n.root.texts("workspaces", "packages"),
		n.loosely("pnpm-workspace.yaml").texts("packages"))
	for _, pattern := range patterns {
		if pattern == "" || strings.HasPrefix(pattern, "!") {
			continue
		}
		for _, name := range n.glob(path.Join(strings.ReplaceAll(pattern, "**", "*"), "package.json"),
			when(strings.Contains(pattern, "**"), path.Join(strings.ReplaceAll(pattern, "**", "*/*"), "package.json"))) {
			s, err := n.parse(name)
			if err != nil {
				return nil, err
			}
			dir := path.Dir(name)
			known := slices.ContainsFunc(members, func(p packageJSON) bool { return p.dir == dir })
			if dir != "." && !known && !strings.Contains(dir, "node_modules") {
				members = append(members, packageJSON{s, dir})
			}
		}
	}
	return members, nil
}

// chooseMember finds the app in a workspace: the root, if that is one, or else a member that serves something.
func (n *node) chooseMember() error {
	members, err := n.members()
	if err != nil || len(members) == 0 {
		return err
	}
	var dirs []string
	for _, p := range members {
		library := p.at("exports") != nil && p.script("start") == "" || p.at("peerDependencies") != nil ||
			p.uses("expo", "react-native", "electron") || matches(`^(?:examples?|tooling|tools|e2e)\b`, p.dir)
		if p.dir == n.Program || !library && n.serves(p) {
			dirs = append(dirs, p.dir)
		}
	}
	delegates := matches(`turbo|lerna|\bnx\b|workspace|--filter|pnpm -|-w |concurrently|\bcd `,
		n.root.script("start")+" "+n.root.script("dev"))
	if n.Program == "." || len(dirs) == 0 || n.Program == "" && n.serves(n.root) && !delegates {
		return nil
	}
	var served []packageJSON // pages that the server reads are part of it
	for _, p := range members {
		if f := n.frameworkOf(p); f != nil && f.pages != "" && len(dirs) > 1 && p.dir != n.Program &&
			slices.Contains(dirs, p.dir) && n.isServed(p, scriptEndings) {
			served, dirs = append(served, p), slices.DeleteFunc(dirs, func(dir string) bool { return dir == p.dir })
		}
	}
	for _, p := range members { // a manual is not what a workspace is about
		if n.Program == "" && len(dirs) > 1 && slices.Contains(dirs, p.dir) &&
			p.uses("vitepress", "@docusaurus/core", "@astrojs/starlight", "nextra", "fumadocs-core") {
			dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == p.dir })
			n.decide("not the app in "+p.dir, "it is a manual")
		}
	}
	dir, err := n.choose(dirs)
	if err != nil {
		return err
	}
	n.app = members[slices.IndexFunc(members, func(p packageJSON) bool { return p.dir == dir })]
	n.decide("the app in "+dir, "the workspace")
	n.scope = []string{dir}
	n.addParts(n.app, members)
	for _, p := range served {
		n.addParts(p, members)
		n.scope, n.parts = append(n.scope, p.dir), append(n.parts, p)
	}
	return nil
}

// followStart takes the package in a directory for the app, if the root only starts that one.
func (n *node) followStart() {
	start := n.app.resolve(n.root.script("start"))
	dir := path.Clean(find(`^npm (?:run )?start --prefix[ =]([\w./-]+)$|^npm --prefix[ =]([\w./-]+) (?:run )?start$|`+
		`^cd ([\w./-]+) *(?:&&|;) *(?:npm|yarn|pnpm|node) [\w ./]+$|^node (?:\./)?([\w-]+)/\S+$`, start))
	p := packageJSON{n.loosely(path.Join(dir, "package.json")), dir}
	if n.app.dir == "." && dir != "." && p.uses(servers...) && !n.root.uses(servers...) {
		n.root, n.app, n.installer, n.apart = p, p, n.installerOf(p), true
		n.decide("the app in "+dir, "scripts.start in package.json")
	}
}

// addParts adds the members that a package needs, each after those that it needs itself.
func (n *node) addParts(of packageJSON, members []packageJSON) {
	for _, p := range members {
		if of.uses(p.peek("name")) && !slices.Contains(n.scope, p.dir) {
			n.scope = append(n.scope, p.dir)
			n.addParts(p, members)
			n.parts = append(n.parts, p)
		}
	}
}

// serves reports whether a package is an app.
func (n *node) serves(p packageJSON) bool {
	return n.frameworkOf(p) != nil || p.script("start")+p.script("start:prod") != "" && p.uses(servers...)
}

// build returns the steps that build the app, after the members that it needs. Turborepo knows the order itself.
func (n *node) build() string {
	if command := n.statedBuild(); command != "" {
		return n.buildStep(command)
	}
	var commands []string
	for _, p := range n.parts {
		if p.script("build") != "" {
			commands = append(commands, "(cd "+commandLine([]string{path.Join("/app", p.dir)})+" && "+n.installer.run("build")+
				")")
		}
	}
	script := ""
	for _, name := range []string{"build", "heroku-postbuild", "build:prod", "build:production",
		when(n.pages, "docs:build")} {
		script = cmp.Or(script, when(n.app.script(name) != "", name))
	}
	if n.app.script(script) != "" {
		if steps, _ := n.buildScript(script); steps != "" {
			commands = append(commands, steps)
		}
	} else if n.framework != nil && n.framework.build != "" {
		commands = append(commands, n.framework.build)
	} else if n.compile != "" || matches(`^node (?:\./)?(?:dist|build)/`, n.server) && n.has(n.app.in("tsconfig.json")) {
		commands = append(commands, cmp.Or(n.compile, "tsc"))
	}
	if len(commands) == 0 {
		return ""
	}
	if name := n.app.peek("name"); n.app.dir != "." && n.has("turbo.json") && n.root.uses("turbo") && name != "" {
		commands = []string{"cd /app && TURBO_TELEMETRY_DISABLED=1 turbo run build " +
			when(!older(n.root.version("turbo"), "2"), "--env-mode=loose ") + commandLine([]string{"--filter=" + name + "..."})}
	}
	n.decide(commands[len(commands)-1], "scripts.build in "+n.app.in("package.json"))
	return n.buildStep(strings.Join(commands, " && ") + n.withoutDatabase())
}

// buildScript returns the command that runs a script in the build. That has no database, so the steps that change one
// are moved out of it, and those that empty one are dropped.
func (n *node) buildScript(name string) (command string, moved []string) {
	var kept []string
	whole := true
	for _, script := range []string{"pre" + name, name, "post" + name} {
		line := n.app.script(script)
		if names := find(`^(?:run-s|npm-run-all) ([\w: -]+)$`, line); names != "" && !strings.Contains(line, " -") {
			line = n.installer.run(strings.Join(strings.Fields(names), " && "+n.installer.run("")))
		}
		for step := range strings.SplitSeq(line, "&&") {
			switch step = strings.TrimSpace(step); {
			case step == "":
			case matches(`(?:migrate|db)[ :](?:reset|fresh)|--force-reset`, n.app.resolve(step)):
				n.decide("no "+step, "it empties the database")
				whole = false
			case matches(`migrate|migration:run|db[ :](?:push|seed)|drizzle-kit push`, n.app.resolve(step)) &&
				!matches(`\bbuild\b`, n.app.resolve(step)):
				whole = false
				moved = append(moved, step)
			default:
				kept = append(kept, step)
			}
		}
	}
	if whole {
		return n.installer.run(name), nil
	}
	return strings.Join(kept, " && "), moved
}

// withoutDatabase returns what builds an app of Next if its pages ask the database while they are built: they are then
// made for each request.
func (n *node) withoutDatabase() string {
	if !n.app.uses("next") || n.pages || len(n.Resources) == 0 && !n.sqlite {
		return ""
	}
	if !older(n.app.version("next"), "15.3") {
		const build = "next build --experimental-build-mode "
		return " || \\\n    (" + build + "compile && " + build + "generate-env)"
	}
	layout := n.which(n.app.in("app/layout.[jt]s*"), n.app.in("src/app/layout.[jt]s*"))
	if layout != "" && !matches(`use client|const dynamic\b`, n.code(layout)) {
		return ` || \` + "\n" + `    (printf '\nexport const dynamic = "force-dynamic"\n' >> ` +
			commandLine([]string{"/app/" + layout}) + " && next build)"
	}
	for name, text := range n.sources(scriptEndings...) {
		if matches(`app/(?:[^\[]*/)?page\.`, name) && matches(`await (?:prisma|db)\.`, text) &&
			!matches(`force-dynamic|revalidate = 0|[sS]ession|auth|[uU]ser|searchParams|cookies`, text) {
			n.check(`%s asks the database, and the build has none: add export const dynamic = "force-dynamic"`, name)
		}
	}
	return ""
}
