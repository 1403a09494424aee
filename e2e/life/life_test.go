package life

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"slipway/e2e/browser"
	"slipway/e2e/rig"
)

// guestbook is an app that keeps its guests twice: as rows, and as files.
var guestbook = map[string]string{
	"slipway.yml": `
environment: [BROKEN=]
resources:
  database: {type: postgres, options: {version: 15, cpu: 20, mem: 128}}
services:
  web:
    build: .
    port: 3000
    resources: [database]
    volumes: [cards:/cards]
    tls: {redirect: false}
    scale: {cpu: 20, memory: 64}
    health: {grace: 1, interval: 1}
    termination: {grace: 1}
    hooks:
      before-promote: sh -c 'psql "$DATABASE_URL" -qc "CREATE TABLE IF NOT EXISTS guests (name text)"'
timers:
  count: {service: web, schedule: "0 3 * * *", command: sh /www/cgi-bin/guests}
`,
	"Dockerfile": "FROM postgres:15\nCOPY . /www\nENTRYPOINT []\nCMD [\"sh\", \"/www/serve\"]\n",
	"serve": `test -z "$BROKEN" || { echo "cannot go on: $BROKEN"; exit 3; }
exec httpd -f -p 3000 -h /www
`,
	"favicon.ico": "",
	"index.html":  `<!doctype html><title>Guests</title><a href="/cgi-bin/guests">Our guests</a>`,
	"cgi-bin/guests": `#!/bin/sh
if [ -n "$QUERY_STRING" ]; then
	echo "INSERT INTO guests VALUES (:'name')" | psql "$DATABASE_URL" -q -v name="$QUERY_STRING"
	touch "/cards/$QUERY_STRING"
fi
printf 'Content-Type: text/html\r\n\r\n'
echo "rows:" $(psql "$DATABASE_URL" -Atc 'SELECT name FROM guests ORDER BY name') "files:" $(ls /cards) "end"
`,
}

type app struct{ *rig.Test }

// says runs the CLI for the app. It must end with the code, and print the texts.
func (a app) says(code int, command string, texts ...string) {
	a.T.Helper()
	out, got := a.Slipway(append(strings.Fields(command), "-a", "guestbook")...)
	for _, text := range texts {
		if got != code || !strings.Contains(out, text) {
			a.T.Fatalf("slipway %s: want exit code %d and %q, got %d:\n%s", command, code, text, got, out)
		}
	}
}

// answers asks the router for a page of the app, once.
func (a app) answers(path, want string) {
	a.T.Helper()
	resp, err := rig.HTTP("127.0.0.1").Get(fmt.Sprintf("http://web.guestbook.localhost:%d%s", a.HTTP, path))
	if err != nil {
		a.T.Fatal(err)
	}
	defer resp.Body.Close()
	if got, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(got), want) {
		a.T.Fatalf("%s answers %q, not %q: %v", path, got, want, err)
	}
}

func TestTheLifeOfAnApp(t *testing.T) {
	a := app{rig.Start(t, rig.Config{Place: rig.InOneProcess})}
	a.BaseImages("postgres")
	a.says(0, "deploy "+source(t), "web v1 is live")

	a.answers("/cgi-bin/guests?ada", "rows: ada files: ada end")
	t.Run("in a browser", func(t *testing.T) { app{a.On(t)}.isVisited() })
	a.says(0, "timers run count", "OK")
	a.Await("line of the timer", time.Minute, func() (string, bool) {
		logs := a.Must("logs", "--no-follow", "-a", "guestbook")
		return logs, strings.Contains(logs, "rows: ada")
	})

	a.says(10, "env set BROKEN=misconfigured --promote", "cannot go on: misconfigured", "is active again")
	a.answers("/cgi-bin/guests", "rows: ada files: ada end")

	a.says(0, "backups create", "proved: database, volumes of web")
	a.answers("/cgi-bin/guests?bob", "rows: ada bob files: ada bob end")
	a.Await("window of the database", time.Minute, func() (string, bool) {
		list := a.Must("backups", "-a", "guestbook")
		return list, strings.Contains(list, "Restore to any second:\nDATABASE")
	})
	a.says(0, "backups restore --all --yes", "OK")
	a.answers("/cgi-bin/guests", "rows: ada files: ada end")
	a.says(0, "backups undo --all --yes", "Reverting database... OK", "Reverting web... OK")
	a.answers("/cgi-bin/guests", "rows: ada bob files: ada bob end")
}

// isVisited reads the guestbook, and then looks at the app in the console.
func (a app) isVisited() {
	var console struct{ URL string }
	if err := json.Unmarshal([]byte(a.Must("console", "--json")), &console); err != nil {
		a.T.Fatal(err)
	}
	site := fmt.Sprintf("http://web.guestbook.localhost:%d", a.HTTP)
	b := browser.Open(a.T, console.URL, strings.TrimPrefix(site, "http://"))
	b.Go(site)
	b.Click("Our guests")
	b.Await("rows: ada files: ada end")

	b.Go(console.URL)
	b.Click("Sign in")
	b.Await(a.Verdict())
	b.Await("https://guestbook.localhost")
}

func source(t *testing.T) (dir string) {
	dir = t.TempDir()
	for name, text := range guestbook {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
