package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
)

const pythonPort = 8000

// python is an app in Python.
type python struct {
	*detector

	list *requirements
	// manage is the manage.py of Django, and settings the module for production; "" without Django.
	manage, settings string
	// object is the app of Flask or FastAPI, as module:name.
	object string
	// server and dev are the commands for production and development, and extra the packages that the list lacks.
	server, dev, extra []string
}

func openPython(l *detector) (stack, error) {
	list, err := l.readRequirements()
	if err != nil {
		return nil, err
	}
	p := &python{detector: l, list: list, manage: l.which("manage.py", "*/manage.py")}
	if !matches(`(?i)django`, l.read(p.manage)) {
		p.manage = ""
	}
	command, _ := l.webCommand()
	if list.file == "" && p.manage != "manage.py" && p.main() == "" && l.own == nil &&
		l.which("*/requirements.txt", "*/pyproject.toml") != "" {
		return nil, l.notKnown("pyproject.toml has only the settings of tools")
	}
	p.completeList()
	switch {
	case p.manage != "" && l.own == nil && p.settingsText() == "":
		return nil, l.notKnown("no file tells which module has the settings of Django (DJANGO_SETTINGS_MODULE)")
	case p.manage != "" || l.own != nil || command != "" && list.file != "":
	case list.hasAny("mkdocs", "mkdocs-material") && l.has("mkdocs.yml") && !list.hasAny("flask", "fastapi"):
		return site{l, p.mkdocs}, nil
	case list.hasAny("flask", "fastapi", "starlette", "quart", "litestar", "dash"):
		if object, _ := p.findObject(); object == "" {
			return nil, l.notKnown("no file makes an app of Flask or FastAPI")
		}
	case list.file == "" && l.which("index.html", "public/index.html") != "":
		return nil, nil // pages with a script for their authors
	case list.file == "" && !list.hasAny("streamlit", "gradio") && p.main() != "":
		return nil, api.Errorf(api.CodeNotFound, "%s has no list of its packages: write one with pip freeze > "+
			"requirements.txt, and run slipway init again", p.main())
	case p.main() == "":
		return nil, l.notKnown("this source in Python has no framework that slipway init knows, and no main.py or app.py")
	}
	return p, nil
}

func (p *python) mkdocs() string {
	p.decide("pages that MkDocs builds, served by nginx", "mkdocs.yml")
	install, _ := p.pythonInstall(p.list)
	return "FROM python:" + p.pythonVersion(p.list) + " AS build\nWORKDIR /site\n" + install +
		"RUN mkdocs build --site-dir /pages\n\n" + p.nginx("--from=build /pages", "", false)
}

// pythonDrivers are the packages for each kind of database.
const pythonDrivers = `postgres psycopg psycopg2 psycopg2-binary psycopg-binary asyncpg pg8000 django-heroku
mysql mysqlclient pymysql aiomysql asyncmy mysql-connector-python flask-mysqldb
sqlserver pyodbc pymssql
mongodb pymongo motor beanie mongoengine flask-pymongo flask-mongoengine
redis redis django-redis rq django-rq arq channels-redis aioredis`

func (p *python) needs() {
	p.readSettings(".py")
	p.packageVariables(p.list.file, p.list.has)
	found := p.drivers()
	p.restartWorkers = p.own == nil
	if line := find(`(?m)^\s*(["'].*)$`, p.code(p.list.file)); line != "" &&
		path.Ext(p.list.file) == ".txt" {
		p.check("pip cannot install this line of %s in the image: %s", p.list.file, line)
	}
	if p.list.hasAny("torch", "tensorflow", "transformers", "sentence-transformers", "spacy", "faster-whisper") {
		p.web.Memory = 2048
	}
	if p.manage != "" {
		p.django(found)
	} else {
		p.databases(found)
		p.addDriver(found)
		p.alchemy()
		p.ownTables = p.ownTables || p.list.has("python-fasthtml")
		p.answers(".py")
	}
	p.rqWorker()
	if name, _ := p.search(`(?m)^\w+ = Celery\(`, ".py"); name != "" && p.resource("redis") != nil {
		p.set("CELERY_BROKER_URL", "${REDIS_URL}", name)
		p.work("worker", "celery --app "+p.module(name)+" worker --concurrency 2", name)
	}
}

// drivers returns those that the app uses.
func (p *python) drivers() []driver {
	found := drivers(pythonDrivers, p.list.file, p.list.has)
	if strings.Contains(p.list.packages["celery"], "redis") {
		found = append(found, driver{"redis", "celery[redis] in " + p.list.file})
	}
	// A driver that came with a list from elsewhere does not count, if the source has only the address of a file.
	if p.manage == "" && p.inSource(`["']sqlite:///`) != "" && p.inSource(`(?i)postgres|psycopg|asyncpg|mysql`) == "" &&
		!slices.ContainsFunc(sorted(p.uses), func(name string) bool { return matches(`DB|DATABASE|SQL|PG|POSTGRES`, name) }) {
		found = slices.DeleteFunc(found, func(d driver) bool { return isSQL(d.kind) })
	}
	if name, _ := p.search(`sqlite|(?:fast_app|\bdatabase)\(["'][\w./]+\.db`, ".py"); name != "" {
		found = append(found, driver{"sqlite", name})
	}
	return found
}

// addDriver is for an app that gets Postgres from the file of another platform. SQLAlchemy brings no driver for it.
func (p *python) addDriver(found []driver) {
	const name = "psycopg2-binary"
	switch {
	case !p.databaseIs("postgres") || !p.list.hasAny("sqlalchemy", "flask-sqlalchemy", "sqlmodel"),
		slices.ContainsFunc(found, func(d driver) bool { return d.kind == "postgres" }),
		matches(`psycopg|asyncpg|\[postgres`, p.code(p.list.file)):
	case p.own == nil:
		p.extra = append(p.extra, name)
		p.list.add(name)
	case !matches(`psycopg|asyncpg`, p.code(p.own.file)):
		p.lacks = "a driver for Postgres"
		p.check("the image has no driver for Postgres: add %s to %s, and run slipway init again without slipway.yml",
			name, p.list.file)
	}
}

// rqWorker adds the service that works off the queues which the source names.
func (p *python) rqWorker() {
	if !p.list.has("rq") || p.resource("redis") == nil {
		return
	}
	p.set("RQ_REDIS_URL", "${REDIS_URL}", "rq in "+p.list.file)
	const queue = `\bQueue\((?:["']([\w-]+)["'], *)?connection=`
	if name := p.inSource(queue); name != "" && p.manage == "" {
		p.work("worker", strings.TrimSpace("rq worker default "+strings.Join(findAll(queue, p.code(name)), " ")), name)
	}
}

// main returns the file that starts an app, or "".
func (p *python) main() string {
	if name := p.which("main.py", "app.py", "server.py", "streamlit_app.py", "Home.py", "run.py", "bot.py"); name != "" {
		return name
	}
	starters := slices.DeleteFunc(p.glob("*.py"), func(name string) bool {
		return !matches(`(?m)^import streamlit|\.launch\(|web\.run_app\(|serve_forever\(`, p.code(name))
	})
	return p.which(when(len(starters) == 1, cmp.Or(starters...)))
}

// root returns the directory from which a file and its imports are found.
func (p *python) root(file string) string {
	top, _, nested := strings.Cut(file, "/")
	if p.manage != "" {
		return path.Dir(p.manage)
	}
	beside := slices.ContainsFunc(findAll(`(?m)^\s*(?:from|import) (\w+)`, p.code(file)), func(name string) bool {
		return name != top && p.which(top+"/"+name+".py", top+"/"+name+"/*.py") != "" && p.which(name+".py", name) == ""
	})
	if nested && (beside || top == "src" && !p.has("src/__init__.py") && !matches(`(?m)^from (?:src)?\.`, p.code(file)) ||
		!matches(`^\w+$`, top)) {
		return top
	}
	return "."
}

// module returns the name with which a file is imported.
func (p *python) module(file string) string {
	name := strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(file, p.root(file)+"/"), ".py"), "/__init__")
	return strings.ReplaceAll(name, "/", ".")
}

// findObject returns the app that a server has to load, as module:name, and the file that has it. If a function makes
// the app, () follows. The app is seldom below other files that use it.
func (p *python) findObject() (object, from string) {
	const (
		made   = `(?m)^(\w+)(?:\s*:\s*\w+)?\s*=\s*(?:\w+\.)?(?:FastAPI|Flask|Starlette|Quart|Litestar|FastHTML|Bottle|falcon\.App)\(`
		called = `(?m)^(app|application)(?:\s*:\s*\w+)?\s*=\s*(?:\w+\s*=\s*)?(?:create|make|get|build|init)_\w+\(|` +
			`^(server) = app\.server|^(app), *rt\b.*= *fast_app\(`
		factory = `(?m)^def (create_app|make_app)\((?:\)|\w+\s*(?::[^=)]+)?=|\*)`
	)
	for _, name := range p.glob("wsgi.py", "asgi.py", "main.py", "app.py", "server.py", "run.py") {
		if found := cmp.Or(find(made, p.code(name)), find(called, p.code(name))); found != "" {
			return p.module(name) + ":" + found, name
		}
	}
	for _, pattern := range []string{made, called, factory} {
		if name, found := p.search(pattern, ".py"); name != "" {
			plain := path.Join(path.Dir(name), "wsgi.py") // others beside it are for special purposes
			if app := find(made+"|"+called, p.code(plain)); app != "" && strings.HasPrefix(path.Base(name), "wsgi_") {
				return p.module(plain) + ":" + app, plain
			}
			for _, user := range p.glob("wsgi.py", "main.py", "run.py", "app.py") { // it may add the routes
				if pattern == made && matches(`(?m)^from [\w.]+ import (?:\w+, *)*`+found+`\b`, p.code(user)) {
					return p.module(user) + ":" + found, user
				}
			}
			return p.module(name) + ":" + found + when(pattern == factory, "()"), name
		}
	}
	return "", ""
}

// commands chooses the servers for production and development.
func (p *python) commands() {
	at, port := fmt.Sprint("0.0.0.0:", pythonPort), fmt.Sprint(pythonPort)
	name, factory := strings.CutSuffix(p.object, "()")
	switch {
	case p.manage != "":
		p.server, p.dev = p.djangoServer(), []string{"python", "manage.py", "runserver", at}
	case p.object != "" && p.list.hasAny("fastapi", "starlette", "quart", "litestar", "python-fasthtml"):
		p.server = strings.Fields("uvicorn " + name + " --host 0.0.0.0 --port " + port + when(factory, " --factory"))
		p.dev = append(slices.Clone(p.server), "--reload")
	case p.object != "":
		p.server = []string{"gunicorn", "--bind", at, "--threads", "8", p.object}
		if kind := p.socketWorker(); kind != "" {
			p.server[3], p.server[4] = "--worker-class", kind
		}
		if matches(`\bdaemon = True`, p.code("gunicorn.conf.py")) { // it reads that unasked, and the process would end
			p.server = append(p.server, "--config", "/dev/null")
		}
		p.dev = []string{"flask", "--app", p.object, "run", "--debug", "--host", "0.0.0.0", "--port", port}
		if older(find(`==(.*)`, p.list.packages["flask"]), "2.2.3") {
			p.dev = append(slices.Clone(p.server), "--reload")
		}
	case p.list.hasAny("chainlit", "shiny") && p.main() != "":
		p.server = strings.Fields(cmp.Or(when(p.list.has("shiny"), "shiny run "), "chainlit run --headless ") + p.main() +
			" --host 0.0.0.0 --port " + port)
		p.dev = p.server
	case p.list.has("streamlit") && p.main() != "":
		p.server = strings.Fields("streamlit run " + p.main() + " --server.port " + port + " --server.headless true")
		p.dev, p.web.Listens = p.server, false
	default:
		command, _ := p.webCommand()
		p.server = words(cmp.Or(command, "python "+p.main()))
		p.dev, p.web.Restart = p.server, true
	}
	command, _ := p.webCommand()
	for _, program := range []string{"gunicorn", "uvicorn"} {
		included := program == "uvicorn" && matches(`standard|all`, p.list.packages["fastapi"])
		if (strings.Contains(command, program) || command == "" && p.server[0] == program || p.dev[0] == program) &&
			!p.list.has(program) && !included {
			p.extra = append(p.extra, program)
		}
	}
}

// socketWorker returns the kind of worker that Flask-SocketIO expects of gunicorn; "" for threads.
func (p *python) socketWorker() string {
	if !p.list.has("flask-socketio") {
		return ""
	}
	_, kind := p.search(`SocketIO\(.*async_mode *= *["'](\w+)`, ".py")
	kind = cmp.Or(kind, when(p.list.has("eventlet"), "eventlet"), when(p.list.has("gevent"), "gevent"))
	return find(`^(eventlet|gevent)$`, kind)
}

func (p *python) image() error {
	version := p.pythonVersion(p.list)
	install, add := p.pythonInstall(p.list)
	p.commands()
	if len(p.extra) > 0 {
		before, last := strings.CutSuffix(install, "COPY . .\n")
		install = before + "RUN " + p.dated(add, strings.Join(p.extra, " ")) + "\n" + when(last, "COPY . .\n")
		names := strings.Join(p.extra, cmp.Or(when(len(p.extra) > 2, ", "), " and "))
		p.decide(names+" in the image", "not in "+cmp.Or(p.list.file, "a list"))
	}
	p.ignore = append(p.ignore, "**/__pycache__", ".venv", "venv", "**/*.sqlite3")
	env, build := "PYTHONUNBUFFERED=1 HOME=/tmp", ""
	if _, file := p.findObject(); p.manage == "" && file != "" && p.root(file) != "." {
		env += " PYTHONPATH=" + path.Join("/app", p.root(file))
	} else if p.manage == "" && strings.HasPrefix(file, "src/") { // scripts expect its packages to be installed
		env += " PYTHONPATH=/app:/app/src"
	}
	if strings.Contains(commandLine(p.server), "uvicorn") { // only the routers reach it
		env += " FORWARDED_ALLOW_IPS=*"
	}
	if p.list.has("gradio") {
		env += fmt.Sprint(" GRADIO_SERVER_NAME=0.0.0.0 GRADIO_SERVER_PORT=", pythonPort)
	}
	if p.manage != "" {
		install += p.assets(".py") + p.djangoSettings()
		build = p.djangoBuild()
	} else {
		install += p.assets(".py")
	}
	p.Dockerfile = fmt.Sprintf("FROM python:%s AS base\nWORKDIR /app\nENV %s\n%s%s\nFROM base AS development\nCMD %s\n\n"+
		"FROM base\n%sUSER 1000\nCMD %s\n", p.list.tag(version, p.read(p.list.file)), env,
		p.list.libraries(), install,
		list(p.dev), build+writable+p.ownVolumes("1000"), list(p.server))
	command, _ := p.webCommand()
	switch {
	case !p.web.Restart || p.list.has("gradio") || matches(`gunicorn|\$\{?PORT`, command):
		p.listen(pythonPort, "the server that the Dockerfile starts")
	case command != "" || p.reads("PORT") ||
		p.mentions(`HTTPServer|aiohttp import web|tornado|bottle|sanic|\.listen\(`, ".py"):
		p.serve(p, pythonPort)
	default:
		p.check("no file starts a server, so web has no port: set one in slipway.yml, if it answers requests")
	}
	return nil
}

func (p *python) port() (int, string) {
	if port, from := p.variablePort(pythonPort); port != 0 {
		return port, from
	}
	if p.own != nil && matches(`gunicorn|uvicorn|runserver|fastapi run`, p.own.start) {
		return cmp.Or(commandPort(p.own.start), pythonPort), "the server in " + p.own.file
	}
	return p.sourcePort(`(?:run\w*\([^()]*\bport\s*=\s*|\.listen\()(\d{2,5})\b`, ".py")
}

// completeList adds what the declared packages need, and Django for an app that has no list.
func (p *python) completeList() {
	if p.own != nil || p.list.file != "" && path.Ext(p.list.file) != ".txt" { // a tool keeps that list complete
		return
	}
	if p.manage != "" && p.list.file == "" {
		version := find(`using Django (\d+\.\d+)`, p.read(p.which(path.Join(path.Dir(p.manage), "*/settings.py"))))
		p.extra = append(p.extra, "django"+when(version != "", "~="+version+".0"))
		p.check("the app has no list of its packages, so it gets only Django: write one with pip freeze > requirements.txt")
	}
	for _, line := range p.loosely("src/pyproject.toml").texts("project", "dependencies") {
		name := strings.ReplaceAll(strings.ToLower(find(`^([\w.-]+)[^;]*$`, line)), "_", "-")
		if name != "" && !p.list.has(name) {
			p.extra = append(p.extra, commandLine([]string{line}))
			p.list.add(line)
		}
	}
	if p.list.has("pymysql") && !p.list.has("cryptography") { // for the passwords of MySQL 8
		p.extra = append(p.extra, "cryptography")
	}
	for _, name := range p.extra {
		p.list.add(name)
	}
}
