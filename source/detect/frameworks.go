package detect

import (
	"cmp"
	"path"
	"strings"
)

// framework is one for Node that builds a server or pages.
type framework struct {
	name string
	from string // the file that shows it, if not package.json
	// pages is where the pages are, with * for the first directory that has an index.html; "" if there is a server.
	pages string
	spa   bool // the pages route in the browser
	// server is the command for production; "" for the script of the app. dev is the one for developers.
	server, dev string
	build       string // for an app without a script for it
	writes      string // a directory that the server writes to
	start       string // patterns for the file of the start page
	// adapter is a package that the build needs in the place of the one in swapped, a file of the app.
	adapter, swapped string
	refusal          string // why the app cannot run on a rack
}

const viteDev = "vite --host 0.0.0.0 --port PORT"

// frameworkOf returns the framework of a package; nil if it has none. Some use others, so the order matters.
func (n *node) frameworkOf(p packageJSON) *framework {
	config := func(name string) string { return n.code(n.glob(p.in(name + ".config.*"))...) }
	start := p.resolve(p.script("start"))
	own := matches(`^(?:\S+=\S+ |cross-env )*(?:node|nodemon|tsx|ts-node|bun) `,
		start) // a server that the app has written
	switch {
	case p.uses("@nestjs/core"): // it may have other tools for its tests and manuals
		return nil
	case p.uses("@adonisjs/core") && !older(p.version("@adonisjs/core"), "5"): // its build is a whole app
		return &framework{name: "@adonisjs/core", writes: "build",
			server: "cd build && node " + when(n.has(p.in("bin/server.ts")), "bin/") + "server.js"}
	case p.uses("@sveltejs/kit"):
		return n.svelteKit(p, config("svelte")+config("vite"))
	case p.uses("nuxt") && older(p.version("nuxt"), "3"):
		return &framework{name: "nuxt", server: "nuxt start", dev: "nuxt --hostname 0.0.0.0", start: "pages/index.vue"}
	case p.uses("nuxt"):
		return &framework{name: "nuxt", server: "node .output/server/index.mjs", dev: "nuxt dev --host 0.0.0.0 --port PORT",
			build: "nuxt build", start: "app.vue app/app.vue"}
	case p.uses("astro"):
		return n.astro(p, config("astro"))
	case p.uses("next"):
		f := &framework{name: "next", dev: "next dev --hostname 0.0.0.0 --port PORT", build: "next build", writes: ".next",
			start: "app/page.* src/app/page.* app/(*)/page.* src/app/(*)/page.* pages/index.* src/pages/index.*"}
		if matches(`output:\s*["']export["']`, config("next")) || strings.Contains(p.script("build"), "next export") {
			f.pages = cmp.Or(find(`distDir:\s*["']([\w/.-]+)["']`, config("next")), "out")
		}
		f.server = when(!own && !strings.Contains(start, "next start") || strings.Contains(start, "standalone") ||
			strings.Contains(start, "with-env"), "next start")
		return f
	case p.uses("@react-router/dev", "@remix-run/dev"):
		f := &framework{name: "React Router", spa: true, start: "app/routes/_index.* app/routes/home.*"}
		f.pages = when(matches(`ssr:\s*false`, config("react-router")+config("vite")), "build/client")
		f.dev = when(!own && p.uses("vite"), viteDev)
		f.refusal = when(p.uses("wrangler"),
			"this app is written for Cloudflare Workers (wrangler in package.json), not for Node")
		return f
	case p.uses("@tanstack/react-start", "@solidjs/start", "@builder.io/qwik-city", "@analogjs/platform", "vike", "nitro",
		"nitropack"):
		return &framework{name: "Nitro", dev: when(p.uses("vite"), viteDev),
			refusal: when(!own && !p.uses("vinxi", "nitro", "nitropack"),
				`the framework of this app needs an adapter for Node, and a script "start" that runs it`),
			server: when(!own, "node .output/server/index.mjs")}
	case p.uses("@angular/core"):
		return n.angular(p)
	case own && (p.uses(servers...) || !p.uses("react-scripts", "@vue/cli-service", "webpack-dev-server") &&
		!n.previews(p)):
		return nil
	}
	return n.siteBuilder(p, config)
}

// siteBuilder returns the tool that builds the pages of a package; nil if there is none.
func (n *node) siteBuilder(p packageJSON, config func(name string) string) *framework {
	build := p.script("build") + p.script("docs:build") + p.script("build:prod") + p.script("build:production")
	switch {
	case p.uses("@docusaurus/core"):
		return &framework{name: "Docusaurus", pages: "build", dev: "docusaurus start --host 0.0.0.0 --port PORT"}
	case p.uses("gatsby"):
		return &framework{name: "Gatsby", pages: "public", dev: "gatsby develop --host 0.0.0.0 --port PORT",
			build: "gatsby build"}
	case p.uses("@11ty/eleventy"):
		out := find(`output:\s*["']([\w/.-]+)["']`, config("eleventy")+n.code(p.in(".eleventy.js")))
		return &framework{name: "Eleventy", pages: cmp.Or(out, "_site"), dev: "eleventy --serve --port PORT",
			build: "eleventy"}
	case p.uses("vitepress") && strings.Contains(cmp.Or(p.script("build"), build), "vitepress"):
		dir := cmp.Or(find(`vitepress build ([\w/.]+)`, build), ".")
		return &framework{name: "VitePress", pages: path.Join(dir, ".vitepress/dist"), build: "vitepress build " + dir,
			dev: "vitepress dev " + dir + " --host 0.0.0.0 --port PORT"}
	case p.uses("react-scripts"):
		return &framework{name: "react-scripts", pages: "build", spa: true, dev: "react-scripts start"}
	case p.uses("@vue/cli-service"):
		return &framework{name: "Vue CLI", pages: cmp.Or(find(`outputDir:\s*["']([\w/.-]+)["']`, config("vue")), "dist"),
			spa: true, dev: "vue-cli-service serve --port PORT", build: "vue-cli-service build"}
	case p.uses("vite") && (n.has(p.in("index.html")) || n.has(p.in("src/index.html"))):
		out := cmp.Or(find(`outDir:\s*(?:[\w.]+\([\w.]+,\s*)?["']([\w/.-]+)["']`, config("vite")), "dist")
		return &framework{name: "vite", pages: path.Join(find(`\broot:\s*["']([\w/.-]+)["']`, config("vite")), out),
			spa: true,
			dev: viteDev, build: "vite build"}
	case p.uses("parcel", "parcel-bundler") && strings.Contains(build, "parcel"):
		return &framework{name: "Parcel", pages: cmp.Or(find(`-dir[ =]([\w/.-]+)`, build), "dist"), spa: true}
	case p.uses("html-webpack-plugin") && build != "" && !p.uses("express"):
		return &framework{name: "webpack", pages: "dist build/*", spa: true}
	case build == "" && !p.uses("hexo") || p.uses(servers...) && !p.uses("serve"):
		return nil
	}
	for _, f := range plainBuilders {
		if p.uses(f.name) {
			return &f
		}
	}
	if dir, from := n.published(); dir != "" && p.dir == "." {
		return &framework{name: "the script build", pages: dir, from: from, spa: p.uses("react", "vue", "svelte", "preact")}
	}
	if page := n.which(p.in("dist/index.html"), p.in("public/index.html")); page != "" && n.previews(p) {
		return &framework{name: "the script build", pages: path.Base(path.Dir(page)), from: page, spa: true}
	}
	return nil
}

// previews reports whether the only server of a package is a tool that shows files to their authors.
func (n *node) previews(p packageJSON) bool {
	return p.uses("browser-sync", "live-server", "lite-server", "http-server", "serve", "webpack-dev-server") &&
		n.inSource(`\.listen\(`) == ""
}

// plainBuilders are packages that put pages into a usual directory.
var plainBuilders = []framework{
	{name: "hexo", pages: "public", build: "hexo generate", dev: "hexo server --port PORT"},
	{name: "vuepress", pages: ". -path '*/.vuepress/dist/*'/*"}, {name: "gridsome", pages: "dist"},
	{name: "ember-cli", pages: "dist", spa: true}, {name: "preact-cli", pages: "build", spa: true},
	{name: "@rsbuild/core", pages: "dist", spa: true}, {name: "@slidev/cli", pages: "dist", spa: true},
	{name: "@stencil/core", pages: "www", spa: true}, {name: "umi", pages: "dist", spa: true},
	{name: "quasar", pages: "dist/spa", spa: true}, {name: "sirv-cli", pages: "public", spa: true},
}

// svelteKit builds a server with the adapter for Node, also if the app leaves the choice to adapter-auto.
func (n *node) svelteKit(p packageJSON, config string) *framework {
	f := &framework{name: "@sveltejs/kit", dev: viteDev, build: "vite build",
		start: "src/routes/+page.svelte src/routes/(*)/+page.svelte"}
	adapter := find(`["'](@sveltejs/adapter-[\w-]+|svelte-adapter-[\w-]+)["']`, config)
	for _, name := range []string{"@sveltejs/adapter-node", "@sveltejs/adapter-static"} {
		if p.uses(name) && (adapter == "" || strings.Contains(config, name)) {
			adapter = name
			break
		}
	}
	if strings.Contains(config, "adapter-node") && strings.Contains(config, "adapter-static") {
		n.check("the settings of SvelteKit choose among adapters: the build must take the one for Node")
	}
	f.server = "node " + cmp.Or(find(`\bout:\s*["']([\w/.-]+)["']`, config), "build")
	switch {
	case adapter == "@sveltejs/adapter-static":
		f.pages, f.spa = cmp.Or(find(`\bpages:\s*["']([\w/.-]+)["']`, config), "build"), matches(`fallback:\s*["']`, config)
	case adapter == "svelte-adapter-bun":
		f.server = "bun build/index.js"
	case adapter == "@sveltejs/adapter-auto" && !older(p.version(adapter), "3.2"):
		f.adapter, f.swapped = "@sveltejs/adapter-node", adapter
	case adapter != "@sveltejs/adapter-node":
		f.refusal = "this app of SvelteKit has no adapter for Node; add one with: npx sv add sveltekit-adapter"
	}
	return f
}

// astro builds a server with the adapter for Node, if the app has one for another platform and pages that need it.
func (n *node) astro(p packageJSON, config string) *framework {
	f := &framework{name: "astro", dev: "astro dev --host 0.0.0.0 --port PORT", build: "astro build",
		start: "src/pages/index.*"}
	switch adapter := find(`["']@astrojs/(node|vercel|netlify|cloudflare|deno)\b`, config); {
	case adapter == "node":
		f.server = when(!strings.Contains(config, "middleware"), "node dist/server/entry.mjs")
	case adapter != "" && (matches(`output:\s*["'](?:server|hybrid)`, config) ||
		n.mentions(`prerender\s*=\s*false|server:defer|astro:actions`, scriptEndings...)):
		f.server, f.adapter, f.swapped = "node dist/server/entry.mjs", "@astrojs/node", "@astrojs/"+adapter
		if older(p.version("astro"), "4") || n.mentions(`locals\.runtime|cloudflare:workers|\bDeno\.`, scriptEndings...) {
			f.refusal = "this app of Astro has the adapter for " + adapter + "; add the one for Node with: npx astro add node"
		}
	case adapter == "vercel":
		f.pages = ".vercel/output/static"
	default:
		f.pages = cmp.Or(find(`outDir:\s*["']([\w/.-]+)["']`, config), when(adapter == "cloudflare", "dist/*"), "dist")
	}
	return f
}

func (n *node) angular(p packageJSON) *framework {
	f := &framework{name: "Angular", pages: "dist/*", spa: true, dev: "ng serve --host 0.0.0.0 --port PORT",
		build: "ng build"}
	for _, s := range p.all("scripts") {
		if strings.HasPrefix(s.key, "serve:ssr:") &&
			!strings.Contains(n.read(p.in("angular.json")), `"outputMode": "static"`) {
			f.pages, f.server = "", s.scalar
			n.set("NG_ALLOWED_HOSTS", ownHost, "scripts."+s.key+" in package.json")
		}
	}
	if out := find(`"outputPath":\s*"(\w+)`, n.read(p.in("angular.json"))); out != "" && f.pages != "" {
		f.pages = out + "/*"
	}
	return f
}

// hasStart reports whether the app has a page at /.
func (f *framework) hasStart(n *node) bool {
	for pattern := range strings.FieldsSeq(f.start) {
		if n.which(n.app.in(pattern)) != "" {
			return !matches(`basePath|baseURL|\bbase:`, n.code(n.glob(n.app.in("*.config.*"))...))
		}
	}
	return false
}

// prepare returns the step that gives the build the adapter for Node. It changes only the files of the image.
func (f *framework) prepare(n *node) string {
	if f.adapter == "" {
		return ""
	}
	n.decide(f.adapter+" in the image", f.swapped+" builds for other platforms")
	version := cmp.Or(when(older(n.app.version("@sveltejs/kit"), "2"), "1"),
		when(older(n.app.version("@sveltejs/kit"), "3"), "5"), "latest")
	add := n.installer.name + " add -D" + when(n.installer.name == "npm", " --legacy-peer-deps") +
		when(n.installer.name == "pnpm" && n.app.dir == ".", " --ignore-workspace-root-check")
	if f.name == "astro" {
		config := path.Base(n.which(n.app.in("astro.config.*")))
		version = cmp.Or(map[int]string{4: "8", 5: "9", 6: "10"}[number(n.app.version("astro"))], "latest")
		return "RUN " + add + " " + f.adapter + "@" + version + " && mv " + config + " app." + config + `
COPY <<"EOF" astro.config.mjs
import node from "@astrojs/node";
import app from "./app.` + config + `";
export default { ...app, adapter: node({ mode: "standalone" }) };
EOF
`
	}
	// This is the only platform for which adapter-auto takes the adapter for Node.
	return "RUN " + add + " " + f.adapter + "@" + version + "\nARG GCP_BUILDPACKS=true\n"
}

// endSvelteKit lets a server of SvelteKit end after its last request. Its connections to a database would keep it.
func (n *node) endSvelteKit() {
	rest, isNode := strings.CutPrefix(n.server, "node ")
	if !isNode || !n.app.uses("@sveltejs/kit") || len(n.Resources) == 0 {
		return
	}
	n.server = "node --require ./.rack/exit.cjs " + rest
	n.helpers += `COPY <<"EOF" ` + path.Join("/app", n.app.dir, ".rack/exit.cjs") + `
process.on("sveltekit:shutdown", () => setTimeout(process.exit, 3000).unref());
EOF
`
}
