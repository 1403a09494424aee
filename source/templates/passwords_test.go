package templates

import (
	"strings"
	"testing"

	"slipway/api"
)

const publishedPasswords = `services:
  postgres:
    image: postgres
    environment: {POSTGRES_USER: postgres, POSTGRES_PASSWORD: postgres}
    healthcheck: {test: "PGPASSWORD=postgres psql -U postgres"}
  cache:
    image: redis
    command: [redis-server, --requirepass, cachepass]
    healthcheck: {test: [CMD, redis-cli, -a, cachepass, ping]}
  wiki:
    image: wiki
    command: login --as admin --with Adm1n-default
    environment:
      - DATABASE=postgres://postgres:postgres@postgres/postgres
      - CACHE=redis://:cachepass@cache
      - ADMIN_PASSWORD=${ADMIN_PASSWORD:-Adm1n-default}
      - APP_KEY=base64:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=
      - SMTP_PASSWORD=postgres
      - RESET_PASSWORD=true
`

func TestPublishedPasswordsAreReplacedWhereverTheyAreUsed(t *testing.T) {
	for _, template := range []api.Template{coolify(publishedPasswords), dokploy(publishedPasswords, "")} {
		p, err := Convert(template, Options{})
		if err != nil || len(p.Warnings) > 0 || len(p.Replaced) != 4 {
			t.Fatalf("%s: %v, %+v", template.Format, err, p)
		}
		for _, want := range []string{
			"POSTGRES_USER: postgres\n", "POSTGRES_PASSWORD: ${POSTGRES_PASSWORD}\n",
			"PGPASSWORD=${POSTGRES_PASSWORD} psql -U postgres", "postgres://postgres:${POSTGRES_PASSWORD}@postgres/postgres",
			"redis://:${REQUIREPASS}@cache", "--as admin --with ${ADMIN_PASSWORD}", "ADMIN_PASSWORD: ${ADMIN_PASSWORD}\n",
			"SMTP_PASSWORD: postgres\n", `RESET_PASSWORD: "true"`,
		} {
			if !strings.Contains(p.Compose, want) {
				t.Errorf("%s: want %q in\n%s", template.Format, want, p.Compose)
			}
		}
		other, _ := Convert(template, Options{})
		for name, value := range p.Env {
			if len(value) < 24 || value == other.Env[name] || strings.Contains(p.Compose, value) {
				t.Errorf("%s: %s is %q, and %q in another app", template.Format, name, value, other.Env[name])
			}
		}
		if key := p.Env["APP_KEY"]; strings.Contains(p.Compose, "cachepass") || len(key) != 51 || key[:7] != "base64:" {
			t.Errorf("%s: the key is %q in\n%s", template.Format, key, p.Compose)
		}
	}
}

func TestAPasswordInATemplatesSettingsIsReplacedInItsVariablesAndFiles(t *testing.T) {
	template := dokploy(dokployWiki, `[config]
env = ["DB_USER=wiki", "DB_PASSWORD=wiki", "URL=mysql://wiki:wiki@db/wiki"]
[[config.mounts]]
filePath = "wiki.conf"
content = "user = wiki\npassword = 'wiki'\n"
`)
	for _, set := range []map[string]string{nil, {"DB_PASSWORD": "my own"}} {
		p, err := Convert(template, Options{Set: set})
		if err != nil {
			t.Fatal(err)
		}
		password := p.Env["DB_PASSWORD"]
		if password == "wiki" || set != nil && password != "my own" || p.Env["DB_USER"] != "wiki" ||
			p.Env["URL"] != "mysql://wiki:"+password+"@db/wiki" || !strings.Contains(p.Compose, "'${DB_PASSWORD}'") {
			t.Errorf("with %v: %+v", set, p)
		}
	}
}

func TestATemplateWhosePasswordCannotBeGeneratedIsRefused(t *testing.T) {
	token := coolify("services: {a: {image: a, environment: {ADMIN_TOKEN: eyJhbGciOiJIUzI1NiJ9.e30.c2ln}}}")
	if _, err := Convert(token, Options{}); err == nil || !strings.Contains(err.Error(), "ADMIN_TOKEN=VALUE") {
		t.Errorf("a signed token: %v", err)
	}
	p, err := Convert(token, Options{Set: map[string]string{"ADMIN_TOKEN": "mine"}})
	if err != nil || strings.Contains(p.Compose, "eyJ") || p.Env["ADMIN_TOKEN"] != "mine" {
		t.Errorf("the user's token: %v, %+v", err, p)
	}
	hash := coolify("services: {a: {image: a, command: 'serve admin:$$2y$$10$$" + strings.Repeat("a", 53) + "'}}")
	if _, err := Convert(hash, Options{}); err == nil || !strings.Contains(err.Error(), "--save") {
		t.Errorf("a hash: %v", err)
	}
}

func TestAPrivateDatabaseKeepsAPasswordThatIsBuiltIntoItsClient(t *testing.T) {
	p, err := Convert(coolify(`services:
  db: {image: postgres, environment: [POSTGRES_PASSWORD=postgres]}
  web: {image: a, environment: [SERVICE_URL_WEB_80]}`), Options{})
	if err != nil || !strings.Contains(p.Compose, "POSTGRES_PASSWORD: postgres\n") {
		t.Errorf("%v, %+v", err, p)
	}
}
