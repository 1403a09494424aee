package releases

import (
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
)

// CheckWriters refuses to deploy services if several copies of one would write to the same volume, and nobody has said
// that they may. Do not call it for a rollback, which runs one copy instead.
func CheckWriters(v *state.View, app api.AppName, services []api.ServiceSpec) error {
	for i := range services {
		if err := checkWritersOf(v, v.ServiceFor(app, &services[i]), &services[i]); err != nil {
			return err
		}
	}
	return nil
}

// CheckScaledWriters is CheckWriters for a change to the record of a service. The change must suit the active release
// and the one that is being deployed. A change that adds no copy and withdraws no permission always passes.
func CheckScaledWriters(v *state.View, a *api.App, next api.Service) error {
	ids := []api.ReleaseID{a.Release}
	if target, ok := Target(v, a); ok {
		ids = append(ids, target.ID)
	}
	for _, id := range ids {
		spec, ok := v.Spec(id, next.Key.Service)
		if !ok {
			continue
		}
		now := v.ServiceFor(a.Name, spec)
		if next.MostCopies(spec) <= now.MostCopies(spec) && (next.SharesVolumes || !now.SharesVolumes) {
			continue
		}
		if err := checkWritersOf(v, next, spec); err != nil {
			return err
		}
	}
	return nil
}

func checkWritersOf(v *state.View, s api.Service, spec *api.ServiceSpec) error {
	volume, contested := s.ContestedVolume(spec)
	if !contested || sharesUnrecorded(v, s.Key) {
		return nil
	}
	copies, otherwise := fmt.Sprintf("%d copies", s.MostCopies(spec)), "keep to one copy"
	rolling := *spec
	rolling.Canary = nil
	if s.MostCopies(&rolling) < 2 {
		copies, otherwise = "the old and the new copy", "deploy without a canary or blue-green"
	}
	if volume.FromImage {
		otherwise += fmt.Sprintf(", or, if the files in this VOLUME of the image may be lost, mount %s there",
			scratchMount(spec))
	}
	return api.Errorf(api.CodeConflict,
		"nothing was changed, because %s of service %s would write to the same volume at %s, which corrupts a database; "+
			"if they can share it, as with uploaded files, run: slipway scale %[2]s --share-volumes -a %[4]s; otherwise %s",
		copies, spec.Name, volume.Path, s.Key.App, otherwise)
}

// sharesUnrecorded reports whether a service, or that of a clone's origin, will get the permission when the upgrade of
// the rack is finished. Until then, the rack cannot record it.
func sharesUnrecorded(v *state.View, key api.ServiceKey) bool {
	a, ok := v.App(key.App)
	return ok && v.Format() < state.FormatV07 &&
		(HasSeveralWriters(v, key) || HasSeveralWriters(v, api.ServiceKey{App: a.Origin, Service: key.Service}))
}

// scratchMount names the kind of mount that declines a VOLUME, in the words of the service's source.
func scratchMount(spec *api.ServiceSpec) string {
	if spec.Docker != "" {
		return "a tmpfs"
	}
	return "an emptyDir"
}

// HasSeveralWriters reports whether the copies of a service already share a volume of its manifest without permission,
// as they could up to version 0.6. In a stopped app, the release that ran last counts.
func HasSeveralWriters(v *state.View, key api.ServiceKey) bool {
	s, ok := v.Service(key)
	a, exists := v.App(key.App)
	if !ok || !exists {
		return false
	}
	declared := *s
	declared.Inherited = api.VolumesUnused
	for _, r := range deployedTo(v, a) {
		if spec, ok := v.Spec(r.ID, key.Service); ok {
			if _, contested := declared.ContestedVolume(spec); contested {
				return true
			}
		}
		if active, ok := v.Release(a.Release); !r.Stopped && (r.ID == a.Release || !ok || active.Stopped) {
			break
		}
	}
	return false
}
