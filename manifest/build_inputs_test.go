package manifest

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"slipway/api"
)

func TestWhatABuildGets(t *testing.T) {
	const url, rest = "https://web.app.rack.example", "resources: {db: {type: postgres}}\n"
	type texts = map[string]string
	env := texts{"HOST": "shop", "SET": "by-user", "LINK": "${SERVICE_URL}/a", "OTHER": "${SERVICE_URL_NONE}"}
	for keys, want := range map[string]api.BuildInputs{
		`environment: ["A=${SERVICE_URL}/a", "B=${HOST}:1", C=fixed, "SET=${SERVICE_URL}", "D=${UNSET}"]`: {
			Args: texts{"A": url + "/a", "B": "shop:1"},
		},
		`environment: ["A=${SERVICE_URL}", A=fixed]`: {},
		`environment: ["A=${DB_URL}", "B=${DB_HOST:-b}", "C=${DB_URL}"], build: {args: [C=stand-in]}`: {
			Args: texts{"C": "stand-in"}, Unknown: texts{"A": "${DB_URL}", "B": "${DB_HOST}"},
		},
		`variables: {A: "${SERVICE_HOST}", B: "${HOST}"}`: {Args: texts{"A": "web.app.rack.example"}},
		`build: {args: ["A=${SERVICE_URL_WEB}", "B=${DB_URL:-b}", HOST, UNSET]}`: {
			Args: texts{"A": url, "B": "b", "HOST": "shop"},
		},
		`docker: {restart: always}`: {
			Args: texts{"LINK": url + "/a"}, Secrets: texts{"LINK": url + "/a"}, Unknown: texts{"OTHER": "${SERVICE_URL_NONE}"},
		},
		`environment: ["A=${SERVICE_URL}"], build: {appVariables: false, secrets: {id: "${SET}"}}`: {
			Exclusive: true, Secrets: texts{"id": "by-user"},
		},
	} {
		m, err := Load(rest+"services: {web: {port: 3000, "+keys+"}}\n", Options{Env: env})
		if err == nil {
			err = m.CheckSlips()
		}
		if err != nil {
			t.Errorf("%s: %v", keys, err)
		} else if diff := cmp.Diff(want, m.Secrets(env).Inputs["web"]); diff != "" {
			t.Errorf("%s: -want +got:\n%s", keys, diff)
		}
	}
}

func TestABuildIsRefusedWhatItCannotKnow(t *testing.T) {
	for keys, want := range map[string]string{
		`args: ["A=${DB_URL}"]`:        "a build cannot know ${DB_URL}",
		`secrets: {a: "x${DB_PASS}"}`:  "a build cannot know ${DB_PASS}",
		`args: ["A=${SERVICE_URL}/a"]`: "service web has no public address",
	} {
		m, err := Load("resources: {db: {type: postgres}}\nservices: {web: {build: {"+keys+"}}}\n", Options{})
		if err != nil { // a stored release must still load
			t.Fatal(err)
		}
		if err := m.CheckSlips(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", keys, err, want)
		}
	}
}
