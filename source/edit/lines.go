package edit

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// Lines returns what somebody must add to a manifest for some changes: their keys, below those that lead to them.
// services are those of the manifest. A list that grows is shown whole, to replace the one that is there.
func Lines(manifest string, services []api.ServiceName, changes ...api.ManifestChange) (string, error) {
	old, err := parse(manifest)
	if err != nil { // it may be YAML only when its variables are filled in
		return lines(services, changes, (*document).change)
	}
	return lines(services, changes, func(d *document, c api.ManifestChange) error {
		defer d.keepLists(old)
		if c.Kind == api.AddVolume {
			return d.volumeLines(c, old)
		}
		return cmp.Or(old.checkNew(c), d.change(c))
	})
}

// checkNew refuses a resource whose name is in use. Its lines would replace the resource that has the data.
func (d *document) checkNew(c api.ManifestChange) error {
	if name := string(ResourceName(c)); c.Kind == api.AddResource && lookUp(d.root, "resources", name) != nil {
		return resourceExists(name)
	}
	return nil
}

// keepLists puts what the lists of services have in an old manifest before what the document adds to them.
func (d *document) keepLists(old *document) {
	services := find(d.root, "services")
	for _, name := range names(services) {
		for _, key := range []string{"resources", "volumes"} {
			list, had := find(find(services, name), key), lookUp(old.root, "services", name, key)
			if list == nil || had == nil || had.Kind != yaml.SequenceNode {
				continue
			}
			added := list.Content
			list.Content, list.Style = slices.Clone(had.Content), had.Style
			for _, item := range added {
				d.putItem([]string{"services", name, key}, item)
			}
		}
	}
}

// composeExtension is the key under which a Compose file has keys of the manifest.
const composeExtension = "x-slipway"

// FromCompose reports whether a manifest was converted from a Compose file, which may have any name. file is the name
// that its build has recorded. A converted manifest that was saved as slipway.yml is an ordinary one.
func FromCompose(file, manifest string) bool {
	base := path.Base(file)
	saved := !strings.Contains(base, "compose") && (strings.Contains(base, "slipway") || strings.Contains(base, "convox"))
	return !saved && strings.Contains(manifest, "\nx-compose:")
}

// ComposeLines is Lines for the Compose file that a manifest was converted from. Resources go under x-slipway, where
// every type gets its volume, password and backups, and services get its URL.
func ComposeLines(manifest string, services []api.ServiceName, changes ...api.ManifestChange) (string, error) {
	var resources, others []api.ManifestChange
	for _, c := range changes {
		if c.Kind == api.AddResource || c.Kind == api.SetResourceImage {
			resources = append(resources, c)
		} else {
			others = append(others, c)
		}
	}
	old, err := parse(manifest)
	if err != nil { // it may be YAML only when its variables are filled in
		old, _ = parse("")
	}
	out, err := lines(services, others, func(d *document, c api.ManifestChange) error { return d.compose(c, old) })
	if err != nil || len(resources) == 0 {
		return out, err
	}
	added, err := Lines(manifest, services, resources...)
	if err != nil {
		return "", err
	}
	out += composeExtension + ":\n"
	for line := range strings.Lines(added) {
		out += "  " + line
	}
	return out, nil
}

func lines(
	services []api.ServiceName, changes []api.ManifestChange, change func(*document, api.ManifestChange) error,
) (string, error) {
	if len(changes) == 0 {
		return "", nil
	}
	d, _ := parse("") // it is valid
	all := d.table(d.root, "services")
	for _, name := range services {
		d.table(all, string(name))
	}
	for _, c := range changes {
		if err := cmp.Or(Check(c), change(d, c)); err != nil {
			return "", err
		}
	}
	for _, name := range names(all) {
		remove(find(all, name), "health")
		if len(find(all, name).Content) == 0 { // it may have one
			remove(all, name)
		}
	}
	if len(all.Content) == 0 {
		remove(d.root, "services")
	}
	return d.write()
}

// compose writes a change as lines of the Compose file that old was converted from.
func (d *document) compose(c api.ManifestChange, old *document) error {
	name, service, err := d.service(c.Service, false)
	if err != nil {
		return err
	}
	switch c.Kind {
	case api.AddVariables:
		for _, name := range c.Variables {
			d.add(service, "environment", name)
		}
	case api.AddVolume:
		return d.composeVolume(name, path.Clean(c.Path), old)
	case api.SetPort:
		d.add(service, "ports", strconv.Itoa(c.Port))
	case api.SetImage:
		set(service, "image", text(c.Image))
	}
	return nil
}
