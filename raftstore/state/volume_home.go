package state

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// homes finds where the volumes of the services of an app are.
type homes struct {
	app     api.AppName
	records []*api.VolumeRecord
	// before are the services of the release that the app has now.
	before []api.ServiceSpec
}

func (v *View) homes(app api.AppName) *homes {
	h := &homes{app: app, records: slices.Collect(table.Values(v.volumes, string(app)+"/"))}
	r, ok := v.releaseFor(app)
	if a, known := v.App(app); known && a.Origin != "" && (!ok || len(r.Services) == 0) {
		r, ok = v.releaseFor(a.Origin) // a clone may get its data
	}
	if ok {
		h.before = r.Services
	}
	return h
}

// SetHomes gives the services of a new release their homes, so that each finds the data that its volumes have. It
// refuses services that would need the data of two records.
func (v *View) SetHomes(app api.AppName, specs []api.ServiceSpec) *api.Error {
	h := v.homes(app)
	for _, group := range sharingGroups(specs) {
		home, err := h.of(group)
		if err != nil {
			return err
		}
		for _, spec := range group {
			if i := slices.IndexFunc(specs, func(s api.ServiceSpec) bool { return s.DataName() == home }); i >= 0 &&
				keepsVolumes(&specs[i]) && !mayShare(&specs[i]) {
				return api.Errorf(api.CodeConflict,
					"the volumes of service %s are kept under the name %s, which a stateful service, an agent or a resource cannot have; give that another name",
					spec.Name, home)
			}
			spec.SetHome(home)
		}
	}
	return nil
}

func mayShare(spec *api.ServiceSpec) bool {
	return spec.Pinned() && spec.Resource == "" && !spec.Stateful()
}

// sharingGroups returns the services with volumes in groups, so that none shares a volume with one of another group.
func sharingGroups(specs []api.ServiceSpec) (groups [][]*api.ServiceSpec) {
	users := map[string][]int{}
	for i := range specs {
		for _, name := range specs[i].SharedVolumes() {
			users[name] = append(users[name], i)
		}
	}
	taken := make([]bool, len(specs))
	for i := range specs {
		var group []*api.ServiceSpec
		for next := []int{i}; len(next) > 0; next = next[1:] {
			if spec := &specs[next[0]]; !taken[next[0]] && mayShare(spec) {
				taken[next[0]], group = true, append(group, spec)
				for _, name := range spec.SharedVolumes() {
					next, users[name] = append(next, users[name]...), nil
				}
			}
		}
		if group != nil {
			groups = append(groups, group)
		}
	}
	return groups
}

// holding says that the data of a volume of a service are in a home.
type holding struct {
	service, home api.ServiceName
	volume        string
}

// of returns the home of a group: where its data are, else where they are about to be, else its first service that has
// copies.
func (h *homes) of(group []*api.ServiceSpec) (api.ServiceName, *api.Error) {
	var found holding
	var planned, first api.ServiceName
	for _, spec := range group {
		if !spec.Once {
			first = cmp.Or(first, spec.DataName())
		}
		for _, volume := range spec.Volumes {
			if !volume.Kept() {
				continue
			}
			planned = cmp.Or(planned, h.planned(spec.DataName(), volume))
			holders, err := h.inUse(spec.DataName(), volume)
			if err != nil {
				return "", err
			}
			for _, home := range holders {
				next := holding{spec.Name, home, volume.Name}
				if found = cmp.Or(found, next); found.home != home {
					return "", h.apart(found, next)
				}
			}
		}
	}
	return cmp.Or(found.home, planned, first, group[0].DataName()), nil
}

// planned returns the home that a volume has in the present release; "" if that does not have it.
func (h *homes) planned(service api.ServiceName, volume api.Volume) api.ServiceName {
	for i := range h.before {
		spec := &h.before[i]
		if slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool {
			return v.Kept() && v.Name == volume.Name && v.Shared == volume.Shared && (v.Shared || spec.DataName() == service)
		}) {
			return spec.Home()
		}
	}
	return ""
}

// holders returns the homes whose records have a volume: as a shared one, or as that of a service alone.
func (h *homes) holders(service api.ServiceName, volume api.Volume) (all []api.ServiceName) {
	for _, r := range h.records {
		own := api.Volume{Name: volume.Name}
		if r.Service != service {
			own.Owner = service
		}
		has := slices.Contains(r.Current.Used, own.Directory(r.Slot))
		if volume.Shared {
			has = slices.Contains(r.Shared, volume.Name)
		}
		if has && r.Resource == "" {
			all = append(all, r.Service)
		}
	}
	if planned := h.planned(service, volume); slices.Contains(all, planned) {
		return []api.ServiceName{planned} // the others have what an earlier release has left
	}
	return slices.Compact(all)
}

// inUse returns the homes with data that a service expects in a volume. One that is declared now keeps the data that
// it had before.
func (h *homes) inUse(service api.ServiceName, volume api.Volume) ([]api.ServiceName, *api.Error) {
	all, own := h.holders(service, volume), api.Volume{Name: volume.Name}
	if !volume.Shared && len(all) == 0 && h.hasShared(service, volume.Name) {
		return nil, api.Errorf(api.CodeConflict,
			"service %s would start without the data of volume %s; keep it declared at the top, or give the service a volume of another name",
			service, volume.Name)
	}
	if !volume.Shared || len(all) > 0 && h.planned(service, own) == "" {
		return all, nil
	}
	for _, home := range h.holders(service, own) {
		if home != service {
			return nil, api.Errorf(api.CodeConflict,
				"volume %s of service %s has data, and cannot become a shared one, because it is kept with those of %s; declare one with another name, and copy the files there",
				volume.Name, service, home)
		}
		all = append(all, home)
	}
	return all, nil
}

// hasShared reports whether a service has a shared volume with data in the present release.
func (h *homes) hasShared(service api.ServiceName, name string) bool {
	return len(h.holders(service, api.Volume{Name: name, Shared: true})) > 0 &&
		slices.ContainsFunc(h.before, func(s api.ServiceSpec) bool {
			return s.DataName() == service && slices.Contains(s.SharedVolumes(), name)
		})
}

// apart returns the error for services that would need the data of two records.
func (h *homes) apart(a, b holding) *api.Error {
	if a.volume == b.volume {
		return api.Errorf(api.CodeConflict,
			"volume %s cannot be shared yet: %s and %s each have their own, with data; remove it from the services whose files you do not need, deploy, and then add it to them again; their files stay on their node, and slipway ps cp copies them before",
			a.volume, a.home, b.home)
	}
	return api.Errorf(api.CodeConflict,
		"volume %s of %s and volume %s of %s have data in separate places, and services that share a volume need all their data in one place; give one of the two a new name, which starts empty, and copy its files with slipway ps cp; the old data is kept, see: slipway volumes -a %s",
		a.volume, a.service, b.volume, b.service, h.app)
}

// checkHomes refuses a release that would not find data, because they have come to another home since it was made.
func (c *change) checkHomes(a *api.App, r *api.Release) *api.Error {
	if r.ID == a.Release {
		return nil
	}
	h := c.homes(a.Name)
	h.before = r.Services
	for i := range r.Services {
		spec := &r.Services[i]
		for _, volume := range spec.Volumes {
			if !volume.Kept() || !mayShare(spec) {
				continue
			}
			if all := h.holders(spec.DataName(), volume); len(all) > 0 && all[0] != spec.Home() {
				return api.Errorf(api.CodeConflict,
					"release %s is older than the data of volume %s, and would start service %s without that data; create the release again: slipway rollback %[1]s -a %[4]s",
					r.ID, volume.Name, spec.Name, a.Name)
			}
		}
	}
	return nil
}

// homeLike returns the home in another app that a backup of a record goes to: that with the same shared volumes, or
// else that with the same name.
func (v *View) homeLike(from *api.VolumeRecord, app api.AppName) (api.ServiceKey, *api.Error) {
	h, home := v.homes(app), api.ServiceName("")
	for _, name := range from.Shared {
		there := h.planned("", api.Volume{Name: name, Shared: true})
		own := slices.ContainsFunc(from.Current.Used, func(used string) bool { return !slices.Contains(from.Shared, used) })
		if home = cmp.Or(home, there); there != "" && (there != home || there != from.Service && own) {
			return api.ServiceKey{}, api.Errorf(api.CodeConflict,
				"app %s keeps volume %s with other volumes than app %s does, so nothing was restored; make a clone instead: slipway apps clone --with-data",
				app, name, from.App)
		}
	}
	into := api.ServiceKey{App: app, Service: cmp.Or(home, from.Service)}
	return into, v.checkSameDirectories(from, into)
}

// checkSameDirectories refuses a backup of another app in which a rename has left a volume under another name. The
// volume would be empty after the restore.
func (v *View) checkSameDirectories(from *api.VolumeRecord, into api.ServiceKey) *api.Error {
	var theirs []api.Volume
	for _, spec := range v.Sharers(from.Key()) {
		theirs = append(theirs, spec.Volumes...)
	}
	for _, spec := range v.Sharers(into) {
		for _, volume := range spec.Volumes {
			same := func(o api.Volume) bool { return o.ManifestName() == volume.ManifestName() && o.Owner == volume.Owner }
			if i := slices.IndexFunc(theirs, same); i >= 0 && theirs[i].Name != volume.Name {
				return api.Errorf(api.CodeConflict, "apps %s and %s store volume %s under different names because of a rename, "+
					"so nothing was restored; make a clone instead: slipway apps clone --with-data",
					from.App, into.App, volume.ManifestName())
			}
		}
	}
	return nil
}

// sharedAt returns the shared volumes that the services of a home have.
func (v *View) sharedAt(home api.ServiceKey) (names []string) {
	for _, spec := range v.Sharers(home) {
		names = union(names, spec.SharedVolumes())
	}
	return names
}
