package detect

import (
	"cmp"
	"fmt"
	"path"
	"strings"
)

// findServer finds the command that serves the app.
func (n *node) findServer() error {
	if f := n.framework; f != nil && f.server != "" {
		n.server, n.from = f.server, f.name+" in package.json"
		return nil
	}
	if file := n.nxServer(); file != "" {
		n.server, n.from, n.compile = "node "+commandLine([]string{file}), "project.json", "nx build"
		return nil
	}
	for _, name := range []string{"start:prod", "start:production", "start", "serve", "server"} {
		if script := n.app.script(name); script != "" {
			n.server, n.from = n.production(name), "scripts."+name+" in package.json"
			n.followMoved()
			return nil
		}
	}
	if n.server, n.from = n.webCommand(); n.server != "" {
		return nil
	}
	if dev := n.app.resolve(n.app.script("dev")); matches(`^(?:bun|node|nodemon|tsx)\b.*\.[cm]?[jt]sx?$`, dev) {
		n.server, n.from = n.production("dev"), "scripts.dev in package.json"
		return nil
	}
	for _, name := range []string{n.app.peek("main"), n.app.peek("module"), "server.js", "index.js", "app.js", "index.ts",
		"src/index.ts", "src/index.js", "src/server.js", "src/app.js", "server.mjs", "index.mjs"} {
		if name != "" && matches(`listen\(|Bun\.serve|export default app`, n.read(n.app.in(name))) {
			n.server, n.from = cmp.Or(when(n.installer.name == "bun", "bun "), "node ")+commandLine([]string{path.Clean(name)}),
				name
			return nil
		}
	}
	if len(n.appsBelow()) > 0 || !n.app.uses(servers...) && !n.mentions(`\.listen\(`, scriptEndings...) {
		return n.notKnown(`package.json has no script "start", and no framework that slipway init knows`)
	}
	return n.notKnown(`package.json does not say how to start the server: add a script "start"`)
}

// followMoved starts the only source that listens, if the script names a file that is gone and that nothing builds.
func (n *node) followMoved() {
	file := find(`^node (?:\./)?([\w.-]+)$`, n.server)
	if file == "" || n.which(n.app.in(strings.TrimSuffix(file, ".js")+"*")) != "" || file == "." ||
		n.app.script("build")+n.compile != "" || n.app.dir != "." {
		return
	}
	var listeners []string
	for name, text := range n.sources(".js", ".mjs") {
		if inProduction(name) && strings.Contains(text, ".listen(") {
			listeners = append(listeners, name)
		}
	}
	if len(listeners) == 1 {
		n.server, n.from = "node "+commandLine(listeners), "package.json names "+file+", which does not exist"
	}
}

// nxServer returns the program that Nx builds, if the root is its only project and is one for Node; otherwise "".
func (n *node) nxServer() string {
	o := n.loosely("project.json").at("targets", "build", "options")
	return when(o.peek("platform")+o.peek("target") == "node", path.Join(o.peek("outputPath"), "main.js"))
}

// resolve returns what a script runs, if it only calls another.
func (p packageJSON) resolve(script string) string {
	for range 5 {
		name := find(`^(?:npm run|(?:yarn|pnpm|bun)(?: run)?) ([\w:.-]+)$`, script)
		if p.script(name) == "" || p.script("pre"+name) != "" {
			break
		}
		script = p.script(name)
	}
	return script
}

// production returns the command of a script: the program itself and not npm, which does not pass on SIGTERM, and
// without what watches files.
func (n *node) production(name string) string {
	script := n.app.resolve(n.app.script(name))
	if matches(`\$npm_`, script) {
		return n.installer.run(name)
	}
	for _, c := range [][2]string{
		{`^(?:npx )?nodemon ((?:\./)?[\w/.-]+\.[cm]?js|[\w/-]+|\./bin/www)$`, "node $1"}, {` --(?:watch|hot)( |$)`, "$1"},
		{`^nodemon (?:-L|--legacy-watch) `, "node "}, {`^nodemon `, when(!n.app.uses("nodemon"), "node ")},
		{`^tsx watch `, "tsx "}, {`^nest start$`, "node dist/main"},
		{`^pm2 start (\S+)(?: --no-daemon)?$`, "pm2-runtime $1"},
		{` --env-file=`, when(n.installer.name != "bun", " --env-file-if-exists=")},
		{`^(?:npm|yarn|pnpm)(?: run)? build && `, ""},
	} {
		if c[1] != "" || strings.HasSuffix(c[0], "&& ") {
			script = compiled(c[0]).ReplaceAllString(script, c[1])
		}
	}
	if before := n.app.script("pre" + name); matches(`\bbuild\b|\btsc\b`, before) {
		n.compile = before
	} else if before != "" {
		script = before + " && " + script
	}
	return script
}

// development returns the command for developers, and has the service restarted if that does not notice changes.
// node --watch loses a file that is replaced by another, as slipway start does it.
func (n *node) development() string {
	dev := n.server
	n.restartWorkers = true
	if f := n.framework; f != nil && f.dev != "" {
		return strings.ReplaceAll(f.dev, "PORT", fmt.Sprint(cmp.Or(commandPort(n.server), nodePort)))
	}
	for _, name := range []string{"dev", "start:dev", "develop"} {
		if script := n.app.script(name); script != "" {
			dev = compiled(`\bnode (.*)--watch(?:-path=\S+)? `).ReplaceAllString(n.app.resolve(script), "node $1")
			n.decide(dev+" for development", "scripts."+name+" in package.json")
			break
		}
	}
	build := n.compile
	if n.app.script("build") != "" {
		build, _ = n.buildScript("build")
	}
	if dev == n.server && build != "" {
		dev = build + " && " + dev
	}
	if n.framework == nil && !matches(`nodemon|watch|--hot|--hmr|ts-node-dev|tsnd|node-dev|vite|develop`, dev) {
		n.web.Restart = true
		n.decide("slipway start restarts web after a change", "nothing watches its files")
	}
	return dev
}
