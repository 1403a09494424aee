package manifest

import (
	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// baseImages reads which builds use the images of others. It needs all services.
func (l *loader) baseImages(m *Manifest) {
	at := map[[2]api.ServiceName]*tree.Node{}
	uses := map[api.ServiceName][]api.ServiceName{}
	for i := range m.Services {
		spec, images := &m.Services[i].Spec, m.Services[i].node.Get("build", "images")
		if spec.Build == nil {
			continue
		}
		for _, f := range images.Entries() {
			if base, ok := l.baseImage(m, spec.Name, f); ok {
				spec.Build.Images = append(spec.Build.Images, base)
				uses[spec.Name] = append(uses[spec.Name], base.Service)
				at[[2]api.ServiceName{spec.Name, base.Service}] = f.Value
			}
		}
	}
	if way := circle(m, uses); way != nil {
		l.Problem(at[[2]api.ServiceName(way[len(way)-2:])], "services are built from each other in a circle: %s",
			arrows(way)).Hint("build one of them from another image")
	}
}

// baseImage reads one entry of build.images.
func (l *loader) baseImage(m *Manifest, of api.ServiceName, f tree.Field) (api.BaseImage, bool) {
	base := api.BaseImage{Name: f.Name, Service: api.ServiceName(f.Value.String(""))}
	_, valid := values.ImageRef(f.Name)
	switch other := m.service(base.Service); {
	case !valid || f.Name == "scratch" || f.Name == "context": // the engine has its own meaning for these
		l.Problem(f.Value, "service %s: a build cannot use an image under the name %s", of, tree.Quote(f.Name)).
			Hint("choose a name such as base")
	case other == nil:
		l.Problem(f.Value, "service %s is built from a service that does not exist: %s", of, tree.Short(f.Value.Source)).
			Hint(m.nearService(f.Value))
	case other.Spec.Build == nil:
		l.Problem(f.Value, "service %s is built from service %s, which is not built", of, tree.Short(f.Value.Source)).
			Hint("name its image in the Dockerfile instead")
	default:
		return base, true
	}
	return base, false
}
