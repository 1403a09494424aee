package releases

import (
	"context"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/volumename"
	"slipway/raftstore/state"
)

// imageVolumesMax limits the volumes that one image can ask for.
const imageVolumesMax = 16

// addImageVolumes gives the services of a new release a volume for each VOLUME of their images. built means that the
// release is the first one of its build.
func (mk *Maker) addImageVolumes(v *state.View, r Draft, services []api.ServiceSpec, built bool) {
	if mk.cfg.ImageVolumes == nil || v.Format() < state.FormatV07 {
		return
	}
	for i := range services {
		spec := &services[i]
		if spec.Resource != "" || spec.Once || spec.Batch { // the rack knows the data of the first; the others have no copies
			continue
		}
		had := deployedImageVolumes(v, r.App, spec)
		declared, err := mk.cfg.ImageVolumes(context.Background(), r.Images[spec.Name]) // it reads two small files
		if err != nil {
			mk.cfg.Log.Debug("volumes of an image not read", "app", r.App, "service", spec.Name, "err", err)
			declared = had // the build may not have run yet
		}
		declared = slices.Clone(declared[:min(len(declared), imageVolumesMax)])
		for j := range declared { // services often have one Dockerfile, and the manifest may say which of them has the data
			declared[j].Inherited = declared[j].Inherited || listedByAny(services, declared[j].Path)
		}
		giveImageVolumes(spec, v.ServiceFor(r.App, spec), declared, had, built)
	}
}

func listedByAny(services []api.ServiceSpec, dir string) bool {
	return slices.ContainsFunc(services, func(s api.ServiceSpec) bool {
		volume := volumeMountedAt(s.Volumes, dir)
		return volume != nil && volume.Kept() && !volume.FromImage
	})
}

// deployedImageVolumes returns the volumes that a service has from its image now.
func deployedImageVolumes(v *state.View, app api.AppName, spec *api.ServiceSpec) []api.Volume {
	for _, r := range deployedReleases(v, app) {
		for _, name := range []api.ServiceName{spec.Name, api.ServiceName(spec.RenamedFrom)} {
			if old, ok := v.Spec(r.ID, name); ok {
				return slices.DeleteFunc(slices.Clone(old.Volumes), func(v api.Volume) bool { return !v.FromImage })
			}
		}
	}
	return nil
}

// giveImageVolumes adds the declared volumes at whose paths the manifest mounts nothing. had are the volumes that the
// service has from its image now.
//
// One copy always gets the volume, because it may write there at any time. Several copies would all be tied to one
// node, so they get an inherited volume only if they are known to write there. CheckWriters then asks whether they may
// share it. Only a new build raises that question, so that a change of variables or a rollback never does.
func giveImageVolumes(spec *api.ServiceSpec, s api.Service, declared, had []api.Volume, built bool) {
	single := s.MostCopies(spec) < 2 || spec.Stateful()
	spec.Volumes = slices.Clone(spec.Volumes)
	for _, wanted := range declared {
		dir, old := wanted.Path, volumeMountedAt(had, wanted.Path)
		if listed := volumeMountedAt(spec.Volumes, dir); listed != nil && old != nil {
			takeOver(listed, old)
		}
		holdsData := old != nil && !(old.Inherited && s.Inherited == api.VolumesUnused)
		needed := holdsData || built && (!wanted.Inherited || wroteBelow(&s, dir))
		if mounted(spec, dir) || !single && !needed {
			continue
		}
		volume := api.Volume{Name: volumename.OfPath(dir), Path: dir, PerCopy: spec.Stateful(), FromImage: true}
		// A volume that is known to be needed does not depend on what copies report, which may be out of date.
		volume.Inherited = wanted.Inherited && !wroteBelow(&s, dir) && (old == nil || old.Inherited)
		if old != nil {
			volume.Name = old.Name
		}
		if slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Name == volume.Name }) {
			volume.Name = volumename.OfPath("/from-image" + dir)
		}
		spec.Volumes = append(spec.Volumes, volume)
	}
}

// takeOver gives a volume that the manifest now lists the data of the image's volume at the same path.
func takeOver(listed, old *api.Volume) {
	if listed.Kept() && !listed.Shared && listed.Name != old.Name && listed.RenamedFrom == "" {
		listed.RenamedFrom = old.Name
	}
}

func volumeMountedAt(volumes []api.Volume, dir string) *api.Volume {
	if i := slices.IndexFunc(volumes, func(v api.Volume) bool { return v.Path == dir }); i >= 0 {
		return &volumes[i]
	}
	return nil
}

// mounted reports whether a service mounts something at a path, or above it.
func mounted(spec *api.ServiceSpec, p string) bool {
	covers := func(dir string) bool { return strings.HasPrefix(p+"/", dir+"/") }
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return covers(v.Path) }) ||
		slices.ContainsFunc(spec.Mounts, func(m api.Mount) bool { return covers(m.Path) })
}

// wroteBelow reports whether a copy of a service has written to a directory that no volume keeps.
func wroteBelow(s *api.Service, dir string) bool {
	for _, seen := range s.Seen {
		if seen.WroteBelow(dir) {
			return true
		}
	}
	return false
}

// asUsed returns releases without the inherited volumes that their services do not use, unless next has them too. A
// deployment loses nothing when it leaves those behind.
func asUsed(v *state.View, running []*api.Release, next *api.Release) (used []*api.Release) {
	for _, r := range running {
		r = new(*r)
		r.Services = slices.Clone(r.Services)
		for i := range r.Services {
			spec := &r.Services[i]
			kept := v.AsUsed(r.App, spec).Volumes
			spec.Volumes = slices.DeleteFunc(slices.Clone(spec.Volumes), func(volume api.Volume) bool {
				return !slices.Contains(kept, volume) && !slices.ContainsFunc(next.Services, func(s api.ServiceSpec) bool {
					return s.DataName() == spec.DataName() && volumeMountedAt(s.Volumes, volume.Path) != nil
				})
			})
		}
		used = append(used, r)
	}
	return used
}
