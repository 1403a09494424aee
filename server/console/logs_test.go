package console

import (
	"net/http"
	"slices"
	"testing"
)

func TestLogsOpenOnTheAppsOwnServices(t *testing.T) {
	u, f := newUser(t)
	answers(t, u.get("apps/shop/logs"), http.StatusOK, "order paid", "!checkpoint", "database (postgres)")
	if q := f.asked.Load(); !slices.Contains(q.Except, "resource-database") {
		t.Errorf("the nodes were asked for %+v", q)
	}
	for _, query := range []string{"service=*", "service=resource-database", "process=pdbdbdbdbdb"} {
		answers(t, u.get("apps/shop/logs?"+query), http.StatusOK, "checkpoint")
	}
	answers(t, u.get("apps/shop/logs?service=%3Cb%3Egone"), http.StatusOK, "selected>&lt;b&gt;gone", "!<b>gone")
}

func TestLogsAreFilteredByLevel(t *testing.T) {
	u, f := newUser(t)
	answers(t, u.get("apps/shop/logs?level=warning"), http.StatusOK, "cache is cold", "card declined", "!order paid")
	answers(t, u.get("apps/shop/logs?level=error&service=*"), http.StatusOK, "card declined", "panic: no database",
		"!cache is cold", "!checkpoint", `value="error" selected`, "download?level=error")
	if q := f.asked.Load(); q.Level != "error" {
		t.Errorf("the nodes were asked for %+v", q)
	}
	answers(t, u.get("apps/shop/logs?level=error&find=paid"), http.StatusOK, "No log lines of this level match")
	answers(t, u.get("apps/shop/logs?level=loud"), http.StatusBadRequest, "is not a log level")
}

func TestOnlyWarningsAndErrorsAreColoured(t *testing.T) {
	for text, want := range map[string]string{
		"ERROR no": "bad", "[warn] slow": "warn", "[INFO] Booting worker": "", "listening on :3000": "stderr",
	} {
		var row logRow
		row.Stream, row.Text = "stderr", text
		if got := row.Tone(); got != want {
			t.Errorf("%q has the tone %q, want %q", text, got, want)
		}
	}
}
