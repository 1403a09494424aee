package detect

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"

	"slipway/internal/engines"
	"slipway/internal/upstream"
)

// composed is what a Compose file for development tells about the app beside it.
type composed struct {
	file string
	// resources are its databases and caches, with the names of their services.
	resources []Resource
	// env and command are those of the service that is built from the source.
	env     map[string]string
	command string
	mounts  bool // it gets the source by a mount
}

// like returns the database of the file that speaks the protocol of a kind; nil if there is none.
func (c *composed) like(kind string) *Resource {
	if at := slices.IndexFunc(c.resources, func(r Resource) bool { return family(r.Type) == family(kind) }); at >= 0 {
		return &c.resources[at]
	}
	return nil
}

func (d *directory) composeFile() string {
	return d.which("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
}

// Knows reports whether a directory has the source of an app that gets files.
func Knows(files fs.FS) bool {
	p, err := Look(files, Options{})
	if err != nil || p.Dockerfile != "" || p.Dir != "" {
		return err == nil
	}
	_, err = newDetector(files, Options{}).stack()
	return err == nil
}

// WhyForDevelopment says what shows that the Compose file of a directory is for development, or returns "".
func WhyForDevelopment(files fs.FS) string {
	l := newDetector(files, Options{})
	doc := l.loosely(l.composeFile())
	if app := composeApp(doc); app != nil && l.mountsSource(app) {
		return "service " + app.key + " mounts the source"
	}
	services := doc.all("services")
	if len(services) == 0 {
		return ""
	}
	override := l.loosely(l.overrideFile())
	for _, s := range slices.Concat(services, override.all("services")) {
		if l.develops(s) && (l.has("Dockerfile") || Knows(files)) {
			return "service " + s.key + " mounts source code or has a development build"
		}
	}
	runsApp := slices.ContainsFunc(services, func(s *setting) bool {
		return s.at("build") != nil || s.at("extends") != nil || !isTool(s)
	})
	if !runsApp && doc.at("include") == nil && (l.has("Dockerfile") || Knows(files)) {
		return "it runs only databases and tools, and not the app beside it"
	}
	return ""
}

// overrideFile returns the name of the file that Compose adds unasked, or "".
func (d *directory) overrideFile() string {
	return d.which("compose.override.y*ml", "docker-compose.override.y*ml")
}

// DevelopmentOverride returns the name of a directory's Compose override file if that is for development, or "".
func DevelopmentOverride(files fs.FS) string {
	l := newDetector(files, Options{})
	name := l.overrideFile()
	return when(slices.ContainsFunc(l.loosely(name).all("services"), l.develops), name)
}

// ComposeIsUnfit reports whether the source of an app gives a better manifest than its Compose file: the file has an
// image that is built by hand, builds a Dockerfile that is not for production, or does not care for the data.
func ComposeIsUnfit(files fs.FS) bool {
	l := newDetector(files, Options{})
	doc := l.loosely(l.composeFile())
	unfit := matches(`^[\w-]*app[\w-]*(?::latest)?$`, publishedApp(doc).peek("image"))
	if app := composeApp(doc); app != nil && matches(`^(?:\./)?(?:Dockerfile)?$`, app.peek("build", "dockerfile")) &&
		app.at("command") == nil && app.at("build", "target") == nil {
		l.findDockerfile()
		unfit = unfit || l.Build.Dockerfile == Beside || l.composeLacks(doc, app)
	}
	return unfit && Knows(files)
}

// develops reports whether a service runs the source as developers do.
func (l *detector) develops(s *setting) bool {
	return l.mountsSource(s) || s.at("build") != nil && (matches(forDevelopment, s.command("command")) ||
		matches(`(?i)(?:\b|_)(?:dev|development|local)\b`, s.peek("build", "dockerfile")+" "+s.peek("build", "target")))
}

// composeLacks reports whether a file with only the app and its tools would lose the data of the app, or leave it
// without tables.
func (l *detector) composeLacks(doc, app *setting) bool {
	p, err := Look(l.files, Options{})
	if err != nil || slices.ContainsFunc(doc.all("services"), func(s *setting) bool {
		front := p.Dockerfile != "" && matches(`^(?:nginx|caddy|traefik)\b`, s.peek("image")) // our images need none
		return s != app && !isTool(s) && !front
	}) {
		return false
	}
	web := p.Services[0]
	// A directory that is in the source becomes part of each release.
	fixed := slices.ContainsFunc(app.all("volumes"), func(v *setting) bool {
		return l.which(find(`^\./(data\w*|db|uploads)/?:`, v.peek())+"/*") != ""
	})
	return len(web.Volumes) > 0 && (fixed || app.at("volumes") == nil && l.own != nil && len(l.own.volumes) == 0) ||
		web.Release != "" && !matches(migrations+`|initdb|entrypoint`, l.code(l.composeFile())+l.ownStart())
}

// mountsSource reports whether a service gets the root, or a directory with code that its image would have too.
func (l *detector) mountsSource(service *setting) bool {
	return slices.ContainsFunc(service.all("volumes"), func(v *setting) bool {
		source, _, _ := strings.Cut(v.peek()+v.peek("source"), ":")
		if matches(`^(?:\.|\$\{?PWD\}?)(?:/(?:src|app)?/?)?$`, source) {
			return true
		}
		return service.at("build") != nil && strings.HasPrefix(source, "./") &&
			!matches(`conf|static|public|upload`, source) &&
			slices.ContainsFunc(l.glob(path.Join(source, "*"), path.Join(source, "*/*")),
				func(name string) bool { return matches(`\.(?:py|[jt]sx?|go|rb|php|rs|ex|java|cs)$`, name) })
	})
}

// composeApp returns the first service that is built from the whole source; nil if there is none.
func composeApp(doc *setting) *setting {
	var app *setting
	for _, s := range doc.all("services") {
		context := s.peek("build") + s.peek("build", "context")
		built := s.at("build") != nil && (path.Clean(cmp.Or(context, ".")) == "." ||
			strings.Contains(context, "laravel/sail"))
		if built && !matches(`mail|db|test|nginx`, s.peek("build", "dockerfile")) &&
			(app == nil || app.at("ports") == nil && s.at("ports") != nil) {
			app = s
		}
	}
	return app
}

// publishedApp returns the only service of a file that is no database or tool; nil if there is no such one.
func publishedApp(doc *setting) *setting {
	apps := slices.DeleteFunc(slices.Clone(doc.all("services")), isTool)
	if len(apps) != 1 || apps[0].at("build") != nil {
		return nil
	}
	return apps[0]
}

// isTool reports whether a service is a database, or something else that apps use.
func isTool(service *setting) bool {
	image := service.peek("image")
	return imageResource(image).Type != "" || matches(`admin|mail|minio|express|commander|insight|rabbit|kafka|zookeeper|`+
		`search|selenium|newman|cypress|k6|localstack|jaeger|prometheus|grafana|mssql|proxy|stripe|keycloak`, image)
}

// readUsage notes the port and the volumes of the service that runs the app.
func (l *detector) readUsage(app *setting, from string) {
	for _, p := range app.all("ports") {
		l.run.port = cmp.Or(l.run.port, portIn(`(\d+)\}?(?:/tcp)?$`, p.peek()+p.peek("target")))
		l.run.portFrom = from
	}
	for _, v := range app.all("volumes") {
		source, _, _ := strings.Cut(v.peek()+v.peek("source"), ":")
		if !strings.HasPrefix(source, ".") || !l.hasCode(path.Clean(source)) {
			l.run.mount(find(`:(/[^:]+)(?::(?:rw|[zZ]))?$`, v.peek())+v.peek("target"), from)
		}
	}
}

// imageResource returns the database or cache that an image is, or one without a type.
func imageResource(image string) Resource {
	image = compiled(`\$\{\w+:?-([^}]*)\}`).ReplaceAllString(image, "$1")
	name, tag, _ := strings.Cut(image[strings.LastIndex(image, "/")+1:], ":")
	if name == "pgvector" {
		return Resource{Type: "postgres", Image: upstream.PGVector + find(`pg(\d+)`, tag)}
	}
	for _, e := range detectable() {
		if e.Type != name && !slices.Contains(e.Detection.ImageNames, name) {
			continue
		}
		r := Resource{Type: e.Type}
		if d := e.Detection; d.Tag != nil && number(find(`^(\d+)`, tag)) >= d.Oldest {
			r.Version = d.Tag.FindString(tag)
		}
		return r
	}
	if e, ok := engines.ByImage(image); ok { // it may have extensions that the default image lacks
		return Resource{Type: e.Type, Image: when(!strings.Contains(image, "$"), image)}
	}
	return Resource{}
}

// readCompose takes the databases of a Compose file, and learns the names of the app's variables. Their values and the
// command are those for a developer.
func (l *detector) readCompose() {
	c := &l.compose
	c.file, c.env = l.composeFile(), map[string]string{}
	doc, err := l.parse(c.file)
	if err != nil {
		l.check("%v; nothing is taken from this file", err)
	}
	app := composeApp(doc)
	var rest []string
	for _, s := range doc.all("services") {
		if r := imageResource(s.peek("image")); r.Type != "" {
			if r.Image == upstream.PGVector { // its tag names no version
				r.Image = l.pgvector("")
			}
			if slices.Contains(l.ignored, family(r.Type)) {
				continue
			}
			r.Name = s.key
			c.resources = append(c.resources, r)
			if slices.ContainsFunc(s.all("volumes"), func(v *setting) bool { return strings.Contains(v.peek(), "initdb.d") }) {
				rest = append(rest, "the scripts that fill "+s.key)
			}
		} else if s != app {
			rest = append(rest, "the service "+s.key)
		}
	}
	for _, v := range app.all("environment") {
		name, value := v.key, v.scalar
		if name == "" {
			name, value, _ = strings.Cut(v.scalar, "=")
		}
		c.env[name] = compiled(`\$\{\w+(?::?-([^}]*))?\}`).ReplaceAllString(value, "$1")
		if slices.Contains(l.ignored, family(find(`^(?:jdbc:)?([\w+]+)(?::|$)`, c.env[name]))) {
			delete(c.env, name)
		}
	}
	l.readUsage(cmp.Or(app, publishedApp(doc)), c.file)
	c.command, c.mounts = app.command("command"), l.mountsSource(app)
	for _, s := range app.all() {
		if !matches(`^(?:build|image|ports|environment|depends_on|networks|container_name|restart|links)$`, s.key) {
			rest = append(rest, s.path)
		}
	}
	if len(rest) > 0 {
		l.check("%s seems to be for development, so slipway.yml has nothing for: %s; slipway init --compose takes all of it",
			c.file, strings.Join(rest, ", "))
	}
}
