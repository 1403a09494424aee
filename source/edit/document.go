package edit

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// document is a manifest that is being changed. err is the first place that could not be.
type document struct {
	whole, root *yaml.Node
	err         error
}

func parse(text string) (*document, error) {
	d := &document{whole: &yaml.Node{}}
	if err := yaml.Unmarshal([]byte(text), d.whole); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the manifest cannot be changed: %w; correct its text", err)
	}
	if len(d.whole.Content) == 0 {
		d.whole = &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	d.root = d.own(d.whole.Content[0], yaml.MappingNode, "the manifest")
	return d, nil
}

func (d *document) write() (string, error) {
	var b strings.Builder
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := cmp.Or(e.Encode(d.whole), e.Close()); err != nil {
		return "", api.Errorf(api.CodeInvalid, "the manifest cannot be written: %w; change its text instead", err)
	}
	return b.String(), nil
}

// own returns a node if it is of a kind, and no other place shares its content. An empty one gets the kind.
func (d *document) own(n *yaml.Node, kind yaml.Kind, name string) *yaml.Node {
	if n.Tag == "!!null" {
		n.Kind, n.Tag, n.Value = kind, "", ""
	}
	if n.Kind == kind && n.Anchor == "" && find(n, "<<") == nil {
		return n
	}
	d.err = cmp.Or[error](d.err, api.Errorf(api.CodeInvalid,
		"%s has an anchor or an unusual form, so it cannot be changed for you; change the text of the manifest", name))
	return &yaml.Node{Kind: kind}
}

// table returns the map under a key, which it adds if it is not there.
func (d *document) table(in *yaml.Node, key string) *yaml.Node {
	if find(in, key) == nil {
		set(in, key, &yaml.Node{Kind: yaml.MappingNode})
	}
	return d.own(find(in, key), yaml.MappingNode, key)
}

// add adds a text to the list under a key. It reports whether it was missing.
func (d *document) add(in *yaml.Node, key, value string) bool {
	if find(in, key) == nil {
		set(in, key, &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle})
	}
	list := d.own(find(in, key), yaml.SequenceNode, key)
	item := text(value)
	if slices.ContainsFunc(list.Content, func(n *yaml.Node) bool { return n.Value == item.Value }) {
		return false
	}
	list.Content = append(list.Content, item)
	return true
}

// text returns a value that stays text, also if it looks like a variable.
func text(value string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: strings.ReplaceAll(value, "${", "$${")}
	if value == "*" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// names returns the keys of a map, which may be nil.
func names(in *yaml.Node) (all []string) {
	for i := 0; in != nil && in.Kind == yaml.MappingNode && i < len(in.Content); i += 2 {
		all = append(all, in.Content[i].Value)
	}
	return all
}

// find returns the value of a key, or nil.
func find(in *yaml.Node, key string) *yaml.Node {
	for i := 0; in != nil && in.Kind == yaml.MappingNode && i < len(in.Content); i += 2 {
		if in.Content[i].Value == key {
			return in.Content[i+1]
		}
	}
	return nil
}

// lookUp returns the value below a path of keys, or nil. It follows aliases and merge keys, so the value may be shared
// and must not be changed.
func lookUp(n *yaml.Node, keys ...string) *yaml.Node {
	for _, key := range keys {
		var entries map[string]yaml.Node
		if n.Decode(&entries) != nil {
			return nil
		}
		value, ok := entries[key]
		if !ok {
			return nil
		}
		n = cmp.Or(value.Alias, &value)
	}
	return n
}

func set(in *yaml.Node, key string, value *yaml.Node) {
	if i := slices.Index(names(in), key); i >= 0 {
		old := in.Content[2*i+1]
		value.LineComment, value.Anchor = old.LineComment, old.Anchor // aliases get the new value too
		in.Content[2*i+1] = value
		return
	}
	in.Content = append(in.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: key}, value)
}

func remove(in *yaml.Node, key string) {
	if i := slices.Index(names(in), key); i >= 0 {
		in.Content = slices.Delete(in.Content, 2*i, 2*i+2)
	}
}
