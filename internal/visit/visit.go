package visit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
)

// The limits of a visit.
const (
	FilesMax     = 100
	redirectsMax = 20      // as in browsers
	textMax      = 8 << 20 // bytes that are read of a page or a script
)

// Report is the result of a visit.
type Report struct {
	URL string `json:"url"` // of the page, after redirects
	// Files counts the scripts, styles and pictures that were requested. Skipped counts those of other hosts, and those
	// above FilesMax.
	Files   int `json:"files"`
	Skipped int `json:"skipped"`
	// Faults has a sentence for each thing that is wrong. They contain text of the app.
	Faults []string `json:"faults"`
}

// visitor is one visit.
type visitor struct {
	client *http.Client
	home   *url.URL
	report Report
}

// Page visits a page. An error means that it could not be reached or that ctx has ended, so nothing is known about it.
func Page(ctx context.Context, through http.RoundTripper, page *url.URL) (Report, error) {
	v := &visitor{home: page, report: Report{Faults: []string{}}}
	jar, _ := cookiejar.New(nil) // never fails
	v.client = &http.Client{Transport: through, Jar: jar, CheckRedirect: func(r *http.Request, via []*http.Request) error {
		if !v.atHome(r.URL) || len(via) > redirectsMax {
			return http.ErrUseLastResponse
		}
		return nil
	}}
	a, err := v.get(ctx, page, "text/html,*/*;q=0.8", textMax)
	if err != nil {
		return Report{}, err
	}
	v.report.URL = a.from.Redacted()
	switch wrong := v.wrongWith(a); {
	case wrong != "":
		v.fault("the page %s %s%s", v.name(a.from), wrong, adviceFor(a.status))
	case a.next != nil:
		v.fault("the page %s redirects to the host %s, which was not visited; try it in a browser", v.name(a.from), a.next.Host)
	case a.html:
		v.read(ctx, a)
	}
	return v.report, ctx.Err()
}

// adviceFor says what a status of a page often means for an app that is new on a rack.
func adviceFor(status int) string {
	switch {
	case status == http.StatusBadRequest:
		return "; the app may have a list of allowed hosts that lacks this one"
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return "; if it needs a login, try it in a browser"
	case status == http.StatusNotFound:
		return "; if the app has no such page, as many APIs do not, visit another path"
	case status >= http.StatusInternalServerError:
		return "; the logs of the app may say why"
	}
	return ""
}

// read checks all that a page refers to.
func (v *visitor) read(ctx context.Context, page answer) {
	refs, scripts, err := parse(page.from, page.text)
	if err != nil {
		v.fault("the page %s cannot be read: %v", v.name(page.from), err)
	}
	v.checkCalls("a script in the page", scripts)
	for _, r := range refs {
		what := fmt.Sprintf("the %s %s", r.kind, v.name(r.to))
		switch astray := v.astray(r.to); {
		case astray != "":
			v.fault("%s %s", what, astray)
		case page.from.Scheme == "https" && r.to.Scheme == "http" && r.kind != link && r.kind != picture:
			v.fault("%s has no HTTPS, so browsers block it; change it, or let the app trust X-Forwarded-Proto", what)
		case r.kind == link, r.kind == form:
		case !v.atHome(r.to), v.report.Files == FilesMax:
			v.report.Skipped++
		default:
			v.load(ctx, what, r)
		}
	}
}

// load requests a script, a style or a picture.
func (v *visitor) load(ctx context.Context, what string, r reference) {
	v.report.Files++
	to, limit := *r.to, int64(0)
	if r.kind == script {
		limit = textMax
	}
	if v.home.Scheme == "https" {
		to.Scheme = "https" // as browsers do for pictures
	}
	a, err := v.get(ctx, &to, "*/*", limit)
	switch wrong := v.wrongWith(a); {
	case err != nil:
		v.fault("%s does not load: %v", what, err)
	case wrong != "":
		v.fault("%s %s", what, wrong)
	case a.next != nil:
		v.report.Files--
		v.report.Skipped++
	case a.html:
		v.fault("%s answers with a page instead; the image may lack the file", what)
	default:
		v.checkCalls(what, string(a.text))
	}
}

func (v *visitor) checkCalls(what, program string) {
	if to := lostCallIn(program); to != "" {
		v.fault("%s has a request to %s, where visitors find nothing; give the build the address of the API", what, to)
	}
}

// wrongWith says why an answer is a failure, or returns "".
func (v *visitor) wrongWith(a answer) string {
	switch {
	case a.next != nil && v.atHome(a.next):
		return "redirects without end; let the app trust X-Forwarded-Proto"
	case a.next != nil && v.astray(a.next) != "":
		return fmt.Sprintf("redirects to %s, which %s", v.name(a.next), v.astray(a.next))
	case a.next == nil && a.status >= http.StatusMultipleChoices:
		return strings.TrimSpace(fmt.Sprintf("answers %d %s", a.status, http.StatusText(a.status)))
	}
	return ""
}

// astray says why an address that means the app does not lead there, or returns "".
func (v *visitor) astray(u *url.URL) string {
	const advice = "; tell the app its public URL"
	switch {
	case v.atHome(u):
	case onOwnMachine(u):
		return "is on the visitor's own machine" + advice
	case strings.EqualFold(u.Hostname(), v.home.Hostname()):
		return "has another port than the service" + advice
	}
	return ""
}

// atHome reports whether an address has the host and port of the visit. Ports 80 and 443 count as one.
func (v *visitor) atHome(u *url.URL) bool {
	host := func(u *url.URL) string { return strings.TrimSuffix(strings.TrimSuffix(u.Host, ":80"), ":443") }
	return strings.EqualFold(host(u), host(v.home))
}

// name returns an address for a sentence: only its path if the rest is that of the visit.
func (v *visitor) name(u *url.URL) string {
	text := u.Redacted()
	if v.atHome(u) && u.Scheme == v.home.Scheme {
		text = u.RequestURI()
	}
	return fmt.Sprintf("%.200s", text)
}

func (v *visitor) fault(format string, args ...any) {
	v.report.Faults = append(v.report.Faults, fmt.Sprintf(format, args...))
}

// answer is the last response to a request.
type answer struct {
	from   *url.URL
	next   *url.URL // of a redirect that was not followed
	status int
	html   bool
	text   []byte
}

// get requests an address, and reads up to limit bytes of a page or a script. Other kinds of content may never end.
func (v *visitor) get(ctx context.Context, u *url.URL, accept string, limit int64) (answer, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return answer{}, err
	}
	r.Header = http.Header{"Accept": {accept}, "User-Agent": {"slipway-visit"}}
	got, err := v.client.Do(r)
	if err != nil {
		return answer{}, errors.Unwrap(err) // a url.Error, which repeats the address
	}
	defer got.Body.Close()
	content := strings.ToLower(got.Header.Get("Content-Type"))
	a := answer{from: got.Request.URL, status: got.StatusCode, html: strings.HasPrefix(content, "text/html")}
	if a.status/100 == 3 {
		a.next, _ = got.Location() // nil if it has none
	}
	if a.html || strings.Contains(content, "javascript") {
		a.text, err = io.ReadAll(io.LimitReader(got.Body, limit))
	}
	return a, err
}
