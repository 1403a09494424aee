package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"html/template"
	"io"
	"net/http"
	"slices"
	"strings"

	"slipway/api"
)

// page is what a browser sees.
type page struct {
	Title string
	// Tab is the entry of the navigation that leads here: one of the rack, or one of the app.
	Tab string
	// Manual is the page of the manual that explains this one; "" for that of its tab.
	Manual string
	// Parts must be the same for every call of a view, in the same order. An empty part is not seen.
	Parts []part
	// feed continues a page that grows, instead of sending its parts again; nil for all others.
	feed feed
	// Position is where the feed continues.
	Position string
	// Number is for the styles that the terminal makes. Only its page has one, and no updates.
	Number string
	// Still pages get no updates. Busy ones show something that goes on without events, and get them more often.
	Still, Busy bool
}

// live reports whether a browser gets updates of the page.
func (p *page) live() bool { return !p.Still && p.Number == "" }

// part is a part of a page that changes as a whole.
type part struct {
	ID   string // also the name of its template
	Side bool   // beside the others, if there is room
	Data any
}

// rendered is the HTML of a part.
type rendered struct {
	part
	HTML template.HTML
	Sum  string // changes with what the part says
}

// digest returns what changes with a part. It leaves out what differs each time that the part is made: the text of
// times, and the numbers of forms.
func digest(html string) string {
	sum := sha256.New()
	for _, v := range []struct{ before, open, end string }{{"<time ", ">", "<"}, {`name="form" `, `"`, `"`}} {
		var b strings.Builder
		for {
			head, tag, found := strings.Cut(html, v.before)
			b.WriteString(head)
			if !found {
				break
			}
			stays, text, _ := strings.Cut(tag, v.open)
			b.WriteString(stays)
			_, html, _ = strings.Cut(text, v.end)
		}
		html = b.String()
	}
	_, _ = io.WriteString(sum, html) // never fails
	return hex.EncodeToString(sum.Sum(nil)[:4])
}

// frame returns the parts around a page: the navigation and, for an app, its health. A page without updates leaves
// the health out, because it would soon be out of date.
func frame(l *call, p *page) ([]part, error) {
	if l.rack == nil {
		return nil, nil
	}
	nav, err := navigation(l, p)
	if err != nil {
		return nil, err
	}
	if l.app() == "" || p.Tab == "" || !p.live() {
		return []part{{ID: "nav", Data: nav}}, nil
	}
	h := l.health()
	nav.Health = &h
	return []part{{ID: "nav", Data: nav}, {ID: "health", Data: h}}, nil
}

// render makes the HTML of a page's frame and of all its parts.
func (c *Console) render(l *call, p *page) ([]rendered, error) {
	parts, err := frame(l, p)
	if err != nil && !p.Still { // a form has the input of the user, and an answer may be shown only once
		return nil, err
	}
	parts = append(parts, p.Parts...)
	out := make([]rendered, len(parts))
	for i, one := range parts {
		var b bytes.Buffer
		if err := c.pages().ExecuteTemplate(&b, one.ID, one.Data); err != nil {
			return nil, err
		}
		text := strings.TrimSpace(b.String())
		out[i] = rendered{one, template.HTML(text), digest(text)} //nolint:gosec // html/template made it
	}
	return out, nil
}

// known describes parts in an event ID.
func known(parts []rendered) string {
	sums := make([]string, len(parts))
	for i, p := range parts {
		sums[i] = p.Sum
	}
	return strings.Join(sums, ".")
}

// write sends a page.
func (c *Console) write(w http.ResponseWriter, l *call, p *page, status int) {
	parts, err := c.render(l, p)
	if err != nil && status == http.StatusOK {
		c.fail(w, &call{Context: l.Context, r: l.r, now: l.now}, err)
		return
	}
	data := map[string]any{"Title": p.Title, "Tab": p.Tab, "Known": known(parts), "Now": l.now,
		"Live": status == http.StatusOK && p.live(), "Number": p.Number, "Tabs": tabs}
	if !p.Still && status == http.StatusOK {
		data["News"] = takeNews(w, l.r)
	}
	if p.Number != "" {
		w.Header().Set("Content-Security-Policy", shellPolicy(p.Number))
	}
	if p.feed != nil {
		data["Known"] = p.Position
	}
	if l.app() != "" && p.Tab != "" {
		data["App"], data["Tab"] = l.app(), cmp.Or(tabAbove[p.Tab], p.Tab)
	}
	if l.rack != nil && c.cfg.Manual != nil && status == http.StatusOK {
		data["Help"] = cmp.Or(p.Manual, manualPages[p.Tab])
	}
	if len(parts) > 0 && parts[0].ID == "nav" {
		data["Nav"], parts = parts[0], parts[1:]
	}
	if len(parts) > 0 && parts[0].ID == "health" {
		data["Health"], parts = parts[0], parts[1:]
	}
	beside := func(side bool) (out []rendered) {
		return slices.DeleteFunc(slices.Clone(parts), func(r rendered) bool { return r.Side != side })
	}
	data["Parts"], data["Beside"] = beside(false), beside(true)
	c.send(w, l.r, "layout", data, status)
}

// send executes a template as the whole answer.
func (c *Console) send(w http.ResponseWriter, r *http.Request, name string, data any, status int) {
	var b bytes.Buffer
	if err := c.pages().ExecuteTemplate(&b, name, data); err != nil {
		c.cfg.Log.Error("page of the console not made", "path", r.URL.Path, "err", err)
		http.Error(w, "the page could not be rendered; see the server's log", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Add("Vary", "Accept, Accept-Encoding")
	var out io.Writer = w
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		z, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // the level is valid
		defer z.Close()
		out = z
	}
	w.WriteHeader(status)
	_, _ = out.Write(b.Bytes()) // fails only if the browser has left
}

// rowsShown limits a list on one page. A filter finds the others.
const rowsShown = 60

// first returns the first n elements of a list, and how many more it has.
func first[T any](all []T, n int) (shown []T, more int) {
	return all[:min(len(all), n)], max(0, len(all)-n)
}

// entry is a link of the navigation.
type entry struct{ Tab, Label string }

// tabs are the pages of an app after its first one, rackPages those of the rack, and adminPages those for admins.
var (
	tabs = []entry{{"deployments", "Deployments"}, {"logs", "Logs"}, {"variables", "Variables"}, {"data", "Data"},
		{"settings", "Settings"}}
	rackPages = []entry{{"events", "Events"}, {"nodes", "Nodes"}, {"pools", "Pools"}, {"risks", "Risks"},
		{"teams", "Teams"}}
	adminPages = []entry{{"certificates", "Certificates"}, {"drains", "Log drains"}, {"tokens", "People"}}
)

// tabAbove has the tab under which a page of an app is, if it has none of its own.
var tabAbove = map[string]string{
	"builds": "deployments", "releases": "deployments", "proposals": "deployments", "why": "app", "timers": "app",
	"jobs": "app", "shell": "app", "domains": "settings", "git": "settings", "events": "settings",
}

// rackInfo describes the rack. It asks once for each version of a page, as do apps and wrong.
func (l *call) rackInfo() (*api.RackInfo, error) {
	if l.seen.rack == nil {
		info, err := l.rack.Rack(l)
		if err != nil {
			return nil, err
		}
		l.seen.rack = &info
	}
	return l.seen.rack, nil
}

// apps returns all apps, by name.
func (l *call) apps() (_ []api.AppInfo, err error) {
	if l.seen.apps == nil {
		l.seen.apps, err = l.rack.Apps(l)
		slices.SortFunc(l.seen.apps, func(a, b api.AppInfo) int { return cmp.Compare(a.Name, b.Name) })
	}
	return l.seen.apps, err
}

// nav is what is beside every page.
type nav struct {
	Rack           *api.RackInfo
	Pages          []entry
	Apps           []appState
	More, Troubles int
	App            api.AppName
	Tab            string
	Who            api.Token
	Deploys        bool
	// InRack means that the page is one of Pages.
	InRack bool
	// Health is what the header says about App; nil if the page has no such header.
	Health *health
}

// Dot returns the tone and the word of an app in the menu. For the app of the page, they follow its header.
func (n *nav) Dot(a appState) health {
	dot := health{Tone: tone(a.State), Word: a.State}
	if n.Health != nil && a.Name == n.App {
		dot.Tone, dot.Word = n.Health.Tone, cmp.Or(n.Health.Word, a.State)
	}
	return dot
}

// navigation returns what is beside every page: the apps, and who has signed in.
func navigation(l *call, p *page) (*nav, error) {
	info, err := l.rackInfo()
	if err != nil {
		return nil, err
	}
	n := &nav{Rack: info, Pages: rackPages, Troubles: info.Troubles, App: l.app(), Tab: p.Tab, Who: l.who,
		Deploys: l.deploys()}
	if api.RoleRank(l.who.Role) >= api.RoleRank(api.RoleDeployer) {
		n.Pages = slices.Concat(n.Pages, []entry{{"alerts", "Alerts"}})
	}
	if l.admin() {
		n.Pages = slices.Concat(n.Pages, adminPages)
	} else if l.who.Role == api.RoleTeamAdmin {
		n.Pages = slices.Concat(n.Pages, slices.DeleteFunc(slices.Clone(adminPages),
			func(e entry) bool { return e.Tab != "tokens" }))
	}
	n.Pages = slices.Concat(n.Pages, []entry{{"deleted", "Deleted apps"}})
	n.InRack = n.App == "" && slices.ContainsFunc(n.Pages, func(e entry) bool { return e.Tab == p.Tab })
	w := &wrong{}
	if info.Troubles > 0 {
		if w, err = l.wrong(""); err != nil {
			return nil, err
		}
	}
	var apps []api.AppInfo
	if info.Apps <= rowsShown {
		apps, err = l.apps()
	} else {
		apps, err = l.notableApps(w)
		n.More = info.Apps - len(apps)
	}
	n.Apps = grouped(w.states(apps...))
	return n, err
}

// notableApps returns what stands for a long list of apps: the app of the page, and the first with troubles.
func (l *call) notableApps(w *wrong) ([]api.AppInfo, error) {
	const most = 10
	var names []api.AppName
	if l.app() != "" {
		names = append(names, l.app())
	}
	for i := range w.All {
		if app := w.All[i].App; app != "" && len(names) < most && !slices.Contains(names, app) {
			names = append(names, app)
		}
	}
	slices.Sort(names)
	apps := make([]api.AppInfo, len(names))
	err := each(l, len(names), func(i int) (err error) {
		if apps[i], err = l.rack.App(l, names[i]); api.CodeOf(err) == api.CodeDenied { // the page says so
			return nil
		}
		return err
	})
	return slices.DeleteFunc(apps, func(a api.AppInfo) bool { return a.Name == "" }), err
}
