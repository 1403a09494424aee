package detect

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// frontends returns the packages below the root that build pages or styles for a server, outside of a workspace.
func (l *detector) frontends() (all []packageJSON) {
	if len(l.scope) > 0 || l.has("pnpm-workspace.yaml") || l.loosely("package.json").at("workspaces") != nil {
		return nil
	}
	for _, name := range l.glob("*/package.json", "*/*/package.json") {
		p := packageJSON{l.loosely(name), path.Dir(name)}
		if top, _, _ := strings.Cut(name, "/"); top[0] != '.' && !slices.Contains(skipped, top) && !matches(aside, p.dir) &&
			!strings.Contains(name, "node_modules") && p.builder() != "" && matches(`^[\w./-]+$`, name) &&
			p.uses("react", "vue", "svelte", "@angular/core", "vite", "webpack", "tailwindcss") &&
			!p.uses("react-native", "electron") {
			all = append(all, p)
		}
	}
	return all
}

// builder returns the script that builds the pages or styles of a package for production, or "".
func (p packageJSON) builder() string {
	const names = `build (?:build[:_-])?prod(?:uction)? build[:_-](?:s?css|tailwind|assets)\S* (?:tailwind|s?css)[:_-]build`
	for name := range strings.FieldsSeq(names) {
		for _, s := range p.all("scripts") {
			if matches(`^`+name+`$`, s.key) && !matches(`watch|\b(?:go|python3?|docker|gunicorn|uvicorn) `, s.scalar) {
				return s.key
			}
		}
	}
	return ""
}

// isServed reports whether a server reads what a package builds: it names the result, or that is put among its files.
func (l *detector) isServed(p packageJSON, endings []string) bool {
	if p.uses("webpack-bundle-tracker") || matches(`(?:outDir|outputDir|outputPath|path)"?:.*["']\.\./|(?:-o|BUILD_PATH)[ =]['"]?\.\./`,
		l.code(l.glob(p.in("*.config.*"), p.in("angular.json"), p.in("package.json"))...)) {
		return true
	}
	named := regexp.QuoteMeta(path.Base(p.dir)) + `["'/\\, ]+(?:dist|build|out)\b`
	for name, text := range l.sources(endings...) {
		if raw := l.read(name); !below(name, p.dir) && matches(named, text) ||
			path.Ext(name) == ".go" && (matches(named, raw) || below(name, p.dir) && strings.Contains(raw, "//go:embed")) {
			return true
		}
	}
	return false
}

// buildFrontends returns the steps that build the packages which the server reads, unless the root does that.
// apart is the directory of a server that is built without the root, or "".
func (l *detector) buildFrontends(apart string, endings ...string) (steps string) {
	root, scripts := packageJSON{l.loosely("package.json"), "."}, ""
	for _, s := range root.all("scripts") {
		scripts += when(apart == "" && matches(`^(?:pre|post|heroku-post)?(?:build|install)$`, s.key),
			root.expanded(s.key)+"\n")
	}
	for _, p := range l.frontends() {
		i := l.installerOf(p)
		command := when(i.setup != "", i.setup+" && ") + i.install
		switch named := strings.Contains(scripts, p.dir); {
		case p.dir == apart:
			command = ""
		case named && matches(`install|\bci\b|yarn &&`, scripts):
			command = ""
		case named:
		case l.isServed(p, endings):
			command += " && " + i.run(p.builder())
			l.decide(i.run(p.builder())+" in "+p.dir, "the server reads what it builds")
		default:
			continue
		}
		l.built = append(l.built, p.dir)
		if command != "" {
			steps += l.buildStep("cd " + when(apart != "", "/app/") + p.dir + " && " + command)
		}
	}
	return steps
}

// assets returns the steps that build the scripts and styles of a server in another language than JavaScript.
func (l *detector) assets(endings ...string) string {
	script := packageJSON{l.loosely("package.json"), "."}.builder()
	serves := l.has("package.json") && l.mentions(`NpmFinder|(?:DIR|ROOT|Dir\(|[sS]tatic).*["'/]node_modules`, endings...)
	steps := l.buildFrontends("", endings...)
	if script == "" && steps == "" && !serves {
		const tailwind = `tailwindcss .*(?:-o|--output) +(\S+\.css)`
		for _, name := range l.glob("Makefile", "Taskfile.y*ml", "[jJ]ustfile", "package.json", ".air.toml") {
			if file := find(tailwind, l.read(name)); file != "" && !l.has(path.Clean(file)) {
				l.check("%s makes %s, which is not in the source: add that step to the Dockerfile", name, file)
			}
		}
		return ""
	}
	l.ignore = append(l.ignore, "**/node_modules")
	node, packages := l.nodeBeside(true)
	if script == "" {
		return node + when(serves, packages) + steps
	}
	l.decide(l.scriptRunner(script), "scripts."+script+" in package.json")
	return node + packages + steps + "RUN " + l.scriptRunner(script) + "\n"
}

// checkFrontends names the pages in the source that the image leaves out.
func (l *detector) checkFrontends() {
	if l.own != nil || l.pages {
		return
	}
	builds := l.code(l.glob("pom.xml", "build.gradle*", "mix.exs", "*.csproj", "*/*.csproj")...)
	step := find(`(?m)^RUN .*\b((?:npm run|(?:yarn|pnpm|bun)(?: run)?) (?:build|prod)[\w:-]*)`, l.code(l.passed))
	if step != "" && !matches(`node|npm|precompile|assets\.deploy|frontend`, l.Dockerfile+builds) {
		l.check("%s has the step %s, and %s does not: add it there, or pages lack what it builds", l.passed, step, Beside)
	}
	for _, p := range l.frontends() {
		if !slices.Contains(l.built, p.dir) && !strings.Contains(builds, path.Base(p.dir)) {
			l.lacks = "the pages of " + p.dir
			l.check("the Dockerfile does not build %s: if that is an app of its own, run slipway init %[1]s", p.dir)
		}
	}
}

// nodeBeside returns the steps that add Node to the image of another language, and that install the app's packages for
// it. needed says that the app needs Node even without any.
func (l *detector) nodeBeside(needed bool) (node, packages string) {
	root := packageJSON{l.loosely("package.json"), "."}
	if root.at("dependencies") != nil || root.at("devDependencies") != nil {
		i := l.installerOf(root)
		packages = i.env() + "RUN " + i.line() + "\n"
	} else if !needed {
		return "", ""
	}
	if root.uses("@rails/webpacker") {
		root = packageJSON{settingOf("", "", map[string]any{"dependencies": map[string]any{"webpack": "4"}}), "."}
	}
	return copyNode(l.nodeVersion(append([]packageJSON{root}, l.frontends()...)...)), packages
}

// copyNode returns the steps that copy Node and npm from their image. Newer versions also need its libatomic, which
// the slim images of other languages lack.
func copyNode(version string) string {
	from := "COPY --from=node:" + version + "-slim "
	atomic := number(version) == 0 || number(version) >= upstream.NodeNeedsLibatomic // only new ones go by name
	return from + "/usr/local/bin/node /usr/local/bin/\n" +
		from + "/usr/local/lib/node_modules /usr/local/lib/node_modules\n" +
		when(atomic, from+"/usr/lib/*-linux-*/libatomic.so.1.* /usr/local/lib/\n") +
		"RUN " + when(atomic, "ldconfig && ") +
		"for p in npm npx; do ln -sf ../lib/node_modules/npm/bin/$p-cli.js /usr/local/bin/$p; done\n"
}
