package detect

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"slipway/api"
)

// Proposal is what an app needs to run on a rack.
type Proposal struct {
	// Dockerfile and Ignore are texts; Dockerfile is "" if the app has one.
	Dockerfile, Ignore string
	Services           []Service
	Timers             []Timer
	Resources          []Resource
	// Environment are variables: KEY=value, or KEY for one that the user has to set.
	Environment []string
	Decisions   []Decision
	// Checks are sentences about what the user should look at.
	Checks []string
}

// Service is a service of the manifest.
type Service struct {
	Name    string
	Command string // "" for that of the image
	Port    int    // 0 for none
	Health  string // path that says whether the service is well; "" for the default
	Listens bool   // without Health, it is well if it accepts connections
	Release string // runs once before each deployment
	Volumes []string
}

// Timer is a timer of the manifest.
type Timer struct{ Name, Schedule, Command string }

// Resource is a database or cache.
type Resource struct{ Name, Type string }

// Decision says what was decided, and where that comes from.
type Decision struct {
	What string `json:"what"`
	From string `json:"from"`
}

// detector examines the files of one app.
type detector struct {
	files fs.FS
	Proposal

	ignore []string
	// release, health and workers are what the framework has besides its server. A Procfile has the last word.
	release, health string
	listens         bool
	volumes         []string
	workers         []Service
	// dockerfile is the name of the app's own Dockerfile, and declared has its volumes.
	dockerfile string
	declared   []string
}

// Look proposes files for the app in a directory. program is the program to run if a Go module has several; "" if it
// has one.
func Look(files fs.FS, program string) (*Proposal, error) {
	l := &detector{files: files, ignore: []string{".git", ".env", ".env.*", "*.log"}}
	l.Environment = []string{"*"} // what users set reaches the app
	web, err := l.image(program)
	if err != nil {
		return nil, err
	}
	if l.listens {
		l.decide("health checks only connect", "no page at / found")
	}
	web.Release, web.Health, web.Listens, web.Volumes = l.release, l.health, l.listens, l.volumes
	l.Services = []Service{web}
	if !l.has("Procfile") {
		l.Services = append(l.Services, l.workers...)
	}
	if err := l.procfile(); err != nil {
		return nil, err
	}
	for _, read := range []func() error{l.compose, l.fly, l.heroku, l.render} {
		if err := read(); err != nil {
			return nil, err
		}
	}
	l.keepDeclared()
	slices.Sort(l.Environment)
	l.Environment = slices.Compact(l.Environment)
	l.Ignore = strings.Join(l.ignore, "\n") + "\n"
	return &l.Proposal, nil
}

// image decides how the image is made. Only files in the root decide, and special cases come before general ones: many
// apps in Python have a package.json for their pages.
func (l *detector) image(program string) (Service, error) {
	web := Service{Name: "web"}
	for _, name := range []string{"Dockerfile", "dockerfile"} {
		if text := l.read(name); text != "" {
			l.decide("the image", name)
			d := declaredBy(text)
			web.Port, l.dockerfile, l.declared = l.exposed(name, d.ports), name, d.volumes
			if l.has("config/application.rb") {
				l.railsImage(text)
			}
			return web, nil
		}
	}
	for _, c := range []struct {
		files   []string
		propose func() (int, error)
	}{
		{[]string{"go.mod"}, func() (int, error) { return l.golang(program) }},
		{[]string{"Gemfile"}, l.ruby},
		{[]string{"composer.json"}, l.php},
		{[]string{"manage.py", "requirements.txt", "pyproject.toml", "Pipfile"}, l.python},
		{[]string{"pom.xml", "build.gradle", "build.gradle.kts"}, l.java},
		{[]string{"package.json"}, l.node},
		{[]string{"index.php"}, l.php},
		{[]string{"index.html", "public/index.html"}, l.static},
	} {
		if slices.ContainsFunc(c.files, l.has) {
			var err error
			web.Port, err = c.propose()
			return web, err
		}
	}
	return web, api.Errorf(api.CodeNotFound, "there is no app here that slipway init knows, by a file such as go.mod, "+
		"Gemfile, composer.json, requirements.txt, pom.xml, package.json or index.html; write a Dockerfile, and run it "+
		"again for the rest")
}

func (l *detector) decide(what, from string) { l.Decisions = append(l.Decisions, Decision{what, from}) }

func (l *detector) check(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(l.Checks, text) {
		l.Checks = append(l.Checks, text)
	}
}

// secret declares a variable that the user has to set before the first deployment.
func (l *detector) secret(name string) {
	l.Environment = append(l.Environment, name)
	l.check("set a value before you deploy: slipway env set %s=...", name)
}

// read returns a text, or "" if there is none.
func (l *detector) read(name string) string {
	text, err := fs.ReadFile(l.files, name)
	if err != nil {
		return ""
	}
	return strings.ReplaceAll(strings.TrimPrefix(string(text), "\ufeff"), "\r\n", "\n")
}

func (l *detector) has(name string) bool {
	_, err := fs.Stat(l.files, name)
	return !errors.Is(err, fs.ErrNotExist)
}

// first returns the first of some files that has a line which is not a comment, and that line.
func (l *detector) first(names ...string) (name, line string) {
	for _, name := range names {
		for line := range strings.Lines(l.read(name)) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				return name, line
			}
		}
	}
	return "", ""
}

// hasDatabase reports whether the app needs a database that the rack runs.
func (l *detector) hasDatabase() bool {
	return slices.ContainsFunc(l.Resources, func(r Resource) bool { return r.Name == "database" })
}

// need adds a database or cache, unless there is one of the same type.
func (l *detector) need(kind, from string) {
	name := "database" // as most frameworks read DATABASE_URL, and REDIS_URL
	if kind == "redis" || kind == "memcached" {
		name = kind
	}
	for _, r := range l.Resources {
		if r.Type == kind || r.Name == name {
			return
		}
	}
	l.Resources = append(l.Resources, Resource{name, kind})
	l.decide(kind, from)
}
