package recipe

import (
	"fmt"
	"strings"
	"testing"
)

func TestWhatAChangeMeans(t *testing.T) {
	node := `FROM node AS base
WORKDIR /app
COPY package*.json ./
RUN npm ci
COPY . .
FROM base AS development
CMD ["npm", "run", "dev"]
FROM base AS build
RUN npm run build
FROM nginx
COPY --from=build /app/dist /usr/share/nginx/html
`
	for name, c := range map[string]struct {
		file   string
		target string
		want   map[string]string // by file: targets, "rebuild" or ""
	}{
		"node":                            {node, "", map[string]string{"package.json": "rebuild", "src/a.js": "/app/src/a.js", "a.js": "/app/a.js"}},
		"without a stage for development": {strings.ReplaceAll(node, "development", "other"), "", map[string]string{"src/a.js": "rebuild"}},
		"the stage that the manifest names": {strings.ReplaceAll(node, "development", "other"), "other",
			map[string]string{"src/a.js": "/app/src/a.js", "package-lock.json": "rebuild"}},
		"static files": {"FROM busybox\nCOPY index.html /www/index.html\nCOPY hello.sh /www/cgi-bin/hello\nRUN chmod 755 /www/cgi-bin/hello\n", "",
			map[string]string{"index.html": "/www/index.html", "hello.sh": "/www/cgi-bin/hello", "README": ""}},
		"python that installs after copying all": {"FROM python\nWORKDIR /srv\nCOPY . .\nRUN pip install -r requirements.txt\n", "",
			map[string]string{"requirements.txt": "rebuild", "app.py": "/srv/app.py", "a/b.py": "/srv/a/b.py"}},
		"go": {"FROM golang AS build\nWORKDIR /src\nCOPY . .\nRUN --mount=type=cache,target=/root/.cache go build -o /out/shop .\nFROM scratch\nCOPY --from=build /out/shop /bin/shop\n", "",
			map[string]string{"main.go": "rebuild"}},
		"variables": {"ARG ROOT=/srv\nFROM alpine\nARG ROOT\nENV APP=$ROOT/app\nWORKDIR $APP\nCOPY src conf/\nCOPY a.txt b.txt /etc/\n", "",
			map[string]string{"src/x": "/srv/app/conf/x", "a.txt": "/etc/a.txt"}},
		"a directory that is not known": {"FROM php\nCOPY . .\n", "", map[string]string{"index.php": "rebuild"}},
		"a known directory":             {"FROM php\nWORKDIR /app\nCOPY main.php /app\n", "", map[string]string{"main.php": "/app/main.php"}},
		"two places":                    {"FROM a\nCOPY x /one/\nCOPY . /two/\n", "", map[string]string{"x": "/one/x /two/x"}},
		"excluded":                      {"FROM a\nCOPY --exclude=*.md . /app\n", "", map[string]string{"a.md": "", "a": "/app/a"}},
		"parents":                       {"FROM a\nCOPY --parents src/lib /app/\n", "", map[string]string{"src/lib/x": "/app/src/lib/x"}},
		"mounted to install": {"FROM node\nWORKDIR /app\nRUN --mount=type=bind,source=package.json,target=package.json npm ci\nCOPY . .\n", "",
			map[string]string{"package.json": "rebuild", "a.js": "/app/a.js"}},
		"mounted to install, with all else": {"FROM node\nWORKDIR /app\nRUN --mount=type=bind,target=. npm ci\nCOPY . .\n", "",
			map[string]string{"package.json": "rebuild", "a.js": "/app/a.js"}},
		"an archive": {"FROM a\nADD data.tar.gz /data\nADD conf /etc/conf\n", "", map[string]string{"data.tar.gz": "rebuild", "conf/x": "/etc/conf/x"}},
		"packages that only have such names": {"FROM debian\nCOPY . /app\nRUN apt-get update && apt-get install -y make gcc\n", "",
			map[string]string{"a.py": "/app/a.py"}},
	} {
		r, err := Read([]byte(c.file), c.target, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for file, want := range c.want {
			got := strings.Join(r.Of(file, false).Targets, " ")
			if r.Of(file, false).Rebuild {
				got = "rebuild"
			}
			if got != want {
				t.Errorf("%s: %s: got %q, want %q", name, file, got, want)
			}
		}
	}
}

func TestDirectories(t *testing.T) {
	r, err := Read([]byte("FROM a\nWORKDIR /app\nCOPY src lib/\nCOPY . all\nCOPY go.mod /x/\nRUN go mod download\n"), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"src": "/app/lib /app/all/src", "src/a": "/app/lib/a /app/all/src/a", "b": "/app/all/b"} {
		if e := r.Of(name, true); e.Rebuild || strings.Join(e.Targets, " ") != want {
			t.Errorf("%s: %+v, want %s", name, e, want)
		}
	}
}

func TestDockerfilesThatAreBroken(t *testing.T) {
	for _, text := range []string{"", "RUN x", "FROM", "FROM a\nCOPY x", "FROM a\nNOTHING"} {
		if _, err := Read([]byte(text), "", nil); err == nil {
			t.Errorf("%q: no error", text)
		}
	}
	if _, err := Read([]byte(fmt.Sprintf("FROM a\nCOPY %s /x\n", "[a")), "", nil); err != nil {
		t.Errorf("a pattern that never matches: %v", err)
	}
}
