package detect

import (
	"cmp"
	"path"
	"strings"

	"slipway/internal/upstream"
)

func openHugo(l *detector) (stack, error) {
	const endings = ".[tyj][oams]*[ln]"
	config := l.which("hugo"+endings, "config/_default/hugo"+endings, "config/_default/config"+endings, "config"+endings)
	if config == "" || !strings.Contains(config, "hugo") &&
		(!matches(`(?i)baseurl`, l.read(config)) || l.which("content", "layouts", "themes", "archetypes") == "") {
		return nil, nil
	}
	if l.has("theme.toml") && !l.has("content") {
		return nil, l.notKnown("this is a theme for Hugo (theme.toml), and no site")
	}
	return site{l, func() string { return l.hugo(config) }}, nil
}

// hugo returns the Dockerfile of a site. Its links get no host, so that it works at any address.
func (l *detector) hugo(config string) string {
	l.decide("pages that Hugo builds, served by nginx", config)
	settings := l.code(append(l.glob("config/_default/*"), config)...)
	out := path.Clean(cmp.Or(find(`(?mi)^publishDir\s*[=:]\s*["']?([\w/.-]+)`, settings), "public"))
	l.ignore = append(l.ignore, out, "resources/_gen", "node_modules", ".hugo_build.lock")
	l.checkSubmodules()
	theme := find(`(?m)^theme\s*[=:]\s*\[?\s*["']?([\w-]+)["']?\]?\s*$`, settings)
	if theme != "" && !l.has("themes/"+theme) && !l.has("go.mod") && !strings.Contains(l.read(".gitmodules"), theme) {
		l.check("the theme %s is not in the directory themes: put it there before you deploy", theme)
	}
	steps := "COPY . .\n"
	if root := (packageJSON{l.loosely("package.json"), "."}); root.at("dependencies") != nil ||
		root.at("devDependencies") != nil {
		steps += "RUN " + l.installerOf(root).line() + "\nENV PATH=/site/node_modules/.bin:$PATH\n"
	}
	return "FROM " + upstream.Hugo + ":" + l.hugoVersion() + ` AS base
USER root
ENTRYPOINT []
WORKDIR /site
` + steps + `
FROM base AS development
CMD ["hugo", "server", "--bind", "0.0.0.0", "--port", "8080", "--buildDrafts"]

FROM base AS build
# For feeds and sitemaps with whole addresses: slipway env set HUGO_BASEURL=https://...
ARG HUGO_BASEURL=/
RUN HUGO_ENABLEGITINFO=false hugo --minify --destination /pages

` + l.nginx("--from=build /pages", "", false)
}

// hugoVersion returns the tag of the image: that of the version with which other platforms build the site.
func (l *detector) hugoVersion() string {
	from, version := l.pinned("hugo|gohugo|hugo-extended", ".hugo-version", ".hvm")
	for _, name := range l.glob("vercel.json", "package.json", ".github/workflows/*.y*ml") {
		if version == "" {
			from, version = name, find(`(?i)hugo[_-](?:version|extended)"?\s*[=:]\s*["']?[v^]?(0\.\d+\.\d+)`, l.read(name))
		}
	}
	switch version = find(`(0\.\d+\.\d+)`, version); {
	case version == "" && !l.Left.IsZero(): // each year, Hugo removes what themes have used
		from, version = "the last commit is of "+l.Left.Format("January 2006"), upstream.HugoFirstImage+".1"
		for _, release := range upstream.HugoReleases {
			version = cmp.Or(when(l.Left.Format("2006-01") >= release.Month, release.Version), version)
		}
	case version == "":
		l.decide("the newest Hugo", "no HUGO_VERSION in netlify.toml or a workflow")
		return "latest"
	case older(version, upstream.HugoFirstImage):
		l.check("%s names Hugo %s, of which there is no image: if the build fails with %s, update the site", from, version,
			upstream.HugoFirstImage)
		version = upstream.HugoFirstImage + ".1"
	}
	l.decide("Hugo "+version, from)
	return "v" + version
}

func openJekyll(l *detector) (stack, error) {
	gemfile := l.code("Gemfile")
	if !matches(`jekyll|github-pages|gemspec`, gemfile) &&
		(gemfile != "" || l.has("package.json") || l.which("_layouts", "_posts", "index.md") == "") {
		return nil, nil
	}
	return site{l, func() string {
		l.decide("pages that Jekyll builds, served by nginx", "_config.yml")
		l.ignore = append(append(l.ignore, private...), "_site", ".jekyll-cache")
		install := "COPY . .\nRUN bundle init && bundle add github-pages --group jekyll_plugins\n"
		if gemfile != "" {
			install = l.bundle()
		}
		return "FROM ruby:" + l.rubyVersion(l.usual.SiteRuby) + " AS build\nWORKDIR /site\n" + install +
			"RUN JEKYLL_ENV=production PAGES_REPO_NWO=site/site bundle exec jekyll build --baseurl '' --destination /pages\n\n" +
			l.nginx("--from=build /pages", "", false)
	}}, nil
}
