package detect

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	wsgi    = regexp.MustCompile(`WSGI_APPLICATION\s*=\s*["']([\w.]+)\.(\w+)["']`)
	urlconf = regexp.MustCompile(`ROOT_URLCONF\s*=\s*["']([\w.]+)["']`)
	// djangoStart matches a route for the start page.
	djangoStart = regexp.MustCompile(`(?:path|url)\(\s*r?["']\^?\$?["']`)
	// djangoSecret matches a variable that settings read the secret from.
	djangoSecret = regexp.MustCompile(`["']([A-Z][A-Z0-9_]*SECRET[A-Z0-9_]*|SECRET_KEY)["']`)
)

// settings returns the texts of the files that can have settings of Django, and their names.
func (l *detector) settings() (text string, names []string) {
	for _, pattern := range []string{"*/settings.py", "*/settings/*.py", "*/*/settings.py", "*/*/settings/*.py"} {
		found, _ := fs.Glob(l.files, pattern) // the pattern is well formed
		names = append(names, found...)
	}
	for _, name := range names {
		text += l.read(name) + "\n"
	}
	return text, names
}

// django returns the steps that prepare an app with Django for production.
func (l *detector) django(packages string) (steps string) {
	text, _ := l.settings()
	manage := "python manage.py "
	var secrets []string
	for _, found := range djangoSecret.FindAllStringSubmatch(text, -1) {
		if !slices.Contains(secrets, found[1]) {
			secrets = append(secrets, found[1])
			manage = found[1] + "=unused " + manage
			l.secret(found[1])
		}
	}
	if strings.Contains(packages, "whitenoise") && strings.Contains(text, "STATIC_ROOT") {
		steps = "RUN " + manage + "collectstatic --noinput\n"
	} else if !strings.Contains(packages, "whitenoise") {
		l.check("gunicorn serves no static files; add the package whitenoise, or the pages of the admin have no style")
	}
	const migrate = "python manage.py migrate --noinput"
	if l.hasDatabase() {
		l.release = migrate
		l.decide(migrate+" before each deployment", "manage.py")
		if !strings.Contains(text, "DATABASE_URL") && !strings.Contains(text, "dj_database_url") &&
			!strings.Contains(text, "env.db") {
			l.check("Django must read DATABASE_URL, for example with the package dj-database-url")
		}
	} else if strings.Contains(text, "sqlite3") {
		steps += "RUN " + manage + "migrate --noinput && chown -R 1000 .\n"
		l.decide("an empty database in the image", "sqlite3 in the settings")
		l.check("the data of SQLite end with the process; use postgres for data that you want to keep")
	}
	if found := urlconf.FindStringSubmatch(text); found != nil {
		urls := l.read(strings.ReplaceAll(found[1], ".", "/") + ".py")
		l.listens = !djangoStart.MatchString(urls)
	}
	l.check("ALLOWED_HOSTS must have the domain of the app; otherwise it refuses all requests, and health checks too")
	return steps
}

// wsgi returns the application of Django for gunicorn. The setting can be in any settings file.
func (l *detector) wsgi() string {
	_, names := l.settings()
	for _, name := range names {
		if found := wsgi.FindStringSubmatch(l.read(name)); found != nil {
			l.decide(found[1], name)
			return found[1] + ":" + found[2]
		}
	}
	if names, _ := fs.Glob(l.files, "*/wsgi.py"); len(names) == 1 { // the pattern is well formed
		l.decide(names[0], "its name")
		return path.Dir(names[0]) + ".wsgi"
	}
	l.check("no settings file has WSGI_APPLICATION: replace app.wsgi in the Dockerfile")
	return "app.wsgi"
}
