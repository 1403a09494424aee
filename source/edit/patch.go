package edit

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// shortForms has the keys whose value may be a single word, with the key that the word stands for in the long form.
var shortForms = map[string]string{"build": "path", "health": "path", "port": "port", "scale": "count"}

// patch makes stored edits. It skips and returns those that belong to an entry which the manifest does not have.
func (d *document) patch(edits ...api.ManifestChange) (skipped []api.ManifestChange) {
	for _, c := range edits {
		keys := keysOf(c)
		switch {
		case len(keys) == 0:
			d.err = api.Errorf(api.CodeInvalid, "a stored change of the kind %.40q is not known; upgrade slipway", c.Kind)
		case c.Kind == api.RemoveKey || c.Kind == api.RemoveItem:
			d.delete(c)
		case len(keys) > entryDepth && d.at(keys[:entryDepth]...) == nil:
			skipped = append(skipped, c)
		case c.Kind == api.AddResource:
			d.ensureResource(keys[1], c.Type)
		case c.Kind == api.SetPort:
			d.setPort(d.parentOf(keys), c.Port)
		case c.Kind == api.AddItem:
			d.putItem(keys, valueOf(c))
		default:
			parent := d.parentOf(keys)
			parent.Style = 0 // in braces, a ${VARIABLE} would get quotes
			set(parent, keys[len(keys)-1], valueOf(c))
		}
	}
	return skipped
}

// keysOf returns the path that a stored edit changes.
func keysOf(c api.ManifestChange) []string {
	switch c.Kind {
	case api.AddResource:
		return []string{"resources", string(ResourceName(c))}
	case api.SetPort:
		return []string{"services", string(c.Service), "port"}
	case api.SetKey, api.RemoveKey, api.AddItem, api.RemoveItem:
		return c.Keys
	}
	return nil
}

// at returns the value at a path, or nil.
func (d *document) at(keys ...string) *yaml.Node {
	n := d.root
	for _, key := range keys {
		n = find(n, key)
	}
	return n
}

// parentOf returns the map that has the last key of a path. It creates the maps on the way.
func (d *document) parentOf(keys []string) *yaml.Node {
	n := d.root
	for _, key := range keys[:len(keys)-1] {
		if old := find(n, key); old == nil || old.Kind != yaml.MappingNode {
			set(n, key, &yaml.Node{Kind: yaml.MappingNode})
			if long, ok := shortForms[key]; ok && old != nil {
				set(find(n, key), long, old)
			}
		}
		n = find(n, key)
	}
	return n
}

// putItem adds an item to a list, in place of one with the same name.
func (d *document) putItem(keys []string, item *yaml.Node) {
	list := d.at(keys...)
	if list == nil || list.Kind != yaml.SequenceNode {
		list = &yaml.Node{Kind: yaml.SequenceNode}
		set(d.parentOf(keys), keys[len(keys)-1], list)
	}
	if i := indexOf(list, item, keys); i >= 0 {
		list.Content[i] = item
	} else {
		list.Content = append(list.Content, item)
	}
}

func (d *document) resourceType(name string) string {
	return cmp.Or(d.at("resources", name, "type"), &yaml.Node{}).Value
}

// ensureResource gives all services a resource, including the services that are newer than the resource.
func (d *document) ensureResource(name, kind string) {
	if d.resourceType(name) != kind {
		remove(d.at("resources"), name)
		set(d.parentOf([]string{"resources", name, "type"}), "type", text(kind))
	}
	for _, service := range names(d.at("services")) {
		d.putItem([]string{"services", service, "resources"}, text(name))
	}
}

// delete removes a key or an item, and the maps and lists that become empty. A resource takes its links with it.
func (d *document) delete(c api.ManifestChange) {
	keys, n := c.Keys, d.at(c.Keys...)
	if n == nil || c.Kind == api.RemoveItem && n.Kind != yaml.SequenceNode {
		return
	}
	if c.Kind == api.RemoveItem {
		if i := indexOf(n, valueOf(c), keys); i >= 0 {
			n.Content = slices.Delete(n.Content, i, i+1)
		}
		if len(n.Content) > 0 {
			return
		}
	}
	for depth := len(keys) - 1; depth >= 0; depth-- {
		parent := d.at(keys[:depth]...)
		remove(parent, keys[depth])
		if len(parent.Content) > 0 || depth == entryDepth {
			break
		}
	}
	if len(keys) == entryDepth && keys[0] == "resources" {
		for _, service := range names(d.at("services")) {
			links := []string{"services", service, "resources"}
			d.delete(api.ManifestChange{Kind: api.RemoveItem, Keys: links, Text: encode(text(keys[1]))})
		}
	}
}

// become changes a manifest into another, and returns the edits that do so. A new resource that all services use is
// recorded as AddResource, so that future services get it too.
func (d *document) become(want *document) (edits []api.ManifestChange) {
	for _, name := range names(want.at("resources")) {
		lacks := func(service string) bool {
			keys := []string{"services", service, "resources"}
			return indexOf(cmp.Or(want.at(keys...), &yaml.Node{}), text(name), keys) < 0
		}
		if d.at("resources", name) == nil && !slices.ContainsFunc(names(want.at("services")), lacks) {
			edits = append(edits,
				api.ManifestChange{Kind: api.AddResource, Name: api.ResourceName(name), Type: want.resourceType(name)})
		}
	}
	d.patch(edits...)
	rest := diff(d.root, want.root)
	d.patch(rest...)
	return append(edits, rest...)
}

func parseAll(texts ...string) (docs []*document, err error) {
	for _, text := range texts {
		d, err := parseExpanded(text)
		if err != nil {
			return nil, err
		}
		docs = append(docs, d)
	}
	return docs, nil
}
