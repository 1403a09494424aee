// Package draft writes the text of a manifest, for the packages that make one from the files of other platforms. Keys
// keep the order in which they are set, and texts are quoted so that every reader of YAML gets them back.
package draft

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api/pattern"
)

// Table is a map of the manifest.
type Table struct{ Node *yaml.Node }

// New returns a table in which some keys come first, if they get a value.
func New(order ...string) *Table {
	t := &Table{&yaml.Node{Kind: yaml.MappingNode}}
	for _, key := range order {
		t.Set(key, &yaml.Node{})
	}
	return t
}

// find returns the value of a key, or nil.
func (t *Table) find(key string) *yaml.Node {
	for i := 0; i < len(t.Node.Content); i += 2 {
		if t.Node.Content[i].Value == key {
			return t.Node.Content[i+1]
		}
	}
	return nil
}

// get returns the value of a key, which it adds if it is not there.
func (t *Table) get(key string) *yaml.Node {
	n := t.find(key)
	if n == nil {
		n = &yaml.Node{}
		t.Node.Content = append(t.Node.Content, Scalar(key), n)
	}
	return n
}

// Has reports whether a key is there.
func (t *Table) Has(key string) bool { return t.find(key) != nil }

// HasIn reports whether the table under a key has another key. It does not add that table.
func (t *Table) HasIn(table, key string) bool {
	n := t.find(table)
	return n != nil && (&Table{n}).Has(key)
}

// Set gives a key a value.
func (t *Table) Set(key string, value *yaml.Node) { *t.get(key) = *value }

// Text sets a key to a text.
func (t *Table) Text(key, value string) { t.Set(key, Scalar(value)) }

// Lines is Text for the content of a file, which keeps its lines if YAML allows that.
func (t *Table) Lines(key, value string) {
	n := Scalar(value)
	if asBlock.MatchString(value) && strings.Contains(value, "\n") {
		n.Style = yaml.LiteralStyle
	}
	t.Set(key, n)
}

// Number sets a key to a whole number.
func (t *Table) Number(key string, value int64) { t.Set(key, plain(strconv.FormatInt(value, 10))) }

// Flag sets a key to true or false.
func (t *Table) Flag(key string, value bool) { t.Set(key, plain(strconv.FormatBool(value))) }

// Null writes a key without a value.
func (t *Table) Null(key string) { t.Set(key, plain("null")) }

// Texts sets a key to a list of one line.
func (t *Table) Texts(key string, values []string) {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, value := range values {
		n.Content = append(n.Content, Scalar(value))
	}
	t.Set(key, n)
}

// Some is Texts, unless there are none.
func (t *Table) Some(key string, values []string) {
	if len(values) > 0 {
		t.Texts(key, values)
	}
}

// Table returns the table under a key, which it adds if it is not there.
func (t *Table) Table(key string) *Table {
	n := t.get(key)
	if n.Kind != yaml.MappingNode {
		*n = yaml.Node{Kind: yaml.MappingNode}
	}
	return &Table{n}
}

// Add adds an entry to the list under a key.
func (t *Table) Add(key string, entry *yaml.Node) {
	n := t.get(key)
	n.Kind, n.Content = yaml.SequenceNode, append(n.Content, entry)
}

// Row adds a table of one line to the list under a key.
func (t *Table) Row(key string) *Table {
	n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	t.Add(key, n)
	return &Table{n}
}

// Merge sets the keys of a mapping. Maps are merged, other values replaced.
func (t *Table) Merge(n *yaml.Node) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if key, value := n.Content[i].Value, n.Content[i+1]; value.Kind == yaml.MappingNode {
			t.Table(key).Merge(value)
		} else {
			t.Set(key, value)
		}
	}
}

// Write returns the text of a manifest, after some lines of comment.
func (t *Table) Write(comments ...string) (string, error) {
	for i := len(t.Node.Content) - 2; i >= 0; i -= 2 {
		if t.Node.Content[i+1].Kind == 0 {
			t.Node.Content = slices.Delete(t.Node.Content, i, i+2)
		}
	}
	var b strings.Builder
	for _, line := range comments {
		fmt.Fprintf(&b, "# %s\n", notInComment.ReplaceAllString(line, "?"))
	}
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(t.Node); err != nil {
		return "", fmt.Errorf("write the manifest: %w", err)
	}
	return b.String(), e.Close()
}

var (
	// What needs no quotes, also for a reader of YAML 1.1.
	plainText = pattern.New(`^[A-Za-z/_][\w./@-]*(:[\w./@-]+)*$`)
	otherType = pattern.New(`^(?i:y|n|yes|no|on|off|true|false|null)$`)

	asBlock      = pattern.New(`^ *[!-~][\t\n -~\pL]*$`)
	notInComment = pattern.New(`[^ -~]`)
)

// Scalar returns a text as a value.
func Scalar(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if !plainText.MatchString(text) || otherType.MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func plain(text string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Value: text} }
