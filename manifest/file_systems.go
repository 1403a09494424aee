package manifest

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// fileSystemPlaces says where the resources of the type efs are.
func (m *Manifest) fileSystemPlaces() (places map[string]api.Place) {
	for _, r := range m.Resources {
		switch {
		case r.Type != typeFiles:
		case r.Managed != "":
			places = values.With(places, string(r.Name), api.PlaceAWS)
		default:
			places = values.With(places, string(r.Name), api.PlaceRack)
		}
	}
	return places
}

// volumeFor returns the shared volume for the mount of a file system in the rack. It returns false for other mounts.
func (m *Manifest) volumeFor(mount api.Mount) (api.Volume, bool) {
	server, dir, _ := strings.Cut(mount.Share, ":")
	v := api.Volume{
		Name: mounts.FileSystemVolume(server), Sub: strings.Trim(dir, "/"), Path: mount.Path, ReadOnly: mount.ReadOnly,
		Shared: true,
	}
	return v, slices.ContainsFunc(m.Resources, func(r Resource) bool { return string(r.Name) == server && r.isVolume() })
}

// fileSystems turns the mounts of file systems in the rack into shared volumes. It needs all services.
func (l *loader) fileSystems(m *Manifest) {
	isVolume := func(mount api.Mount) bool {
		_, ok := m.volumeFor(mount)
		return ok
	}
	for i := range m.Services {
		s, spec := &m.Services[i], &m.Services[i].Spec
		if slices.ContainsFunc(spec.Mounts, isVolume) && !spec.WritesSharedVolume() {
			spec.Overlap = true // old and new copies write side by side, as at AWS
		}
		for _, mount := range spec.Mounts {
			if v, ok := m.volumeFor(mount); ok {
				spec.Volumes = append(spec.Volumes, v)
			}
		}
		spec.Mounts = slices.DeleteFunc(spec.Mounts, isVolume)
		if spec.InitContainer != nil {
			l.initFileSystems(m, s)
		}
	}
}

// initFileSystems gives an init container the volumes of its service in the place of file systems in the rack.
func (l *loader) initFileSystems(m *Manifest, s *Service) {
	for i := range s.Spec.InitContainer.Mounts {
		mount := &s.Spec.InitContainer.Mounts[i]
		wanted, inRack := m.volumeFor(*mount)
		same := slices.IndexFunc(s.Spec.Volumes, func(v api.Volume) bool {
			return v.Shared && v.Name == wanted.Name && v.Sub == wanted.Sub
		})
		switch at, name := s.node.Get("initContainer"), tree.Short(string(s.Spec.Name)); {
		case !inRack:
		case same < 0:
			l.Problem(at, "service %s: in the rack a file system is a volume, and an init container gets only "+
				"the volumes of its service", name).Hint("mount the same directory in the service too")
		default:
			mount.Share, mount.Volume = "", s.Spec.Volumes[same].Path
		}
	}
}

// unmountedNotes lists the file systems at AWS that no service mounts.
func (m *Manifest) unmountedNotes() (notes []string) {
	for _, r := range m.Resources {
		names := func(mount api.Mount) bool { return strings.HasPrefix(mount.Share, string(r.Name)+":") }
		mountsIt := func(s Service) bool {
			return slices.ContainsFunc(s.Spec.Mounts, names) ||
				s.Spec.InitContainer != nil && slices.ContainsFunc(s.Spec.InitContainer.Mounts, names)
		}
		if r.Managed == typeFiles && !slices.ContainsFunc(m.Services, mountsIt) {
			notes = append(notes, "resource "+string(r.Name)+" is a file system at AWS that no service mounts; "+
				"mount it, or remove it from the manifest")
		}
	}
	return notes
}

// CheckNew returns a *Problems if a service would not get the storage that it asks for, or a timer's schedule is
// ambiguous, unless it is the same in Options.Deployed. Load only warns of that, so that deployed apps go on. A new
// build is refused.
func (m *Manifest) CheckNew() error {
	if len(m.refusals) == 0 {
		return nil
	}
	refused := &Problems{}
	for _, f := range m.refusals {
		refused.List = append(refused.List, problemOf(f))
	}
	return refused
}
