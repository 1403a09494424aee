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
	"regexp"
	"slices"
	"strings"

	"slipway/api"
)

// view makes a page for a request.
type view func(l *call) (*page, error)

// views returns the views by their path below Path.
func views() map[string]view {
	return map[string]view{
		"{$}":                                  showRack,
		"events":                               showEvents,
		"apps/{app}":                           showApp,
		"apps/{app}/deployments":               showDeployments,
		"apps/{app}/deployments/{id}":          showDeployment,
		"apps/{app}/builds":                    showBuilds,
		"apps/{app}/builds/{id}":               showBuild,
		"apps/{app}/releases":                  showReleases,
		"apps/{app}/releases/{id}":             showRelease,
		"apps/{app}/logs":                      showLogs,
		"apps/{app}/why":                       showWhy,
		"apps/{app}/processes/{process}/shell": showShell,
		"apps/{app}/events":                    showEvents,
	}
}

// page is what a browser sees.
type page struct {
	Title string
	// Tab is the entry of the navigation that leads here: one of the rack, or one of the app.
	Tab string
	// Parts must be the same for every call of a view, in the same order. An empty part is not seen.
	Parts []part
	// feed continues a page that grows, instead of sending its parts again; nil for all others.
	feed feed
	// Position is where the feed continues.
	Position string
	// Number is for the styles that the terminal makes. Only its page has one, and no updates.
	Number string
}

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

// volatile matches what differs each time that a part is made: the age of times, and the numbers of forms.
var volatile = regexp.MustCompile(`(<time [^>]*>)[^<]*|name="form" value="[^"]*"`)

// render makes the HTML of the navigation and of all parts of a page.
func (c *Console) render(l *call, p *page) ([]rendered, error) {
	parts := p.Parts
	if l.rack != nil {
		nav, err := navigation(l, p)
		if err != nil {
			return nil, err
		}
		parts = append([]part{{ID: "nav", Data: nav}}, parts...)
	}
	out := make([]rendered, len(parts))
	for i, one := range parts {
		var b bytes.Buffer
		if err := c.pages.ExecuteTemplate(&b, one.ID, one.Data); err != nil {
			return nil, err
		}
		text := bytes.TrimSpace(b.Bytes())
		sum := sha256.Sum256(volatile.ReplaceAll(text, []byte("$1")))
		out[i] = rendered{one, template.HTML(text), hex.EncodeToString(sum[:4])} //nolint:gosec // html/template made it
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
		"Live": status == http.StatusOK && p.Number == "", "Number": p.Number}
	if p.Number != "" {
		w.Header().Set("Content-Security-Policy", shellPolicy(p.Number))
	}
	if p.feed != nil {
		data["Known"] = p.Position
	}
	if l.app() != "" && status == http.StatusOK {
		data["App"] = l.app()
	}
	if len(parts) > 0 && parts[0].ID == "nav" {
		data["Nav"], parts = parts[0], parts[1:]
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
	if err := c.pages.ExecuteTemplate(&b, name, data); err != nil {
		c.cfg.Log.Error("page of the console not made", "path", r.URL.Path, "err", err)
		http.Error(w, "the page could not be made; the log of the server says why", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Add("Vary", "Accept, Accept-Encoding")
	var out io.Writer = w
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		z := gzip.NewWriter(w)
		defer z.Close()
		out = z
	}
	w.WriteHeader(status)
	_, _ = out.Write(b.Bytes()) // fails only if the browser has left
}

// appsShown limits the lists of apps and nodes on one page. A filter finds the others.
const appsShown = 60

// navigation returns what is beside every page: the apps, and who has signed in.
func navigation(l *call, p *page) (any, error) {
	info, err := l.rack.Rack(l)
	if err != nil {
		return nil, err
	}
	apps, err := l.rack.Apps(l)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(apps, func(a, b api.AppInfo) int { return cmp.Compare(a.Name, b.Name) })
	wrong, err := l.wrong("")
	if err != nil {
		return nil, err
	}
	more := max(0, len(apps)-appsShown)
	return map[string]any{
		"Rack": info, "Apps": wrong.states(apps[:len(apps)-more]...), "More": more, "Troubles": len(wrong.All),
		"App": l.app(), "Tab": p.Tab, "Who": l.who,
	}, nil
}
