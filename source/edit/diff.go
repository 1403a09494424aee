package edit

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/source/internal/yamlsize"
)

// entryDepth is the length of the path of a named entry, such as services, web. Entries are added and removed whole.
const entryDepth = 2

// widthMax limits the maps and lists that are compared, which takes quadratic time.
const widthMax = 1000

// parseExpanded parses a manifest, and replaces its aliases and merge keys with what they stand for.
func parseExpanded(text string) (*document, error) {
	d, err := parse(text)
	if err != nil {
		return nil, err
	}
	if err := yamlsize.Check(d.whole); err != nil {
		return nil, api.Errorf(api.CodeInvalid, "the manifest cannot be changed: %w", err)
	}
	if tooWide(d.whole) {
		return nil, api.Errorf(api.CodeInvalid, "the manifest has a map or a list that is too long to be merged")
	}
	d = &document{whole: expanded(d.whole)}
	d.root = d.own(d.whole.Content[0], yaml.MappingNode, "the manifest")
	return d, d.err
}

func tooWide(n *yaml.Node) bool {
	return len(n.Content) > widthMax || slices.ContainsFunc(n.Content, tooWide)
}

// expanded returns a deep copy of a node without anchors, aliases and merge keys.
func expanded(n *yaml.Node) *yaml.Node {
	n = cmp.Or(n.Alias, n)
	out := *n
	out.Anchor, out.Content = "", nil
	for _, child := range n.Content {
		out.Content = append(out.Content, expanded(child))
	}
	merged := find(&out, "<<")
	if merged == nil {
		return &out
	}
	remove(&out, "<<")
	sources := []*yaml.Node{merged}
	if merged.Kind == yaml.SequenceNode {
		sources = merged.Content
	}
	for _, from := range sources {
		for _, key := range names(from) {
			if find(&out, key) == nil {
				set(&out, key, find(from, key))
			}
		}
	}
	return &out
}

// equal reports whether two values, which may be nil, are the same apart from style and the order of keys.
func equal(a, b *yaml.Node) bool {
	switch {
	case a == nil || b == nil:
		return a == b
	case a.Kind != b.Kind || len(a.Content) != len(b.Content):
		return false
	case a.Kind == yaml.MappingNode:
		return !slices.ContainsFunc(names(a), func(key string) bool { return !equal(find(a, key), find(b, key)) })
	}
	return a.Value == b.Value && a.ShortTag() == b.ShortTag() && slices.EqualFunc(a.Content, b.Content, equal)
}

// diff returns the smallest edits that turn one value at a path into another. Either value may be nil.
func diff(before, after *yaml.Node, keys ...string) (edits []api.ManifestChange) {
	whole := len(keys) == entryDepth && (before == nil || after == nil)
	switch {
	case equal(before, after):
		return nil
	case len(keys) == 0 || !whole && isTable(before) && isTable(after):
		removed := slices.DeleteFunc(names(before), func(key string) bool { return find(after, key) != nil })
		for _, key := range append(names(after), removed...) {
			edits = append(edits, diff(find(before, key), find(after, key), append(slices.Clip(keys), key)...)...)
		}
		return edits
	case !whole && isSet(before, keys) && isSet(after, keys):
		return diffItems(before, after, keys)
	case after == nil:
		return []api.ManifestChange{{Kind: api.RemoveKey, Keys: keys}}
	}
	return []api.ManifestChange{{Kind: api.SetKey, Keys: keys, Text: encode(after)}}
}

func diffItems(before, after *yaml.Node, keys []string) (edits []api.ManifestChange) {
	before, after = cmp.Or(before, &yaml.Node{}), cmp.Or(after, &yaml.Node{})
	for _, item := range after.Content {
		if i := indexOf(before, item, keys); i < 0 || !equal(before.Content[i], item) {
			edits = append(edits, api.ManifestChange{Kind: api.AddItem, Keys: keys, Text: encode(item)})
		}
	}
	for _, item := range before.Content {
		if indexOf(after, item, keys) < 0 {
			edits = append(edits, api.ManifestChange{Kind: api.RemoveItem, Keys: keys, Text: encode(item)})
		}
	}
	return edits
}

// isTable reports whether a value is missing, or a map with entries.
func isTable(n *yaml.Node) bool { return n == nil || len(names(n)) > 0 }

// isSet reports whether a value is missing, or a list whose order does not matter and whose items have distinct names.
// Other lists, such as the words of a command, only change as a whole.
func isSet(n *yaml.Node, keys []string) bool {
	if n == nil {
		return true
	}
	if !slices.Contains([]string{"environment", "resources", "volumes", "args", "dependsOn"}, keys[len(keys)-1]) {
		return false
	}
	for i, item := range n.Content {
		if item.Kind != yaml.ScalarNode || indexOf(n, item, keys) != i {
			return false
		}
	}
	return n.Kind == yaml.SequenceNode && len(n.Content) > 0
}

// itemName returns what identifies an item of a list: the mount path of a volume, or the name of a variable.
func itemName(item *yaml.Node, keys []string) string {
	name, _, _ := strings.Cut(item.Value, "=")
	if keys[len(keys)-1] == "volumes" {
		name, _, _ = strings.Cut(item.Value[strings.Index(item.Value, ":/")+1:], ":")
	}
	return name
}

func indexOf(list, item *yaml.Node, keys []string) int {
	name := itemName(item, keys)
	return slices.IndexFunc(list.Content, func(n *yaml.Node) bool { return itemName(n, keys) == name })
}

func encode(n *yaml.Node) string {
	out, _ := yaml.Marshal(n) // record checks that the edits give the user's text
	return string(out)
}

// valueOf returns the value of an edit; null if it has none.
func valueOf(c api.ManifestChange) *yaml.Node {
	var doc yaml.Node
	if yaml.Unmarshal([]byte(c.Text), &doc) != nil || len(doc.Content) == 0 {
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}
	}
	return doc.Content[0]
}
