package control

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/rackfile"
	"slipway/raftstore/state"
)

// Teams create variables and channels, and rename and delete apps, without touching the rack file. A file must not undo
// that work.

func sharedKeyIn(name string) state.SharedKey {
	k := ownerIn(name)
	return state.SharedKey{Team: k.Team, Reference: api.SharedPrefix + k.Name}
}

// isUnlistedShared reports whether a shared variable belongs to a team, and no applied file has listed it.
func isUnlistedShared(v *state.View, name string) bool {
	s, ok := v.Shared(sharedKeyIn(name))
	return ok && s.Team != "" && !s.InFile
}

// isUnlistedChannel is isUnlistedShared for the channel of a team or an app.
func isUnlistedChannel(v *state.View, name string) bool {
	c, ok := v.Channel(ownerIn(name))
	return ok && c.Owner() != "" && !c.InFile
}

// newlyListed returns the objects of teams and apps that a file is the first to list.
func newlyListed(v *state.View, f *rackfile.File) (shared []state.SharedKey, channels []api.ChannelKey) {
	for _, name := range slices.Sorted(maps.Keys(f.Shared)) {
		if isUnlistedShared(v, name) {
			shared = append(shared, sharedKeyIn(name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(f.Channels)) {
		if isUnlistedChannel(v, name) {
			channels = append(channels, ownerIn(name))
		}
	}
	return shared, channels
}

// skipFormerApps keeps a file from creating an empty app in place of one that was renamed or deleted. It takes such an
// app out of the file, or fails if the file has settings for it, which could not be applied.
func (d *draft) skipFormerApps(f *rackfile.File) error {
	for _, name := range slices.Sorted(maps.Keys(f.Apps)) {
		why := formerApp(d.view, api.AppName(name))
		if why == "" {
			continue
		}
		why += "; for a new app with this name, run: slipway apps create " + name
		if f.Apps[name] != (rackfile.App{}) {
			return settingError("apps."+name, api.Errorf(api.CodeConflict, "%s", why))
		}
		delete(f.Apps, name)
		d.differences = append(d.differences, rackfile.Difference{
			Action: rackfile.Keep, Path: "apps." + name, Protected: true, Details: []string{"not created: " + why},
		})
	}
	return nil
}

// formerApp says what became of the app that had a name. It returns "" if the app exists, or nothing is known of it.
func formerApp(v *state.View, name api.AppName) string {
	if _, exists := v.App(name); exists || name == "" {
		return ""
	}
	for deleted := range v.DeletedAppsNamed(name) {
		return "the app was deleted; remove it from the file, or run: slipway apps undelete " + deleted.ID
	}
	for a := range v.Apps() {
		if a.Folder == name || a.Volumes == string(name) { // both keep the first name of an app
			return fmt.Sprintf("the app was renamed to %s; change its name in the file", a.Name)
		}
	}
	if slices.ContainsFunc(v.Events(), func(e *api.Event) bool { return e.Type == "app.renamed" && e.App == name }) {
		return "the app was renamed; change its name in the file"
	}
	return ""
}
