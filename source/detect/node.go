package detect

import (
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
	// helpers are steps that add files of ours to the image.
	helpers string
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
		n.app.script("build") == "" && !matches(`^(?:node|bun)`, n.app.script("start")) &&
		!n.app.uses("webpack", "rollup", "parcel") {
		return nil, nil // pages with tools for their authors
	}
	if err := n.refuse(); err != nil {
		return nil, err
	}
	return n, n.findServer()
}

// refuse returns why the app gets no files, or nil.
func (n *node) refuse() error {
	start := n.app.resolve(n.app.script("start"))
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
	image := "node:" + n.nodeVersion(versions...) + when(!full, "-slim")
	bin := path.Join("/app", n.app.in("node_modules/.bin")) + when(n.app.dir != ".", ":/app/node_modules/.bin")
	steps := "FROM " + image + " AS base\nWORKDIR /app\nENV PATH=" + bin + ":$PATH\n" + n.commandTools() +
		n.install()
	steps += n.helpers + when(n.app.dir != ".", "WORKDIR "+path.Join("/app", n.app.dir)+"\n")
	for _, p := range append([]packageJSON{n.app}, n.parts...) {
		if p.uses("prisma") && !strings.Contains(p.script("postinstall"), "prisma generate") {
			n.decide("prisma generate", "prisma in "+p.in("package.json"))
			steps += n.buildStep(when(p.dir != n.app.dir, "cd /app/"+p.dir+" && PATH=node_modules/.bin:$PATH ") +
				"prisma generate" + n.schemaFlag(p))
		}
	}
	return steps
}

func (n *node) image() error {
	n.ignoreBuilt()
	n.endSvelteKit()
	base := n.base()
	if n.pages {
		n.pagesImage(base)
		return nil
	}
	n.decide(n.server, n.from)
	n.replaceStandIns()
	dev := n.development()
	const env = "NODE_ENV=production HOST=0.0.0.0"
	build := n.buildFrontends(when(n.apart, n.app.dir), scriptEndings...) + n.build()
	if f := n.framework; f != nil {
		build = f.prepare(n) + build +
			when(f.writes != "", "RUN mkdir -p "+f.writes+" && chown -R 1000 "+f.writes+"\n")
	}
	if n.app.uses("@nestjs/core") && matches(`^node dist/main`, n.server) { // with sources beside src, it ends up there
		build += "RUN [ -e dist/main.js ] || ln -s src/main.js dist/main.js\n"
	}
	build += n.linkPrisma() + when(n.framework == nil || n.sqlite, writable)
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
