package manifest

import (
	"strings"
	"testing"
)

const withWrittenValues = `x-shared: &shared
  environment: [KEY=s3cret, REQUIRED, "URL=https://${HOST}/?key=${KEY:-s3cret}"]
environment:
  - TOKEN=s3cret
resources:
  db: {type: postgres, login: {user: shop, password: s3cret}}
configs:
  - {id: settings, value: s3cret}
services:
  web:
    <<: *shared
    image: web:1
    port: 80
    command: serve --password s3cret
    configMounts: [{id: settings, dir: /etc, filename: settings}]
    http: {auth: {anna: $2y$05$s3cretghijklmnopqrstuuABCDEFGHIJKLMNOPQRSTUVWXYZ01234}}
  worker:
    build: {args: [TOKEN=s3cret]}
    command: [work, --queue, mail]
    variables: {PIN: s3cret}
`

func TestHideValues(t *testing.T) {
	shown := HideValues(withWrittenValues)
	for _, want := range []string{"KEY=HIDDEN", "REQUIRED", "${HOST}", "user: shop", "web:1", "[work, --queue, mail]"} {
		if !strings.Contains(shown, want) {
			t.Errorf("%q is not in\n%s", want, shown)
		}
	}
	if _, err := Load(shown, Options{SkipRequired: true}); err != nil {
		t.Errorf("%v\n%s", err, shown)
	}
	unquoted := HideValues("environment: [A=s3cret, B=${B:-s3cret}]\nservices: {web: {domain: [${HOST}]}}")
	if strings.Contains(shown+unquoted+HideValues("environment: [A=s3cret"), "s3cret") {
		t.Errorf("a value is shown:\n%s\n%s", shown, unquoted)
	}
	const harmless = "# A comment.\n\nservices:\n    web:\n        environment: [KEY, 'A=${B}']\n"
	if got := HideValues(harmless); got != harmless {
		t.Errorf("a manifest without values has become\n%s", got)
	}
}

func TestAPortOrAPathIsNoPassword(t *testing.T) {
	for command, hidden := range map[string]bool{
		"httpd -f -p 8081": false, "[httpd, -f, -p, '8081']": false, "mkdir -p /data && serve -p 0.0.0.0:80": false,
		"[mkdir, -p, ./data]": false, "[login, -p, s3cret]": true, "login -p s3cret": true, "mysql -p1234": true,
		"serve -p 80 --token s3cret": true, "[login, --password, '1234']": true,
	} {
		shown := HideValues("services:\n  web:\n    command: " + command + "\n")
		if strings.Contains(shown, Hidden) != hidden {
			t.Errorf("%s is shown as\n%s", command, shown)
		}
	}
}

func FuzzHideValues(f *testing.F) {
	f.Add(withWrittenValues)
	f.Add("a: &a {<<: *a, environment: &b [*b]}")
	f.Fuzz(func(_ *testing.T, text string) { HideValues(text) })
}
