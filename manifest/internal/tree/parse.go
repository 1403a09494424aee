// Package tree reads the text of a manifest into a tree of nodes. Each node knows its line and its path, for messages,
// and anchors, merges and ${NAME} are already replaced by what they stand for. A Report collects what is wrong with the
// nodes. Parse accepts any text: its limits bound the time and memory.
package tree

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"slipway/internal/textfile"
	"slipway/manifest/lines"
)

// errTooLarge stops the construction of a tree that exceeds a limit.
var errTooLarge = errors.New("manifest too large")

// The limits of a text. They bound the time and memory to read any, and are far above what an app needs.
const (
	// SizeMax is the longest text, in bytes.
	SizeMax = 256 << 10
	// TextMax is the longest value, in bytes: Linux's limit for an argument or variable.
	TextMax = 128 << 10

	depthMax    = 32
	nodesMax    = 20_000  // values, aliases expanded
	entriesMax  = 1000    // of one list or map
	pathMax     = 512     // bytes of a path such as services.web.port
	expandedMax = 4 << 20 // bytes of all texts, aliases and variables expanded
)

// parser holds the state of one call of parse.
type parser struct {
	*Report
	env      map[string]string
	tokens   []string // what each stands for, by its number
	nodes    int      // nodes of the tree so far, aliases expanded
	expanded int      // bytes of text in the tree so far
}

// Parse builds the tree of a manifest, with the values of env for ${NAME}, and lists the variables in the text. If the
// text cannot be parsed, it reports why and returns an empty tree.
func Parse(text string, env map[string]string, r *Report) (root *Node, vars []string) {
	p := &parser{Report: r, env: env}
	root = p.parse(text)
	return root, p.names()
}

func (p *parser) parse(text string) *Node {
	empty := &Node{Kind: Table}
	if len(text) <= SizeMax {
		text = textfile.Decode(text)
	}
	switch {
	case len(text) > SizeMax:
		p.Problem(nil, "manifest is %d bytes long, the limit is %d", len(text), SizeMax)
		return empty
	case !utf8.ValidString(text):
		p.Problem(lineAt(text, lines.InvalidUTF8(text)), "manifest is not valid UTF-8").Hint("save the file as UTF-8")
		return empty
	case strings.ContainsRune(text, tokenOpen) || strings.ContainsRune(text, tokenClose):
		at := strings.IndexFunc(text, func(r rune) bool { return r == tokenOpen || r == tokenClose })
		p.Problem(lineAt(text, at), "manifest contains the reserved character %U or %U", tokenOpen,
			tokenClose).Hint("remove it")
		return empty
	}
	if at := strings.IndexFunc(text, lines.Unprintable); at >= 0 {
		r, _ := utf8.DecodeRuneInString(text[at:])
		p.Problem(lineAt(text, at), "not valid YAML: control characters such as %U are not allowed", r).
			Hint("remove it, or write it in double quotes as an escape such as \\x1b")
		return empty
	}

	doc, err := decode(p.tokenize(text))
	if err != nil {
		p.syntaxProblem(text, err)
		return empty
	}
	if doc == nil {
		return empty
	}
	root, err := p.build(doc, "", nil)
	switch {
	case err != nil || root.Kind == Nothing:
		return empty
	case root.Kind == Scalar:
		p.Problem(root, "manifest must be a map of keys such as services%s", Got(root))
		return empty
	case root.Kind != Table:
		p.Problem(root, "manifest must be a map of keys such as services, got %s", root.Kind)
		return empty
	}
	return root
}

// build converts a YAML node. trail holds its ancestors, to limit the depth and to detect an alias that contains
// itself.
func (p *parser) build(y *yaml.Node, path string, trail []*yaml.Node) (*Node, error) {
	n := &Node{Line: y.Line, Path: path, Anchor: y.Anchor != ""}
	p.nodes++
	switch {
	case p.nodes > nodesMax:
		p.Problem(n, "manifest has more than %d values, aliases counted as what they stand for", nodesMax)
		return nil, errTooLarge
	case len(trail) > depthMax:
		p.Problem(n, "manifest is nested deeper than %d levels", depthMax)
		return nil, errTooLarge
	case len(path) > pathMax:
		p.Problem(&Node{Line: y.Line}, "the path of the key %s is longer than %d bytes",
			Quote(path[strings.LastIndex(path, ".")+1:]), pathMax)
		return nil, errTooLarge
	}
	for _, above := range trail {
		if above == y {
			p.Problem(n, "anchor %s contains itself", Quote(y.Anchor)).Hint("a list or a map cannot be part of itself")
			return n, nil
		}
	}
	trail = append(trail[:len(trail):len(trail)], y)
	if !knownTag(y) {
		p.Problem(n, "%stag %s is not supported, write the value without it", prefix(path), Quote(p.untokenize(y.Tag)))
		return n, nil
	}

	switch y.Kind {
	case yaml.AliasNode:
		copied, err := p.build(y.Alias, path, trail)
		if err == nil {
			copied.Anchor = false
		}
		return copied, err
	case yaml.ScalarNode:
		return n, p.buildScalar(n, y)
	case yaml.SequenceNode:
		n.Kind = List
		if len(y.Content) > entriesMax {
			return nil, p.tooMany(n, len(y.Content))
		}
		for i, item := range y.Content {
			child, err := p.build(item, fmt.Sprintf("%s[%d]", path, i), trail)
			if err != nil {
				return nil, err
			}
			n.Items = append(n.Items, child)
		}
	case yaml.MappingNode:
		n.Kind = Table
		return n, p.buildTable(n, y, trail)
	}
	return n, nil
}

// tooMany reports a list or a map that is too long.
func (p *parser) tooMany(n *Node, entries int) error {
	name := n.Path
	if name == "" {
		name = "manifest"
	}
	p.Problem(n, "%s has %d entries, the limit is %d", name, entries, entriesMax)
	return errTooLarge
}

func (p *parser) buildScalar(n *Node, y *yaml.Node) error {
	n.plain = y.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) == 0 &&
		y.Tag != "!!str" ||
		y.Style == 0
	n.Kind = Scalar
	if err := p.interpolate(n, y); err != nil {
		return err
	}
	p.expanded += len(n.Text) + len(n.Source)
	if p.expanded > expandedMax {
		p.Problem(n, "manifest is longer than %d bytes, aliases and variables counted as what they stand for", expandedMax)
		return errTooLarge
	}
	if n.plain && (y.Tag == "!!null" || n.Text == "") {
		n.Kind, n.Text = Nothing, ""
	}
	if strings.ContainsRune(n.Source, 0) {
		p.Problem(n, "%scontains a NUL byte", prefix(n.Path))
	}
	return nil
}

// buildTable reads the keys of a table, then the keys of tables merged with "<<" that it does not have itself.
func (p *parser) buildTable(n *Node, y *yaml.Node, trail []*yaml.Node) error {
	if len(y.Content)/2 > entriesMax {
		return p.tooMany(n, len(y.Content)/2)
	}
	seen := map[string]int{}
	var merged []*Node
	for i := 0; i+1 < len(y.Content); i += 2 {
		key, ok := p.key(y.Content[i], n.Path)
		if !ok {
			continue
		}
		at := &Node{Line: y.Content[i].Line, Path: Join(n.Path, key)}
		value, err := p.build(y.Content[i+1], at.Path, trail)
		if err != nil {
			return err
		}
		if key == "<<" {
			merged = append(merged, value.mergeSources()...)
			if !value.Is(Table) && !value.Is(List) {
				p.Problem(at, "%s<< must name an anchor with a map, such as <<: *base", prefix(n.Path))
			}
			continue
		}
		if first := seen[key]; first != 0 {
			p.Problem(at, "%sduplicate key %s, first at line %d", prefix(n.Path), Quote(key), first).Hint("remove one of them")
			continue
		}
		seen[key] = at.Line
		value.Line = at.Line
		n.Fields = append(n.Fields, Field{key, value})
	}
	for _, source := range merged {
		for _, f := range source.Fields {
			if seen[f.Name] == 0 {
				if len(n.Fields) >= entriesMax {
					return p.tooMany(n, entriesMax+1)
				}
				seen[f.Name] = f.Value.Line
				n.Fields = append(n.Fields, Field{f.Name, f.Value.moved(n.Path, f.Name)})
			}
		}
	}
	return nil
}

// key returns the text of a key. It cannot contain ${NAME}.
func (p *parser) key(y *yaml.Node, path string) (string, bool) {
	if y.Kind == yaml.AliasNode {
		y = y.Alias
	}
	at := &Node{Line: y.Line, Path: path}
	switch {
	case y.Kind != yaml.ScalarNode:
		p.Problem(at, "%sa key must be text", prefix(path))
		return "", false
	case strings.ContainsRune(y.Value, tokenOpen):
		p.Problem(at, "%skey %s: a variable can fill a value, but not a key", prefix(path), Quote(p.untokenize(y.Value)))
		return "", false
	case strings.ContainsRune(y.Value, 0):
		p.Problem(at, "%sa key contains a NUL byte", prefix(path))
		return "", false
	}
	return y.Value, true
}

// mergeSources returns the tables of a "<<", in order of precedence.
func (n *Node) mergeSources() []*Node {
	if n.Is(Table) {
		return []*Node{n}
	}
	var sources []*Node
	for _, item := range n.Items {
		if item.Is(Table) {
			sources = append(sources, item)
		}
	}
	return sources
}

// moved returns a copy of n and everything below it under another path.
func (n *Node) moved(path, name string) *Node {
	from, to := n.Path, Join(path, name)
	var move func(*Node) *Node
	move = func(n *Node) *Node {
		c := *n
		c.Path = to + strings.TrimPrefix(n.Path, from)
		c.Items, c.Fields = nil, nil
		for _, item := range n.Items {
			c.Items = append(c.Items, move(item))
		}
		for _, f := range n.Fields {
			c.Fields = append(c.Fields, Field{f.Name, move(f.Value)})
		}
		return &c
	}
	return move(n)
}

// knownTag reports whether a node has no explicit tag, or one of the core schema.
func knownTag(y *yaml.Node) bool {
	if y.Style&yaml.TaggedStyle == 0 {
		return y.Tag != "!!binary"
	}
	switch y.ShortTag() {
	case "!!str", "!!int", "!!float", "!!bool", "!!null", "!!seq", "!!map":
		return true
	}
	return false
}

// Join returns the path of a key below another.
func Join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// prefix returns "path: ", or nothing for the root.
func prefix(path string) string {
	if path == "" {
		return ""
	}
	return path + ": "
}
