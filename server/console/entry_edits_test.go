package console

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"slipway/api"
)

const editedText = `services:
  web: {build: ., port: 3000}
  thumbnails:
    build: .
    command: [bin/thumbnails, --all]
    scale: {count: 2}
timers:
  invoices:
    schedule: "0 3 * * *"
    timezone: Europe/Berlin
    service: web
    command: [bin/invoices, two words]
    concurrency: forbid
`

// sendEdit sends an edit form for editedText as it opens, apart from the given input.
func sendEdit(u user, f *fakeRack, form, input string) *httptest.ResponseRecorder {
	f.manifest = &api.ManifestInfo{Held: &api.Held{Manifest: editedText, Settled: true, Revision: 3}}
	address, _ := sample("apps/{app}/manifest/edit-" + form)
	fields := filled(u.get(address), map[string]url.Values{
		"worker": {"command": {"bin/thumbnails --all"}},
		"cron": {"schedule": {"0 3 * * *"}, "zone": {"Europe/Berlin"}, "service": {"web"},
			"command": {"bin/invoices 'two words'"}},
	}[form])
	typed, _ := url.ParseQuery(input)
	maps.Copy(fields, typed)
	return u.post(address, fields)
}

func TestAnEditChangesOnlyWhatWasEdited(t *testing.T) {
	u, f := newUser(t)
	for _, c := range []struct{ form, input, old, now string }{
		{"worker", "command=bin/other", "[bin/thumbnails, --all]", "bin/other"},
		{"cron", "schedule=@daily", "0 3 * * *", "@daily"},
		{"cron", "zone=Asia/Tokyo", "Europe/Berlin", "Asia/Tokyo"},
		{"cron", "zone=UTC", "    timezone: Europe/Berlin\n", ""},
		{"cron", "service=thumbnails", "service: web", "service: thumbnails"},
		{"cron", "command=echo+${A}", "[bin/invoices, two words]", "echo $${A}"},
	} {
		answers(t, sendEdit(u, f, c.form, c.input), http.StatusSeeOther)
		if got, want := sentManifest(t, f), strings.Replace(editedText, c.old, c.now, 1); got != want {
			t.Errorf("%s with %s gives:\n%s\nwant:\n%s", c.form, c.input, got, want)
		}
	}
	answers(t, u.get("apps/shop/settings"), http.StatusOK, "edit-worker?service=thumbnails", "edit-cron?timer=invoices",
		"!edit-worker?service=web")
	answers(t, u.get("apps/shop/manifest/edit-cron?timer=invoices"), http.StatusOK, `value="0 3 * * *"`,
		`value="Europe/Berlin" selected`, `value="web" selected`, "bin/invoices &#39;two words&#39;")
}

func TestBadAndEmptyEditsChangeNothing(t *testing.T) {
	u, f := newUser(t)
	answers(t, sendEdit(u, f, "worker", ""), http.StatusSeeOther)
	answers(t, sendEdit(u, f, "cron", ""), http.StatusSeeOther)
	answers(t, sendEdit(u, f, "worker", "command=+"), http.StatusBadRequest, "command is empty")
	answers(t, sendEdit(u, f, "worker", "command=echo+%22a"), http.StatusBadRequest, "unclosed quote")
	answers(t, sendEdit(u, f, "cron", "schedule=daily"), http.StatusBadRequest, "is not valid")
	answers(t, sendEdit(u, f, "cron", "zone=Mars/Base"), http.StatusBadRequest, "is not a time zone")
	answers(t, sendEdit(u, f, "cron", "service=gone"), http.StatusNotFound, "gone")
	answers(t, u.get("apps/shop/manifest/edit-cron?timer=gone"), http.StatusNotFound)

	f.manifest = &api.ManifestInfo{File: "slipway.yml", Text: editedText}
	answers(t, u.get("apps/shop/manifest/edit-cron?timer=invoices"), http.StatusConflict, "edit that file")
	answers(t, u.get("apps/shop/settings"), http.StatusOK, "!manifest/edit-")
	calls(t, f)
}
