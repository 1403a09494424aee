package edit

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/internal/volumename"
)

// mount is an entry under the volumes of a service.
type mount struct {
	service, entry string
}

// source returns what the entry mounts: a name, a directory in a shared volume, or a path that stands for a name.
func (m mount) source() string {
	source, _, _ := strings.Cut(m.entry, ":")
	return source
}

// isNamed reports whether the entry names its volume. Only such an entry can be shared.
func (m mount) isNamed() bool { return !strings.HasPrefix(m.entry, "/") }

// namedSource is source, with the name that the rack has given to a path.
func (m mount) namedSource() string {
	if m.isNamed() {
		return m.source()
	}
	return volumename.OfPath(m.source())
}

// volume returns the name of the volume.
func (m mount) volume() string {
	name, _, _ := strings.Cut(m.namedSource(), "/")
	return name
}

// path returns where the service has the volume.
func (m mount) path() string {
	return path.Clean(itemName(&yaml.Node{Value: m.entry}, []string{"volumes"}))
}

// namedEntry returns an entry that means the same, and names the volume.
func (m mount) namedEntry() string {
	return m.namedSource() + ":" + strings.TrimPrefix(m.entry, m.source()+":")
}

// mounts returns the entries of all services.
func (d *document) mounts() (all []mount) {
	for _, service := range names(lookUp(d.root, "services")) {
		for _, item := range cmp.Or(lookUp(d.root, "services", service, "volumes"), &yaml.Node{}).Content {
			all = append(all, mount{service, cmp.Or(item.Alias, item).Value})
		}
	}
	return all
}

// valueAt returns the text below a path of keys, or "".
func (d *document) valueAt(keys ...string) string {
	return cmp.Or(lookUp(d.root, keys...), &yaml.Node{}).Value
}

// isShared reports whether all services that name the volume of an entry get the same files.
func (d *document) isShared(m mount) bool {
	return m.isNamed() &&
		(lookUp(d.root, "volumes", m.volume()) != nil || d.valueAt("resources", m.volume(), "type") == "efs")
}

// mayShare reports whether a service that asks for the path of an entry should get the same volume. A service with
// another published image is other software, such as a database, whose /data has nothing to do with the app's.
func (d *document) mayShare(service string, m mount) bool {
	perCopy := func(name string) bool {
		return d.valueAt("services", name, "stateful") == "true" || d.valueAt("services", name, "agent") == "true" ||
			d.valueAt("services", name, "agent", "enabled") == "true"
	}
	image := d.valueAt("services", m.service, "image")
	ofNode := m.source() == "/proc" || m.source() == "/sys/fs/cgroup"
	return (image == "" || image == d.valueAt("services", service, "image")) &&
		!perCopy(service) && !perCopy(m.service) && !ofNode && !strings.Contains(m.entry, "${")
}

// volumeToShare returns the entry of another service whose volume a service gets at a path; nil if it gets a new one.
func (d *document) volumeToShare(service, dir string) (found *mount, err error) {
	all := slices.DeleteFunc(d.mounts(), func(m mount) bool { return m.path() != dir })
	if slices.ContainsFunc(all, func(m mount) bool { return m.service == service }) {
		return nil, api.Errorf(api.CodeConflict, "service %s has the volume %s already", service, dir)
	}
	for _, m := range all {
		switch {
		case !d.mayShare(service, m):
		case found == nil:
			found = &m
		case !d.isShared(m) || m.source() != found.source():
			return nil, api.Errorf(api.CodeConflict, "services %s and %s have different volumes at %s, so it is unclear "+
				"which one service %s should share; edit the manifest to choose one", found.service, m.service, dir, service)
		}
	}
	return found, nil
}

// addVolume gives a service a volume at a path. If another service of the manifest old has one there, the two share it.
// That volume keeps its name, and so its data. replaced is the other service's entry, if that had to be rewritten.
func (d *document) addVolume(c api.ManifestChange, old *document) (replaced *mount, err error) {
	dir := path.Clean(c.Path)
	name, service, err := d.service(c.Service, false)
	if err != nil {
		return nil, err
	}
	shared, err := old.volumeToShare(name, text(dir).Value)
	if err != nil {
		return nil, err
	}
	if shared == nil {
		d.add(service, "volumes", dir)
		return nil, nil
	}
	if !old.isShared(*shared) {
		if err := old.checkNameUnused(*shared); err != nil {
			return nil, err
		}
		d.table(d.table(d.root, "volumes"), shared.volume())
	}
	d.add(service, "volumes", shared.namedSource()+":"+dir)
	if shared.isNamed() {
		return nil, nil
	}
	d.replaceEntry(*shared, shared.namedEntry())
	return shared, nil
}

// checkNameUnused refuses to declare a volume as shared if that would join it with another service's volume.
func (d *document) checkNameUnused(shared mount) error {
	for _, m := range d.mounts() {
		if m.isNamed() && m.volume() == shared.volume() && m.service != shared.service {
			return api.Errorf(api.CodeConflict, "the volume of service %s at %s cannot be shared, because service %s has "+
				"another volume with the same name, %s; rename one of them in the manifest with volumesRenamedFrom",
				shared.service, shared.path(), m.service, m.volume())
		}
	}
	return nil
}

// replaceEntry replaces an entry under the volumes of a service, or adds the new one if the document lacks the old one.
func (d *document) replaceEntry(old mount, entry string) {
	service := d.tableAt([]string{"services", old.service})
	for _, item := range cmp.Or(find(service, "volumes"), &yaml.Node{}).Content {
		if item.Value == old.entry {
			item.Value = entry
		}
	}
	d.add(service, "volumes", entry) // it also refuses a list that has an anchor
}

// volumeLines is addVolume for the lines that somebody adds to a file.
func (d *document) volumeLines(c api.ManifestChange, old *document) error {
	replaced, err := d.addVolume(c, old)
	if replaced != nil {
		d.commentVolumes(replaced.service, "Replace "+replaced.entry+" with "+replaced.namedEntry()+". It keeps its data.")
	}
	return err
}

// commentVolumes writes a comment above the volumes of a service.
func (d *document) commentVolumes(service, comment string) {
	entry := d.at("services", service)
	if i := slices.Index(names(entry), "volumes"); i >= 0 {
		entry.Content[2*i].HeadComment = comment
	}
}

// composeVolume writes the lines that give a service of a Compose file a volume. old is the converted manifest.
func (d *document) composeVolume(service, dir string, old *document) error {
	shared, err := old.volumeToShare(service, text(dir).Value)
	if err != nil {
		return err
	}
	source := service + "-" + volumename.OfPath(dir) // a shorter name, such as data, may be that of a database's volume
	if shared == nil {
		d.tableAt([]string{"volumes", source})
	} else if source, err = d.composeSource(*shared, old); err != nil {
		return err
	}
	d.add(d.tableAt([]string{"services", service}), "volumes", source+":"+dir)
	return nil
}

// composeSource returns the volume or the directory that an entry has in the Compose file. An anonymous volume cannot
// be shared, so it gets a name.
func (d *document) composeSource(m mount, old *document) (string, error) {
	known := lookUp(old.root, "x-compose", "volumes")
	i := slices.IndexFunc(names(known), func(source string) bool { return find(known, source).Value == m.source() })
	if i < 0 {
		return "", api.Errorf(api.CodeConflict, "service %s has a volume at %s; to share it, copy that entry to the "+
			"other service in the Compose file", m.service, m.path())
	}
	source := names(known)[i]
	if !strings.Contains(source, ":/") {
		return source, nil
	}
	name := volumename.OfPath(m.path())
	set(d.tableAt([]string{"volumes", name, composeExtension}), "renamedFrom", text(source))
	d.replaceEntry(m, name+":"+m.path())
	d.commentVolumes(m.service, "Replace "+m.path()+" with "+name+":"+m.path()+". It keeps its data.")
	return name, nil
}
