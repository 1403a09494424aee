package detect

import (
	"fmt"
	"io/fs"
	"slices"
)

// withoutNewFromCompose keeps a Compose file for development from giving a live app a new, empty database, whose
// address would replace the one that the app uses. The file may still choose the version of a database that the code
// asks for. p is the proposal that follows the whole file.
func withoutNewFromCompose(files fs.FS, o Options, p *Proposal) *Proposal {
	file := newDetector(files, o).composeFile()
	added := slices.DeleteFunc(slices.Clone(p.Resources), func(r Resource) bool {
		return o.LiveResources[r.Name] == r.Type
	})
	if file == "" || len(added) == 0 {
		return p
	}
	plain, err := look(files, o.ignoring(added))
	if err != nil {
		return p
	}
	unasked := slices.DeleteFunc(slices.Clone(added), func(r Resource) bool {
		asked := plain.resourceType(r.Name)
		if live, ok := o.LiveResources[r.Name]; ok {
			return asked != live // ignoring the file would not keep the live one either
		}
		return family(asked) == family(r.Type)
	})
	if len(unasked) == 0 {
		return p
	}
	if len(unasked) < len(added) {
		if plain, err = look(files, o.ignoring(unasked)); err != nil {
			return p
		}
	}
	for _, r := range unasked {
		plain.Checks = append(plain.Checks, fmt.Sprintf("%s has %s, which a live app does not get from a file for "+
			"development: if the app needs it, run slipway resources add %[2]s", file, r.Type))
	}
	return plain
}

// ignoring returns options with which the Compose file does not suggest some resources.
func (o Options) ignoring(resources []Resource) Options {
	o.ignored = nil
	for _, r := range resources {
		o.ignored = append(o.ignored, family(r.Type))
	}
	return o
}

// resourceType returns the type of a resource; "" if there is none.
func (p *Proposal) resourceType(name string) string {
	if at := slices.IndexFunc(p.Resources, func(r Resource) bool { return r.Name == name }); at >= 0 {
		return p.Resources[at].Type
	}
	return ""
}
