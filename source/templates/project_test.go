package templates

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"slipway/api"
)

const coolifyWiki = `# slogan: A wiki
# port: 3000
services:
  wiki:
    image: wiki
    environment:
      - SERVICE_URL_WIKI_3000
      - BASE=${SERVICE_URL_WIKI}/app
      - PASSWORD=$SERVICE_PASSWORD_DB
    volumes:
      - pages:/pages
      - {type: bind, source: ./wiki.conf, target: /etc/wiki.conf, content: "key $SERVICE_PASSWORD_DB $uri"}
`

const dokployWiki, dokploySettings = `services:
  wiki:
    image: wiki
    env_file: .env
    volumes: ["../files/wiki.conf:/etc/wiki.conf", "../files/pages:/pages"]
`, `[variables]
host = "${domain}"
secret = "${password:32}"
[config]
env = ["BASE=https://${host}/app", "PASSWORD=${secret}"]
[[config.domains]]
serviceName = "wiki"
port = 3000
host = "${host}"
[[config.mounts]]
filePath = "wiki.conf"
content = "key ${secret} $uri"
`

func coolify(text string) api.Template {
	return api.Template{Name: "a/b", Format: api.Coolify, Files: []api.TemplateFile{{Text: text}}}
}

func dokploy(text, settings string) api.Template {
	return api.Template{Name: "a/b", Format: api.Dokploy, Files: []api.TemplateFile{{Text: text}, {Text: settings}}}
}

func TestBothFormatsGetAnAddressSecretsAndFiles(t *testing.T) {
	for _, template := range []api.Template{coolify(coolifyWiki), dokploy(dokployWiki, dokploySettings)} {
		var secrets []string
		for range 2 {
			p, err := Convert(template, Options{})
			if err != nil || len(p.Env) != 1 || len(p.Warnings) > 0 {
				t.Fatalf("%s: %v, %+v", template.Format, err, p)
			}
			name := slices.Collect(maps.Keys(p.Env))[0]
			for _, want := range []string{"${SERVICE_URL_WIKI}/app", "target: 3000", "key ${" + name + "} $$uri", "pages:/pages"} {
				if !strings.Contains(p.Compose, want) || strings.Contains(p.Compose, p.Env[name]) {
					t.Errorf("%s: want %q, and no secret, in\n%s", template.Format, want, p.Compose)
				}
			}
			secrets = append(secrets, p.Env[name])
		}
		if len(secrets[0]) != 32 || secrets[0] == secrets[1] {
			t.Errorf("%s: two apps get the secrets %q", template.Format, secrets)
		}
	}
}

func TestATemplateGetsNothingOfTheHostOrTheRack(t *testing.T) {
	for keys, want := range map[string]string{
		"volumes: [/var/run/docker.sock:/s]": "the Docker socket", "volumes: ['${DIR:-/etc}:/e']": "/etc of the host",
		"network_mode: host": "network_mode: host", "privileged: true": "privileges", "cap_add: [SYS_ADMIN]": "privileges",
		"devices: [/dev/kvm]": "devices", "extends: {file: /etc/a, service: a}": "another file",
		"environment: ['A=${A:-@shared:STRIPE_KEY}']": "a secret of the rack",
	} {
		_, err := Convert(coolify("services: {a: {image: a, "+keys+"}}"), Options{})
		if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", keys, err, want)
		}
	}
	p, err := Convert(coolify(`{x-slipway: {timers: {}}, volumes: {v: {driver_opts: {device: /}}},
services: {a: {image: a, env_file: /etc/passwd, volumes: [v:/v], x-slipway: {domain: bank.example}}}}`), Options{})
	if err != nil || regexp.MustCompile(`x-slipway|passwd|device`).MatchString(p.Compose) {
		t.Errorf("%v, %+v", err, p)
	}
}

func TestVariablesThatDoubleAreRefused(t *testing.T) {
	settings := "[config]\nenv = ['A=${v60}']\n[variables]\nv0 = 'xxxxxxxx'\n"
	for i := range 60 {
		settings += fmt.Sprintf("v%d = '${v%d}${v%[2]d}'\n", i+1, i)
	}
	if _, err := Convert(dokploy(dokployWiki, settings), Options{}); err == nil || !strings.Contains(err.Error(), "larger") {
		t.Error(err)
	}
}

func TestACatalogueListsWhatItCannotInstall(t *testing.T) {
	all, err := Read("ours", api.Coolify, fstest.MapFS{
		"wiki.yaml": {Data: []byte("\ufeff" + strings.ReplaceAll(coolifyWiki, "\n", "\r\n"))}, "broken.yaml": {Data: []byte("[")},
		"old.yaml": {Data: []byte("# ignore: true\n" + coolifyWiki)}, "README.md": {},
	})
	if err != nil || len(all) != 2 || all[0].Refusal == "" || all[1].Refusal != "" || all[1].Description != "A wiki" {
		t.Fatalf("%v, %+v", err, all)
	}
	if !Matches(&all[1], "WIKI ours") || Matches(&all[1], "wiki shop") {
		t.Error("a search must find all its words")
	}
}

// FuzzConvert: any template is converted or refused.
func FuzzConvert(f *testing.F) {
	f.Add(coolifyWiki, "")
	f.Add(publishedPasswords, "")
	f.Add(dokployWiki, dokploySettings)
	f.Fuzz(func(t *testing.T, text, settings string) {
		for _, template := range []api.Template{coolify(text), dokploy(text, settings)} {
			if _, err := Convert(template, Options{}); err != nil && api.CodeOf(err) != api.CodeInvalid {
				t.Error(err)
			}
		}
	})
}

func TestATemplateGetsItsAddressWithTheSchemeOfTheRack(t *testing.T) {
	settings := strings.Replace(dokploySettings, `env = [`, `env = ["HOST=${host}", `, 1)
	for value, want := range map[string]string{
		"http://${HOST}":         "${SERVICE_URL_WIKI}",
		"http://$HOST/api":       "${SERVICE_URL_WIKI}/api",
		"${OWN:-http://${HOST}}": "${OWN:-${SERVICE_URL_WIKI}}",
		"ws://${HOST}/live":      "wss://${SERVICE_HOST_WIKI}/live",
		"http://${HOST}:3902":    "http://${SERVICE_HOST_WIKI}:3902",
		"listen http://${HOST}":  "listen http://${SERVICE_HOST_WIKI}",
	} {
		p, err := Convert(dokploy("services: {wiki: {image: a, environment: {url: '"+value+"'}}}", settings), Options{})
		if err != nil || !strings.Contains(p.Compose, "url: "+want+"\n") {
			t.Errorf("%s: %v, %+v", value, err, p)
		}
	}
}

func TestHarmlessMountsAreDropped(t *testing.T) {
	p, err := Convert(coolify("services: {a: {image: a, volumes: ['/dev/urandom:/dev/random:ro']}}"), Options{})
	if err != nil || strings.Contains(p.Compose, "/dev") {
		t.Errorf("%v, %+v", err, p)
	}
	if _, err := Convert(coolify("services: {a: {image: a, volumes: ['/dev/sda:/dev/null']}}"), Options{}); err == nil {
		t.Error("a disk of the host was accepted")
	}
}

func TestRepairTOML(t *testing.T) {
	for text, want := range map[string]string{
		`a = """x="\$(y)" \\$ \n"""`:    `a = """x="\\$(y)" \\$ \n"""`,
		`a = '"\$"' # "\$"`:             `a = '"\$"' # "\$"`,
		"mounts = []\n[[mounts]]":       "\n[[mounts]]",
		"a = \"\"\"\nmounts = []\"\"\"": "a = \"\"\"\nmounts = []\"\"\"",
	} {
		if got := repairTOML(text); got != want {
			t.Errorf("%s became %s", text, got)
		}
	}
}

func TestADirectoryWithFilesOfATemplateKeepsWhatIsAdded(t *testing.T) {
	const settings = "[[config.mounts]]\nfilePath = 'config/app.conf'\ncontent = 'debug off'\n"
	for service, hasVolume := range map[string]bool{
		"image: wiki, volumes: ['../files/config:/config']":          true,
		"image: wiki, volumes: ['../files/config:/config:ro']":       false,
		"image: wiki, volumes: ['../files/config/app.conf:/config']": false,
		"image: postgres, volumes: ['../files/config:/config']":      false,
	} {
		p, err := Convert(dokploy("services: {a: {"+service+"}}", settings), Options{})
		if err != nil || strings.Contains(p.Compose, ":/config") != hasVolume || !strings.Contains(p.Compose, "debug off") {
			t.Errorf("%s: %v, %+v", service, err, p)
		}
	}
}
