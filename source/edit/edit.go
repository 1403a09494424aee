// Package edit changes the text of a manifest as a person would: it keeps the order of keys, and the comments. It
// checks only what it writes. Whether the result is valid is for manifest.Load to say.
//
// It also records a user's changes to a manifest that is derived from a source, and applies them to the next one.
package edit

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/internal/engines"
)

// Apply returns a manifest with some changes. A change that it has already is an error with the code conflict.
func Apply(text string, changes ...api.ManifestChange) (string, error) {
	for _, c := range changes {
		if c.Kind == api.SetText {
			text = c.Text
			continue
		}
		d, err := parse(text)
		if err != nil {
			return "", err
		}
		if err = cmp.Or(d.change(c), d.err); err != nil {
			return "", err
		}
		if text, err = d.write(); err != nil {
			return "", err
		}
	}
	return text, nil
}

// Check returns an error if no manifest could take a change.
func Check(c api.ManifestChange) error {
	if c.Service != "" {
		if err := api.CheckName("service", string(c.Service)); err != nil {
			return err
		}
	}
	switch c.Kind {
	case api.AddResource:
		return api.CheckName("resource", string(ResourceName(c)))
	case api.SetResourceImage:
		return checkResourceImage(c)
	case api.AddVolume:
		if !path.IsAbs(c.Path) || path.Clean(c.Path) == "/" || strings.Contains(c.Path, ":") {
			return api.Errorf(api.CodeInvalid, "%.100q is no path for a volume; write one such as /data", c.Path)
		}
	case api.SetPort:
		if c.Port < 0 || c.Port > 65535 {
			return api.Errorf(api.CodeInvalid, "%d is no port; write one from 1 to 65535, or 0 for none", c.Port)
		}
	case api.SetImage:
		if c.Image == "" {
			return api.Errorf(api.CodeInvalid, "no image is named; write one such as nginx:1.30")
		}
	case api.AddVariables, api.SetText:
	default:
		return api.Errorf(api.CodeInvalid, "%.40q is no kind of change to a manifest", c.Kind)
	}
	return nil
}

// ResourceName returns the name of the resource that a change adds.
func ResourceName(c api.ManifestChange) api.ResourceName {
	return cmp.Or(c.Name, engines.Of(c.Type).DefaultName, api.ResourceName(c.Type))
}

func (d *document) change(c api.ManifestChange) error {
	if err := Check(c); err != nil {
		return err
	}
	switch c.Kind {
	case api.AddResource:
		return d.addResource(string(ResourceName(c)), c.Type)
	case api.SetResourceImage:
		return d.setResourceImage(c)
	case api.AddVariables:
		for _, name := range c.Variables {
			d.add(d.root, "environment", name)
		}
		return nil
	case api.AddVolume:
		_, err := d.addVolume(c, d)
		return err
	}
	_, service, err := d.service(c.Service, c.Kind == api.SetImage)
	if err != nil {
		return err
	}
	switch c.Kind {
	case api.SetPort:
		d.setPort(service, c.Port)
	case api.SetImage:
		remove(service, "build")
		set(service, "image", text(c.Image))
	}
	return nil
}

func (d *document) addResource(name, kind string) error {
	resources := d.table(d.root, "resources")
	if find(resources, name) != nil {
		return resourceExists(name)
	}
	set(d.table(resources, name), "type", text(kind))
	for _, service := range names(find(d.root, "services")) {
		d.add(d.table(find(d.root, "services"), service), "resources", name)
	}
	return nil
}

func resourceExists(name string) error {
	return api.Errorf(api.CodeConflict, "the manifest has a resource %s already; give the new one another name", name)
}

// setPort also chooses the health check of a service that had no port: nobody knows whether it has a page at /.
func (d *document) setPort(service *yaml.Node, port int) {
	if port == 0 {
		remove(service, "port")
		return
	}
	first := find(service, "port") == nil && find(service, "health") == nil
	set(service, "port", &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(port)})
	if first {
		health := d.table(service, "health")
		health.Style = yaml.FlowStyle
		set(health, "tcp", &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
	}
}

// service returns a service; "" is the first one. With create, it adds one that is not there, which gets all variables
// and resources of the app.
func (d *document) service(name api.ServiceName, create bool) (string, *yaml.Node, error) {
	services := d.table(d.root, "services")
	known := names(services)
	chosen := cmp.Or(string(name), append(known, "web")[0])
	if slices.Contains(known, chosen) {
		return chosen, d.table(services, chosen), nil
	}
	if !create {
		return "", nil, api.NotFound("service", chosen, known)
	}
	service := d.table(services, chosen)
	d.add(service, "environment", "*")
	for _, resource := range names(find(d.root, "resources")) {
		d.add(service, "resources", resource)
	}
	return chosen, service, nil
}
