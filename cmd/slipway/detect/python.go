package detect

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

const pythonPort = 8000

// pythonDefault is the version for an app that asks for none.
const pythonDefault = "3.13"

var (
	pythonVersion = regexp.MustCompile(`3\.\d+`)
	// pythonRange matches the versions that an app allows, and pythonBound one condition of them.
	pythonRange = regexp.MustCompile(`(?m)^(?:requires-python|python|python_version)\s*=\s*["']([^"']+)["']`)
	pythonBound = regexp.MustCompile(`([<>=~^]*)\s*3\.(\d+)`)
	// requirementsFile matches a line that refers to other files: -r base.txt, -e . or ./lib.
	requirementsFile = regexp.MustCompile(`(?m)^\s*(?:-[rce]\s|--(?:requirement|constraint|editable)|\.)`)
)

// python proposes the image of an app in Python, and returns its port.
func (l *detector) python() (port int, err error) {
	version := l.pythonVersion()
	install, add := l.pythonInstall()
	packages := l.pythonPackages()
	server, dev := l.pythonServer(packages)
	if server[0] == "gunicorn" && !strings.Contains(packages, "gunicorn") ||
		server[0] == "uvicorn" && !strings.Contains(packages, "uvicorn") && !strings.Contains(packages, "fastapi[") {
		install += "RUN " + add + " " + server[0] + "\n"
		l.check("%s is not in your list of packages; the Dockerfile installs its newest version", server[0])
	}
	for _, c := range []struct{ text, kind string }{
		{"psycopg", "postgres"}, {"asyncpg", "postgres"}, {"mysqlclient", "mysql"}, {"pymysql", "mysql"}, {"redis", "redis"},
	} {
		if strings.Contains(packages, c.text) {
			l.need(c.kind, c.text+" in the list of packages")
		}
	}
	l.ignore = append(l.ignore, "**/__pycache__", ".venv", "venv", "*.sqlite3")
	build := ""
	if l.has("manage.py") {
		build = l.django(packages)
	}
	l.Dockerfile = fmt.Sprintf(`FROM python:%s-slim AS base
WORKDIR /app
ENV PYTHONUNBUFFERED=1
%s%sCOPY . .

FROM base AS development
CMD %s

FROM base
%sUSER 1000
CMD %s
`, version, libraries(packages), install, list(dev), build, list(server))
	l.decide(fmt.Sprintf("port %d", pythonPort), "the server that the Dockerfile starts")
	return pythonPort, nil
}

// pythonPackages returns the text of the lists of packages.
func (l *detector) pythonPackages() string {
	return strings.ToLower(l.read("requirements.txt") + l.read("pyproject.toml") + l.read("Pipfile"))
}

// pythonVersion returns the version that the app asks for. pyproject.toml may only exclude the usual one.
func (l *detector) pythonVersion() string {
	if name, line := l.first(".python-version", "runtime.txt"); pythonVersion.MatchString(line) {
		version := pythonVersion.FindString(line)
		l.decide("Python "+version, name)
		return version
	}
	if found := pythonRange.FindStringSubmatch(l.read("pyproject.toml") + l.read("Pipfile")); found != nil {
		usual, _ := strconv.Atoi(strings.TrimPrefix(pythonDefault, "3."))
		for _, bound := range pythonBound.FindAllStringSubmatch(found[1], -1) {
			asked, _ := strconv.Atoi(bound[2]) // digits only
			switch bound[1] {
			case "<":
				usual = min(usual, asked-1)
			case "==", "~=", "~", "":
				usual = asked
			default:
				usual = max(usual, asked)
			}
		}
		version := fmt.Sprint("3.", usual)
		l.decide("Python "+version, "python "+found[1]+" in pyproject.toml or Pipfile")
		return version
	}
	l.decide("Python "+pythonDefault, "no .python-version")
	return pythonDefault
}

// libraries returns the step that installs what some packages need: a compiler, and a library of the system.
func libraries(packages string) string {
	names := ""
	if strings.Contains(strings.NewReplacer("psycopg2-binary", "", "psycopg[binary", "").Replace(packages), "psycopg") {
		names += " gcc libpq-dev"
	}
	if strings.Contains(packages, "mysqlclient") {
		names += " gcc default-libmysqlclient-dev pkg-config"
	}
	if names == "" {
		return ""
	}
	return "RUN apt-get update && apt-get install --no-install-recommends -y" + names + " && rm -rf /var/lib/apt/lists/*\n"
}

// pythonInstall returns the steps that install the packages, and the command that installs one more.
func (l *detector) pythonInstall() (steps, add string) {
	add = "pip install --no-cache-dir"
	switch {
	case l.has("uv.lock"):
		l.decide("uv", "uv.lock")
		return `ENV PATH=/opt/venv/bin:$PATH UV_PROJECT_ENVIRONMENT=/opt/venv VIRTUAL_ENV=/opt/venv
RUN pip install --no-cache-dir uv
COPY pyproject.toml uv.lock ./
RUN uv sync --locked --no-dev --no-install-project
`, "uv pip install --no-cache"
	case l.has("poetry.lock"):
		l.decide("poetry", "poetry.lock")
		return `RUN pip install --no-cache-dir poetry && poetry config virtualenvs.create false
COPY pyproject.toml poetry.lock ./
RUN poetry install --only main --no-root
`, add
	case l.has("Pipfile.lock"):
		l.decide("pipenv", "Pipfile.lock")
		return `RUN pip install --no-cache-dir pipenv
COPY Pipfile Pipfile.lock ./
RUN pipenv install --deploy --system
`, add
	case l.has("requirements.txt"):
		l.decide("pip", "requirements.txt")
		names := "requirements.txt"
		if requirementsFile.MatchString(l.read(names)) { // it needs other files of the app
			return "COPY . .\nRUN pip install --no-cache-dir -r requirements.txt\n", add
		}
		return "COPY requirements.txt ./\nRUN pip install --no-cache-dir -r requirements.txt\n", add
	}
	l.decide("pip", "pyproject.toml")
	return "COPY . .\nRUN pip install --no-cache-dir .\n", add
}

// pythonServer returns the commands that serve the app: for production, and for development.
func (l *detector) pythonServer(packages string) (server, dev []string) {
	at := fmt.Sprintf("0.0.0.0:%d", pythonPort)
	if l.has("manage.py") {
		l.decide("Django", "manage.py")
		return []string{"gunicorn", "--bind", at, l.wsgi()}, []string{"python", "manage.py", "runserver", at}
	}
	l.answers(".py")
	port := fmt.Sprint(pythonPort)
	switch {
	case strings.Contains(packages, "fastapi"), strings.Contains(packages, "starlette"):
		object, from := l.pythonObject()
		l.decide("FastAPI, "+object, from)
		run := []string{"uvicorn", object, "--host", "0.0.0.0", "--port", port}
		if name, ok := strings.CutSuffix(object, "()"); ok {
			run[1] = name
			run = append(run, "--factory")
		}
		return run, append(run[:len(run):len(run)], "--reload")
	case strings.Contains(packages, "flask"):
		object, from := l.pythonObject()
		l.decide("Flask, "+object, from)
		return []string{"gunicorn", "--bind", at, object},
			[]string{"flask", "--app", object, "run", "--debug", "--host", "0.0.0.0", "--port", port}
	}
	module, from := l.pythonMain()
	l.decide("python "+module+".py", from)
	l.check("%s.py must listen on the port in the variable PORT, at all addresses", module)
	return []string{"python", module + ".py"}, []string{"python", module + ".py"}
}

// pythonMains are usual names of the file that starts an app.
var pythonMains = []string{"main", "app", "server", "wsgi"}

// pythonMain returns the module that starts an app, and its file.
func (l *detector) pythonMain() (module, from string) {
	for _, name := range pythonMains {
		if l.has(name + ".py") {
			return name, name + ".py"
		}
	}
	return "main", "the usual name"
}

var (
	// pythonApp matches where an app with Flask or FastAPI is made, pythonMade where a function does that, pythonVariable
	// where its usual name is set, and pythonFactory the function.
	pythonApp      = regexp.MustCompile(`(?m)^(\w+)(?:\s*:\s*\w+)?\s*=\s*(?:\w+\.)?(?:FastAPI|Flask|Starlette)\(`)
	pythonMade     = regexp.MustCompile(`(?m)^(app|application)\s*=\s*(?:create|make|get|build|init)_\w+\(`)
	pythonVariable = regexp.MustCompile(`(?m)^(app|application)\s*=`)
	pythonFactory  = regexp.MustCompile(`(?m)^def (create_app|make_app)\(`)
)

// pythonObject returns the app that a server has to load, as module:name, and the file that has it. If a function makes
// the app, () follows.
func (l *detector) pythonObject() (object, from string) {
	best := 0 // depth of the file, as the app is seldom below other files that use it
	find := func(rule *regexp.Regexp, after string) func(name, text string) bool {
		return func(name, text string) (more bool) {
			found := rule.FindStringSubmatch(text)
			module := strings.TrimSuffix(strings.TrimSuffix(name, ".py"), "/__init__")
			if depth := strings.Count(module, "/"); found != nil && (object == "" || depth < best) {
				object, from, best = strings.ReplaceAll(module, "/", ".")+":"+found[1]+after, name, depth
			}
			return true
		}
	}
	for _, rule := range []*regexp.Regexp{pythonApp, pythonVariable} {
		for _, name := range pythonMains {
			if find(rule, "")(name+".py", l.read(name+".py")); object != "" {
				return object, from
			}
		}
	}
	for _, f := range []func(name, text string) bool{
		find(pythonApp, ""), find(pythonMade, ""), find(pythonFactory, "()"),
	} {
		if l.sources([]string{".py"}, f); object != "" {
			return object, from
		}
	}
	module, from := l.pythonMain()
	if !l.has(from) {
		l.check("no file has an app of Flask or FastAPI: replace %s:app in the Dockerfile", module)
	}
	return module + ":app", from
}
