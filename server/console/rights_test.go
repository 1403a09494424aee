package console

import (
	"bytes"
	"cmp"
	"fmt"
	"html"
	"log/slog"
	"maps"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/docs"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
	"slipway/server/auth"
)

// samples has the query that an address needs, and after a space what a user types into its form.
var samples = map[string]string{
	"new/upload": " name=shop", "new/compose": " name=shop&compose=services:", "new/image": " name=shop&image=nginx&port=80",
	"new/template": "name=ours/wiki name=shop",
	"new/connect":  "host=gitea&repository=acme/shop name=shop&branch=main&database=postgres",
	"new/database": " name=shop&type=postgres", "new/host": " url=https://git.example.com&kind=gitea&credential=x&id=0",
	"apps/{app}/manifest/edit": " text=services:", "apps/{app}/manifest/database": " type=redis",
	"apps/{app}/manifest/volume": " path=/data", "apps/{app}/manifest/port": " port=80",
	"apps/{app}/manifest/variable": "name=MAIL_FROM", "apps/{app}/data/url": "resource=database",
	"apps/{app}/data/end-session": "resource=database&session=7",
	"apps/{app}/rename":           " name=store&confirm=shop", "tokens/invite": " name=bob&role=viewer",
	"apps/{app}/deploy":   " compose=services:&variables=A%3D1",
	"apps/{app}/rollback": "release=R11", "apps/{app}/promote": "release=R14",
	"apps/{app}/scale": "service=web count=5&cpu=500&memory=512", "apps/{app}/reset": "service=web",
	"apps/{app}/restart": "service=web", "apps/{app}/stop": "process=pqckiqeowoa",
	"apps/{app}/variables/set": " text=A%3D1", "apps/{app}/variables/change": "name=STRIPE_KEY value=x",
	"apps/{app}/approve": "proposal=P1", "apps/{app}/reject": "proposal=P1",
	"apps/{app}/variables/remove": "name=STRIPE_KEY",
	"apps/{app}/domains/add":      " hosts=www.example.com", "apps/{app}/domains/remove": "host=shop.example.com",
	"apps/{app}/data/download": "backup=K2", "apps/{app}/data/backup": "resource=database",
	"apps/{app}/data/restore":        "backup=K2 confirm=database&save=on",
	"apps/{app}/data/restore-time":   "resource=database confirm=database&at=2026-01-31T14:30&zone=Asia/Tokyo",
	"apps/{app}/data/backup-volume":  "volume=V2",
	"apps/{app}/data/restore-volume": "volume=V2&backup=K9 confirm=web",
	"apps/{app}/data/restore-all":    "backup=K7 confirm=shop&save=on", "apps/{app}/data/revert": "volume=V1 confirm=database",
	"apps/{app}/timers/run": "timer=invoices", "apps/{app}/timers/suspend": "timer=invoices",
	"apps/{app}/timers/resume": "timer=newsletter", "apps/{app}/jobs/cancel": "job=JRESIZEAAAA",
	"apps/{app}/operations/cancel": "id=OMOVEAAAAAA",
	"apps/{app}/jobs/retry":        "job=JRESIZEAAAA",
	"apps/{app}/clone":             " name=shop&data=on", "apps/{app}/expire": " confirm=shop&expires=72h",
	"apps/{app}/delete": " confirm=shop", "deleted/undelete": "id=shop.33",
	"nodes/{node}/drain": " confirm=node-1", "nodes/{node}/change": " pool=gpu&labels=zone%3Da",
	"nodes/{node}/remove": " confirm=node-1", "pools/change": "pool=gpu strategy=spread&min=1&max=9&headroom=0",
	"certificates/renew": "id=shop.example.com", "certificates/remove": "id=imported-1",
	"drains/add": " url=https://logs.example.com", "drains/test": "name=loki", "drains/remove": "name=loki",
	"alerts/add": " app=shop&url=https://hooks.example.com", "alerts/test": "app=shop&name=slack",
	"drains/edit": "name=loki", "alerts/edit": "app=shop&name=slack",
	"alerts/remove": "app=shop&name=slack", "alerts/silence": " app=shop&for=1h", "alerts/end-silence": "app=shop&trouble=backup",
	"apps/{app}/git/connect": " repository=acme/shop", "apps/{app}/git/now": " branch=main",
	"apps/{app}/git/previews": " max=3", "apps/{app}/git/approve": "pull=7",
	"tokens/create": " name=bob&role=viewer", "tokens/remove": "id=t2",

	"apps/{app}/manifest/worker":           " name=mails&command=bin/mails&service=web",
	"apps/{app}/manifest/cron":             " name=cleanup&schedule=@daily&command=x&service=web&zone=Asia/Tokyo",
	"apps/{app}/manifest/migration":        " command=bin/migrate+--all",
	"apps/{app}/manifest/edit-worker":      "service=thumbnails command=bin/thumbnails+--quality+90",
	"apps/{app}/manifest/edit-cron":        "timer=invoices schedule=@daily&zone=UTC&command=bin/invoices&service=worker",
	"apps/{app}/manifest/remove-worker":    "service=thumbnails",
	"apps/{app}/manifest/remove-cron":      "timer=invoices",
	"apps/{app}/manifest/remove-migration": "service=web",
}

// sample returns an address for a path of the tables, and the input of its form.
func sample(path string) (string, url.Values) {
	query, typed, _ := strings.Cut(samples[path], " ")
	input, _ := url.ParseQuery(typed) // a mistake shows as a form that is refused
	address := strings.NewReplacer("{$}", "", "{app}", "shop", "{node}", "n1", "{process}", "pqckiqeowoa",
		"proposals/{id}", "proposals/P1", "{resource}", "database", "{page...}", "start/first-app.md",
		"{file}", "slipway-windows-amd64.exe",
		"deployments/{id}", "deployments/D12", "builds/{id}", "builds/B15", "releases/{id}", "releases/R13").Replace(path)
	return strings.TrimSuffix(address+"?"+query, "?"), input
}

// user sends requests to a console without a network, as a browser without scripts does.
type user struct {
	t      *testing.T
	c      *Console
	secret string
}

func newUser(t *testing.T) (user, *fakeRack) {
	f := &fakeRack{now: time.Now(), sound: true}
	c := New(Config{Conn: serveRack(t, f), Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Manual: docs.Manual, Uploads: t.TempDir()})
	c.hurry = time.Minute // the machine may be busy
	return user{t, c, "admin"}, f
}

func (u user) do(r *http.Request) *httptest.ResponseRecorder {
	if u.secret != "" {
		r.AddCookie(&http.Cookie{Name: cookieName(r), Value: u.secret})
	}
	w := httptest.NewRecorder()
	u.c.ServeHTTP(w, r)
	return w
}

func (u user) get(address string) *httptest.ResponseRecorder {
	return u.do(httptest.NewRequestWithContext(u.t.Context(), http.MethodGet, Path+address, nil))
}

// file is a file in a form.
type file struct{ field, name, content string }

func (u user) post(address string, fields url.Values, files ...file) *httptest.ResponseRecorder {
	body, kind := bytes.NewBufferString(fields.Encode()), "application/x-www-form-urlencoded"
	if address == "new/upload" || address == "new/compose" || strings.HasPrefix(address, "new/template") ||
		strings.HasSuffix(address, "/deploy") {
		body.Reset()
		m := multipart.NewWriter(body)
		for name := range fields {
			_ = m.WriteField(name, fields.Get(name)) // into memory
		}
		for _, f := range files {
			w, _ := m.CreateFormFile(f.field, f.name)
			_, _ = w.Write([]byte(f.content))
		}
		m.Close()
		kind = m.FormDataContentType()
	}
	r := httptest.NewRequestWithContext(u.t.Context(), http.MethodPost, Path+address, body)
	r.Header.Set("Content-Type", kind)
	return u.do(r)
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)

// filled returns the hidden fields of a page, with what a user types.
func filled(page *httptest.ResponseRecorder, input url.Values) url.Values {
	fields := url.Values{}
	for _, m := range hiddenField.FindAllStringSubmatch(page.Body.String(), -1) {
		fields.Set(m[1], html.UnescapeString(m[2]))
	}
	maps.Copy(fields, input)
	return fields
}

// form opens the sample of an action, and returns its address and what a user would send.
func (u user) form(path string) (string, url.Values) {
	address, input := sample(path)
	fields := filled(u.get(address), input)
	if path == "apps/{app}/variables/set" { // shows the difference first
		fields = filled(u.post(address, fields), input)
	}
	return address, fields
}

// callers are the columns of the matrix.
var callers = []string{"admin", "deployer", "viewer", "deployer-of-shop", "deployer-of-blog", "nobody"}

// guarded returns a console whose rack has the real guard, and a user for each of the callers.
func guarded(t *testing.T) (map[string]user, *fakeRack) {
	f, s, users := &fakeRack{now: time.Now(), sound: true, tokens: map[string]api.Token{}}, statetest.NewWith(t, statetest.Options{Clock: time.Now}), map[string]user{}
	c := New(Config{Conn: serveRack(t, f, auth.NewGuard(s, time.Now).ServerOptions(nil)...), Now: time.Now,
		Log: slog.New(slog.DiscardHandler), Manual: docs.Manual, Uploads: t.TempDir()})
	for _, name := range callers[:len(callers)-1] {
		role, app, _ := strings.Cut(name, "-of-")
		secret, token := auth.NewSecret(), state.Token{ID: name, Name: name, Role: role}
		if token.Hash = auth.Hash(secret); app != "" {
			token.Apps = []api.AppName{api.AppName(app)}
		}
		s.Must(state.PutToken{Token: token})
		users[name], f.tokens[secret] = user{t, c, secret}, api.Token{Name: name, Role: role, Apps: token.Apps}
	}
	users["nobody"] = user{t, c, ""}
	return users, f
}

func allowed(w *httptest.ResponseRecorder) string {
	if w.Code >= http.StatusBadRequest && w.Code != http.StatusUnauthorized && w.Code != http.StatusForbidden {
		return fmt.Sprint(w.Code)
	}
	return map[bool]string{true: "yes", false: "-"}[w.Code < http.StatusBadRequest]
}

// TestRights makes the matrix of who may use what, with the calls of each action: testdata/rights.txt. UPDATE=1 rewrites
// it. The control API must refuse the same if the console takes everybody for an admin.
func TestRights(t *testing.T) {
	users, f := guarded(t)
	f.deploying = true
	var b strings.Builder
	row := func(name string, cell func(who string) string, after func() string) (cells []string) {
		line := fmt.Sprintf("%-42s", name)
		for _, who := range callers {
			cells = append(cells, cell(who))
			line += fmt.Sprintf("  %-*s", len(who), cells[len(cells)-1])
		}
		if name != "" && cells[0] != "yes" {
			t.Errorf("%s fails for an admin; does it lack a sample?", name)
		}
		b.WriteString(strings.TrimRight(line+"  "+after(), " ") + "\n")
		return cells
	}
	row("", func(who string) string { return who }, func() string { return "calls" })
	for _, path := range slices.Concat(slices.Sorted(maps.Keys(views())), slices.Sorted(maps.Keys(downloads()))) {
		address, _ := sample(path)
		row("GET "+path, func(who string) string { return allowed(users[who].get(address)) },
			func() string { return strings.Join(methodsOf(f.changed()), " ") })
	}
	for _, path := range slices.Sorted(maps.Keys(actions())) {
		var calls []string
		send := func(who string) string {
			address, fields := users["admin"].form(path)
			f.changed()
			w := users[who].post(address, fields)
			if made := methodsOf(f.changed()); who == "admin" {
				calls = made
			} else if w.Code >= http.StatusBadRequest && len(made) > 0 {
				t.Errorf("%s is refused to %s after the calls %s", path, who, made)
			}
			return allowed(w)
		}
		cells := row("POST "+path, send, func() string { return cmp.Or(strings.Join(calls, " "), "NONE") })
		f.flatters.Store(true)
		for i, who := range callers {
			if got := send(who); got != cells[i] {
				t.Errorf("%s as %s: the console says %q, and the control API %q", path, who, cells[i], got)
			}
		}
		f.flatters.Store(false)
	}
	const name = "testdata/rights.txt"
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(name, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(name); err != nil || string(want) != b.String() {
		t.Errorf("who may use what has changed (%v):\n%s", err, &b)
	}
}

var linkToConsole = regexp.MustCompile(`href="/console/([^"#]*)`)

// TestLinksLeadSomewhere: no page offers a user what they may not do, or what is not there.
func TestLinksLeadSomewhere(t *testing.T) {
	users, _ := guarded(t)
	for _, who := range callers[:3] {
		seen := map[string]bool{}
		for path := range views() {
			address, _ := sample(path)
			for _, m := range linkToConsole.FindAllStringSubmatch(users[who].get(address).Body.String(), -1) {
				link := html.UnescapeString(m[1])
				if seen[link] || strings.Contains(link, "?since=") {
					continue
				}
				seen[link] = true
				if w := users[who].get(link); w.Code != http.StatusOK {
					t.Errorf("%s offers %s %s, which has status %d", address, who, link, w.Code)
				}
			}
		}
	}
}
