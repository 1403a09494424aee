package releases

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// history tells which data the names in an app's manifests have stood for.
type history struct {
	app api.AppName
	// services are those of the deployed releases: the release in force first, then from newest to oldest.
	services []*api.ServiceSpec
	records  []*api.VolumeRecord
}

// historyOf returns the history of an app. A new clone or preview has that of its origin, whose data it may get.
func historyOf(v *state.View, app api.AppName) history {
	h := history{app: app, records: v.Volumes(app)}
	for _, r := range deployedReleases(v, app) {
		for i := range r.Services {
			h.services = append(h.services, &r.Services[i])
		}
	}
	return h
}

// deployedReleases returns the releases of an app that were deployed: the one in force first, then from newest to
// oldest. A new clone or preview has those of its origin.
func deployedReleases(v *state.View, app api.AppName) []*api.Release {
	a, ok := v.App(app)
	if !ok {
		return nil
	}
	all := deployedTo(v, a)
	from := a.Origin
	if a.Preview != nil {
		from = a.Preview.App
	}
	if origin, ok := v.App(from); ok && len(all) == 0 {
		return deployedTo(v, origin)
	}
	return all
}

func deployedTo(v *state.View, a *api.App) (all []*api.Release) {
	ids := []api.ReleaseID{v.TargetRelease(a), a.Release}
	for d := range v.Deployments(a.Name) {
		ids = append(ids, d.Release)
	}
	for _, id := range slices.Compact(ids) {
		if r, ok := v.Release(id); ok && len(r.Services) > 0 {
			all = append(all, r)
		}
	}
	return all
}

// recordOf returns a record in a home; nil if there is none.
func (h history) recordOf(home api.ServiceName) *api.VolumeRecord {
	if i := slices.IndexFunc(h.records, func(r *api.VolumeRecord) bool { return r.Service == home }); i >= 0 {
		return h.records[i]
	}
	return nil
}

// lookup returns the name under which the data of a name in a manifest is stored, or "" if there is no such data. from
// is the renamedFrom with which the name was last deployed.
type lookup func(name string) (stored, from string)

// storedName returns the name under which the data of a manifest's entry is stored. A renamedFrom acts only once, so it
// can stay or be removed afterwards. known is false if it is new and names nothing.
func storedName(find lookup, name, renamedFrom string) (stored string, known bool) {
	own, deployedFrom := find(name)
	if renamedFrom == "" || renamedFrom == deployedFrom {
		return cmp.Or(own, name), true
	}
	former, _ := find(renamedFrom)
	return cmp.Or(former, own, name), former != ""
}

// unknownName is a renamedFrom that names nothing. That is normal in an app that never had the old name.
type unknownName struct{ entry, from string }

// checkUnknown takes an unknown name for a mistake if the app has data that nothing would use.
func (h history) checkUnknown(unknown []unknownName, unused []string) error {
	if len(unknown) == 0 || len(unused) == 0 {
		return nil
	}
	slices.Sort(unused)
	return api.Errorf(api.CodeInvalid, "%s cannot be renamed from %.80q, because app %s has no such data; this manifest "+
		"does not use the data of %s; correct the old name, or remove the line to go on without that data",
		unknown[0].entry, unknown[0].from, h.app, strings.Join(slices.Compact(unused), ", "))
}

// nameReused returns the error for two entries of a manifest that stand for the same data.
func nameReused(kinds, a, b string) error {
	return api.Errorf(api.CodeConflict, "%s %s and %s would use the same data because of a rename; "+
		"a former name cannot be reused, so give the new one another name", kinds, a, b)
}
