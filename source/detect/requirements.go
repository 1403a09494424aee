package detect

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// requirements are the packages of an app in Python, and how they are installed.
type requirements struct {
	// packages has the extras and versions of each package by its name, as "[binary]==3.2".
	packages map[string]string
	// tool installs them from file.
	tool, file string
}

func (r *requirements) has(name string) bool {
	_, ok := r.packages[name]
	return ok
}

func (r *requirements) hasAny(names ...string) bool { return slices.ContainsFunc(names, r.has) }

// add notes a line such as "Django>=5 # comment".
func (r *requirements) add(line string) {
	line, _, _ = strings.Cut(strings.ToLower(line), "#")
	if found := compiled(`^\s*([a-z0-9][\w.-]*)\s*([^;]*)`).FindStringSubmatch(line); found != nil {
		r.packages[strings.ReplaceAll(found[1], "_", "-")] += strings.ReplaceAll(found[2], " ", "")
	}
}

// readRequirements reads the list of packages for production.
func (l *detector) readRequirements() (*requirements, error) {
	r := &requirements{packages: map[string]string{}}
	project, err := l.parse("pyproject.toml")
	if err != nil {
		return nil, err
	}
	poetry := project.all("tool", "poetry", "dependencies")
	list := l.which("requirements/prod*.txt", "requirements[-_]prod*.txt", "requirements.txt", "requirements/base.txt",
		"requirement.txt", "Requirements.txt")
	if l.own != nil { // the image has the packages that it installs
		named := find(`pip3? install .*?(?:-r|--requirement)[ =]+([\w./-]+)`, l.code(l.own.file))
		if named = path.Clean(named); l.read(named) != "" {
			list = named
		}
	}
	const framework = `(?mi)^(?:django|flask|fastapi|quart)\b`
	if text := l.code(list); !matches(framework+`|^-r`, text) && // then it has only the server, or names the project
		matches(framework, strings.Join(project.texts("project", "dependencies"), "\n")) {
		list = ""
	}
	switch {
	case l.has("uv.lock") && project != nil:
		r.tool, r.file = "uv", "uv.lock"
	case l.has("poetry.lock") && project != nil, len(poetry) > 0 && list == "":
		r.tool, r.file = "poetry", l.which("poetry.lock", "pyproject.toml")
	case l.has("Pipfile") && (list == "" || l.has("Pipfile.lock") && !strings.Contains(l.read(list), "==")):
		r.tool, r.file = "pipenv", l.which("Pipfile.lock", "Pipfile")
		poetry = l.loosely("Pipfile").all("packages")
	case list != "":
		r.tool, r.file = "pip", list
		l.readList(r, list, 0)
		return r, nil
	case project.at("project", "dependencies") != nil:
		r.tool, r.file = "pip", "pyproject.toml"
	}
	for _, line := range project.texts("project", "dependencies") {
		r.add(line)
	}
	for _, p := range poetry {
		r.add(p.key + "[" + strings.Join(p.texts("extras"), ",") + "]" + p.peek() + p.peek("version"))
	}
	const locked = `(?m)^name = "(.+)"\nversion = "(.+)"|"([\w-]+)": \{[^{}]*"version": "==([^"]+)"`
	for _, found := range compiled(locked).FindAllStringSubmatch(l.read(r.file), -1) {
		if name := strings.ToLower(found[1] + found[3]); r.has(name) {
			r.packages[name] = find(`^(\[.*\])`, r.packages[name]) + "==" + found[2] + found[4]
		}
	}
	return r, nil
}

// readList reads a requirements.txt, and those that it includes.
func (l *detector) readList(r *requirements, name string, depth int) {
	for line := range strings.Lines(l.code(name)) {
		if other := find(`^\s*(?:-r|--requirement)[ =]*(\S+)`, line); other != "" && depth < 5 {
			l.readList(r, path.Join(path.Dir(name), other), depth+1)
		}
		r.add(strings.TrimRight(line, "\\\n"))
	}
}

// pythonLimits are packages whose versions before some release do not run on the newest Python, or are not built for
// it.
var pythonLimits = []struct {
	name, before string
	minor        int
}{
	{"django", "2.2", 7}, {"django", "3.2", 9}, {"django", "4.1", 10}, {"django", "4.2", 11}, {"django", "5.1", 12},
	{"flask", "2", 9}, {"flask", "2.3", 11}, {"flask", "3.1", 12}, {"fastapi", "0.100", 10}, {"fastapi", "0.115", 12},
	{"pydantic", "2.8", 12}, {"sqlalchemy", "2.0.31", 12}, {"gunicorn", "21", 11}, {"pyyaml", "6.0.1", 9},
	{"pyyaml", "6.0.2", 12},
	{"psycopg2-binary", "2.8.6", 8}, {"psycopg2-binary", "2.9.5", 9}, {"psycopg2-binary", "2.9.9", 11},
	{"psycopg2-binary", "2.9.10", 12},
	{"psycopg2", "2.9.10", 12}, {"psycopg", "3.2.3", 12}, {"asyncpg", "0.30", 11}, {"greenlet", "3", 10},
	{"greenlet", "3.1", 12},
	{"numpy", "1.22", 9}, {"numpy", "1.26", 10}, {"numpy", "2.1", 12}, {"pandas", "2.1", 10}, {"pandas", "2.2.3", 12},
	{"scikit-learn", "1.1", 9}, {"scikit-learn", "1.3.1", 10}, {"scikit-learn", "1.5.2", 12}, {"scipy", "1.14.1", 12},
	{"lxml", "4.9.3", 10}, {"lxml", "5.3", 12}, {"matplotlib", "3.8", 10}, {"matplotlib", "3.9.2", 12},
	{"aiohttp", "3.9", 10},
	{"pillow", "8", 8}, {"pillow", "9.3", 9}, {"pillow", "10.1", 11}, {"pillow", "10.4", 12}, {"cffi", "1.15", 9},
	{"cffi", "1.17", 11},
	{"django", "5.2.8", 13}, {"fastapi", "0.119", 13}, {"pydantic", "2.12", 13}, {"sqlalchemy", "2.0.41", 13},
	{"pyyaml", "6.0.3", 13}, {"psycopg2-binary", "2.9.11", 13}, {"psycopg2", "2.9.11", 13}, {"psycopg", "3.2.10", 13},
	{"psycopg-binary", "3.2.10", 13}, {"asyncpg", "0.31", 13}, {"greenlet", "3.2.4", 13}, {"numpy", "2.3.2", 13},
	{"pandas", "2.3.3", 13}, {"scikit-learn", "1.7.2", 13}, {"scipy", "1.16.1", 13}, {"lxml", "6.0.1", 13},
	{"matplotlib", "3.10.5", 13}, {"aiohttp", "3.13", 13}, {"pillow", "11.3", 13}, {"cffi", "2", 13},
	{"uvloop", "0.22", 13}, {"httptools", "0.7", 13}, {"streamlit", "1.52", 13}, {"torch", "2.9", 13},
}

// pythonFloors are packages that need a version of Python since some release.
var pythonFloors = []struct {
	name, since string
	minor       int
}{
	{"django", "4", 8}, {"django", "5", 10}, {"django", "6", 12}, {"flask", "3.1", 9},
	{"click", "8.2", 10}, {"numpy", "2.3", 11},
}

// pythonVersion returns the version that a file names, or the newest that the app and its packages allow.
func (l *detector) pythonVersion(r *requirements) string {
	from, line := l.pinnedVersion("python", ".python-version", "runtime.txt")
	if version := find(`(3\.\d+)|^(?:python-)?(2\.7)`, line); version != "" &&
		(version[0] == '3' || l.heeds("python", version, from)) {
		l.decide("Python "+version, from)
		return version
	}
	minor, from := number(strings.TrimPrefix(l.usual.Python, "3.")), "no .python-version"
	if tried, by := l.tried("python"); strings.HasPrefix(tried, "3.") && !older(tried, "3.7") {
		minor, from = number(tried[2:]), by
	}
	for ; minor > 13 && lacksWheel(l.read(r.file), minor) != ""; minor-- { // pythonLimits cover the earlier ones
		from = fmt.Sprintf("%s in %s is not built for 3.%d", lacksWheel(l.read(r.file), minor), r.file, minor)
	}
	for _, c := range pythonLimits {
		if has := find(`(?:==|~=|\^|<=?)(\d[\d.]*)`, r.packages[c.name]); older(has, c.before) && c.minor < minor {
			minor, from = c.minor, c.name+" "+has+" in "+r.file
		}
	}
	for _, c := range pythonFloors {
		has := find(`(?:==|~=|\^|>=)(\d[\d.]*)`, r.packages[c.name])
		if has != "" && !older(has, c.since) && minor < c.minor {
			minor, from = c.minor, c.name+" "+has+" in "+r.file
		}
	}
	allowed := find(`(?m)^(?:requires-python|python|python_version)\s*=\s*["']([^"']+)["']`,
		l.code("pyproject.toml", "Pipfile"))
	if exact := find(`^==\s*(3\.\d+\.\d+)$`, allowed); exact != "" { // uv and Poetry insist on it
		l.decide("Python "+exact, "pyproject.toml")
		return exact
	}
	for _, bound := range compiled(`([<>=~^!]*)\s*3\.(\d+)(\.\d)?`).FindAllStringSubmatch(allowed, -1) {
		asked, was := number(bound[2]), minor
		switch bound[1] {
		case "<":
			minor = min(minor, asked-1)
		case "<=":
			minor = min(minor, asked)
		case "==", "~=", "~", "":
			minor = asked
		case ">=", ">", "^":
			minor = max(minor, asked)
		}
		if minor != was || from == "no .python-version" {
			from = "python " + allowed + " in pyproject.toml or Pipfile"
		}
	}
	l.decide(fmt.Sprint("Python 3.", minor), from)
	return fmt.Sprint("3.", minor)
}

// lacksWheel returns a package in the lock file of uv or Poetry that is compiled only for other Pythons, or "".
func lacksWheel(lock string, minor int) string {
	for entry := range strings.SplitSeq(lock, "[[package]]") {
		if matches(`-cp3\d+-cp3\d+-manylinux`, entry) && !matches(fmt.Sprint(`-abi3-|-none-any|-cp3`, minor, `-`), entry) {
			return find(`(?m)^name = "(.+)"`, entry)
		}
	}
	return ""
}

// tag returns that of the base image. Debian 13 refuses libraries with an executable stack, as old ctranslate2 has.
func (r *requirements) tag(version, text string) string {
	return version + when(!r.compiles(version, text), "-slim") +
		when(older(find(`==(.*)`, r.packages["ctranslate2"]), "4.6"), "-"+upstream.OldDebian)
}

// compiles reports whether pip may have to build a package. The full image has the compilers and libraries for that.
// An old version of Python says that the packages are old, and Debian may no longer serve its release.
func (r *requirements) compiles(version, text string) bool {
	return older(version, "3.11") || strings.Contains(text, "git+") || strings.Contains(r.packages["psycopg"], "[c") ||
		r.hasAny("psycopg2", "psycopg-c", "mysqlclient", "flask-mysqldb", "uwsgi", "pycurl", "pycairo", "xhtml2pdf",
			"netifaces", "pycrypto", "mariadb", "twisted", "dlib")
}

// libraries returns the step that installs libraries of the system that some packages load.
func (r *requirements) libraries() string {
	return apt(
		when(r.has("psycopg") && !strings.Contains(r.packages["psycopg"], "binary") && !r.has("psycopg-binary"), "libpq5"),
		when(r.has("python-magic"), "libmagic1"), when(r.has("weasyprint"), "libpango-1.0-0 libpangoft2-1.0-0"),
		when(r.hasAny("opencv-python", "opencv-contrib-python", "ultralytics"), "libgl1 libglib2.0-0"),
		when(r.has("lightgbm"), "libgomp1"), when(r.has("pytesseract"), "tesseract-ocr"),
		when(r.has("pdf2image"), "poppler-utils"), when(r.hasAny("pydub", "ffmpeg-python"), "ffmpeg"))
}

// frozen matches lines that pip freeze writes, and that only the machine of their author can install.
const frozen = `^(pywin32|pypiwin32|pywinpty|twisted-iocpsupport|pkg[-_]resources|pyobjc|appnope)[^;]*$`

const pip = "pip install --no-cache-dir"

// dated returns the command that installs packages. For pip and an old source, it tries those of that time first.
func (l *detector) dated(install, packages string) string {
	if install != pip || l.Left.IsZero() {
		return install + " " + packages
	}
	return pip + " uv && \\\n    uv pip install --no-cache --python \"$(command -v python)\" --exclude-newer " + l.packagesBefore() +
		" " + packages + " || \\\n    " + pip + " " + packages
}

// pythonInstall returns the steps that install the packages and copy the source, and the command that installs more.
func (l *detector) pythonInstall(r *requirements) (steps, add string) {
	l.decide(cmp.Or(r.tool, "pip"), cmp.Or(r.file, "no list of packages"))
	switch {
	case r.tool == "uv":
		return "ENV PATH=/opt/venv/bin:$PATH UV_PROJECT_ENVIRONMENT=/opt/venv VIRTUAL_ENV=/opt/venv UV_PYTHON_DOWNLOADS=never UV_NO_SYNC=1\n" +
				"RUN " + pip + " uv\nCOPY pyproject.toml uv.lock ./\nRUN uv sync --frozen --no-dev --no-install-workspace\nCOPY . .\n" +
				when(strings.Contains(l.read("pyproject.toml"), "[build-system]"), "RUN uv sync --frozen --no-dev\n"),
			"uv pip install --no-cache"
	case r.tool == "poetry": // in an environment of its own, or it would remove packages that it needs
		return "RUN " + pip + " poetry && python -m venv /opt/venv\nENV PATH=/opt/venv/bin:$PATH VIRTUAL_ENV=/opt/venv\nCOPY " +
			strings.Join(l.glob("pyproject.toml", "poetry.lock"), " ") +
			" ./\nRUN poetry install --only main --no-root\nCOPY . .\n", pip
	case r.tool == "pipenv":
		return "RUN " + pip + " pipenv\nCOPY " + strings.Join(l.glob("Pipfile", "Pipfile.lock"), " ") +
			" ./\nRUN pipenv install --system " + cmp.Or(when(l.has("Pipfile.lock"), "--ignore-pipfile"), "--skip-lock") +
			"\nCOPY . .\n", pip
	case r.file == "pyproject.toml":
		return "RUN " + pip + " uv\nCOPY . .\nRUN uv pip install --system --no-cache -r pyproject.toml\n", pip
	case r.file == "":
		return "COPY . .\n", pip
	case slices.ContainsFunc(strings.Split(strings.ToLower(l.read(r.file)), "\n"),
		func(line string) bool { return matches(frozen+`| @ file:///`, line) }):
		l.decide("no packages of another system", r.file)
		return "COPY . .\nRUN tr -d '\\000\\376\\377' < " + r.file + " | grep -viE '" + frozen +
			"' | sed 's, @ file:///.*,,' > " + r.file + ".linux && \\\n    " +
			l.dated(pip, "-r "+r.file+".linux") + "\n", pip // tr is for UTF-16
	case r.file != "requirements.txt" ||
		matches(`(?m)^\s*(?:-[rce]\s|--(?:requirement|constraint|editable)|\.)`, l.read(r.file)):
		return "COPY . .\nRUN " + l.dated(pip, "-r "+r.file) + "\n", pip // it needs other files of the app
	}
	return "COPY requirements.txt ./\nRUN " + l.dated(pip, "-r requirements.txt") + "\nCOPY . .\n", pip
}
