package edit

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// Describe names stored edits for people. It leaves out values, which may be long.
func Describe(edits []api.ManifestChange) (lines []string) {
	for _, c := range edits {
		keys := keysOf(c)
		place := strings.Join(keys, ".")
		switch {
		case len(keys) == 0:
			lines = append(lines, "replace the whole text")
		case c.Kind == api.AddResource:
			lines = append(lines, fmt.Sprintf("add the %s resource %s", c.Type, keys[1]))
		case c.Kind == api.AddItem:
			lines = append(lines, fmt.Sprintf("add %s to %s", itemName(valueOf(c), keys), place))
		case c.Kind == api.RemoveItem:
			lines = append(lines, fmt.Sprintf("remove %s from %s", itemName(valueOf(c), keys), place))
		case c.Kind == api.RemoveKey:
			lines = append(lines, "remove "+place)
		default:
			lines = append(lines, "set "+place)
		}
	}
	return lines
}

// Missing names the services, resources, timers and volumes that one manifest has and the next one lacks. It names
// none if a manifest can only be parsed with its variables.
func Missing(before, after string) (missing []string) {
	docs, err := parseAll(before, after)
	if err != nil {
		return nil
	}
	old, next := docs[0], docs[1]
	for _, kind := range []string{"service", "resource", "timer"} {
		for _, name := range names(old.at(kind + "s")) {
			if next.at(kind+"s", name) == nil {
				missing = append(missing, kind+" "+name)
			}
		}
	}
	for _, service := range names(old.at("services")) {
		keys := []string{"services", service, "volumes"}
		for _, c := range diffItems(old.at(keys...), next.at(keys...), keys) {
			if c.Kind == api.RemoveItem {
				missing = append(missing, fmt.Sprintf("volume %s of %s", itemName(valueOf(c), keys), service))
			}
		}
	}
	return missing
}

func lookUpText(manifest string, keys ...string) *yaml.Node {
	d, err := parse(manifest)
	if err != nil {
		return nil
	}
	return lookUp(d.root, keys...)
}

// HasPort reports whether a service of a manifest has a public port.
func HasPort(manifest, service string) bool {
	return lookUpText(manifest, "services", service, "port") != nil
}

// Has reports whether a manifest has a value under some keys.
func Has(manifest string, keys ...string) bool { return lookUpText(manifest, keys...) != nil }

// HasAny reports whether a manifest has any of the differences between the services of two other manifests.
func HasAny(manifest, without, with string) bool {
	docs, err := parseAll(manifest, without, with)
	if err != nil {
		return false
	}
	return slices.ContainsFunc(diff(docs[1].at("services"), docs[2].at("services"), "services"),
		func(c api.ManifestChange) bool {
			probe := &document{root: expanded(docs[0].root)}
			return len(probe.patch(c)) == 0 && equal(probe.root, docs[0].root)
		})
}

// ResourceTypes returns the types of the resources in some manifests, by name. A later manifest wins.
func ResourceTypes(manifests ...string) map[string]string {
	types := map[string]string{}
	for _, manifest := range manifests {
		d, err := parseExpanded(manifest)
		if err != nil {
			continue
		}
		for _, name := range names(d.at("resources")) {
			types[name] = d.resourceType(name)
		}
	}
	return types
}

// EntryAt returns the path of the entry that has a line of a manifest, such as timers.cleanup; "" if that is not known.
func EntryAt(manifest string, line int) string {
	d, err := parse(manifest)
	if err != nil {
		return ""
	}
	var keys []string
	for n := d.root; len(keys) < entryDepth; {
		last := -1
		for i := range names(n) {
			if n.Content[2*i].Line <= line {
				last = i
			}
		}
		if last < 0 {
			break
		}
		keys = append(keys, n.Content[2*last].Value)
		n = n.Content[2*last+1]
	}
	return strings.Join(keys, ".")
}
