package mounts

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/volumename"
	"slipway/manifest/internal/tree"
)

// Renames gives a service's volumes their former names. n is its key volumesRenamedFrom, which may be nil.
func (l *Loader) Renames(spec *api.ServiceSpec, n *tree.Node) {
	mounted := func(name string) int {
		return slices.IndexFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() && v.Name == name })
	}
	former := map[string]string{}
	for _, f := range n.Entries() {
		name, old := nameOrPath(f.Name), nameOrPath(f.Value.String(""))
		switch i := mounted(name); {
		case i < 0:
			l.Problem(f.Value, "service %s has no volume %s", spec.Name, tree.Quote(f.Name)).
				Hint("write volumesRenamedFrom: {NEW: OLD}, with the path only for a volume that has no name")
		case spec.Volumes[i].Shared:
			l.Problem(f.Value, "service %s: volume %s is shared", spec.Name, tree.Quote(f.Name)).
				Hint("write renamedFrom where it is declared, at the top of the manifest")
		case mounted(old) >= 0:
			l.Problem(f.Value, "service %s still has the volume %s", spec.Name, tree.Quote(tree.Source(f.Value))).
				Hint("names cannot be swapped or reused; remove that volume, or give it a new name")
		}
		former[name] = old
	}
	for i := range spec.Volumes {
		switch v := &spec.Volumes[i]; {
		case v.Shared:
			v.RenamedFrom = nameOrPath(l.declared[v.Name].Get("renamedFrom").String(""))
		case v.Kept():
			v.RenamedFrom = former[v.Name]
		}
	}
}

// nameOrPath returns the name of a volume that is written as a name or as a bare path.
func nameOrPath(written string) string {
	if strings.HasPrefix(written, "/") {
		return volumename.OfPath(written)
	}
	return written
}
