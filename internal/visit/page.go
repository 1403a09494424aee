package visit

import (
	"bytes"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"slipway/api/pattern"
)

// kind is what a page does with an address.
type kind string

const (
	script  kind = "script"
	style   kind = "style"
	picture kind = "picture"
	link    kind = "link"
	form    kind = "form"
)

// reference is an address in a page.
type reference struct {
	kind kind
	to   *url.URL
}

// parse returns the addresses in a page, each once, and the text of the scripts that are part of it.
func parse(base *url.URL, text []byte) (refs []reference, scripts string, err error) {
	root, err := html.Parse(bytes.NewReader(text))
	if err != nil {
		return nil, "", err
	}
	var inline strings.Builder
	seen := map[string]bool{}
	for n := range root.Descendants() {
		if n.Type != html.ElementNode || inTemplate(n) {
			continue
		}
		if n.Data == "script" && n.FirstChild != nil && runs(n) {
			inline.WriteString(n.FirstChild.Data + "\n")
		}
		k, address := addressOf(n)
		to, err := base.Parse(address)
		if address == "" || err != nil || to.Scheme != "http" && to.Scheme != "https" {
			continue
		}
		to.Fragment = ""
		if key := string(k) + to.String(); n.Data == "base" {
			base = to
		} else if !seen[key] {
			seen[key], refs = true, append(refs, reference{k, to})
		}
	}
	return refs, inline.String(), nil
}

// addressOf returns the address of an element; "" if it has none that matters.
func addressOf(n *html.Node) (kind, string) {
	rel := strings.Fields(strings.ToLower(attribute(n, "rel")))
	switch {
	case n.Data == "script" && runs(n):
		return script, attribute(n, "src")
	case n.Data == "link" && slices.Contains(rel, "modulepreload"):
		return script, attribute(n, "href")
	case n.Data == "link" && slices.Contains(rel, "stylesheet"):
		return style, attribute(n, "href")
	case n.Data == "img":
		return picture, attribute(n, "src")
	case n.Data == "a", n.Data == "base":
		return link, attribute(n, "href")
	case n.Data == "form":
		return form, attribute(n, "action")
	}
	return "", ""
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return strings.TrimSpace(a.Val)
		}
	}
	return ""
}

// runs reports whether a script is a program. Others hold data or templates.
func runs(n *html.Node) bool {
	t := strings.ToLower(attribute(n, "type"))
	return t == "" || t == "module" || strings.HasSuffix(t, "/javascript")
}

// inTemplate reports whether an element is in a template, from which a browser loads nothing.
func inTemplate(n *html.Node) bool {
	for above := range n.Ancestors() {
		if above.Type == html.ElementNode && above.Data == "template" {
			return true
		}
	}
	return false
}

// lostCall matches a request to the developer's machine, or to an address from a variable that the build did not have.
// An address alone proves nothing, because many libraries have one on localhost as their default.
var lostCall = pattern.New("(?m)^\\s*//.*|(?:\\b(?:fetch|io|WebSocket|EventSource|get|post)\\(|\\bbaseURL\\s*[:=])\\s*[\"'`]" +
	"((?:http|ws)s?://(?:localhost|127\\.0\\.0\\.1):\\d+|undefined/)")

// lostCallIn returns the beginning of the address of the first such request outside a line of comment, or "".
func lostCallIn(program string) string {
	for _, found := range lostCall.FindAllStringSubmatch(program, -1) {
		if found[1] != "" {
			return found[1]
		}
	}
	return ""
}

// onOwnMachine reports whether an address leads each visitor to their own machine. Names below localhost do not count,
// because a rack on a laptop gives them to its apps.
func onOwnMachine(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return strings.EqualFold(u.Hostname(), "localhost") || err == nil && (ip.IsLoopback() || ip.IsUnspecified())
}
