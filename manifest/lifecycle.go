package manifest

import (
	"slipway/api"
	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/tree"
)

// lifecycle reads the init container and the commands that run beside the main one in each copy.
func (l *loader) lifecycle(s *Service, n *tree.Node, m *Manifest) {
	cycle, init := n.Get("lifecycle"), n.Get("initContainer")
	s.Moments = map[api.Moment][]string{}
	for _, moment := range []api.Moment{api.MomentPostStart, api.MomentPreStop} {
		if command := l.command(cycle.Get(string(moment))); len(command) > 0 {
			s.Moments[moment] = command
			s.Spec.Moments = append(s.Spec.Moments, moment)
		}
	}
	if init != nil {
		l.initContainer(s, init, m)
	}
	for _, command := range s.Moments {
		for _, word := range command {
			l.deliver(n, len(word))
		}
	}
}

// initContainer reads the init container, which runs before the main command of each copy. It has the environment and
// secrets of the service.
func (l *loader) initContainer(s *Service, n *tree.Node, m *Manifest) {
	command, image := l.command(n.Get("command")), n.Get("image").String("")
	if len(command) == 0 && image == "" {
		l.Problem(n, "the init container of service %s has no command, and would run the service itself",
			s.Spec.Name).Hint("add command: to " + n.Path)
		return
	}
	in := mounts.Paths{Owner: "the init container of service " + string(s.Spec.Name), Taken: map[string]bool{}}
	init := &api.InitContainer{Image: image, Mounts: l.mounts.InitDirectories(&s.Spec, in, s.node)}
	init.Files = l.configFiles(in, n.Get("configMounts"), m)
	for _, f := range s.Spec.Files {
		if f.Secret != "" && !in.Taken[f.Path] {
			init.Files = append(init.Files, f)
		}
	}
	if len(command) > 0 {
		s.Moments[api.MomentInit] = command
	}
	s.Spec.InitContainer = init
}

// Builds returns the services that a build creates images for: those of Specs, one for each init container with its own
// image, and one for the client programs of each resource that AWS holds.
func (m *Manifest) Builds() []api.ServiceSpec {
	specs := m.Specs()
	for i := range m.Services {
		s := &m.Services[i]
		specs[i].PullLogins = s.pulls
		if own := s.Spec.InitContainer; own != nil && own.Image != "" {
			specs = append(specs, api.ServiceSpec{Name: api.InitImage(s.Spec.Name), Image: own.Image, PullLogins: s.pulls})
		}
	}
	for i := range m.Resources {
		if image := m.Resources[i].clientImage(); image != "" && len(specs) > 0 {
			specs = append(specs, api.ServiceSpec{Name: m.Resources[i].Name.Service() + api.ClientImage, Image: image})
		}
	}
	return specs
}
