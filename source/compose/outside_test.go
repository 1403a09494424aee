package compose

import (
	"strings"
	"testing"
)

func TestAnUnclearAddressOnLocalhostIsAWarning(t *testing.T) {
	for value, warned := range map[string]bool{
		"http://127.0.0.1:3000": true, "http://localhost:3000": false, "http://localhost:9": false, "$SERVICE_URL": false,
	} {
		d := deploy(t, Options{Dir: project(t, "services: {web: {image: a, ports: [3000], environment: [BASE_URL="+value+"]}}")})
		if strings.Contains(strings.Join(d.Warnings, "\n"), "BASE_URL. Write ${SERVICE_URL}") != warned {
			t.Errorf("%s: %q", value, d.Warnings)
		}
	}
}

const onLocalhost = `services:
  web:
    image: web
    ports: ["8080:3000"]
    env_file: .env
    environment:
      ROOT_URL: http://localhost:8080/
      VITE_API_URL: http://localhost:4000/v1
      AUTH_URL: ${AUTH:-http://localhost:8080/auth}
      LOCAL_ROOT_URL: http://localhost:8080
      APP_URL: http://localhost:3000
  the-api: {image: api, ports: ["4000:4000"]}
-- .env --
SITE_URL=http://localhost:8080
`

func TestAPublishedPortOnLocalhostBecomesItsURL(t *testing.T) {
	const web = "https://web.app.rack.example"
	dir := project(t, onLocalhost)
	first := deploy(t, Options{Dir: dir})
	first.says(t, "ROOT_URL is ${SERVICE_URL_WEB}/ instead of localhost")
	for _, d := range []deployed{first, deploy(t, first.next(dir))} {
		env := d.service(t, "web").Env
		equal(t, []string{env["ROOT_URL"], env["VITE_API_URL"], env["AUTH_URL"], env["SITE_URL"]},
			[]string{web + "/", "https://the-api.app.rack.example/v1", web + "/auth", web})
		equal(t, []string{env["LOCAL_ROOT_URL"], env["APP_URL"]}, []string{"http://localhost:8080", "http://localhost:3000"})
	}
}

func TestALiveAppKeepsItsAddressesOnLocalhost(t *testing.T) {
	dir := project(t, onLocalhost)
	older := deploy(t, Options{Dir: project(t, strings.ReplaceAll(onLocalhost, "8080:3000", "81:3000"))})
	env := deploy(t, older.next(dir)).service(t, "web").Env
	equal(t, []string{env["ROOT_URL"], env["AUTH_URL"], env["SITE_URL"]},
		[]string{"http://localhost:8080/", "http://localhost:8080/auth", "http://localhost:8080"})
}

func TestAPortThatDoesNotSpeakHTTPStaysPublished(t *testing.T) {
	dir := project(t, `services: {relay: {image: a, ports: ["22117:21117"]}}`)
	told := deploy(t, Options{Dir: dir, NotHTTP: map[string]int{"relay": 21117}})
	for _, d := range []deployed{told, deploy(t, told.next(dir))} {
		if s := d.service(t, "relay").Spec; s.Routed() || len(s.Balancers) != 1 {
			t.Errorf("the port is not published:\n%s", d.Manifest)
		}
	}
}
