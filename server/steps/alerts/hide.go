package alerts

import (
	"encoding/json"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"

	"slipway/api"
)

// Value is what a message must not show. Name is that of its variable; "" if it has none.
type Value struct{ Name, Text string }

const (
	// valueMin is the length of the shortest value that is hidden, in bytes. Shorter ones are in every text.
	valueMin = 4
	// piece is the length of the shortest part of a value that is hidden without the rest: a log line may have one line
	// of a key, or the host of a URL.
	piece = 12
)

// login matches the password in a URL.
var login = regexp.MustCompile(`://[^:/@\s]*:(\S+)@`)

// Hide replaces the values in a line by the names of their variables, also where they are written as in a URL or in
// JSON. It hides the password of every URL as well.
func Hide(text string, values []Value) string {
	text = api.AsWritten(text)
	marks := make([]string, len(text)) // what stands for each byte; "" for itself
	mark := func(from, to int, name string) {
		for i := from; i < to; i++ {
			if marks[i] == "" {
				marks[i] = name
			}
		}
	}
	for _, value := range values {
		name := "***"
		if value.Name != "" {
			name = "${" + value.Name + "}"
		}
		for _, form := range forms(value.Text) {
			find(text, form, func(from, to int) { mark(from, to, name) })
		}
	}
	for _, at := range login.FindAllStringSubmatchIndex(text, -1) {
		mark(at[2], at[3], "***")
	}
	var out strings.Builder
	for i, last := 0, ""; i < len(text); last, i = marks[i], i+1 {
		if marks[i] == "" {
			out.WriteByte(text[i])
		} else if marks[i] != last {
			out.WriteString(marks[i])
		}
	}
	return strings.ToValidUTF8(out.String(), "")
}

// forms returns the ways in which programs print a value, and the password in it if it is a URL.
func forms(value string) []string {
	quoted, _ := json.Marshal(value) // a string has no error
	all := []string{oneLine(value), url.QueryEscape(value), url.PathEscape(value), string(quoted[1 : len(quoted)-1])}
	if u, err := url.Parse(value); err == nil && u.User != nil {
		password, _ := u.User.Password()
		all = append(all, password)
	}
	if utf8.RuneCountInString(value) < valueMin {
		return nil
	}
	return all
}

// find calls found for each place of a text with a value, or a piece of it. If the text was cut, its end may be the
// beginning of the value.
func find(text, value string, found func(from, to int)) {
	n := min(len(value), piece)
	if n < valueMin {
		return
	}
	for i := 0; i+n <= len(text); i++ {
		if strings.Contains(value, text[i:i+n]) {
			found(i, i+n)
		}
	}
	if rest, cut := strings.CutSuffix(text, "…"); cut {
		for k := min(n, len(rest)); k > 0; k-- {
			if strings.HasSuffix(rest, value[:k]) {
				found(len(rest)-k, len(rest))
			}
		}
	}
}
