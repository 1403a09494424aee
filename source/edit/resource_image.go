package edit

import (
	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest"
)

func checkResourceImage(c api.ManifestChange) error {
	switch {
	case (c.Version == "") == (c.Image == ""):
		return api.Errorf(api.CodeInvalid, "give resource %s either a version or an image", ResourceName(c))
	case engines.Of(c.Type).BuiltIn():
		return api.Errorf(api.CodeInvalid, "the server of the type %s is part of Slipway, so it has no version or image "+
			"to choose", c.Type)
	}
	return manifest.CheckVersionOrImage(c.Version, c.Image)
}

// setResourceImage refuses a version for a resource with an image of its own, where it would have no effect.
func (d *document) setResourceImage(c api.ManifestChange) error {
	name := string(ResourceName(c))
	if d.resourceType(name) != c.Type {
		return api.Errorf(api.CodeConflict, "the manifest has no %s resource %s", c.Type, name)
	}
	resource := d.table(d.table(d.root, "resources"), name)
	switch own := find(resource, "image"); {
	case c.Image != "":
		set(resource, "image", text(c.Image))
		d.delete(api.ManifestChange{Kind: api.RemoveKey, Keys: []string{"resources", name, "options", "version"}})
	case own != nil:
		return api.Errorf(api.CodeInvalid, "resource %s has the image %s, so a version would have no effect; name "+
			"another image instead", name, own.Value)
	default:
		set(d.table(resource, "options"), "version", text(c.Version))
	}
	return nil
}
