package control

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// renameNotes warns of a release that no longer uses volumes with data and has new ones instead. Data belong to the
// names of the volume and its service, so they do not follow a rename.
func renameNotes(v *state.View, r *api.Release) []string {
	a, ok := v.App(r.App)
	if !ok {
		return nil
	}
	active, ok := v.Release(a.Release)
	if !ok {
		return nil
	}
	var used []string
	for _, record := range v.Volumes(r.App) {
		for _, dir := range record.Current.Used {
			name, _, _ := strings.Cut(dir, "@")
			used = append(used, volumeName(record.Service, record.Resource, name))
		}
	}
	next := volumeNames(r)
	left := slices.DeleteFunc(volumeNames(active),
		func(name string) bool { return slices.Contains(next, name) || !slices.Contains(used, name) })
	empty := slices.DeleteFunc(next, func(name string) bool { return slices.Contains(used, name) })
	if len(left) == 0 || len(empty) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("this release starts with an empty %s, and does not use %s; data do not follow a new "+
		"name, but are kept under the old one", strings.Join(empty, " and "), strings.Join(left, " and "))}
}

// volumeNames describes the volumes that a release keeps.
func volumeNames(r *api.Release) (names []string) {
	for i := range r.Services {
		spec := &r.Services[i]
		for _, volume := range spec.Volumes {
			if volume.Kept() {
				names = append(names, volumeName(spec.Name, spec.Resource, volume.Name))
			}
		}
	}
	return names
}

func volumeName(service api.ServiceName, resource, volume string) string {
	if resource != "" {
		return "resource " + string(service.Resource())
	}
	return fmt.Sprintf("volume %s of service %s", volume, service)
}
