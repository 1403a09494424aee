package edit

import (
	"cmp"
	"path"
	"slices"
	"strconv"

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
		err := d.change(c)
		d.keepLists(old)
		return err
	})
}

// keepLists puts what the lists of services have in an old manifest before what the document adds to them.
func (d *document) keepLists(old *document) {
	services := find(d.root, "services")
	for _, name := range names(services) {
		for _, key := range []string{"resources", "volumes"} {
			list, had := find(find(services, name), key), find(find(find(old.root, "services"), name), key)
			if list == nil || had == nil || had.Kind != yaml.SequenceNode {
				continue
			}
			added := slices.DeleteFunc(list.Content, func(n *yaml.Node) bool {
				return slices.ContainsFunc(had.Content, func(o *yaml.Node) bool { return o.Value == n.Value })
			})
			list.Content, list.Style = slices.Concat(had.Content, added), had.Style
		}
	}
}

// ComposeLines is Lines for a Compose file. image returns that of a type of resource.
func ComposeLines(
	services []api.ServiceName, image func(kind string) string, changes ...api.ManifestChange,
) (string, error) {
	return lines(services, changes, func(d *document, c api.ManifestChange) error { return d.compose(c, image) })
}

func lines(
	services []api.ServiceName, changes []api.ManifestChange, change func(*document, api.ManifestChange) error,
) (string, error) {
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

// passwords are the variables without which the image of a database does not start.
var passwords = map[string]string{
	"postgres": "POSTGRES_PASSWORD", "postgis": "POSTGRES_PASSWORD", "mysql": "MYSQL_ROOT_PASSWORD",
	"mariadb": "MARIADB_ROOT_PASSWORD",
}

func (d *document) compose(c api.ManifestChange, image func(kind string) string) error {
	_, service, err := d.service(c.Service, false)
	if err != nil {
		return err
	}
	switch all := find(d.root, "services"); c.Kind {
	case api.AddResource:
		name := string(ResourceName(c))
		if slices.Contains(names(all), name) {
			return api.Errorf(api.CodeConflict, "there is a service %s already; give the new one another name", name)
		}
		set(d.table(all, name), "image", text(image(c.Type)))
		if variable := passwords[c.Type]; variable != "" {
			d.add(d.table(all, name), "environment", variable)
		}
	case api.AddVariables:
		for _, name := range c.Variables {
			d.add(service, "environment", name)
		}
	case api.AddVolume:
		d.add(service, "volumes", path.Base(c.Path)+":"+path.Clean(c.Path))
		set(d.table(d.root, "volumes"), path.Base(c.Path), &yaml.Node{Kind: yaml.MappingNode})
	case api.SetPort:
		d.add(service, "ports", strconv.Itoa(c.Port))
	case api.SetImage:
		set(service, "image", text(c.Image))
	}
	return nil
}
