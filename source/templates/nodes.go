package templates

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/source/internal/yamlsize"
)

// node is a part of a Compose file. It keeps its values as they are spelled. Its methods take nil for a missing one.
type node yaml.Node

// parse reads a Compose file, and expands its aliases, so that each part can be changed on its own.
func parse(text string) (*node, error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil {
		return nil, fmt.Errorf("its Compose file is not valid: %w", err)
	}
	if err := yamlsize.Check(&doc); err != nil {
		return nil, err
	}
	if len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
		return nil, errors.New("its Compose file has no services")
	}
	return expanded(doc.Content[0]), nil
}

// expanded returns a copy without aliases, merges and comments.
func expanded(n *yaml.Node) *node {
	if n.Alias != nil {
		return expanded(n.Alias)
	}
	out := &node{Kind: n.Kind, Style: n.Style &^ yaml.FlowStyle, Tag: n.Tag, Value: n.Value}
	for _, item := range n.Content {
		out.Content = append(out.Content, (*yaml.Node)(expanded(item)))
	}
	merged := out.get("<<")
	out.remove("<<")
	for _, from := range append(merged.items(), merged) {
		for key, value := range from.entries() {
			if out.get(key) == nil {
				out.set(key, value)
			}
		}
	}
	return out
}

func text(value string) *node { return &node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value} }

// plain returns a number, a flag or null.
func plain(value string) *node { return &node{Kind: yaml.ScalarNode, Value: value} }

// table returns a mapping of keys and texts.
func table(pairs ...string) *node {
	n := &node{Kind: yaml.MappingNode}
	for pair := range slices.Chunk(pairs, 2) {
		n.set(pair[0], text(pair[1]))
	}
	return n
}

func (n *node) is(kind yaml.Kind) bool { return n != nil && n.Kind == kind }

// String returns the value of a scalar; "" for null and all else.
func (n *node) String() string {
	if !n.is(yaml.ScalarNode) || n.Tag == "!!null" {
		return ""
	}
	return n.Value
}

// entries iterates over a mapping as it is now.
func (n *node) entries() iter.Seq2[string, *node] {
	return func(yield func(string, *node) bool) {
		if !n.is(yaml.MappingNode) {
			return
		}
		for pair := range slices.Chunk(slices.Clone(n.Content), 2) {
			if !yield(pair[0].Value, (*node)(pair[1])) {
				return
			}
		}
	}
}

func (n *node) items() (all []*node) {
	for i := 0; n.is(yaml.SequenceNode) && i < len(n.Content); i++ {
		all = append(all, (*node)(n.Content[i]))
	}
	return all
}

// index returns where the content of a mapping has the value of a key; 0 if it has none.
func (n *node) index(key string) int {
	for i := 1; n.is(yaml.MappingNode) && i < len(n.Content); i += 2 {
		if n.Content[i-1].Value == key {
			return i
		}
	}
	return 0
}

func (n *node) get(key string) *node {
	if i := n.index(key); i > 0 {
		return (*node)(n.Content[i])
	}
	return nil
}

func (n *node) set(key string, value *node) {
	if i := n.index(key); i > 0 {
		n.Content[i] = (*yaml.Node)(value)
	} else {
		n.Content = append(n.Content, (*yaml.Node)(text(key)), (*yaml.Node)(value))
	}
}

func (n *node) remove(keys ...string) {
	for _, key := range keys {
		for i := n.index(key); i > 0; i = n.index(key) {
			n.Content = slices.Delete(n.Content, i-1, i+1)
		}
	}
}

// need returns the value of a key, which it replaces by an empty one unless it is of a kind.
func (n *node) need(key string, kind yaml.Kind) *node {
	if !n.get(key).is(kind) {
		n.set(key, &node{Kind: kind})
	}
	return n.get(key)
}

// add adds an item to the list under a key.
func (n *node) add(key string, item *node) {
	list := n.need(key, yaml.SequenceNode)
	list.Content = append(list.Content, (*yaml.Node)(item))
}

// rewrite changes each value with a variable, at or below a node.
func (n *node) rewrite(change func(string) string) {
	if n.is(yaml.ScalarNode) && strings.Contains(n.Value, "$") {
		*n = *text(change(n.Value))
	}
	for i, item := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 {
			(*node)(item).rewrite(change)
		}
	}
}
