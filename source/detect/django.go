package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

const settingsVariable = "DJANGO_SETTINGS_MODULE"

// findSettings returns the module with the settings for production, and its text with that of those it builds on.
func (p *python) findSettings() (module, text string) {
	root := path.Dir(p.manage)
	module = find(`DJANGO_SETTINGS_MODULE["'],\s*["']([\w.]+)`, p.code(p.glob(p.manage, path.Join(root, "*/wsgi.py"))...))
	if base := p.which(path.Join(root, "*/settings/base.py")); module == "" && base != "" {
		module = p.module(base)
	}
	file := path.Join(root, strings.ReplaceAll(module, ".", "/"))
	dir := cmp.Or(when(p.has(file+"/__init__.py"), file), path.Dir(file))
	production := p.which(dir+"/prod.py", dir+"/production.py", dir+"/prod*_settings.py", dir+"/settings_prod*.py")
	if production != "" && module != "" {
		file = strings.TrimSuffix(production, ".py")
	}
	for _, e := range p.platforms {
		if named := path.Join(root, strings.ReplaceAll(e.env[settingsVariable].value, ".", "/")); p.has(named + ".py") {
			file = named
		}
	}
	if file = p.which(file+".py", file+"/__init__.py", root+"/*/settings.py", "*/settings.py"); file == "" {
		return cmp.Or(module, "settings"), ""
	}
	bases := p.glob(dir+"/base.py", dir+"/common.py", dir+"/defaults.py")
	if len(bases) == 0 {
		bases = p.glob(path.Join(path.Dir(file), find(`(?m)^from [\w.]*\.(\w+) import \*`, p.code(file))+".py"))
	}
	return p.module(file), p.code(append(bases, file)...)
}

func (p *python) settingsText() string {
	_, text := p.findSettings()
	return text
}

// django decides what an app with Django needs.
func (p *python) django(found []driver) {
	var text string
	p.settings, text = p.findSettings()
	p.workdir, p.origin = path.Join("/app", path.Dir(p.manage)), path.Dir(p.manage)
	p.decide("Django with "+p.settings, p.manage)
	engines := findAll(`db\.backends\.(\w+)`, text)
	fromURL := matches(`dj_database_url|env\.db|dj_db_url|DATABASE_URL|django_heroku`, text)
	if !fromURL && len(engines) == 1 && engines[0] == "sqlite3" { // whatever drivers it has
		found = slices.DeleteFunc(found, func(d driver) bool { return isSQL(d.kind) && d.kind != "sqlite" })
	}
	p.databases(found)
	if p.database() == nil && matches(`^(?:postgresql\w*)+$`, strings.Join(engines, "")) &&
		!slices.Contains(engines, "sqlite3") {
		p.need("postgres", p.settings)
		p.extra = append(p.extra, "psycopg2-binary")
	}
	if p.database() == nil && p.own == nil && breaksSQLite(p.list.packages["django"]) {
		p.need("postgres", "this version of Django breaks its tables in SQLite 3.26 and later")
		if !p.list.hasAny("psycopg2", "psycopg2-binary") {
			p.extra = append(p.extra, "psycopg2-binary==2.8.6") // it fails with later ones
		}
	}
	p.web.Listens = !p.hasStartPage(find(`ROOT_URLCONF\s*=\s*["']([\w.]+)`, text), 0)
	if p.database() == nil && breaksSQLite(p.list.packages["django"]) {
		p.check("this version of Django breaks its tables in SQLite 3.26 and later, so saving fails: move the app to "+
			"PostgreSQL, or to Django 2.1.5 or later (%s)", cmp.Or(p.list.file, "a list of packages"))
	}
	if p.own != nil {
		p.djangoInOwnImage(text)
		return
	}
	p.ownSettings = true
	delete(p.env, settingsVariable) // it would put ours out of use
	p.generate(p.djangoSecret(), 64, p.settings)
	if p.database() == nil {
		p.sqlite, p.sqliteKept = true, p.keepSQLite(p.settings)
	}
	if name := p.which(path.Join(p.origin, "*.sqlite3")); name != "" {
		p.check("the app starts without the rows of %s; to take them along, use manage.py dumpdata and loaddata", name)
	}
	p.migrate(p.djangoMigrate(text)+
		when(strings.Contains(text, "db.DatabaseCache"), " && python manage.py createcachetable"), p.manage)
	if !p.list.has("whitenoise") {
		p.extra = append(p.extra, "whitenoise")
	}
	if p.hasUploads() {
		p.keep("media", "/media", "uploads", "MEDIA_ROOT in "+p.settings)
	}
	for _, name := range sorted(p.uses) {
		if u := p.uses[name]; matches(`(?:^|_)DEBUG$`, name) && u.strict {
			p.set(name, "False", u.from)
		}
	}
}

// breaksSQLite reports whether a requirement gives a Django whose migrations leave references to tables that are gone.
func breaksSQLite(allowed string) bool {
	if exact := find(`==(\d+(?:\.\d+)*)$`, allowed); exact != "" {
		return older(exact, "2.0.10") || !older(exact, "2.1") && older(exact, "2.1.5")
	}
	return matches(`(?:==|~=|\^|<=?)1\.|<2(?:\.0)*(?:,|$)`, allowed)
}

// hasStartPage reports whether a module with URLs has one for /, itself or in those that it includes there.
func (p *python) hasStartPage(module string, depth int) bool {
	text := p.code(path.Join(path.Dir(p.manage), strings.ReplaceAll(module, ".", "/")+".py"))
	if depth > 3 || strings.Contains(text, "i18n_patterns") {
		return false
	}
	return slices.ContainsFunc(findAll(`(?:path|url)\(\s*r?["']\^?\$?["'],\s*(.*)`, text), func(view string) bool {
		if strings.HasPrefix(view, "include") {
			return p.hasStartPage(find(`^include\(+["']([\w.]+)`, view), depth+1)
		}
		return depth == 0 || !strings.Contains(view, "as_view") || !p.list.has("djangorestframework") // that may refuse GET
	})
}

// djangoMigrate returns the command that makes the tables. Parts without migrations get theirs before all others with
// --run-syncdb, and only SQLite allows a key to a table that does not exist yet.
func (p *python) djangoMigrate(settings string) string {
	const migrate = "python manage.py migrate --noinput"
	parts := p.withoutMigrations()
	if len(parts) == 0 {
		return migrate
	}
	for _, name := range parts {
		p.check("%s has no migrations, so its tables are made once and never changed: run python manage.py "+
			"makemigrations %[1]s", name)
	}
	parts = slices.DeleteFunc(parts, func(name string) bool { return !matches(`["'.]`+name+`["'.]`, settings) })
	if p.database() == nil || len(parts) == 0 {
		return migrate + " --run-syncdb"
	}
	return "python manage.py makemigrations --noinput " + strings.Join(parts, " ") + " && " + migrate + " --run-syncdb"
}

// withoutMigrations returns the parts of the app that have models, and nothing that makes their tables.
func (p *python) withoutMigrations() (parts []string) {
	for name, text := range p.sources(".py") {
		dir := path.Dir(name)
		if path.Base(name) == "models.py" && matches(`models\.Model\)|\(Abstract(?:Base)?User\b`, text) &&
			!strings.Contains(text, "abstract") && p.which(dir+"/migrations/0*.py") == "" && matches(`^\w+$`, path.Base(dir)) {
			parts = append(parts, path.Base(dir))
		}
	}
	return parts
}

// hasUploads reports whether the app may save uploads on the disk. Many settings use a bucket only if they get one.
func (p *python) hasUploads() bool {
	const remote = `(?m)^(?:DEFAULT_FILE_STORAGE *=|STORAGES *= *\{\s*.default.: *\{\s*.BACKEND.:)[\s(]*["']([\w.]+)`
	text := p.settingsText()
	elsewhere := p.list.hasAny("django-storages", "cloudinary") &&
		slices.ContainsFunc(findAll(remote, text), func(s string) bool { return !strings.HasPrefix(s, "django.") })
	return strings.Contains(text, "MEDIA_ROOT") && !elsewhere &&
		(p.mentions(`(?:Image|File)Field\(`, ".py") || p.list.has("wagtail"))
}

// djangoSecret returns the variable for the secret key.
func (p *python) djangoSecret() string {
	return cmp.Or(find(`SECRET_KEY\s*=[^=]{0,60}?[(\[]\s*["']([A-Z][A-Z0-9_]*)["']`, p.settingsText()), "SECRET_KEY")
}

// djangoInOwnImage says what keeps the settings from working in the app's own image.
func (p *python) djangoInOwnImage(text string) {
	if (p.database() != nil || p.sqliteKept) && path.Dir(p.manage) == "." {
		p.migrate("python manage.py migrate --noinput", p.manage)
	}
	if hosts := find(`ALLOWED_HOSTS\s*(?::[^=]+)?=\s*(\[[^\]]*\]|.*)`, text); !matches(`\*|[eE]nv|config`, hosts) &&
		!matches(`["']\w*ALLOWED_HOSTS["']`, text) {
		p.lacks = "settings for production"
		p.check("ALLOWED_HOSTS in %s must have the domain of the app; otherwise it refuses all requests", p.settings)
	}
	if !p.list.has("whitenoise") && !p.list.has("django-storages") && !strings.Contains(p.own.start, "runserver") &&
		(!strings.Contains(p.own.start, "uwsgi") || !p.mentions(`static-map`, ".ini")) {
		p.lacks = "a server for the static files"
		p.check("nothing serves the static files of Django; add the package whitenoise, or pages have no style")
	}
	p.checkDjangoDebugging(text)
	if p.hasUploads() {
		p.lacks = "a volume for uploads"
		if !p.keepInPlace(p.ownMediaRoot(text), "uploads", "MEDIA_ROOT in "+p.settings) {
			p.check("uploads end with the process: add MEDIA_ROOT under volumes in slipway.yml")
		}
	}
}

// djangoSettings returns the steps that add settings for a rack to those of the app. The source stays as it is.
func (p *python) djangoSettings() string {
	text := p.settingsText()
	database := `{"ENGINE": "django.db.backends.sqlite3", "NAME": "` + dataDir + `/db.sqlite3"}`
	if r := p.database(); r != nil {
		engine := cmp.Or(find(`["']([\w.]+gis\.db\.backends\.\w+)["']`, text),
			"django.db.backends."+family(r.Type)+when(p.databaseIs("postgres"), "ql"))
		database = `{
    **globals().get("DATABASES", {}).get("default", {}), "ENGINE": "` + engine + `", "OPTIONS": {},
    "HOST": os.getenv("DATABASE_HOST"), "PORT": os.getenv("DATABASE_PORT"), "NAME": os.getenv("DATABASE_NAME", "none"),
    "USER": os.getenv("DATABASE_USER"), "PASSWORD": os.getenv("DATABASE_PASS"),
}`
	}
	middleware := cmp.Or(find(`(MIDDLEWARE_CLASSES)`, text), "MIDDLEWARE")
	p.decide("settings for a rack in the Dockerfile", p.settings)
	return when(path.Dir(p.manage) != ".", "WORKDIR "+path.Join("/app", path.Dir(p.manage))+"\n") + `COPY <<"EOF" rack_settings.py
import os, sys
from ` + p.settings + ` import *
DEBUG = "runserver" in sys.argv
SECRET_KEY = os.environ["` + p.djangoSecret() + `"]
ALLOWED_HOSTS = ["*"]  # the routers pass on only requests for this app
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
DATABASES = {**globals().get("DATABASES", {}), "default": ` + database + `}
STATIC_ROOT = "/static"
` + when(!strings.Contains(text, "WhiteNoiseMiddleware"), middleware+` = ["whitenoise.middleware.WhiteNoiseMiddleware", *`+middleware+"]\n") +
		when(p.list.has("channels-redis"), channelLayers) +
		p.djangoMedia() + "EOF\nENV DJANGO_SETTINGS_MODULE=rack_settings\n"
}

// channelLayers leads Channels to the Redis of the app. Its tutorial has a fixed address. A build has no Redis.
const channelLayers = `for layer in globals().get("CHANNEL_LAYERS", {}).values():
    if layer["BACKEND"].startswith("channels_redis") and "REDIS_URL" in os.environ:
        layer["CONFIG"] = {**layer.get("CONFIG", {}), "hosts": [os.environ["REDIS_URL"]]}
`

// djangoMedia keeps uploads in their volume. Who may see them is for the app to say: they are served if its URLs do
// that for developers, with a helper that does nothing without DEBUG.
func (p *python) djangoMedia() string {
	if !p.hasUploads() {
		return ""
	}
	const root = "MEDIA_ROOT = \"/media\"\n"
	name, _ := p.search(`static\(\s*settings\.MEDIA_URL`, ".py")
	url := "MEDIA_URL"
	if name == "" && p.mediaDir() == "static" { // the server for developers serves them as static files
		name, url = p.settings, "STATIC_URL"
	}
	if name == "" {
		if !p.mentions(`static\.serve|import serve\b`, ".py") {
			p.check("Django does not serve uploads: add a route for MEDIA_URL, with django.views.static.serve")
		}
		return root
	}
	p.decide("uploads are public", url+" in "+name)
	return root + `APP_URLCONF, ROOT_URLCONF = ROOT_URLCONF, "rack_urls"
EOF
COPY <<"EOF" rack_urls.py
from importlib import import_module
from django.conf import settings, urls as old
from django import urls
from django.views.static import serve
def upload(request, path):
    response = serve(request, path, settings.MEDIA_ROOT)
    if not path.lower().endswith(".pdf"):
        response["Content-Security-Policy"] = "sandbox"  # an uploaded page must not act as the app
    return response
app = import_module(settings.APP_URLCONF)
globals().update({k: v for k, v in vars(app).items() if k.startswith("handler")})
route = getattr(urls, "re_path", None) or old.url
urlpatterns = [route("^%s(?P<path>.+)$" % settings.` + url + `.lstrip("/"), upload), *app.urlpatterns]
`
}

// mediaDir returns the directory of the source that MEDIA_ROOT names; "." if that is not plain.
func (p *python) mediaDir() string {
	return path.Clean(strings.Join(findAll(`["']/?([\w/-]+)["']`, find(`MEDIA_ROOT\s*=(.*)`, p.settingsText())), "/"))
}

// djangoMediaFiles returns the step that starts the volume with the uploads in the source, such as a default picture.
func (p *python) djangoMediaFiles() string {
	dir := p.mediaDir()
	if !p.hasUploads() || dir == "." || !p.has(path.Join(path.Dir(p.manage), dir)) {
		return ""
	}
	return "RUN mkdir -p /media && if [ -d " + dir + " ]; then cp -r " + dir + "/. /media; fi\n"
}

// djangoBuild returns the step that collects the static files. Commands of other platforms collect them again.
func (p *python) djangoBuild() string {
	p.about(p.djangoSecret(), p.settings).read = true
	compress := when(matches(`COMPRESS_OFFLINE\s*=`, p.settingsText()), " && python manage.py compress --force")
	if text := p.settingsText(); strings.Contains(text, "django.contrib.") && !matches(`staticfiles|import \*`, text) {
		return p.djangoMediaFiles()
	}
	return p.buildStep("python manage.py collectstatic --noinput"+compress+
		" && mkdir -p /static && chown -R 1000 /static") + p.djangoMediaFiles()
}

// djangoServer returns the command that serves the app.
func (p *python) djangoServer() []string {
	text := p.settingsText()
	if found := compiled(`ASGI_APPLICATION\s*=\s*["']([\w.]+)\.(\w+)["']`).FindStringSubmatch(text); found != nil &&
		p.list.has("channels") {
		if p.list.has("daphne") {
			return strings.Fields(fmt.Sprintf("daphne --bind 0.0.0.0 --port %d %s:%s", pythonPort, found[1], found[2]))
		}
		p.extra = append(p.extra, "websockets")
		return strings.Fields(fmt.Sprintf("uvicorn %s:%s --host 0.0.0.0 --port %d", found[1], found[2], pythonPort))
	}
	app := "'django.core.wsgi:get_wsgi_application()'"
	if found := compiled(`WSGI_APPLICATION\s*=\s*["']([\w.]+)\.(\w+)["']`).FindStringSubmatch(text); found != nil {
		app = found[1] + ":" + found[2]
	}
	return words(fmt.Sprintf("gunicorn --bind 0.0.0.0:%d --threads 8 %s", pythonPort, app))
}
