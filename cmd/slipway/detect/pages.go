package detect

import (
	"cmp"
	"fmt"
	"path"
	"strings"
)

const pagesPort = 8080

// private are files that must not become pages when the whole source does. The build reads them all the same.
var private = []string{"Dockerfile", ".dockerignore", Beside + "*", "slipway.yml", ".slipway"}

// nginx returns the last stage of an image that only serves files. from is what COPY takes, as "--from=build
// /app/dist", and base the path that the pages expect to be below. Of an app that routes in the browser, index.html
// answers for every path. Redirects have no host, because nginx knows neither the scheme nor the port of the router.
func (l *detector) nginx(from, base string, spa bool) string {
	l.listen(pagesPort, "the server that the Dockerfile starts")
	l.pages, l.closed, l.web.Listens = true, true, false
	base = strings.TrimSuffix(path.Join("/", base), "/")
	missing := "=404; }\n  error_page 404 " + base + "/404.html;"
	if spa {
		missing = base + "/index.html " + base + "/200.html " + base + "/404.html =404; }"
	}
	return `FROM nginx:1-alpine
COPY <<EOF /etc/nginx/conf.d/default.conf
server {
  listen 8080;
  absolute_redirect off;
  root /usr/share/nginx/html;
` + when(base != "", "  location = / { return 302 "+base+"/; }\n") + `  location / { try_files \$uri \$uri.html \$uri/ ` + missing + `
}
EOF
COPY ` + from + " /usr/share/nginx/html" + base + "\n"
}

// site is the stack of pages that no package.json builds.
type site struct {
	*detector

	dockerfile func() string
}

func (s site) needs()            {}
func (site) port() (int, string) { return 0, "" }

func (s site) image() error {
	s.Dockerfile = s.dockerfile()
	return nil
}

// startPages are the places of the first page of a site.
const startPages = "index.html public/index.html site/index.html www/index.html html/index.html"

func openPages(l *detector) (stack, error) {
	return site{l, func() string {
		from := l.which(strings.Fields(startPages)...)
		if from == "index.html" {
			l.ignore, l.dotenv = append(append(l.ignore, private...), "node_modules"), nil
		}
		for _, dir := range l.appsBelow() {
			if !matches(aside+`|^(?:assets|static|js|css|libs?|public)\b`, dir) {
				l.check("only the pages are served: if they need the app in %s, run slipway init %[1]s", dir)
			}
		}
		l.decide("pages, served by nginx", from)
		return l.nginx(path.Dir(from), "", false)
	}}, nil
}

// pagesImage writes the image of pages that a framework builds.
func (n *node) pagesImage(base string) {
	f := n.framework
	n.decide("pages that "+f.name+" builds, served by nginx", cmp.Or(f.from, f.name+" in package.json"))
	take, build := path.Join("/app", n.app.in(f.pages)), n.build()
	if dirs, ok := strings.CutSuffix(f.pages, "/*"); ok {
		take = "/pages"
		build += fmt.Sprintf("RUN cp -r \"$(dirname \"$(find %s -name index.html | awk '{print length, $0}' | sort -n | "+
			"head -n 1 | cut -d' ' -f2-)\")\" /pages\n", dirs)
	}
	dev := when(f.dev != "", fmt.Sprintf("\nFROM base AS development\nENV PORT=%d\nCMD %s\n", pagesPort,
		list(strings.Fields(strings.ReplaceAll(f.dev, "PORT", fmt.Sprint(pagesPort))))))
	n.Dockerfile = base + dev + "\nFROM base AS build\n" + build + "\n" +
		n.nginx("--from=build "+take, n.basePath(), f.spa)
}

// basePath returns the path that the pages were written for, as those for GitHub Pages often are; "" for the root.
func (n *node) basePath() string {
	config := n.code(n.glob(n.app.in("*.config.*"), n.app.in("*/.vitepress/config.*"))...)
	base := find(`\b(?:base|basePath|baseUrl|publicPath):\s*(?:[^\n?]*production[^\n?]*\?\s*)?["'](/[\w./-]*)["']`, config)
	if n.app.uses("react-scripts") {
		base = find(`^(?:https?://[^/]+)?(/[\w./-]+)$`, n.app.peek("homepage"))
	}
	if base = strings.Trim(base, "/."); base != "" {
		n.decide("pages below /"+base, "the settings of "+n.framework.name)
	}
	return base
}

// checkPages warns of pages that expect a server on the machine of their author.
func (n *node) checkPages() {
	if n.app.peek("proxy") != "" || matches(`\bproxy:\s*\{\s*[^\s}]`, n.code(n.glob(n.app.in("*.config.*"))...)) ||
		n.which(n.app.in("proxy.conf*"), n.app.in("src/proxy.conf*")) != "" {
		n.check("the server for development passes some requests on to another (proxy), and nginx does not: give the " +
			"pages the address of that server")
	}
	dir := cmp.Or(when(n.has("vercel.json"), n.which("api")), n.which("netlify/functions"))
	if dir != "" || n.app.uses("express") {
		n.check("only the pages are served: nothing runs %s", cmp.Or(dir, "the server with express"))
	}
}
