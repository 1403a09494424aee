package machines

import (
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"slipway/api"
	"slipway/api/pattern"
)

// versions returns the versions that the server and the agent of a machine run.
func (m member) versions() (all []string) {
	if m.server != nil {
		all = append(all, m.server.Version)
	}
	if m.node != nil {
		all = append(all, m.node.Version)
	}
	return all
}

// other returns a version that a machine runs and that is not the given one; false if there is none.
func (m member) other(version string) (string, bool) {
	for _, v := range m.versions() {
		if v != version {
			return v, true
		}
	}
	return "", false
}

// awaitsUpgrade reports whether a machine has yet to work with a version. One that has it and does not work counts too:
// an upgrade must not get past it.
func (m member) awaitsUpgrade(version string) bool {
	_, behind := m.other(version)
	return behind || m.missing() != ""
}

// nextUpgrade returns the machine to upgrade among those that have a parcel. One that has the package installed comes
// first: an interrupted run may be restarting it, which the rack notices only after some seconds.
func (all fleet) nextUpgrade(due map[string]parcel, version string) (member, bool) {
	if m, ok := all.next(func(m member) bool { return due[m.id()].to != nil && due[m.id()].to.version == version }); ok {
		return m, true
	}
	return all.next(func(m member) bool { return due[m.id()].to != nil })
}

var releaseNumber = pattern.New(`^v?(\d{1,6})\.(\d{1,6})\.`)

// release returns the first two numbers of a version; false if it has none.
func release(version string) (major, minor int, ok bool) {
	found := releaseNumber.FindStringSubmatch(version)
	if found == nil {
		return 0, 0, false
	}
	major, _ = strconv.Atoi(found[1]) // digits
	minor, _ = strconv.Atoi(found[2])
	return major, minor, true
}

// isOlder reports whether version a comes before b. It is false if either is not a semantic version.
func isOlder(a, b string) bool {
	a, b = "v"+strings.TrimPrefix(a, "v"), "v"+strings.TrimPrefix(b, "v")
	return semver.IsValid(a) && semver.IsValid(b) && semver.Compare(a, b) < 0
}

// checkVersion returns an error if a version is older than that of a machine, or skips one.
func (all fleet) checkVersion(version string) error {
	major, minor, ok := release(version)
	for _, m := range all {
		for _, has := range m.versions() {
			switch hasMajor, hasMinor, known := release(has); {
			case !ok || !known:
			case isOlder(version, has):
				return api.Errorf(api.CodeConflict, "%s runs %s, which is newer than the package (%s); to go back, see "+
					"docs/rack/upgrade.md", m.name(), has, version)
			case major == hasMajor && minor > hasMinor+1:
				return api.Errorf(api.CodeConflict, "%s runs %s, and the package (%s) skips a version; first upgrade to %d.%d",
					m.name(), has, version, major, hasMinor+1)
			}
		}
	}
	return nil
}
