package state

import "slipway/api"

// getsFolder reports whether a new app may use the folder of secrets that has its name. Choosing a name must grant
// nothing: a team can choose any free name, and the folder may still have the secrets of an earlier app.
func (v *View) getsFolder(a *api.App) bool {
	for other := range v.Apps() {
		if hasFolder(other, a.Name) {
			return false
		}
	}
	inherits := false
	for d := range v.DeletedApps() {
		switch old := &d.App; {
		case old.Name == a.Name && old.OwnFolder() == a.Name && old.Team == a.Team:
			inherits = true
		case old.Name == a.Name || hasFolder(old, a.Name):
			return false
		}
	}
	return inherits || a.Team == ""
}

// hasFolder reports whether an app may have secrets in a folder. If the app was renamed before format 14, only the
// directory of its volumes still has its first name.
func hasFolder(a *api.App, folder api.AppName) bool {
	return a.OwnFolder() == folder || !a.NoFolder && a.Volumes == string(folder)
}
