package detect

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestSectionsAreFilledIn runs what a process would run at its start. Other sections must stay as they are.
func TestSectionsAreFilledIn(t *testing.T) {
	const source = `go.mod module shop\nrequire github.com/lib/pq v1.0.0
		main.go package main\nfunc main() { http.ListenAndServe(":80") }` + "\n"
	for name, texts := range map[string][2]string{
		"config.yaml": {
			`db:\n  host: localhost\n  port: 1\n  user: a # me\n  password: b\n  name: c\nmail:\n  password: b\n`,
			`db:\n  host: "H"\n  port: 5\n  user: "U"\n  password: "P"\n  name: "N"\nmail:\n  password: b\n`},
		"config.yml": {
			`database:\n  host: localhost\n  user: a\n  password: b\n  database: c\n`,
			`database:\n  host: "H"\n  user: "U"\n  password: "P"\n  database: "N"\n`},
		"config.toml": {`url = "postgres://a:b@localhost:1/c?d=e"\n`, `url = "postgres://H/N"\n`},
		"config.ini": {
			`[web]\nHost = x\n[database]\nHost = 127.0.0.1:1\nUser = a\nPassword =\nName = c\n`,
			`[web]\nHost = x\n[database]\nHost = H:5\nUser = U\nPassword = P\nName = N\n`},
		"config.json": {
			`{\n"production": {\n"username": "a",\n"password": null,\n"database": "c",\n"host": "db"\n}}\n`,
			`{\n"production": {\n"username": "U",\n"password": "P",\n"database": "N",\n"host": "H"\n}}\n`},
	} {
		app, dir := files(source+name+" "+texts[0]), t.TempDir()
		p, err := Look(app, Options{})
		if err != nil || len(p.Checks) > 0 {
			t.Fatalf("%s: %v, %+v", name, err, p)
		}
		if err := os.CopyFS(dir, app); err != nil {
			t.Fatal(err)
		}
		script := strings.ReplaceAll(find(`(?s)/rack-start\n(.*)EOF`, p.Dockerfile), "/app/", dir+"/")
		c := exec.CommandContext(t.Context(), "sh", "-c", script, "sh", "cat", filepath.Join(dir, name))
		c.Env = append(os.Environ(), "DATABASE_HOST=H", "DATABASE_PORT=5", "DATABASE_USER=U", "DATABASE_PASS=P",
			"DATABASE_NAME=N", "APP_DATABASE_URL=postgres://H/N")
		if got, err := c.CombinedOutput(); err != nil || string(got) != strings.ReplaceAll(texts[1], `\n`, "\n") {
			t.Errorf("%s: %v\n%s\nby\n%s", name, err, got, script)
		}
	}
}
