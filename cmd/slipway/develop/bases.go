package develop

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"slipway/api"
)

// markBases makes each change of an image start a build, if another image is built from it. Only a build can tell what
// becomes of the file there.
func (p *plan) markBases() {
	for i := range p.manifest.Services {
		build := p.manifest.Services[i].Spec.Build
		if build == nil {
			continue
		}
		for _, base := range build.Images {
			if image := p.imageOf(base.Service); image != nil {
				image.restart = true
			}
		}
	}
}

// withBases adds the services whose images the named ones are built from, and leaves only their builds in the manifest.
func withBases(services *yaml.Node, names []api.ServiceName) ([]api.ServiceName, error) {
	all := slices.Clone(names)
	for i := 0; i < len(all); i++ { // the list grows
		var service struct{ Build any } // decoding follows anchors
		n := valueOf(services, string(all[i]))
		if n == nil || n.Decode(&service) != nil {
			continue // whoever reads the manifest says what is wrong
		}
		build, _ := service.Build.(map[string]any)
		images, _ := build["images"].(map[string]any)
		for _, base := range images {
			if name, ok := base.(string); ok && !slices.Contains(all, api.ServiceName(name)) {
				all = append(all, api.ServiceName(name))
			}
		}
		if i < len(names) {
			continue
		}
		var idle yaml.Node
		if err := idle.Encode(map[string]any{"build": service.Build, "scale": map[string]int{"count": 0}}); err != nil {
			return nil, err
		}
		set(services, string(all[i]), &idle)
	}
	return all, nil
}
