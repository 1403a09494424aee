package detect

import (
	"path"

	"slipway/internal/upstream"
)

// generator builds a static site, and needs no settings of ours for that.
type generator struct {
	name string
	// file is in its source, with a text that matches text.
	file, text string
	// install returns the start of the Dockerfile, and build puts the pages into /pages.
	install func(l *detector) string
	build   string
}

func generators() []generator {
	alpine := func(name string) func(*detector) string {
		return func(*detector) string {
			return "FROM " + upstream.Alpine + " AS build\nWORKDIR /site\nRUN apk add --no-cache " + name + "\nCOPY . .\n"
		}
	}
	python := func(l *detector) string {
		r, err := l.readRequirements()
		if err != nil || r.file == "" {
			return "FROM python:" + l.pythonVersion(&requirements{}) + " AS build\nWORKDIR /site\nRUN " + pip +
				" 'pelican[markdown]'\nCOPY . .\n"
		}
		install, _ := l.pythonInstall(r)
		return "FROM python:" + l.pythonVersion(r) + " AS build\nWORKDIR /site\n" + install
	}
	ruby := func(l *detector) string {
		node, packages := l.nodeBeside(true)
		return "FROM ruby:" + l.rubyVersion(l.usual.SiteRuby) + " AS build\nWORKDIR /site\n" + node + l.bundle() +
			packages
	}
	return []generator{
		{"Zola", "config.toml", `(?m)^base_url\s*=`, alpine("zola"), "zola build --base-url / --output-dir /pages"},
		{"Zola", "zola.toml", `base_url`, alpine("zola"), "zola build --base-url / --output-dir /pages"},
		{"mdBook", "book.toml", `\[book\]`, alpine("mdbook"), "mdbook build --dest-dir /pages"},
		{"Pelican", "pelicanconf.py", `.`, python, "pelican --output /pages"},
		{"Middleman", "Gemfile", `gem ["']middleman["']`, ruby, "bundle exec middleman build && mv build /pages"},
	}
}

func openGenerator(l *detector) (stack, error) {
	for _, g := range generators() {
		// A program can have a manual, or settings of the same name.
		if matches(g.text, l.code(g.file)) && l.which("go.mod", "Cargo.toml", "main.py", "app.py") == "" &&
			(g.name != "Zola" || l.has("content")) {
			return site{l, func() string {
				l.decide("pages that "+g.name+" builds, served by nginx", g.file)
				l.checkSubmodules()
				return g.install(l) + "RUN " + g.build + "\n\n" + l.nginx("--from=build /pages", "", false)
			}}, nil
		}
	}
	return nil, nil
}

// checkSubmodules names those that git has not fetched. Sites often have their theme in one.
func (l *detector) checkSubmodules() {
	for _, dir := range findAll(`path\s*=\s*(\S+)`, l.read(".gitmodules")) {
		if l.which(dir+"/*") == "" {
			l.check("%s is empty; fetch it before you deploy: git submodule update --init --recursive", dir)
		}
	}
}

// published returns the directory that a host for static sites serves, and the file that says so; "" if none does.
func (l *detector) published() (dir, from string) {
	const key = `(?m)(?:^\s*publish\s*=|"(?:outputDirectory|public|distDir)":|(?:staticPublishPath|output_dir|publish_dir):|` +
		`gh-pages (?:-d|--dist))\s*["']?/?([\w./-]+)`
	for _, name := range l.glob("netlify.toml", "vercel.json", "firebase.json", "render.yaml", ".do/*.yaml",
		"package.json") {
		if dir = find(key, l.code(name)); dir != "" && !matches(`^(?:true|false|\.\.)`, dir) {
			return path.Clean(dir), name
		}
	}
	return "", ""
}
