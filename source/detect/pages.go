package detect

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"slipway/internal/upstream"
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
	return "FROM " + upstream.Nginx + `
COPY <<EOF /etc/nginx/conf.d/default.conf
server {
  listen 8080;
  absolute_redirect off;
  root /usr/share/nginx/html;
` + l.hostFilter() + when(base != "", "  location = / { return 302 "+base+"/; }\n") +
		`  location / { try_files \$uri \$uri.html \$uri/ ` + missing + `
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
	const text = `["'](/[\w./-]*)["']`
	config := n.code(n.glob(n.app.in("*.config.*"), n.app.in("*/.vitepress/config.*"))...)
	base := find(`\b(?:base|basePath|baseUrl|publicPath):\s*(?:[^\n?]*production[^\n?]*\?\s*)?["'](/[\w./-]*)["']`, config)
	if base == "" { // it may be a variable or a constant
		value := find(`\b(?:base|basePath|publicPath): *(.*)`, config)
		name := find(`^(?:[\w.]+\.)?(\w+) *(?:[,|}]|\?\?|as |$)`, value)
		base = cmp.Or(n.keptPath(name), find(`^[\w.]+ *(?:\|\||\?\?) *`+text, value),
			find(`^(?:\w*[pP]rod\w*|command ===? .build.) \? *`+text, value), find(`\bconst `+name+` = `+text, config))
	}
	if n.app.uses("react-scripts") {
		base = cmp.Or(n.keptPath("PUBLIC_URL"), find(`^(?:https?://[^/]+)?(/[\w./-]+)$`, n.app.peek("homepage")))
	}
	base = cmp.Or(find(`--(?:base|base-href|public-url|pathprefix)[ =]["']?(/[\w./-]*)`, n.app.expanded("build")), base,
		find(`"(?:options|production)": *\{[^{}]*"baseHref": *`+text, n.read(n.app.in("angular.json"))))
	if base = strings.Trim(base, "/."); base != "" {
		n.decide("pages below /"+base, "the settings of "+n.framework.name)
	}
	return base
}

// keptPath returns the value of a variable in the .env of the image, if that is a path.
func (l *detector) keptPath(name string) string {
	u := cmp.Or(l.uses[name], &use{})
	return when(u.kept, find(`^(/[\w./-]*)$`, u.example))
}

// checkRoutes warns of an own image whose nginx has its usual settings, while the pages route in the browser.
func (n *node) checkRoutes() {
	const byPath = `BrowserRouter|createWebHistory|mode: *["']history|ViteSSG\(|RouterModule\.forRoot|provideRouter\(`
	if n.own == nil || !n.framework.spa || !strings.Contains(n.own.base, "nginx") ||
		matches(`/etc/nginx|\.conf\b`, n.code(n.own.file)) || n.inSource(`useHash: true|withHashLocation\(`) != "" {
		return
	}
	if name := n.inSource(byPath); name != "" {
		n.lacks = "an answer for the routes of " + name
		n.check("nginx answers 404 for the routes of %s: give it try_files $uri /index.html in %s", name, n.own.file)
	}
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
