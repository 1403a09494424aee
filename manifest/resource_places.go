package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
)

// The manifest says what a resource is, and the rack says where. A type of AWS runs in the rack if there is no account,
// and a plain type can be at AWS. Options.Places has what the rack has chosen.

// typeFiles is the type of a file system. In the rack it is a volume that services share.
const typeFiles = "efs"

// Kind returns the type that the rack runs for a resource, if it runs one.
func (r *Resource) Kind() string { return cmp.Or(r.As, r.Type) }

// Places returns where the type of a resource asks for it to be, and where else it can be; "" for nowhere.
func (r *Resource) Places() (asked, other api.Place) {
	k, asks := managed.KindOf(r.Type, r.node.Get("provider").String(""))
	_, held := managed.KindOf(r.Type, "aws")
	ownServer := slices.ContainsFunc(append([]string{"image"}, serverKeys...),
		func(key string) bool { return r.node.Get(key) != nil })
	switch {
	case asks && standIn(k) != "":
		return api.PlaceAWS, api.PlaceRack
	case asks:
		return api.PlaceAWS, ""
	case held && !ownServer:
		return api.PlaceRack, api.PlaceAWS
	}
	return api.PlaceRack, ""
}

// standIn returns the type that the rack runs for a type of AWS; "" if it has none.
func standIn(k managed.Kind) string {
	if k.Type == api.TypeBucket || k.Type == typeFiles {
		return k.Type
	}
	return k.Plain
}

// staysInRack reports whether the rack runs a resource that AWS could hold. A build that exists has settled that.
func (l *loader) staysInRack(r *Resource, k managed.Kind) bool {
	chosen := l.options.Places[r.Name]
	switch {
	case standIn(k) == "":
		return false
	case r.listed && (!l.options.AWS || l.mounts.KeepsFileSystem(string(r.Name))):
		return true
	case l.options.Outside != nil && k.Type == typeFiles:
		return chosen == api.PlaceRack
	case l.options.Outside != nil:
		return !l.options.Outside(r.Name) || l.options.PullsImages && (chosen == api.PlaceRack || !l.options.AWS)
	}
	return chosen == api.PlaceRack || !l.options.AWS
}

// standIn gives a resource the type that the rack runs for it.
func (l *loader) standIn(r *Resource, k managed.Kind) {
	r.As = standIn(k)
	for _, f := range r.node.Get("options").Entries() {
		if r.isVolume() || !slices.Contains(optionsOf(r.As), f.Name) || f.Name == "version" && r.version() == "" {
			l.notAtAWS(f.Value)
		}
	}
}

// notAtAWS records that an option of a resource in the rack has no effect there.
func (l *loader) notAtAWS(option *tree.Node) {
	if option != nil {
		l.OnlyFor("AWS", option.Path)
		l.NotActing(option.Path)
	}
}

// version returns the option that is the tag of the image of a resource; "" for none.
func (r *Resource) version() string {
	if strings.HasPrefix(r.Type, "elasticache-") { // its versions are no tags of images
		return ""
	}
	return r.Options["version"]
}

// isVolume reports whether a resource is a file system in the rack.
func (r *Resource) isVolume() bool { return r.As == typeFiles }

// placeNotes says which resources are not what their type suggests.
func (m *Manifest) placeNotes() (notes []string) {
	for i := range m.Resources {
		r := &m.Resources[i]
		for _, note := range r.notes {
			notes = append(notes, fmt.Sprintf("resource %s: %s", r.Name, note))
		}
		switch {
		case r.isVolume():
			notes = append(notes, fmt.Sprintf("resource %s is not at AWS: it is a volume in the rack, on one node", r.Name))
		case r.As != "" && r.Type != api.TypeBucket:
			notes = append(notes, fmt.Sprintf("resource %s is not at AWS: it runs in the rack, as a %s", r.Name, r.As))
		case r.Type == api.TypeMailbox && r.Service != nil && !r.Given:
			notes = append(notes, fmt.Sprintf("resource %s is a mailbox, which delivers nothing; to read it: "+
				"slipway resources console %[1]s", r.Name))
		}
	}
	return notes
}

// Runs reports whether a rack can run a type of resource, without an account at AWS.
func Runs(kind string) bool {
	k, _ := managed.KindOf(kind, "")
	_, known := engines.ByType(cmp.Or(k.Plain, kind))
	return known
}
