package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

const nodePort = 3000

// node is an app for Node or Bun.
type node struct {
	*detector

	// app is the package that runs. In a workspace, root is another, and parts are the members that the app needs.
	root, app packageJSON
	parts     []packageJSON
	installer installer
	framework *framework // nil for a server of the app's own
	// server is the command for production, and from says why.
	server, from string
	// compile is what builds the app before it starts, if package.json has that and no script for the build.
	compile string
	// apart says that the app is in a directory with its own lock file, and no member of a workspace.
	apart bool
}

// servers are packages that answer requests.
var servers = strings.Fields("express fastify koa hono elysia @nestjs/core @hapi/hapi hapi restify polka h3 sails " +
	"@apollo/server apollo-server graphql-yoga @adonisjs/core @strapi/strapi @feathersjs/feathers socket.io ws serve")

func openNode(l *detector) (stack, error) {
	s, err := l.parse("package.json")
	if err != nil {
		return nil, err
	}
	n := &node{detector: l, root: packageJSON{s, "."}, app: packageJSON{s, "."}}
	n.installer = l.installerOf(n.root)
	if err := n.chooseMember(); err != nil {
		return nil, err
	}
	n.followStart()
	n.framework = n.frameworkOf(n.app)
	if l.pages = n.framework != nil && n.framework.pages != ""; l.pages || l.own != nil {
		l.closed = l.pages && l.own == nil
		return n, nil
	}
	if n.framework == nil && l.which("index.html", "public/index.html") != "" && !n.app.uses(servers...) &&
		n.app.script("build") == "" && !matches(`^(?:node|bun)`, n.app.script("start")) {
		return nil, nil // pages with tools for their authors
	}
	if err := n.refuse(); err != nil {
		return nil, err
	}
	return n, n.findServer()
}

// refuse returns why the app gets no files, or nil.
func (n *node) refuse() error {
	start := n.resolve(n.app.script("start"))
	switch {
	case n.app.uses("expo", "react-native", "electron") && n.framework == nil && !n.app.uses(servers...):
		return n.notKnown("package.json is that of an app for phones or desktops, which no server runs")
	case n.framework != nil && n.framework.refusal != "":
		return n.notKnown("%s", n.framework.refusal)
	case n.framework == nil && n.app.uses("wrangler") && !matches(`^(?:node|bun|tsx)`, start):
		return n.notKnown("this app is written for Cloudflare Workers (wrangler in package.json), not for Node")
	case n.has("nx.json") && n.app.dir == "." && n.nxServer() == "" && (start == "" || strings.HasPrefix(start, "nx ")):
		return n.notKnown("slipway init does not know what Nx builds (nx.json)")
	case n.app.dir == "." && matches(`turbo|lerna|concurrently|npm-run-all|run-p|--prefix|--filter|workspace|^cd `,
		start) &&
		len(n.appsBelow()) > 0:
		return n.notKnown("the start script of package.json runs other packages (%s)", start)
	}
	return nil
}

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
			return nil
		}
	}
	if n.server, n.from = n.webCommand(); n.server != "" {
		return nil
	}
	if dev := n.resolve(n.app.script("dev")); matches(`^(?:bun|node|nodemon|tsx)\b.*\.[cm]?[jt]sx?$`, dev) {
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

// nxServer returns the program that Nx builds, if the root is its only project and is one for Node; otherwise "".
func (n *node) nxServer() string {
	o := n.loosely("project.json").at("targets", "build", "options")
	return when(o.peek("platform")+o.peek("target") == "node", path.Join(o.peek("outputPath"), "main.js"))
}

// resolve returns what a script runs, if it only calls another.
func (n *node) resolve(script string) string {
	for range 5 {
		name := find(`^(?:npm run|(?:yarn|pnpm|bun)(?: run)?) ([\w:.-]+)$`, script)
		if n.app.script(name) == "" || n.app.script("pre"+name) != "" {
			break
		}
		script = n.app.script(name)
	}
	return script
}

// production returns the command of a script: the program itself and not npm, which does not pass on SIGTERM, and
// without what watches files.
func (n *node) production(name string) string {
	script := n.resolve(n.app.script(name))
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

// base returns the stage with the packages and the source. The full image of Node has OpenSSL, git and compilers.
func (n *node) base() string {
	packages := slices.Concat([]packageJSON{n.app, n.root}, n.parts)
	uses := func(names ...string) bool {
		return slices.ContainsFunc(packages, func(p packageJSON) bool { return p.uses(names...) })
	}
	full := uses("prisma", "bcrypt", "sqlite3", "better-sqlite3", "argon2", "canvas", "node-sass", "lefthook",
		"simple-git-hooks", "gatsby") || !n.Left.IsZero() || // old packages often have to be compiled
		matches(`"(?:git\+|github:)|"(?:prepare|postinstall)": "git `, n.read("package.json")) ||
		matches(`node-pre-gyp|prebuild-install|git\+(?:ssh|https):`, n.read(n.installer.lock))
	versions := []packageJSON{n.app, n.root}
	if !n.pages {
		versions = append(versions, n.frontends()...)
	}
	image := fmt.Sprint("node:", n.nodeVersion(versions...), when(!full, "-slim"))
	bin := path.Join("/app", n.app.in("node_modules/.bin")) + when(n.app.dir != ".", ":/app/node_modules/.bin")
	steps := "FROM " + image + " AS base\nWORKDIR /app\nENV PATH=" + bin + ":$PATH\n" + n.commandTools() +
		n.install()
	steps += n.patch + when(n.app.dir != ".", "WORKDIR "+path.Join("/app", n.app.dir)+"\n")
	for _, p := range append([]packageJSON{n.app}, n.parts...) {
		if p.uses("prisma") && !strings.Contains(p.script("postinstall"), "prisma generate") {
			n.decide("prisma generate", "prisma in "+p.in("package.json"))
			steps += n.buildStep(when(p.dir != n.app.dir, "cd /app/"+p.dir+" && PATH=node_modules/.bin:$PATH ") +
				"prisma generate")
		}
	}
	return steps
}

func (n *node) image() error {
	n.ignoreBuilt()
	if !n.pages && n.framework == nil {
		port, _ := n.port()
		n.relink(port)
	}
	base := n.base()
	if n.pages {
		n.pagesImage(base)
		return nil
	}
	n.decide(n.server, n.from)
	dev := n.development()
	const env = "NODE_ENV=production HOST=0.0.0.0"
	build := n.buildFrontends(when(n.apart, n.app.dir), scriptEndings...) + n.build()
	if f := n.framework; f != nil {
		build = f.prepare(n) + n.unbake() + build +
			when(f.writes != "", "RUN mkdir -p "+f.writes+" && chown -R 1000 "+f.writes+"\n")
	}
	if n.app.uses("@nestjs/core") && matches(`^node dist/main`, n.server) { // with sources beside src, it ends up there
		build += "RUN [ -e dist/main.js ] || ln -s src/main.js dist/main.js\n"
	}
	build += n.linkData(scriptEndings...) + when(n.framework == nil || n.sqlite || n.atStart != "", writable)
	if matches(`dotenv|env-cmd|--env-file`, n.read(n.app.in("package.json"))) && len(n.dotenv) == 0 { // some insist
		base += "RUN touch .env\n"
	}
	n.Dockerfile = fmt.Sprintf("%s\nFROM base AS development\nCMD %s\n\nFROM base\n%s%sENV %s\nUSER 1000\nCMD %s\n",
		base, list(words(dev)), build, n.ownVolumes("1000"), env, list(words(n.server)))
	if !n.listens() {
		n.check("no file starts a server, so web has no port: set one in slipway.yml, if it answers requests")
		return nil
	}
	n.serve(n, nodePort)
	return nil
}

// listens reports whether the app answers requests. A bot does not.
func (n *node) listens() bool {
	command, _ := n.webCommand()
	return n.framework != nil || command != "" || n.app.uses(servers...) || n.reads("PORT") ||
		n.mentions(`\.listen\(|Bun\.serve|\bserve\(`, scriptEndings...) || commandPort(n.server) != 0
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
			dev = compiled(`\bnode (.*)--watch(?:-path=\S+)? `).ReplaceAllString(n.resolve(script), "node $1")
			n.decide(dev+" for development", "scripts."+name+" in package.json")
			break
		}
	}
	if build := cmp.Or(when(n.app.script("build") != "", n.installer.run("build")), n.compile); dev == n.server &&
		build != "" {
		dev = build + " && " + dev
	}
	if n.framework == nil && !matches(`nodemon|watch|--hot|--hmr|ts-node-dev|tsnd|node-dev|vite|develop`, dev) {
		n.web.Restart = true
		n.decide("slipway start restarts web after a change", "nothing watches its files")
	}
	return dev
}

// ignoreBuilt leaves out what the build makes. Without a build, or if a script reads it, it belongs to the source.
func (n *node) ignoreBuilt() {
	n.ignore = append(n.ignore, "**/node_modules", when(n.has("turbo.json"), "**/.turbo"))
	script := n.app.script("build")
	for _, dir := range []string{"dist", "build", ".next", ".nuxt", ".output", ".svelte-kit"} {
		read := matches(`(?:node|tsx|sh|-c|--config) (?:\./)?`+strings.ReplaceAll(dir, ".", `\.`)+`/`, script)
		if script != "" && !read && (dir[0] != '.' || n.framework != nil) {
			n.ignore = append(n.ignore, n.app.in(dir))
		}
	}
}

func (n *node) port() (int, string) {
	if port := commandPort(n.server); port != 0 {
		return port, n.from
	}
	if n.framework != nil && !n.pages {
		return nodePort, "the usual one" // their servers read the variable PORT
	}
	if port, from := n.sourcePort(`(?:\bPORT\)*\s*(?:\|\||\?\?)\s*["']?|\.listen\(\s*(?:\{\s*port:\s*)?|`+
		`\b(?:const|let|var) (?:port|PORT)(?:: number)? = ["']?|serve\(\s*\{[^}]*\bport:\s*)(\d{2,5})\b`,
		scriptEndings...); port != 0 {
		return port, from
	}
	if port, from := n.variablePort(nodePort); port != 0 {
		return port, from
	}
	if n.installer.name == "bun" && n.mentions(`Bun\.serve|export default|\bserve\(`, scriptEndings...) {
		return nodePort, "Bun reads the variable PORT"
	}
	return 0, ""
}
