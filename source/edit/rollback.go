package edit

import (
	"cmp"
	"path"
	"slices"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/internal/volumename"
)

// Data is what an app uses now, and the manifest of an earlier release lacks.
type Data struct {
	Resources []api.ResourceName
	Services  []ServiceData
}

// Empty reports whether the earlier manifest lacks nothing.
func (d Data) Empty() bool {
	return len(d.Resources) == 0 &&
		!slices.ContainsFunc(d.Services, func(s ServiceData) bool { return len(s.Volumes) > 0 })
}

// ServiceData is the part of Data that one service uses.
type ServiceData struct {
	// Name is the service's name in the earlier manifest, and Now is its name in the current one.
	Name, Now api.ServiceName
	// Links are entries for its list of resources.
	Links []string
	// Volumes take the place of whatever it mounts at their paths.
	Volumes []api.Volume
	// Settings are the keys of the service that get their current values, because the volumes depend on them.
	Settings [][]string
	// Renamed means that its volumes are stored under its current name.
	Renamed bool
}

// WithData returns an earlier manifest with data of the current one.
func WithData(earlier, current string, data Data) (string, error) {
	now, err := parseExpanded(current)
	if err != nil {
		return "", err
	}
	var d *document
	for _, read := range []func(string) (*document, error){parse, parseExpanded} { // anchors stay if they can
		if d, err = read(earlier); err != nil {
			return "", err
		}
		d.addData(now, data)
		if d.err == nil {
			return d.write()
		}
	}
	return "", d.err
}

func (d *document) addData(now *document, data Data) {
	var added []string
	for _, name := range names(now.at("resources")) {
		same := func(r api.ResourceName) bool { return r.Service() == api.ResourceName(name).Service() }
		if slices.ContainsFunc(data.Resources, same) {
			d.copyResource(now, name)
			added = append(added, name)
		}
	}
	for _, s := range data.Services {
		keys := []string{"services", string(s.Name)}
		for _, link := range s.Links {
			d.add(d.tableAt(keys), "resources", link)
		}
		for _, m := range now.mounts() { // a file system at AWS is a resource that is mounted
			if m.service == string(s.Now) && m.isNamed() && slices.Contains(added, m.volume()) {
				d.add(d.tableAt(keys), "volumes", m.entry)
			}
		}
		for _, volume := range s.Volumes {
			d.mountVolume(now, d.tableAt(keys), volume)
		}
		for _, setting := range s.Settings {
			d.copySetting(now.at(slices.Concat([]string{"services", string(s.Now)}, setting)...), keys, setting)
		}
		if s.Renamed {
			set(d.tableAt(keys), "renamedFrom", text(string(s.Now)))
		}
	}
}

// copyResource adds a resource of another manifest. It leaves out the pooler, whose image an earlier build lacks, and
// the former name, which the earlier manifest may use.
func (d *document) copyResource(from *document, name string) {
	resource := expanded(from.at("resources", name))
	remove(resource, "renamedFrom")
	remove(find(resource, "options"), "pooler")
	set(d.table(d.root, "resources"), name, resource)
	d.remember(from, "databases", name)
}

// remember copies a decision from the conversion of a Compose file, so that the next conversion finds the same data.
func (d *document) remember(from *document, kind, key string) {
	if value := from.at("x-compose", kind, key); value != nil && d.at("x-compose") != nil {
		set(d.tableAt([]string{"x-compose", kind}), key, expanded(value))
	}
}

// mountVolume gives a service a volume in the place of whatever it has at the volume's path.
func (d *document) mountVolume(now *document, service *yaml.Node, volume api.Volume) {
	d.removeItems(service, "volumes", func(item *yaml.Node) bool {
		return mount{entry: item.Value}.path() == volume.Path
	})
	d.removeItems(service, "volumeOptions", func(item *yaml.Node) bool {
		at := lookUp(item, cmp.Or(names(item)...), "mountPath")
		return at != nil && path.Clean(at.Value) == volume.Path
	})
	name, entry := volume.ManifestName(), volume.Path
	if volume.Shared || volume.ReadOnly || name != volumename.OfPath(volume.Path) {
		entry = path.Join(name, volume.Sub) + ":" + volume.Path
	}
	if volume.ReadOnly {
		entry += ":ro"
	}
	d.add(service, "volumes", entry)
	for _, source := range names(now.at("x-compose", "volumes")) {
		if (mount{entry: now.valueAt("x-compose", "volumes", source)}).volume() == name {
			d.remember(now, "volumes", source)
			d.remember(now, "synced", source)
		}
	}
	switch {
	case !volume.Shared:
	case now.valueAt("resources", name, "type") == "efs":
		d.copyResource(now, name)
	case d.at("volumes", name) == nil:
		d.tableAt([]string{"volumes", name})
	}
}

// removeItems removes the matching items from the list under a key, if there is such a list.
func (d *document) removeItems(in *yaml.Node, key string, matches func(*yaml.Node) bool) {
	if find(in, key) == nil {
		return
	}
	list := d.own(find(in, key), yaml.SequenceNode, key)
	list.Content = slices.DeleteFunc(list.Content, func(n *yaml.Node) bool { return matches(cmp.Or(n.Alias, n)) })
}

// copySetting gives a setting of a service a value, or removes it if the value is nil.
func (d *document) copySetting(value *yaml.Node, service, setting []string) {
	keys := slices.Concat(service, setting)
	parent, last := keys[:len(keys)-1], keys[len(keys)-1]
	if value != nil {
		set(d.tableAt(parent), last, expanded(value))
	} else if lookUp(d.root, keys...) != nil {
		remove(d.tableAt(parent), last)
	}
}
