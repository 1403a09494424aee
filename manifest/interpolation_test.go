package manifest_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/links"
)

func loadWith(t *testing.T, text string, o manifest.Options) *manifest.Manifest {
	t.Helper()
	m, err := manifest.Load(text, o)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func warningsOf(m *manifest.Manifest) (text string) {
	for _, w := range m.Warnings {
		text += w.String() + "\n"
	}
	return text
}

func has(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is not in:\n%s", part, text)
		}
	}
}

func TestOperators(t *testing.T) {
	t.Parallel()
	env := map[string]string{"SET": "v", "EMPTY": "", "a-b": "dash", "AGAIN": "${SET}"}
	for written, want := range map[string]string{
		`${SET:-x}`: "v", `${EMPTY:-x}`: "x", `${NO:-x}`: "x", `a${EMPTY-x}`: "a", `${NO-x}`: "x",
		`${SET:+x}`: "x", `a${EMPTY:+x}`: "a", `${EMPTY+x}`: "x", `a${NO+x}`: "a", `${SET:?}`: "v", `a${EMPTY?}`: "a",
		`${NO:-${NEITHER:-${SET}!}}`: "v!", `${SET:-${NO:?unused}}`: "v", `${a-b}`: "dash", `${NO:-${AGAIN}}`: "${SET}",
		`${NO:-a, b: c #d}`: "a, b: c #d", `${NO:-{"a": {"b": 1}}}`: `{"a": {"b": 1}}`,
		`"${NO:-a\"b\\c\n\u00e4\e}"`: "a\"b\\c\nä\x1b", `'${NO:-it''s\n}'`: `it's\n`,
		`$${SET}`: "${SET}", `"$${A:-${SET}}"`: "${A:-v}", `${NO:-$${SET}}`: "${SET}", `${NO:-$}${SET}`: "$v",
		`"$SET $$ $ $${"`: "$SET $$ $ ${", `$${x%.*}`: "${x%.*}",
	} {
		for _, end := range []string{"\n", "\r\n"} {
			m := load(t, "services:"+end+"  web:"+end+"    command: [echo, "+written+"]"+end, env)
			if got := m.Services[0].Command; len(got) != 2 || got[1] != want || len(m.Warnings) > 0 {
				t.Errorf("%s gives %q, want %q; %s", written, got, want, warningsOf(m))
			}
		}
	}
}

func TestRequiredByAnOperator(t *testing.T) {
	t.Parallel()
	const text = "x-unused: ${OTHER:?}\nservices:\n  web:\n    environment:\n      - A=${KEY:?make one: openssl rand}\n      - B\n"
	for _, env := range []map[string]string{nil, {"KEY": ""}} {
		has(t, refuse(t, text, env).Error(), `line 5: required env: B, KEY ("make one: openssl rand"); set it before a deploy`)
	}
	if m := loadWith(t, text, manifest.Options{SkipRequired: true}); !slices.Equal(m.Missing, []string{"B", "KEY"}) {
		t.Errorf("missing: %q", m.Missing)
	}
}

func TestDollarsOfCompose(t *testing.T) {
	t.Parallel()
	m := load(t, `
configs: [{id: a, value: "cd $${HOME}"}]
services:
  web:
    command: sh -c 'run --password $$PASSWORD'
    configMounts: [{id: a, dir: /etc, filename: a}]`, nil)
	has(t, strings.Join(m.Lost(), "\n"), "services.web.command: $$PASSWORD stays as it is", "write $PASSWORD")
	if got := m.Secrets(nil).Configs["a"]; got != "cd ${HOME}" {
		t.Errorf("the config has %q", got)
	}
}

const withParts = `
environment: ["SELF=${SERVICE_URL:-none}"]
resources:
  my-db: {type: postgres}
  cache: {type: redis}
configs:
  - {id: ini, value: "${MY_DB_USER}:${MY_DB_PASS} at ${SERVICE_HOST}"}
timers:
  dump: {service: web, schedule: "@daily", command: "dump ${MY_DB_NAME} ${SERVICE_HOST}"}
services:
  web:
    port: 80
    labels: {leak: "${MY_DB_PASS}"}
    command: [serve, ${MY_DB_PASS}, "${SERVICE_URL_THE_API}"]
    hooks: {before-promote: "migrate ${MY_DB_PORT}"}
    environment: ["DSN=postgresql://${MY_DB_USER}:${MY_DB_PASS}@${MY_DB_HOST}/${MY_DB_NAME}", "CACHE=${CACHE_HOST}"]
    configMounts: [{id: ini, dir: /etc, filename: ini}]
  the-api:
    port: 80
    configMounts: [{id: ini, dir: /etc, filename: ini}]
  worker:
    command: work ${SERVICE_URL}
`

// TestVariablesOfTheRack: each service gets the parts of resources and its own address, but only where that is
// encrypted.
func TestVariablesOfTheRack(t *testing.T) {
	t.Parallel()
	o := manifest.Options{
		Env: map[string]string{"CACHE_HOST": "mine"}, Passwords: map[api.ResourceName]string{"my-db": "c4n4ry"},
		URL: func(s *api.ServiceSpec) string { return "https://" + string(s.Name) + ".test:8443" },
	}
	m := loadWith(t, withParts, o)
	secrets := m.Secrets(o.Env)
	web := secrets.Services["web"]
	configOf := func(i int) string {
		configs, _ := secrets.FilesOf(&m.Services[i].Spec)
		return configs[m.Services[i].Spec.Files[0].Config]
	}
	for _, pair := range [][2]string{
		{web.Env["DSN"], "postgresql://app:c4n4ry@resource-my-db/app"}, {web.Env["CACHE"], "mine"},
		{web.Env["SELF"], "https://web.test:8443"}, {secrets.Services["the-api"].Env["SELF"], "https://the-api.test:8443"},
		{secrets.Services["worker"].Env["SELF"], "none"},
		{strings.Join(web.Command, " "), "serve c4n4ry https://the-api.test:8443"},
		{strings.Join(web.Hooks[api.HookBefore], " "), "migrate 5432"},
		{strings.Join(secrets.Timers["dump"], " "), "dump app web.test"},
		{configOf(0), "app:c4n4ry at web.test"}, {configOf(1), "app:c4n4ry at the-api.test"},
	} {
		if pair[0] != pair[1] {
			t.Errorf("got %q, want %q", pair[0], pair[1])
		}
	}
	if public, err := json.Marshal([]any{m, m.Specs(), m.Schedules()}); err != nil || strings.Contains(string(public), "c4n4ry") {
		t.Errorf("the password is in %s, %v", public, err)
	}
	has(t, strings.Join(m.Lost(), "\n"), "labels.leak: ${MY_DB_PASS} is empty, the rack fills it only in",
		"${SERVICE_URL} is empty, service worker has no public address")
	has(t, m.LeadsToData(), "config ini says how to reach resource my-db")
}

// TestPartsThatAreKnownLater: those of a resource at AWS, and a user that a new password changes.
func TestPartsThatAreKnownLater(t *testing.T) {
	t.Parallel()
	m := loadWith(t, `
resources: {far: {type: rds-postgres}, near: {type: postgres}}
services:
  web: {resources: [far], command: "run ${FAR_PASS} ${NEAR_USER} ${NEAR_HOST}"}
  other: {command: "run ${FAR_PASS}"}`, manifest.Options{AWS: true, Placeholders: true})
	got := links.FillPlaceholders(strings.Join(m.Services[0].Command, " "), func(resource, part, given string) string {
		return resource + "." + part + "(" + links.Split(given)[part] + ")"
	})
	if got != "run far.PASS() near.USER(app) resource-near" || !m.Secrets(nil).Placeholders {
		t.Errorf("the command is %q", got)
	}
	has(t, warningsOf(m), "services.other.command: ${FAR_PASS} is empty, the service must have far among its resources")
}

func TestNamesOfLinks(t *testing.T) {
	t.Parallel()
	for name, part := range map[string]string{
		"WORDPRESS_DB_PASSWORD": "PASS", "REDMINE_DB_USERNAME": "USER", "REDMINE_DB_DATABASE": "NAME", "POSTGRES_DB": "NAME",
		"GITEA__database__PASSWD": "PASS", "PAPERLESS_DBHOST": "HOST", "DB_HOSTNAME": "HOST", "database__connection__port": "PORT",
		"WORDPRESS_DB_HOST": "", "DB_PASS": "", "MAIN_URL": "", "DSN": "",
	} {
		m := load(t, "resources: {db: {type: postgres}}\nservices: {web: {resources: ['db:"+name+"']}}", nil)
		if part != "" {
			has(t, strings.Join(m.Lost(), "\n"), name+" gets the whole URL of db", name+"=${DB_"+part+"}")
		} else if notes := slices.Concat(m.Lost(), m.Notes()); len(notes) > 0 { // DB_PASS is empty here, and no fault
			t.Errorf("%s: %q", name, notes)
		}
	}
}

func TestGenerate(t *testing.T) {
	t.Parallel()
	const text = `
generate: {KEY: {}, SALT: {length: 64, format: hex}, BARE: }
services: {web: {environment: [KEY, "A=${SALT:?}", BARE]}}`
	m := load(t, text, nil)
	want := []manifest.Generated{
		{Name: "KEY", Format: "letters", Length: 32}, {Name: "SALT", Format: "hex", Length: 64},
		{Name: "BARE", Format: "letters", Length: 32},
	}
	if !slices.Equal(m.Generate, want) || !slices.Equal(manifest.Generates(text), want) ||
		len(m.Warnings)+len(m.RequiredEnv()) > 0 {
		t.Errorf("generates %v, requires %v; %s", m.Generate, m.RequiredEnv(), warningsOf(m))
	}
	if got := load(t, text, map[string]string{"KEY": "mine"}).Services[0].Env["KEY"]; got != "mine" {
		t.Errorf("a variable of the app became %q", got)
	}
	has(t, refuse(t, "generate: {1A: {}, B: {length: '${N:-9}'}}", nil).Error(), `"1A" is not the name`, "can not have variables")
}

func TestConfigsOfTheSource(t *testing.T) {
	t.Parallel()
	const text = `
configs:
  - {id: tree, file: ./conf/}
  - {id: run, file: run.sh, template: true}
services:
  web:
    configMounts: [{id: tree, dir: /etc/app, writable: true}, {id: run, dir: /, filename: run.sh}]`
	o := manifest.Options{Env: map[string]string{"WHO": "ann"}, Files: map[string]api.SourceFile{
		"conf": {Directory: true, Image: "sha256:1"}, "run.sh": {Executable: true, Text: "echo ${WHO:?} $${1}\r\n"},
	}}
	m := loadWith(t, text, o)
	want := []api.File{
		{Path: "/etc/app", Config: "tree", Image: "sha256:1", Writable: true}, {Path: "/run.sh", Config: "run", Executable: true},
	}
	if got := m.Secrets(o.Env).Configs; !slices.Equal(m.Services[0].Spec.Files, want) || len(got) != 1 ||
		got["run"] != "echo ann ${1}\r\n" || len(m.Undelivered())+len(m.Warnings) > 0 {
		t.Errorf("files %+v with %q; %q %s", m.Services[0].Spec.Files, got, m.Undelivered(), warningsOf(m))
	}
	o.Env, o.Files["conf"] = nil, api.SourceFile{Image: "sha256:1"}
	_, err := manifest.Load(text, o)
	if err == nil {
		t.Fatal("a file replaces a directory")
	}
	has(t, err.Error(), "configMounts[0] must have an id, an absolute dir and a filename", "line 4: required env: WHO")
	has(t, refuse(t, "configs: [{id: a, file: ../a}, {id: b, file: /b}, {id: c, file: '${C:-c}'}, {id: d, file: d, value: d}]", nil).Error(),
		"it leads out with ..", "it is absolute", "can not have variables", "both a value and a file")
}
