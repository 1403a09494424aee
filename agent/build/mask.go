package build

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
)

// hidden replaces a value that is hidden.
const hidden = "****"

// A value of an environment is hidden if it has at least hiddenMin bytes, or secretMin bytes if its name suggests a
// secret. Hiding shorter values would make texts unreadable.
const (
	hiddenMin = 8
	secretMin = 6
)

// plainValue is a word or a number: "production", "10485760", "20.11.1".
var plainValue = regexp.MustCompile(`^(?:[A-Za-z]{1,16}|[0-9.]{1,16})$`)

// valueBreak matches where a value may be printed apart, or differently: a line break, and an address that the rack
// fills in.
var valueBreak = regexp.MustCompile(`\n|\$\{SERVICE_\w+\}`)

// mask hides the values of an environment in everything that leaves the builder. A nil mask hides nothing.
type mask struct {
	begin [256][]string // values by their first byte, the longest first
}

// newMask returns a mask of the values that are worth hiding: whole and line by line, and also as they appear in URLs
// and in quotes.
func newMask(env map[string]string) *mask {
	m := &mask{}
	for name, value := range env {
		for _, v := range append(valueBreak.Split(value, -1), value) {
			if v = strings.TrimSpace(v); !worthHiding(name, v) {
				continue
			}
			for _, v := range []string{v, url.QueryEscape(v), url.PathEscape(v), url.User(v).String(), quoted(v)} {
				m.begin[v[0]] = append(m.begin[v[0]], v)
			}
		}
	}
	for i, values := range m.begin {
		slices.SortFunc(values, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), strings.Compare(a, b)) })
		m.begin[i] = slices.Compact(values)
	}
	return m
}

func worthHiding(name, value string) bool {
	if api.SuggestsSecret(name) {
		return len(value) >= secretMin
	}
	return len(value) >= hiddenMin && !plainValue.MatchString(value)
}

// quoted returns text as it appears between double quotes.
func quoted(text string) string {
	b, err := json.Marshal(text)
	if err != nil {
		return text
	}
	return string(b[1 : len(b)-1])
}

// text returns s with the values hidden. Overlapping values are hidden together.
func (m *mask) text(s string) string {
	if m == nil {
		return s
	}
	var b strings.Builder
	end := 0 // of the last value
	for i := range len(s) {
		for _, v := range m.begin[s[i]] {
			if !strings.HasPrefix(s[i:], v) {
				continue
			}
			if i >= end {
				b.WriteString(s[end:i] + hidden)
			}
			end = max(end, i+len(v))
			break
		}
	}
	if end == 0 {
		return s
	}
	return b.String() + s[end:]
}

// safeLen returns how much of s can be printed before more arrives: the rest may be the beginning of a value, or
// overlap with one.
func (m *mask) safeLen(s string) int {
	if m == nil {
		return len(s)
	}
	from, end := 0, 0 // of the last values that overlap
	for i := range len(s) {
		for _, v := range m.begin[s[i]] {
			switch {
			case strings.HasPrefix(s[i:], v):
				if i >= end {
					from = i
				}
				end = max(end, i+len(v))
			case strings.HasPrefix(v, s[i:]) && i < end:
				return from
			case strings.HasPrefix(v, s[i:]):
				return i
			}
		}
	}
	return len(s)
}

// error hides values in the text of err. Its cause and its code stay.
func (m *mask) error(err error) error {
	if err == nil {
		return nil
	}
	if said := m.text(err.Error()); said != err.Error() {
		return &api.Error{Code: api.CodeOf(err), Message: said, Err: err}
	}
	return err
}
