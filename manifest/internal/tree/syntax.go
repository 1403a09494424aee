package tree

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
	"slipway/manifest/lines"
)

var (
	yamlLine   = pattern.New(`^line (\d+): `)
	yamlAnchor = pattern.New(`^unknown anchor '([^']+)' referenced`)
)

// decode returns the root of the only document in the text, nil if it is empty.
func decode(text string) (*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader([]byte(text)))
	var doc yaml.Node
	if err := decoder.Decode(&doc); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("parse: %w", err)
	}
	if len(doc.Content) == 0 {
		return nil, nil
	}
	var next yaml.Node
	switch err := decoder.Decode(&next); {
	case errors.Is(err, io.EOF):
		return doc.Content[0], nil
	case err != nil:
		return nil, fmt.Errorf("parse: %w", err)
	}
	return nil, fmt.Errorf("parse: yaml: line %d: a second document begins; a manifest must be a single document",
		next.Line)
}

// syntaxHelp lists errors of the YAML parser with their usual causes. Errors of its grammar appear late: they name the
// block that contains the mistake, and count lines from 0.
var syntaxHelp = []struct {
	message string
	grammar bool
	hint    string
}{
	{"found character that cannot start any token", false, "put a value that begins with @, ` or % in quotes"},
	{"did not find expected alphabetic or numeric character", false,
		"put a value that begins with * or & in quotes, such as \"*\""},
	{"mapping values are not allowed", false,
		"put a value with a colon and a space in quotes, and give a key the indentation of its neighbours"},
	{"could not find expected ':'", false, "add a colon and a space after the key, or correct the indentation"},
	{"unexpected end of stream", false, "close the quote that was opened there"},
	{"unknown escape character", false, "double the backslash, or use single quotes"},
	{"expected key", true, "look for a wrong indentation or an open quote in the block that begins there"},
	{"expected '-' indicator", true, "look for a wrong indentation in the list that begins there"},
	{"expected ','", true, "close the bracket or the brace that was opened there"},
	{"expected node content", true, "write a value"},
	{"expected <document start>", true, "correct the indentation of the first key"},
	{"directive", true, "remove it"},
	{"undefined tag handle", true, "remove the tag"},
}

// syntaxProblem reports an error of the YAML parser at its line.
func (p *parser) syntaxProblem(text string, err error) {
	message := strings.TrimPrefix(err.Error(), "parse: ")
	message = strings.TrimPrefix(message, "yaml: ")
	at := &Node{Line: 1}
	if m := yamlLine.FindStringSubmatch(message); m != nil {
		at.Line, _ = strconv.Atoi(m[1])
		message = message[len(m[0]):]
	}
	hint, text := "", breakNormalizer.Replace(text)
	for _, help := range syntaxHelp {
		if strings.Contains(message, help.message) {
			hint = help.hint
			if help.grammar && at.Line < lines.Count(text) {
				at.Line++
			}
			break
		}
	}
	if number, pasted := lines.Hint(text, at.Line); pasted != "" {
		at.Line, hint = number, pasted
	}
	for _, name := range p.names() {
		if !operation.MatchString(name) && strings.ContainsAny(name, "\"'") {
			hint = "write } after the name of the variable in " + Quote("${"+name)
		}
	}
	if m := yamlAnchor.FindStringSubmatch(message); m != nil {
		at = lineAt(text, max(0, strings.Index(text, "*"+m[1])))
		hint = "define it above with &" + m[1] + ", or put the value in quotes"
	}
	p.Problem(at, "not valid YAML: %s", p.untokenize(message)).Hint(hint)
}

// breakNormalizer normalises all line breaks that YAML accepts.
var breakNormalizer = strings.NewReplacer("\r\n", "\n", "\r", "\n", "\u0085", "\n", "\u2028", "\n", "\u2029", "\n")

// lineAt returns a node for problems on the line of a byte offset.
func lineAt(text string, offset int) *Node {
	return &Node{Line: strings.Count(breakNormalizer.Replace(text[:offset]), "\n") + 1}
}
