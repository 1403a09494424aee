package manifest

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/links"
	"slipway/manifest/values"
)

// StoredName returns the name under which the rack keeps the resource: its first one, if it was renamed.
func (r *Resource) StoredName() api.ResourceName { return cmp.Or(r.storedAs, r.Name) }

// storedAs returns the first name of a resource; "" if it was not renamed.
func (l *loader) storedAs(name string) api.ResourceName {
	return l.options.StoredAs[api.ResourceName(name).Service().Resource()]
}

// renames reads the former names of resources, services and volumes. Only a rack knows which data they stand for.
func (l *loader) renames(m *Manifest, root *tree.Node) {
	for i := range m.Resources {
		r := &m.Resources[i]
		r.RenamedFrom = api.ResourceName(l.formerName(root.Get("resources"), r.node))
		if r.Service == nil {
			continue
		}
		r.Service.Spec.RenamedFrom = string(r.RenamedFrom)
		if r.storedAs != "" {
			r.Service.Spec.RenamedTo = r.Name.Service().Resource()
		}
	}
	for _, f := range root.Get("volumes").Entries() {
		l.formerName(root.Get("volumes"), f.Value)
	}
	for i := range m.Services {
		s := &m.Services[i]
		s.Spec.RenamedFrom = l.formerName(root.Get("services"), s.node)
		l.mounts.Renames(&s.Spec, s.node.Get("volumesRenamedFrom"))
	}
	for s := range m.all() {
		l.renamedLinks(&s.Spec)
	}
}

// formerName reads the key renamedFrom of one entry in a section of the manifest.
func (l *loader) formerName(section, entry *tree.Node) string {
	n := entry.Get("renamedFrom")
	name := n.String("")
	if name == "" {
		return ""
	}
	claims := func(f tree.Field) bool { return f.Value != entry && f.Value.Get("renamedFrom").String("") == name }
	switch {
	case slices.ContainsFunc(section.Entries(), func(f tree.Field) bool { return f.Name == name }):
		l.Problem(n, "%s names %s, which is still in the manifest", n.Path, tree.Quote(n.Source)).
			Hint("names cannot be swapped or reused; remove that entry, or give it a new name")
	case slices.ContainsFunc(section.Entries(), claims):
		l.Problem(n, "%s names %s, and so does another entry", n.Path, tree.Quote(n.Source)).
			Hint("only one of them can keep the data; remove renamedFrom from the other")
	}
	return name
}

// renamedLinks records which services run the renamed resources that a service uses.
func (l *loader) renamedLinks(spec *api.ServiceSpec) {
	for _, link := range spec.Resources {
		name, _ := links.Read(link)
		if first := l.storedAs(name); first != "" {
			spec.RenamedLinks = values.With(spec.RenamedLinks, api.ResourceName(name), first.Service())
		}
	}
}
