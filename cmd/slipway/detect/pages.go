package detect

import (
	"fmt"
	"regexp"
	"strings"
)

const pagesPort = 8080

// private are files that must not become pages when the whole source does. The build reads them all the same.
var private = []string{"Dockerfile", ".dockerignore", "slipway.yml"}

// pages returns the last stage of an image that only serves files. from is what comes before the directory in COPY, as
// "--from=build /app/dist". Of an app that routes in the browser, index.html answers for every path.
func (l *detector) pages(from string, app bool) string {
	l.decide("port 8080", "the server that the Dockerfile starts")
	missing := "=404"
	if app {
		missing = "/index.html"
	}
	return strings.NewReplacer("FROM_DIR", from, "MISSING", missing).Replace(`FROM nginx:1-alpine
COPY <<EOF /etc/nginx/conf.d/default.conf
server {
  listen 8080;
  root /usr/share/nginx/html;
  location / { try_files \$uri \$uri/ \$uri.html MISSING; }
}
EOF
COPY FROM_DIR /usr/share/nginx/html
`)
}

// static proposes the image of pages that nothing builds, and returns its port.
func (l *detector) static() (port int, err error) {
	dir, from := ".", "index.html"
	if l.has(from) {
		l.ignore = append(l.ignore, private...)
	} else {
		dir, from = "public", "public/index.html"
	}
	l.decide("pages, served by nginx", from)
	l.Dockerfile = l.pages(dir, false)
	return pagesPort, nil
}

// builder is a framework for Node that builds pages.
type builder struct {
	name string
	dir  string // where the pages are; with * the first directory that has an index.html
	dev  string // the command for development
	app  bool   // routes in the browser
}

// builders are in the order in which they decide: some use others.
var builders = []builder{
	{"astro", "dist", "node_modules/.bin/astro dev --host 0.0.0.0 --port 8080", false},
	{"next", "out", "node_modules/.bin/next dev --hostname 0.0.0.0 --port 8080", false},
	{"@angular/core", "dist/*", "node_modules/.bin/ng serve --host 0.0.0.0 --port 8080", true},
	{"react-scripts", "build", "node_modules/.bin/react-scripts start", true},
	{"vite", "dist", "node_modules/.bin/vite --host 0.0.0.0 --port 8080", true},
}

// exported matches the setting of Next that makes pages instead of a server.
var exported = regexp.MustCompile(`output:\s*["']export["']`)

// built returns the framework that builds the pages of an app, or nil if the app has a server.
func (l *detector) built(p *packageJSON) *builder {
	for i, b := range builders {
		if !p.uses(b.name) || p.uses("nuxt") {
			continue
		}
		server := false
		switch b.name {
		case "astro":
			server = p.uses("@astrojs/node")
		case "next":
			server = !exported.MatchString(l.read("next.config.js") + l.read("next.config.mjs") + l.read("next.config.ts"))
		case "vite": // by itself, it only serves developers
			start := p.Scripts["start"]
			server = start != "" && !strings.HasPrefix(start, "vite") || start == "" && p.Main != ""
		}
		if server {
			return nil
		}
		return &builders[i]
	}
	return nil
}

// nodePages proposes the image of pages that a framework builds, and returns its port.
func (l *detector) nodePages(base string, b *builder) int {
	l.decide("pages that "+b.name+" builds, served by nginx", b.name+" in package.json")
	take := "/app/" + b.dir
	build := "RUN npm run build\n"
	if dir, ok := strings.CutSuffix(b.dir, "/*"); ok {
		take = "/pages"
		build += fmt.Sprintf("RUN cp -r \"$(dirname \"$(find %s -name index.html | head -n 1)\")\" /pages\n", dir)
	}
	l.Dockerfile = fmt.Sprintf(`%s
FROM base AS development
ENV PORT=%d
CMD %s

FROM base AS build
%s
%s`, base, pagesPort, list(strings.Fields(b.dev)), build, l.pages("--from=build "+take, b.app))
	return pagesPort
}
