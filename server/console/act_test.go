package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/e2e/need"
)

// answers checks the status and the text of an answer. A text with a ! in front must not be there.
func answers(t *testing.T, w *httptest.ResponseRecorder, status int, texts ...string) {
	t.Helper()
	_, body, _ := strings.Cut(w.Body.String(), "<main")
	if w.Code != status {
		t.Errorf("status %d, want %d:\n%s", w.Code, status, body)
	}
	for _, text := range texts {
		if text, not := strings.CutPrefix(text, "!"); strings.Contains(body, text) == not {
			t.Errorf("%q: want it there: %v\n%s", text, !not, body)
		}
	}
}

// calls checks which changes the rack has got since the last check, and returns them.
func calls(t *testing.T, f *fakeRack, methods ...string) []change {
	t.Helper()
	all := f.changed()
	if !slices.Equal(methodsOf(all), methods) {
		t.Fatalf("calls %q, want %q", methodsOf(all), methods)
	}
	return all
}

func requestIDs(all []change) (ids []string) {
	for _, c := range all {
		if r, ok := c.request.(interface{ GetRequestId() string }); ok {
			ids = append(ids, r.GetRequestId())
		}
	}
	return ids
}

// TestEveryFormHasOneEffect: a server does a form once, however often it gets it. Another server makes the same
// requests, which the rack applies once.
func TestEveryFormHasOneEffect(t *testing.T) {
	u, f := newUser(t)
	f.deploying = true
	for path := range actions() {
		address, fields := u.form(path)
		f.changed()
		var twice sync.WaitGroup
		for range 2 {
			twice.Go(func() {
				if w := u.post(address, fields); w.Code >= http.StatusBadRequest {
					t.Errorf("%s: status %d", path, w.Code)
				}
			})
		}
		twice.Wait()
		here := requestIDs(f.changed())
		user{t, New(u.c.cfg), u.secret}.post(address, fields)
		there := requestIDs(f.changed())
		if !slices.Equal(here, there) || len(slices.Compact(slices.Sorted(slices.Values(here)))) != len(here) {
			t.Errorf("%s makes the requests %q, and on another server %q", path, here, there)
		}
	}
}

func TestAnOvertakenFormIsRefused(t *testing.T) {
	need.Race(t)
	u, f := newUser(t)
	for path := range actions() {
		address, fields := u.form(path)
		f.changed()
		fields.Set("seen", "something else")
		fields.Set("reason", "my own words")
		answers(t, u.post(address, fields), http.StatusConflict, "This has changed since you opened the form", "by ann",
			"my own words")
		calls(t, f)
	}

	address, fields := u.form("apps/{app}/data/restore")
	f.restores.Add(1)
	refused := u.post(address, fields)
	answers(t, refused, http.StatusConflict)
	calls(t, f)
	answers(t, u.post(address, filled(refused, url.Values{"confirm": {"database"}, "save": {"on"}})), http.StatusSeeOther)
	calls(t, f, "BeginRestore")
}

// TestAFormThatOvertakesItselfHasOneEffect: its first answer was lost, and another server gets it again.
func TestAFormThatOvertakesItselfHasOneEffect(t *testing.T) {
	need.Race(t)
	u, f := newUser(t)
	address, fields := u.form("apps/{app}/data/restore")
	u.post(address, fields)
	first := requestIDs(f.changed())
	f.restores.Add(1)
	u.c = New(u.c.cfg)
	refused := u.post(address, fields)
	answers(t, refused, http.StatusConflict, "may be your own")
	mistyped := u.post(address, filled(refused, url.Values{"confirm": {"data"}, "save": {"on"}}))
	u.post(address, filled(mistyped, url.Values{"confirm": {"database"}, "save": {"on"}}))
	if again := requestIDs(f.changed()); len(first) == 0 || !slices.Equal(first, again) {
		t.Errorf("the requests are %q, and then %q", first, again)
	}
}

// TestAnOvertakenFormShowsTheNewSettings: with the old ones, the next send would undo the other change.
func TestAnOvertakenFormShowsTheNewSettings(t *testing.T) {
	need.Race(t)
	u, _ := newUser(t)
	for path, names := range map[string]string{"apps/{app}/scale": "count cpu memory", "nodes/{node}/change": "pool labels",
		"pools/change": "min max headroom", "certificates/authority": "directory email"} {
		address, fields := u.form(path)
		for name := range strings.FieldsSeq(names) {
			fields.Set(name, "-7654321")
		}
		fields.Set("seen", "something else")
		answers(t, u.post(address, fields), http.StatusConflict, "!-7654321", "This field now shows the current value")
	}
}

// TestAnEndedDeploymentIsNotCancelled: the rack would cancel a build instead.
func TestAnEndedDeploymentIsNotCancelled(t *testing.T) {
	u, f := newUser(t)
	address, fields := u.form("apps/{app}/cancel")
	answers(t, u.post(address, fields), http.StatusConflict, "has already finished (failed), so nothing was stopped")
	calls(t, f)
}

func TestDataAreReplacedOnlyWithTheirName(t *testing.T) {
	u, f := newUser(t)
	for _, path := range []string{"data/restore", "data/restore-time", "data/restore-volume", "data/restore-all",
		"data/revert", "delete", "expire"} {
		address, fields := u.form("apps/{app}/" + path)
		fields.Set("confirm", "yes")
		answers(t, u.post(address, fields), http.StatusBadRequest, "Nothing was changed; type", " to confirm")
		calls(t, f)
	}
	answers(t, u.get("apps/shop/delete?wait=1"), http.StatusOK, "postgres database", "uploads: 1.8 GiB")
}

func TestARestoreIsToTheTimeThatWasMeant(t *testing.T) {
	u, f := newUser(t)
	address, fields := u.form("apps/{app}/data/restore-time")
	u.post(address, fields)
	when, err := pb.Unmarshal[api.When](calls(t, f, "StartPointRestore")[0].request.(*pb.PointRequest).GetMoment())
	if want := time.Date(2026, 1, 31, 5, 30, 0, 0, time.UTC); err != nil || !when.At.Equal(want) {
		t.Errorf("14:30 in Tokyo is %s: %v", when.At, err)
	}
	for _, bad := range []url.Values{{"at": {""}}, {"at": {"soon"}}, {"zone": {"Mars/Base"}}, {"zone": {"Local"}}} {
		address, fields := u.form("apps/{app}/data/restore-time")
		for name := range bad {
			fields[name] = bad[name]
		}
		answers(t, u.post(address, fields), http.StatusBadRequest)
		calls(t, f)
	}
}

func TestValuesAreShownOnlyOnRequest(t *testing.T) {
	u, f := newUser(t)
	for path := range views() {
		address, _ := sample(path)
		answers(t, u.get(address), http.StatusOK, "!"+secretValue)
	}
	for path := range actions() {
		address, _ := sample(path)
		answers(t, u.get(address), http.StatusOK, "!"+secretValue)
	}
	calls(t, f)
	const address = "apps/shop/variables/show?name=STRIPE_KEY"
	answers(t, u.post(address, filled(u.get(address), nil)), http.StatusOK, secretValue, "!postgres://")
	if reason := calls(t, f, "GetEnv")[0].reason; reason != "to see STRIPE_KEY" {
		t.Errorf("the audit log gets the reason %q", reason)
	}
	answers(t, u.post(u.form("apps/{app}/variables/show")), http.StatusOK, "&lt;script&gt;", "!<script>alert", "!\x1b")
}

func TestPastedVariablesShowTheirDifferenceFirst(t *testing.T) {
	u, f := newUser(t)
	const address = "apps/shop/variables/set"
	typed := url.Values{"text": {"A=1\r\nnot a variable </textarea>"}}
	page := u.post(address, filled(u.get(address), typed))
	answers(t, page, http.StatusBadRequest, "line 2", "not a variable &lt;/textarea&gt;")
	calls(t, f)

	typed = url.Values{"text": {"export NEW='a b'\nMAIL_FROM=x\nSTRIPE_KEY=" + secretValue}, "replace": {"on"}}
	page = u.post(address, filled(page, typed))
	answers(t, page, http.StatusOK, "add</span><span><b>NEW", "change</span><span><b>MAIL_", "remove</span><span><b>DATABASE_",
		"unchanged</span><span>1 variable", "!postgres://")
	calls(t, f, "GetEnv")

	typed.Del("replace") // is not what was shown
	page = u.post(address, filled(page, typed))
	answers(t, page, http.StatusOK, "!remove</span>")
	calls(t, f, "GetEnv")

	answers(t, u.post(address, filled(page, typed)), http.StatusSeeOther)
	set := calls(t, f, "SetEnv", "Promote")[0].request.(*pb.SetEnvRequest)
	if set.GetIfRelease() != "R14" || set.GetSet()["NEW"] != "a b" || set.GetReplace() || set.GetParent() != "" {
		t.Errorf("the request is %v", set)
	}
	typed.Set("also", "1")
	u.post(address, filled(page, typed))
	calls(t, f, "SetEnv")
}

// TestARefusalKeepsTheInput: the form comes back as it was typed. It keeps its number if the change may have been made.
func TestARefusalKeepsTheInput(t *testing.T) {
	u, f := newUser(t)
	for code, status := range map[api.Code]int{api.CodeConflict: http.StatusConflict, api.CodeUnavailable: http.StatusServiceUnavailable} {
		f.refusals = map[string]error{"AddDomains": api.Errorf(code, "no: %s", hostile)}
		address, fields := u.form("apps/{app}/domains/add")
		w := u.post(address, fields)
		answers(t, w, status, `value="www.example.com"`, "&lt;script&gt;", "!<script>alert", "!Added")
		if same := filled(w, nil).Get("form") == fields.Get("form"); same != (code == api.CodeUnavailable) {
			t.Errorf("after %s, the number is the same: %v", code, same)
		}
	}
}

func TestScaleChangesOnlyWhatWasChanged(t *testing.T) {
	u, f := newUser(t)
	u.post(u.form("apps/{app}/scale"))
	if r := calls(t, f, "Scale")[0].request.(*pb.ScaleRequest); r.GetCount() != 5 || r.Cpu != nil || r.Memory != nil {
		t.Errorf("the request is %v", r)
	}
}

func TestPagesDoNotWaitForNodesOrDNS(t *testing.T) {
	need.Race(t)
	u, f := newUser(t)
	answers(t, u.get("apps/shop/domains?wait=1"), http.StatusOK, "points here", `is ok">valid`,
		"through 192.0.2.8", "something else answers at 192.0.2.7")
	f.silent, u.c.hurry = true, 0
	answers(t, u.get("apps/shop/logs"), http.StatusOK, "Loading logs", "!No log line")
	answers(t, u.get("apps/shop/builds/B15"), http.StatusOK, "Loading the log", "!is empty")
	answers(t, u.get("risks"), http.StatusOK, "Calculating risks", "!No nodes are ready")
	answers(t, u.get("drains"), http.StatusOK, "Loading log drains", "!No log drains")
	answers(t, u.get("apps/shop/domains"), http.StatusOK, "Checking DNS", "!points here", "!valid")
}

func TestGoodWordsOfASickRack(t *testing.T) {
	u, f := newUser(t)
	f.sound = false
	answers(t, u.get("apps/shop/data"), http.StatusOK, "!Restored from", "The data is unchanged", "!restore?backup=K1")
	answers(t, u.get("certificates?find=customers"), http.StatusOK, `is bad">expired`, "!valid")
	answers(t, u.get("risks?wait=1&find=gpu"), http.StatusOK, "did not check", "!would be lost</span>")
}

func TestLogsHaveAZoneARangeAndADownload(t *testing.T) {
	u, f := newUser(t)
	tokyo := f.ago(1700 * time.Millisecond).In(time.FixedZone("", 9*3600))
	answers(t, u.get("apps/shop/logs?zone=Asia/Tokyo"), http.StatusOK, tokyo.Format("2 Jan </i>15:04:05"), `class="c0"`,
		`class="c2"`, "!c3")
	u.get("apps/shop/logs/download?zone=Asia/Tokyo&since=2026-01-31T09:00&until=2026-01-31T10:00")
	if q := f.asked.Load(); !q.Since.Equal(time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)) || q.Until.Sub(q.Since) != time.Hour {
		t.Errorf("the rack is asked for %s to %s", q.Since, q.Until)
	}
	w := u.get("apps/shop/logs/download?zone=Asia/Tokyo&last=1h")
	if text := w.Body.String(); strings.Count(text, "\n") != 60 || !strings.Contains(text, "+09:00 web/pqckiqeowoa GET") ||
		strings.Contains(text, "\x1b") || !strings.HasPrefix(w.Header().Get("Content-Disposition"), "attachment") {
		t.Errorf("the download has %v:\n%s", w.Header(), text)
	}
	answers(t, u.get("apps/shop/logs?since=2026-01-31T11:00&until=2026-01-31T10:00"), http.StatusBadRequest, "ends before")
}

func TestAPartOfABackupIsNoDownload(t *testing.T) {
	s := newSite(t)
	s.rack.silent = true
	answer, err := s.client.Get(s.URL + Path + "apps/shop/data/download?backup=K2")
	if err == nil {
		defer answer.Body.Close()
		_, err = io.ReadAll(answer.Body)
	}
	if err == nil {
		t.Error("the download has ended as if it were whole")
	}
}

func TestNumbersArePlain(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 4.99e-05: "< 0.01", 0.613: "0.61", 9.999: "10", 42.26: "42.3",
		999.7: "1,000", 12_345_678: "12,345,678"} {
		if got := number(v); got != want {
			t.Errorf("%g: %q, want %q", v, got, want)
		}
	}
	from := time.Date(2026, 1, 31, 9, 50, 0, 0, time.UTC).In(time.FixedZone("", 5*3600+45*60))
	ticks := timeTicks(from, from.Add(6*time.Hour), 2*time.Hour)
	if len(ticks) != 3 || ticks[0].Label != "16:00" || ticks[0].At != 6.9 || ceiling(431) != 600 {
		t.Errorf("the axis has %v, and goes up to %g", ticks, ceiling(431))
	}
}

// TestAValueIsEmptiedOnlyAfterAQuestion: the field for a new value begins empty, so one click must not send it.
func TestAValueIsEmptiedOnlyAfterAQuestion(t *testing.T) {
	const address = "apps/shop/variables/change?name=STRIPE_KEY"
	for _, value := range []string{"", " \r\n"} {
		u, f := newUser(t)
		typed := url.Values{"value": {value}}
		page := u.post(address, filled(u.get(address), typed))
		answers(t, page, http.StatusOK, "STRIPE_KEY will lose its current value")
		calls(t, f)
		answers(t, u.post(address, filled(page, typed)), http.StatusSeeOther)
		calls(t, f, "SetEnv", "Promote")
	}
	u, _ := newUser(t)
	const paste = "apps/shop/variables/set"
	page := u.post(paste, filled(u.get(paste), url.Values{"text": {"STRIPE_KEY="}}))
	answers(t, page, http.StatusOK, "empty</span><span><b>STRIPE_<wbr>KEY")
}

// TestGoingBackNamesTheVariables: they are compared with the active release, and can stay as they are.
func TestGoingBackNamesTheVariables(t *testing.T) {
	u, f := newUser(t)
	const changed, address = "change</span><span><b>STRIPE_<wbr>KEY", "apps/shop/rollback?release=R11"
	answers(t, u.get("apps/shop/releases/R11"), http.StatusOK, `selected>v12 (active)`, changed, "Roll back code only",
		`name="also"`)
	answers(t, u.get("apps/shop/deployments/D12"), http.StatusOK, "changed since v11", changed, "Roll back code only")
	answers(t, u.get(address), http.StatusOK, changed, "Roll back code only")
	for _, codeOnly := range []bool{false, true} {
		typed := url.Values{}
		if codeOnly {
			typed.Set("also", "1")
		}
		answers(t, u.post(address, filled(u.get(address), typed)), http.StatusSeeOther)
		if r := calls(t, f, "Rollback")[0].request.(*pb.ObjectRequest); r.GetCodeOnly() != codeOnly {
			t.Errorf("only the code: %v, and the request is %v", codeOnly, r)
		}
	}
}
