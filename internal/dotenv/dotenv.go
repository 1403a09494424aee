// Package dotenv reads and writes files of variables, such as .env.
//
// There is no standard for them. This package supports what the parsers of dotenv, Docker Compose and Heroku have in
// common: NAME=VALUE, comments, export, and quotes around values, which may span several lines. Where those parsers
// differ, the value is kept unchanged and a note says so, or it is an error. $NAME is never expanded, because a
// password may contain a dollar sign. This is why no Go library is used: joho/godotenv and the one of Docker Compose
// always expand variables, and hashicorp/go-envparse ends a value at each "#".
package dotenv

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"slipway/api/pattern"
	"slipway/internal/textfile"
)

// Parse reads a file of variables. The notes are about lines that other tools read differently. Neither notes nor
// errors contain values.
func Parse(file string) (env map[string]string, notes []string, err error) {
	text := decode(file)
	if err := checkText(text); err != nil {
		return nil, nil, err
	}
	r := &reader{rest: text, env: map[string]string{}}
	for r.rest != "" {
		r.line++
		if err := r.statement(); err != nil {
			return nil, nil, fmt.Errorf("line %d: %w", r.line, err)
		}
	}
	for _, ref := range r.references {
		if _, ok := r.env[ref.name]; ok {
			r.note(ref.line, "$"+ref.name+" is not replaced; some other tools do replace it")
		}
	}
	return r.env, r.notes, nil
}

// Skim reads a file that was written for a framework, and reports no mistakes. As in Node.js and Laravel, any "#"
// outside of quotes begins a comment. Backslashes stay as they are, and text after a closing quote is ignored. It skips
// a line that is not an assignment. If it cannot read a value, it takes the rest of the line as written, so that no
// name is missed.
func Skim(file string) map[string]string {
	r := &reader{rest: decode(file), env: map[string]string{}, lenient: true}
	for r.rest != "" {
		_, next, _ := strings.Cut(r.rest, "\n")
		if r.statement() != nil {
			r.rest = next
		}
	}
	return r.env
}

// decode converts a file to UTF-8 without a byte order mark, with "\n" as line ending.
func decode(file string) string {
	text := strings.ReplaceAll(textfile.Decode(file), "\r\n", "\n")
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n") // line endings of classic Mac OS
	}
	return text
}

// checkText returns an error if a decoded file is not UTF-8 text.
func checkText(text string) error {
	if strings.ContainsRune(text, 0) {
		return errors.New("the file is not text, or is UTF-16 without a byte order mark; save it as UTF-8")
	}
	line := 0
	for l := range strings.Lines(text) {
		line++
		if !utf8.ValidString(l) {
			return fmt.Errorf("line %d is not valid UTF-8; save the file as UTF-8", line)
		}
	}
	return nil
}

// reader is the state of one call of Parse or Skim.
type reader struct {
	lenient    bool // see Skim
	rest       string
	line       int // of the last statement
	env        map[string]string
	references []reference
	notes      []string
}

// reference is a $NAME in a value.
type reference struct {
	line int
	name string
}

func (r *reader) note(line int, text string) {
	r.notes = append(r.notes, fmt.Sprintf("line %d: %s", line, text))
}

// statement reads a variable, a comment or an empty line.
func (r *reader) statement() error {
	line, after, _ := strings.Cut(r.rest, "\n")
	line = strings.ReplaceAll(line, "\uFEFF", "") // files that were joined have more byte order marks than the first
	if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
		r.rest = after
		return nil
	}
	head, written, ok := strings.Cut(line, "=")
	words := strings.Fields(head)
	if len(words) == 2 && words[0] == "export" {
		words = words[1:]
	}
	if !ok || len(words) != 1 || words[0][0] == '#' {
		return errors.New("is not of the form NAME=VALUE; put a value of several lines in quotes")
	}
	_, r.rest, _ = strings.Cut(r.rest, "=")
	value, err := r.value()
	if err != nil {
		value = strings.TrimSpace(written)
	}
	r.env[words[0]] = value
	return err
}

// value reads the value after "=", and the rest of the line.
func (r *reader) value() (string, error) {
	begin := strings.TrimLeft(r.rest, " \t")
	if begin != "" && (begin[0] == '"' || begin[0] == '\'') {
		return r.quoted(begin)
	}
	value, after, _ := strings.Cut(r.rest, "\n")
	r.rest = after
	if r.lenient {
		value, _, _ = strings.Cut(value, "#")
	} else if at := comment.FindStringIndex(value); at != nil {
		value = value[:at[0]]
	}
	value = strings.TrimSpace(value)
	if strings.Contains(value, "#") {
		r.note(r.line, `"#" is part of the value; some other tools read it as a comment unless the value is in quotes`)
	}
	r.refer(value)
	return value, nil
}

// comment matches the start of a comment after a value without quotes.
var comment = pattern.New(`\s#`)

var named = pattern.New(`(?:^|[^\\])\$\{?([A-Za-z_][A-Za-z0-9_]*)`)

func (r *reader) refer(value string) {
	for _, m := range named.FindAllStringSubmatch(value, -1) {
		r.references = append(r.references, reference{r.line, m[1]})
	}
}

// escapes are the characters that a backslash can escape in double quotes. Heroku writes the last two.
var escapes = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', '\\': '\\', '"': '"', '$': '$', '!': '!', '`': '`'}

// quoted reads a value in quotes. text begins with the opening quote.
func (r *reader) quoted(text string) (string, error) {
	var value strings.Builder
	quote, lines := text[0], 0
	for i := 1; i < len(text); i++ {
		c := text[i]
		switch {
		case c == quote:
			if quote == '"' {
				r.refer(text[1:i])
			}
			r.line += lines
			if r.lenient && lines == 0 { // on a later line, the quote may be the opening one of another value
				_, r.rest, _ = strings.Cut(text[i:], "\n")
				return value.String(), nil
			}
			return value.String(), r.endOfLine(text[i+1:])
		case c == '\n':
			lines++
		case c == '\\' && quote == '"' && i+1 < len(text) && !r.lenient:
			escaped, known := escapes[text[i+1]]
			if !known {
				r.line += lines
				return "", errors.New(`tools disagree about a backslash in double quotes; write \\ or use single quotes`)
			}
			c = escaped
			i++
		}
		value.WriteByte(c)
	}
	return "", fmt.Errorf("the value begins with %c but does not end with it; put the whole value in quotes", quote)
}

// endOfLine reads the rest of the line after a quoted value, which may only be a comment.
func (r *reader) endOfLine(text string) error {
	line, after, _ := strings.Cut(text, "\n")
	if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
		return errors.New("there is text after the closing quote; put the whole value in one pair of quotes")
	}
	r.rest = after
	return nil
}

// Format writes variables, sorted by name, so that Parse returns the same ones. Values are quoted only where
// necessary.
func Format(env map[string]string) string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(env)) {
		lines = append(lines, name+"="+quote(env[name]))
	}
	return strings.Join(lines, "\n")
}

var escaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "\r", `\r`)

func quote(value string) string {
	switch {
	case value == strings.TrimSpace(value) && !strings.ContainsAny(value, "\r\n") && !comment.MatchString(value) &&
		!strings.HasPrefix(value, `"`) && !strings.HasPrefix(value, "'"):
		return value
	case !strings.ContainsAny(value, "\r'") && !strings.Contains(value, `\\`): // see ParseInput
		return "'" + value + "'"
	}
	return `"` + escaper.Replace(value) + `"`
}
