package detect

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	// startPage matches a route of the server itself for /. One of a router can be below another path.
	startPage = regexp.MustCompile("(?m)(?:\\b(?:app|server|fastify|http|mux|[a-z])\\.\\w+\\(|^\\s*get[ (])\\s*" +
		"[\"'`](?:GET )?/(?:\\{\\$\\})?[\"'`]")
	// healthPage matches a route that is there for health checks.
	healthPage = regexp.MustCompile("[\"'`](?:GET )?(/_?(?:health[a-z_-]*|up|ping|livez|readyz))/?[\"'`]")
)

// skipped are directories without sources of the app.
var skipped = []string{"node_modules", "vendor", "venv", "test", "tests", "dist", "build", "target"}

const sourcesMax = 1000 // files that are searched

// sources calls visit with the files of an app that have one of the endings, until it returns false.
func (l *detector) sources(endings []string, visit func(name, text string) (more bool)) {
	count := 0
	_ = fs.WalkDir(l.files, ".", func(name string, d fs.DirEntry, err error) error { // what cannot be read says nothing
		switch {
		case err != nil:
			return nil
		case d.IsDir():
			if name != "." && (strings.HasPrefix(d.Name(), ".") || slices.Contains(skipped, d.Name())) {
				return fs.SkipDir
			}
		case slices.Contains(endings, path.Ext(name)):
			if count++; count > sourcesMax || !visit(name, l.read(name)) {
				return fs.SkipAll
			}
		}
		return nil
	})
}

// answers chooses the health check of a server: the start page, if there is one, or else a page for this purpose. Many
// servers have neither; then it is enough that they listen.
func (l *detector) answers(endings ...string) {
	start, health, from := false, "", ""
	l.sources(endings, func(name, text string) bool {
		if found := healthPage.FindStringSubmatch(text); found != nil && health == "" {
			health, from = found[1], name
		}
		start = startPage.MatchString(text)
		return !start
	})
	switch {
	case start:
	case health != "":
		l.health = health
		l.decide("health check "+health, from)
	default:
		l.listens = true
	}
}
