package manifest

import (
	"fmt"
	"net/textproto"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/hostname"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

const (
	// listMax is how many headers, origins, methods or open paths one key can list.
	listMax = 50
	// headerMax is the longest value of a header, in bytes.
	headerMax = 8 << 10
	// hstsDefault is for how many seconds browsers remember HSTS: a year, the least that their preload lists accept.
	hstsDefault = 365 * 24 * 3600
	// preflightDefault is for how many seconds browsers keep the answer to a preflight.
	preflightDefault = 600
)

// tokenRule is the form of methods and of the names of headers (RFC 9110 §5.6.2).
var tokenRule = pattern.New("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

func isToken(s string) bool { return len(s) <= 100 && tokenRule.MatchString(s) }

// framing are the headers that describe a connection or the bytes of a body. Only their sender knows their values.
var framing = []string{"Connection", "Content-Encoding", "Content-Length", "Content-Range", "Expect", "Host",
	"Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

// responseHeaders reads the headers that routers set in every response.
func (l *loader) responseHeaders(spec *api.ServiceSpec, n *tree.Node) (headers []api.Header) {
	if !l.fits(spec, n, len(n.Entries())) {
		return nil
	}
	for _, f := range n.Entries() {
		h := api.Header{Name: textproto.CanonicalMIMEHeaderKey(f.Name), Value: strings.TrimSpace(f.Value.String(""))}
		switch {
		case !isToken(h.Name):
			l.Problem(f.Value, "service %s: %s is not the name of a header", spec.Name, tree.Quote(f.Name)).
				Hint("write one such as X-Frame-Options")
		case slices.Contains(framing, h.Name):
			l.Problem(f.Value, "service %s: http.headers can not set %s", spec.Name, h.Name).
				Hint("remove it: the router or the app sets it for each response")
		case values.HasControl(h.Value) || len(h.Value) > headerMax:
			l.Problem(f.Value, "service %s: the value of %s must be one line of at most %s", spec.Name, h.Name,
				api.Bytes(headerMax)).Hint("to fold a long value, write >- instead of |")
		case slices.ContainsFunc(headers, func(other api.Header) bool { return other.Name == h.Name }):
			l.Problem(f.Value, "service %s has the header %s twice", spec.Name, h.Name).Hint("remove one of them")
		default:
			headers = append(headers, h)
		}
	}
	return headers
}

// fits reports whether a list is short enough.
func (l *loader) fits(spec *api.ServiceSpec, n *tree.Node, count int) bool {
	if count > listMax {
		l.Problem(n, "service %s: %s has %d entries, the limit is %d", spec.Name, n.Path, count, listMax)
	}
	return count <= listMax
}

// hsts returns the value of Strict-Transport-Security; "" for none.
func (l *loader) hsts(spec *api.ServiceSpec, n *tree.Node) string {
	if !n.Is(tree.Table) && !n.Flag(false) {
		return ""
	}
	age, below := n.Get("maxAge").Number(hstsDefault), n.Get("subdomains").Flag(false)
	value := fmt.Sprintf("max-age=%d", age)
	if below {
		value += "; includeSubDomains"
	}
	if !n.Get("preload").Flag(false) {
		return value
	}
	if !below || age < hstsDefault {
		l.Problem(n, "service %s: browsers preload HSTS only with subdomains, and for a year or more", spec.Name).
			Hint("write {subdomains: true, preload: true}")
	}
	return value + "; preload"
}

// cors reads which other sites may use the service in a browser.
func (l *loader) cors(spec *api.ServiceSpec, n *tree.Node) *api.CORS {
	if n == nil {
		return nil
	}
	c := &api.CORS{
		Methods: l.tokens(spec, n.Get("methods"), strings.ToUpper),
		Headers: l.tokens(spec, n.Get("headers"), textproto.CanonicalMIMEHeaderKey),
		Expose:  l.tokens(spec, n.Get("expose"), textproto.CanonicalMIMEHeaderKey),
		MaxAge:  n.Get("maxAge").Seconds(preflightDefault), Credentials: n.Get("credentials").Flag(false),
	}
	origins := n.Get("origins")
	if len(origins.Elements()) == 0 {
		l.Problem(n, "service %s: http.cors names no origins", spec.Name).Hint("add origins: [https://app.example.org]")
	}
	if !l.fits(spec, origins, len(origins.Elements())) {
		return c
	}
	for _, item := range origins.Elements() {
		origin, ok := parseOrigin(item.String(""))
		switch {
		case !ok:
			l.Problem(item, "service %s: %s is not an origin", spec.Name, tree.Quote(item.Source)).
				Hint(`write a scheme and a host without a path, such as https://app.example.org, https://*.example.org, or "*"`)
		case origin == "*" && c.Credentials:
			l.Problem(item, `service %s: the origin "*" with credentials would let every site act as your users`, spec.Name).
				Hint("name the origins, or remove credentials")
		default:
			c.Origins = append(c.Origins, origin)
		}
	}
	return c
}

// parseOrigin returns an origin as browsers send it: in lower case and ASCII, without the usual port.
func parseOrigin(text string) (string, bool) {
	if text == "*" {
		return text, true
	}
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil || u.Scheme == "" || u.User != nil || u.Path+u.RawQuery+u.Fragment != "" {
		return "", false
	}
	host, wrong := hostname.Parse(u.Hostname())
	if port := u.Port(); port != "" && u.Scheme+port != "http80" && u.Scheme+port != "https443" {
		host += ":" + port
	}
	return u.Scheme + "://" + host, wrong == nil
}

// tokens reads a list of methods or of names of headers.
func (l *loader) tokens(spec *api.ServiceSpec, n *tree.Node, normal func(string) string) (list []string) {
	if !l.fits(spec, n, len(n.Elements())) {
		return nil
	}
	for _, item := range n.Elements() {
		if !isToken(item.String("")) {
			l.Problem(item, "service %s: %s in %s is not one name", spec.Name, tree.Quote(item.Source), n.Path).
				Hint("write a list, such as [A, B]")
		}
		list = append(list, normal(item.String("")))
	}
	return list
}
