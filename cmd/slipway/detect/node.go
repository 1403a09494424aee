package detect

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/manifest"
)

const nodePort = 3000

// nodeDefault is the version for an app that asks for none.
const nodeDefault = "24"

// packageJSON is what decides of a package.json.
type packageJSON struct {
	Main            string
	Scripts         map[string]string
	Dependencies    map[string]string
	DevDependencies map[string]string
	Engines         struct{ Node string }
	PackageManager  string
	Workspaces      any
}

func (p *packageJSON) uses(name string) bool {
	return p.Dependencies[name] != "" || p.DevDependencies[name] != ""
}

// node proposes the image of an app for Node, and returns its port.
func (l *detector) node() (port int, err error) {
	var p packageJSON
	if err := json.Unmarshal([]byte(l.read("package.json")), &p); err != nil {
		return 0, api.Errorf(api.CodeInvalid, "package.json: %w", err)
	}
	version := l.nodeVersion(&p)
	install := l.nodeInstall(&p)
	for _, c := range []struct{ name, kind string }{{"pg", "postgres"}, {"postgres", "postgres"}, {"mysql2", "mysql"},
		{"mysql", "mysql"}, {"redis", "redis"}, {"ioredis", "redis"}} {
		if p.Dependencies[c.name] != "" {
			l.need(c.kind, c.name+" in package.json")
		}
	}
	l.nodeIgnore(&p)
	base := fmt.Sprintf("FROM node:%s-slim AS base\nWORKDIR /app\n%s", version, l.prisma(&p, install))
	if f := l.built(&p); f != nil {
		return l.nodePages(base, f), nil
	}
	server, from, err := l.nodeServer(&p)
	if err != nil {
		return 0, err
	}
	l.decide(strings.Join(server, " "), from)
	dev := server
	for _, name := range []string{"start:dev", "dev"} {
		if script := p.Scripts[name]; script != "" {
			dev = command(script, name)
			from = "scripts." + name + " in package.json"
		}
	}
	if !slices.Equal(dev, server) {
		l.decide(strings.Join(dev, " ")+" for development", from)
	}
	build := ""
	if p.Scripts["build"] != "" {
		build = "RUN npm run build\n"
		l.decide("npm run build", "scripts.build in package.json")
	}
	if p.uses("next") {
		build += "RUN chown -R 1000 .next\n"
	}
	l.Dockerfile = fmt.Sprintf(`%s
FROM base AS development
CMD %s

FROM base
%sENV NODE_ENV=production HOST=0.0.0.0
USER 1000
CMD %s
`, base, list(dev), build, list(server))
	if !p.uses("next") && !p.uses("nuxt") && !p.uses("astro") && !l.has("public/index.html") {
		l.answers(".js", ".mjs", ".cjs", ".ts", ".mts")
	}
	return l.nodePort(&p), nil
}

// nodeIgnore leaves out what the build makes. Without a build, or if a script reads it, it belongs to the source.
// Settings of the build for production that are in the repository belong to the source too. A .env never does: it often
// has secrets, also before anybody has listed it in .gitignore.
func (l *detector) nodeIgnore(p *packageJSON) {
	l.ignore = append(l.ignore, "node_modules")
	for _, dir := range []string{"dist", "build", ".next", ".nuxt", ".output"} {
		read := strings.Contains(p.Scripts["build"], " "+dir+"/") || strings.Contains(p.Scripts["build"], " ./"+dir+"/")
		if p.Scripts["build"] != "" && !read {
			l.ignore = append(l.ignore, dir)
		}
	}
	const settings = ".env.production"
	if l.has(settings) && l.has(".gitignore") && !l.gitIgnores(settings) {
		l.ignore = append(l.ignore, "!"+settings)
		l.decide(settings+" in the image", ".gitignore does not list it")
	}
}

// gitIgnores reports whether .gitignore lists a file in the root.
func (l *detector) gitIgnores(name string) (ignored bool) {
	for line := range strings.Lines(l.read(".gitignore")) {
		pattern, not := strings.CutPrefix(strings.TrimSpace(line), "!")
		if ok, err := path.Match(strings.TrimPrefix(pattern, "/"), name); err == nil && ok {
			ignored = !not
		}
	}
	return ignored
}

// prisma adds what Prisma needs to the steps that install the packages: OpenSSL, and the client that it generates.
func (l *detector) prisma(p *packageJSON, install string) string {
	if !p.uses("prisma") {
		return install
	}
	l.decide("prisma generate", "prisma in package.json")
	return "RUN apt-get update && apt-get install --no-install-recommends -y openssl && rm -rf /var/lib/apt/lists/*\n" +
		install + "RUN node_modules/.bin/prisma generate\n"
}

// releases are the names that .nvmrc can have for long-term releases.
var releases = map[string]string{"hydrogen": "18", "iron": "20", "jod": "22", "krypton": "24", "*": nodeDefault}

var major = regexp.MustCompile(`\d+`)

func (l *detector) nodeVersion(p *packageJSON) string {
	from, asked := "engines.node in package.json", p.Engines.Node
	if asked == "" {
		from, asked = l.first(".nvmrc", ".node-version")
	}
	if name, ok := strings.CutPrefix(asked, "lts/"); ok {
		asked = releases[name]
	}
	if found := major.FindString(asked); found != "" {
		l.decide("Node "+found, from)
		return found
	}
	l.decide("Node "+nodeDefault, "no engines.node, .nvmrc or .node-version with a number")
	return nodeDefault
}

// nodeServer returns the command that serves the app: the program itself and not npm, which does not pass on SIGTERM.
func (l *detector) nodeServer(p *packageJSON) (server []string, from string, err error) {
	switch {
	case p.uses("nuxt"):
		return []string{"node", ".output/server/index.mjs"}, "nuxt in package.json", nil
	case p.uses("astro"):
		return []string{"node", "dist/server/entry.mjs"}, "@astrojs/node in package.json", nil
	}
	for _, name := range []string{"start:prod", "start"} {
		if script := p.Scripts[name]; script != "" {
			return command(script, name), "scripts." + name + " in package.json", nil
		}
	}
	for _, name := range []string{p.Main, "server.js", "index.js", "app.js"} {
		if name != "" && l.has(path.Clean(name)) {
			return []string{"node", path.Clean(name)}, name, nil
		}
	}
	return nil, "", api.Errorf(api.CodeNotFound, "package.json does not say how to start the app; add a script: "+
		`"start": "node server.js"`)
}

// variables matches the variables that a script sets for its program.
var variables = regexp.MustCompile(`^(?:[A-Za-z_]\w*=[^\s'"$]*\s+)+`)

// command returns the words of a script. One that needs a shell runs with npm.
func command(script, name string) []string {
	set := variables.FindString(script)
	words, ok := manifest.Words(script[len(set):])
	if !ok || len(words) == 0 || words[0] == "sh" {
		return []string{"npm", "run", name}
	}
	if words[0] != "node" && words[0] != "npm" && words[0] != "npx" && !strings.Contains(words[0], "/") {
		words[0] = "node_modules/.bin/" + words[0]
	}
	if set != "" {
		words = append(append([]string{"env"}, strings.Fields(set)...), words...)
	}
	return words
}

// listens finds the port in the source of a server.
var listens = regexp.MustCompile(`(?:PORT\s*(?:\|\||\?\?)\s*["']?|\.listen\(\s*)(\d{2,5})`)

// portOption matches the port that a command sets.
var portOption = regexp.MustCompile(`\s(?:-p|--port)[ =]?(\d{2,5})\b`)

func (l *detector) nodePort(p *packageJSON) int {
	if found := portOption.FindStringSubmatch(p.Scripts["start"]); found != nil {
		l.decide("port "+found[1], "scripts.start in package.json")
		port, _ := strconv.Atoi(found[1]) // digits only
		return port
	}
	if p.uses("nuxt") || p.uses("astro") { // their servers read the variable PORT
		l.decide(fmt.Sprintf("port %d", nodePort), "the usual one")
		return nodePort
	}
	names, _ := fs.Glob(l.files, "*.[cmjt]*s") // the patterns are well formed
	more, _ := fs.Glob(l.files, "src/*.[cmjt]*s")
	names = append(names, more...)
	for _, name := range names {
		if found := listens.FindStringSubmatch(l.read(name)); found != nil {
			l.decide("port "+found[1], name)
			port, _ := strconv.Atoi(found[1]) // digits only
			return port
		}
	}
	for _, name := range names {
		if strings.Contains(l.read(name), "process.env.PORT") {
			l.decide(fmt.Sprintf("port %d", nodePort), name+" reads the variable PORT")
			return nodePort
		}
	}
	l.decide(fmt.Sprintf("port %d", nodePort), "the usual one")
	if !p.uses("next") {
		l.check("the server must listen on the port in the variable PORT, at all addresses")
	}
	return nodePort
}
