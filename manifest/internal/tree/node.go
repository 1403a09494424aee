package tree

import (
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/values"
)

// Kind is the kind of a node.
type Kind int

const (
	Nothing Kind = iota // null
	Scalar
	List
	Table
)

// String names the kind as in "got a list".
func (k Kind) String() string { return [...]string{"nothing", "a value", "a list", "a map"}[k] }

// Node is one value of the manifest: a YAML node with aliases, merges and ${NAME} expanded. All methods accept nil,
// which means an absent value.
type Node struct {
	Kind Kind
	Line int
	Path string // "services.web.port"

	Text   string // of a scalar, variables expanded
	Source string // the same as written: safe to show
	plain  bool   // written without quotes
	Vars   bool   // contains values of the environment
	Hidden bool   // the text itself is a secret

	Anchor   bool // it defines a YAML anchor
	Protects bool // it restricts who can reach a service

	Gaps      []Gap // its variables without a value
	Encrypted bool  // it is stored encrypted, so it can hold passwords of the rack
	Public    bool  // everyone who may see the app sees its value, as they see a domain or a port
	template  Template

	Items  []*Node
	Fields []Field
}

// Field is one entry of a table, in the order of the text.
type Field struct {
	Name  string
	Value *Node
}

func (n *Node) at() (line int, path string) {
	if n == nil {
		return 0, ""
	}
	return n.Line, n.Path
}

// Get returns the value at a path of names, or nil. Null counts as absent.
func (n *Node) Get(names ...string) *Node {
	for _, name := range names {
		n = n.Child(name)
		if n == nil || n.Kind == Nothing {
			return nil
		}
	}
	return n
}

// Child returns the value of a key, also if it is null; nil if there is no such key.
func (n *Node) Child(name string) *Node {
	for _, f := range n.Entries() {
		if f.Name == name {
			return f.Value
		}
	}
	return nil
}

// Entries returns the fields of a table in order of the text.
func (n *Node) Entries() []Field {
	if n == nil {
		return nil
	}
	return n.Fields
}

// Elements returns the items of a list; a scalar is a list of one.
func (n *Node) Elements() []*Node {
	switch {
	case n == nil:
		return nil
	case n.Kind == Scalar:
		return []*Node{n}
	}
	return n.Items
}

// Is reports whether n is of kind k.
func (n *Node) Is(k Kind) bool { return n != nil && n.Kind == k }

// String returns the text of a scalar, or def.
func (n *Node) String(def string) string {
	if !n.Is(Scalar) {
		return def
	}
	return n.Text
}

// Strings returns the texts of the scalars in a list. A scalar counts as a list of one.
func (n *Node) Strings() []string {
	var out []string
	for _, item := range n.Elements() {
		if item.Kind == Scalar {
			out = append(out, item.Text)
		}
	}
	return out
}

// Texts returns a table of scalars as a map; nil when there are none.
func (n *Node) Texts() map[string]string {
	var out map[string]string
	for _, f := range n.Entries() {
		if f.Value.Kind == Table || f.Value.Kind == List {
			continue
		}
		if out == nil {
			out = make(map[string]string, len(n.Fields))
		}
		out[f.Name] = f.Value.Text
	}
	return out
}

// Number returns the whole number of a scalar, or def.
func (n *Node) Number(def int) int {
	if v, err := strconv.Atoi(n.String("")); err == nil {
		return v
	}
	return def
}

// Seconds returns a count of seconds as a duration, or def seconds.
func (n *Node) Seconds(def int) time.Duration { return api.Seconds(n.Number(def)) }

// Flag returns the boolean of a scalar, or def.
func (n *Node) Flag(def bool) bool {
	if v, ok := values.ParseFlag(n.String("")); ok {
		return v
	}
	return def
}

// Raw returns the value as it was written, for printing and for JSON.
func (n *Node) Raw() any {
	switch {
	case n == nil || n.Kind == Nothing:
		return nil
	case n.Hidden:
		return "hidden"
	case n.Kind == Scalar:
		return n.Source
	case n.Kind == List:
		out := make([]any, 0, len(n.Items))
		for _, item := range n.Items {
			out = append(out, item.Raw())
		}
		return out
	}
	out := make(map[string]any, len(n.Fields))
	for _, f := range n.Fields {
		out[f.Name] = f.Value.Raw()
	}
	return out
}

// Written returns the command as written in the manifest, for display.
func Written(n *Node) string {
	if !n.Is(List) {
		return Source(n)
	}
	var words []string
	for _, item := range n.Items {
		words = append(words, Source(item))
	}
	return strings.Join(words, " ")
}

// Source returns a scalar as written, "" for none.
func Source(n *Node) string {
	if n == nil {
		return ""
	}
	return n.Source
}

// Or returns n, or other if n is nil.
func (n *Node) Or(other *Node) *Node {
	if n == nil {
		return other
	}
	return n
}
