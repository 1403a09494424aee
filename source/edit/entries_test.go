package edit_test

import (
	"slices"
	"strings"
	"testing"

	"slipway/api"
	"slipway/manifest"
	"slipway/source/edit"
)

const withDatabase = `# the shop
resources:
  database: {type: postgres}
services:
  web:
    image: shop:1 # pinned
    port: 3000
    domain: shop.example
    environment: ["*", "ROOT=${SERVICE_URL}/", "TEXT=$${SERVICE_URL}"]
    resources: [database]
    volumes: [/data]
`

func putAll(t *testing.T, text string, entries ...edit.Entry) string {
	t.Helper()
	for _, e := range entries {
		var err error
		if text, err = edit.Put(text, e); err != nil {
			t.Fatalf("%+v: %v", e, err)
		}
	}
	return text
}

func loaded(t *testing.T, text string) *manifest.Manifest {
	t.Helper()
	m, err := manifest.Load(text, manifest.Options{SkipRequired: true, Env: map[string]string{"HOME": "replaced"}})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return m
}

func TestAWorkerHasTheCodeAndSettingsOfItsService(t *testing.T) {
	t.Parallel()
	text := putAll(t, withDatabase, edit.Worker{Name: "mails", Service: "web", Command: "bin/mails"})
	want := strings.Replace(withDatabase, "shop:1", "&web-image shop:1", 1) + `  mails:
    image: *web-image # pinned
    environment: ["*", "ROOT=${SERVICE_URL_WEB}/", "TEXT=$${SERVICE_URL}"]
    resources: [database]
    command: bin/mails
`
	if text != want {
		t.Errorf("got:\n%s\nwant:\n%s", text, want)
	}
	text = putAll(t, text, edit.Worker{Name: "more", Service: "mails", Command: "bin/more"})
	text, err := edit.Apply(text, api.ManifestChange{Kind: api.SetImage, Image: "shop:2"})
	if err != nil {
		t.Fatal(err)
	}
	var images []string
	for _, s := range loaded(t, text).Services {
		images = append(images, s.Spec.Image)
	}
	if !slices.Equal(images, []string{"shop:2", "shop:2", "shop:2"}) {
		t.Errorf("after a new image, the services run %q", images)
	}
}

func TestCommandsStayText(t *testing.T) {
	t.Parallel()
	for _, command := range []string{
		`echo "a: b" 'c # d'`, "echo a # b", "echo $HOME ${HOME} ${HOME:-x} $$ $${HOME}", "a: b", "- a", "[a]", "{a: b}", "*a",
		"&a", "!a", "true", "null", "007", "~", "| a", "echo a\nport: 80\n  b", "echo\t\"é\"", `a \" b`, "%a @b `c`",
		strings.Repeat("echo ${HOME} ", 20) + "end",
	} {
		text := putAll(t, withDatabase, edit.Worker{Name: "mails", Service: "web", Command: command},
			edit.Timer{Name: "nightly", Service: "web", Schedule: "*/5 3 * * *", Command: command},
			edit.Migration{Service: "web", Command: command})
		m := loaded(t, text)
		want, _ := manifest.Words(command)
		for _, got := range [][]string{m.Services[1].Command, m.Timers[0].Command, m.Services[0].Hooks[api.HookBefore]} {
			if !slices.Equal(got, want) {
				t.Errorf("%q runs as %q, want %q", command, got, want)
			}
		}
		if o, err := edit.OutlineOf(text); err != nil || o.Migrations[0].Command != command {
			t.Errorf("%q is shown as %+v, %v", command, o.Migrations, err)
		}
	}
}

func TestBadEntriesAreRefused(t *testing.T) {
	t.Parallel()
	text := putAll(t, withDatabase, edit.Timer{Name: "nightly", Service: "web", Schedule: "@daily", Command: "x"})
	for e, want := range map[edit.Entry]string{
		edit.Worker{Name: "web", Service: "web", Command: "x"}:    "already has a service named web",
		edit.Worker{Name: "a: b", Service: "web", Command: "x"}:   "lowercase",
		edit.Worker{Name: "mails", Service: "api", Command: "x"}:  "api",
		edit.Timer{Name: "nightly", Service: "web", Command: "x"}: "already has a timer named nightly",
		edit.Timer{Service: "web", Command: "x"}:                  "name is empty",
		edit.Migration{Service: "web", Command: " \n"}:            "command is empty",
		edit.Migration{Service: "web", Command: "a\u202eb"}:       "invisible",
		edit.Migration{Service: "web", Command: "a\xff"}:          "invisible",
	} {
		_, err1 := edit.Put(text, e)
		_, err2 := edit.EntryLines("slipway.yml", text, e)
		for _, err := range []error{err1, err2} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", e, err, want)
			}
		}
	}
}

func TestRemoveUndoesPut(t *testing.T) {
	t.Parallel()
	for _, e := range []edit.Entry{
		edit.Worker{Name: "mails", Service: "web", Command: "x"}, edit.Migration{Service: "web", Command: "x"},
		edit.Timer{Name: "nightly", Service: "web", Schedule: "@daily", Command: "x"},
	} {
		text := strings.Replace(putAll(t, twoServices, e), "hooks:\n", "hooks:\n      rehearse: true\n", 1)
		if text, err := edit.Remove(text, e); err != nil || text != twoServices {
			t.Errorf("without %+v: %v\n%s", e, err, text)
		}
		if _, err := edit.Remove(twoServices, e); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("%+v is removed twice: %v", e, err)
		}
	}
}

func TestEntryLines(t *testing.T) {
	t.Parallel()
	migration := edit.Migration{Service: "web", Command: "migrate $A ${B}"}
	for file, want := range map[string]string{
		"slipway.yml":  "services:\n  web:\n    hooks:\n      before-promote: migrate $A $${B}\n",
		"compose.yaml": "x-slipway:\n  services:\n    web:\n      hooks:\n        before-promote: migrate $$A $${B}\n",
	} {
		if got, err := edit.EntryLines(file, withDatabase+"x-compose: {}\n", migration); err != nil || got != want {
			t.Errorf("%s: %v\n%s\nwant:\n%s", file, err, got, want)
		}
	}
}

func TestAnOutlineShowsAListAsACommandLine(t *testing.T) {
	t.Parallel()
	o, err := edit.OutlineOf("services:\n  web: {port: {port: 80}, command: [sh, -c, \"echo it's\"]}\n  idle:\n")
	want := []edit.Service{{Name: "web", Port: "80", Command: `sh -c 'echo it'\''s'`}, {Name: "idle"}}
	if err != nil || !slices.Equal(o.Services, want) {
		t.Errorf("%+v, %v", o.Services, err)
	}
}
