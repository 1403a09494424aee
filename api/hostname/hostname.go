// Package hostname reads host names as people type them. The rack stores and compares them in one form: in lower case,
// without the final dot, and in ASCII (punycode, RFC 3492).
package hostname

import (
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"slipway/api/pattern"
)

// lengthMax is the longest name in DNS, in bytes (RFC 1035 §3.1, as text).
const lengthMax = 253

var (
	rule = pattern.New(`^(\*\.)?[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`)
	// profile maps names as browsers do (UTS #46), and refuses what they refuse.
	profile = idna.New(idna.MapForLookup(), idna.Transitional(false), idna.BidiRule(), idna.StrictDomainName(true))
)

// Error says why a text is no host name.
type Error struct {
	Why string // "it has a path"
	// Right is the name that was probably meant, "" if that is unclear.
	Right string
}

// Error returns the reason, and the right form if it is known.
func (e *Error) Error() string {
	if e.Right == "" {
		return e.Why + "; write one such as www.example.org"
	}
	return e.Why + "; write " + e.Right
}

// Parse returns the name in the form that the rack stores. "*.example.org" stands for all names with one more label.
func Parse(text string) (string, *Error) {
	name, ok := normal(strings.TrimSpace(text))
	if ok {
		return name, nil
	}
	return "", explain(strings.TrimSpace(text))
}

// normal returns the stored form of a name. The final dot, which only says that a name is complete, is dropped.
func normal(text string) (string, bool) {
	name := strings.ToLower(strings.TrimSuffix(text, "."))
	if !ascii(name) {
		below, wild := strings.CutPrefix(name, "*.")
		mapped, err := profile.ToASCII(below)
		if err != nil {
			return "", false
		}
		name = strings.TrimSuffix(mapped, ".")
		if wild {
			name = "*." + name
		}
	}
	return name, len(name) <= lengthMax && rule.MatchString(name)
}

func ascii(s string) bool {
	return strings.IndexFunc(s, func(r rune) bool { return r > 127 }) < 0
}

// explain finds out what is wrong with a text, and the name in it.
func explain(text string) *Error {
	switch {
	case text == "":
		return &Error{Why: "it is empty"}
	case strings.ContainsAny(text, ",; \t\n"):
		return &Error{Why: "it has several words; name one host at a time"}
	}
	rest, why := text, ""
	if _, after, found := strings.Cut(rest, "://"); found {
		rest, why = after, "it is a URL"
	}
	if i := strings.IndexAny(rest, "/?#"); i >= 0 {
		rest = rest[:i]
		if why == "" {
			why = "it has a path"
		}
	}
	if _, after, found := strings.Cut(rest, "@"); found {
		rest = after
		if why == "" {
			why = "it is an e-mail address"
		}
	}
	if u, err := url.Parse("//" + rest); err == nil && u.Port() != "" {
		rest = u.Hostname()
		if why == "" {
			why = "it has a port"
		}
	}
	if strings.Contains(rest, "_") && why == "" {
		rest, why = strings.ReplaceAll(rest, "_", "-"), "host names have no underscores"
	}
	if why == "" && strings.Contains(strings.TrimPrefix(rest, "*."), "*") {
		_, parent, _ := strings.Cut(rest[strings.LastIndexByte(rest, '*'):], ".")
		rest, why = "*."+parent, "a wildcard is the whole first label, and covers one"
	}
	if right, ok := normal(rest); ok && why != "" {
		return &Error{Why: why, Right: Show(right)}
	}
	if why == "" {
		why = "its labels may have letters, digits and hyphens inside, 63 each"
	}
	return &Error{Why: why}
}

// Show returns a stored name as people write it: "bücher.example" for "xn--bcher-kva.example". If that would not lead
// back to the same name, it stays as it is.
func Show(name string) string {
	if !strings.Contains(name, "xn--") {
		return name
	}
	below, wild := strings.CutPrefix(name, "*.")
	shown, err := profile.ToUnicode(below)
	if err != nil {
		return name
	}
	if wild {
		shown = "*." + shown
	}
	if back, ok := normal(shown); !ok || back != name {
		return name
	}
	return shown
}

// Covers reports whether a stored name stands for a host. A wildcard covers one label: "*.example.org" covers
// "www.example.org", but neither "example.org" nor "a.b.example.org".
func Covers(name, host string) bool {
	parent, wild := strings.CutPrefix(name, "*.")
	if !wild {
		return name == host
	}
	_, above, found := strings.Cut(host, ".")
	return found && above == parent
}

// Loop follows a host from redirect to redirect. It returns the way as text if that comes back to a host that it
// has passed, and "" otherwise. next returns where a host is redirected, or "".
func Loop(from string, next func(host string) string) string {
	way := []string{from}
	for to := next(from); to != ""; to = next(to) {
		back := slices.Contains(way, to)
		way = append(way, to)
		if back {
			return strings.Join(way, " → ")
		}
	}
	return ""
}
