package api

import (
	"maps"
	"slices"
	"strings"

	"slipway/api/pattern"
)

// Pull records which image a build got for a name, so that later builds need not download it again.
type Pull struct {
	// Name is a hash of the image's full name. The name itself can contain the values of variables.
	Name string `json:"name,omitzero" since:"14"`
	// Platforms are the platforms that the build asked for, separated by commas.
	Platforms string `json:"platforms,omitzero" since:"14"`
	// Origin is the digest in the image's own registry, which often covers more platforms than the rack stores.
	Origin string `json:"origin,omitzero" since:"14"`
	// Image is the rack's copy.
	Image Image `json:"image,omitzero" since:"14"`
	// Public means that the registry serves the image without a login, so other apps may use the copy.
	Public bool `json:"public,omitzero" since:"14"`
	// Unconfirmed means that the build needed the current image of a tag, and only a mirror said which one that is.
	Unconfirmed bool `json:"unconfirmed,omitzero" since:"15"`
	// OfFormerTeam means that the image is not public, and that the app has moved to another team since the pull. A
	// build must not reuse the copy, because the new team may have no login for the image.
	OfFormerTeam bool `json:"of_former_team,omitzero" since:"16"`
}

// Unconfirmed reports whether an image of the build may be out of date; see Pull.Unconfirmed.
func (b *Build) Unconfirmed() bool {
	return slices.ContainsFunc(b.Pulls, func(p Pull) bool { return p.Unconfirmed })
}

// PullOptions tell a build which images the rack already has, and where to fetch the others.
type PullOptions struct {
	// Kept has the images of the services whose tags must not be looked up again.
	Kept map[ServiceName]Image `json:"kept,omitempty"`
	// KeptBases is the same for the images that Dockerfiles name.
	KeptBases []Pull `json:"kept_bases,omitempty"`
	// Known has the app's own recent pulls, followed by the public pulls of other apps.
	Known []Pull `json:"known,omitempty"`
	// Mirrors is RackSettings.RegistryMirrors.
	Mirrors map[string]string `json:"mirrors,omitempty"`
	// Report is always true. Without it, an agent of version 0.6.0 does not report the pulls of this build.
	Report bool `json:"report,omitempty"`
}

var mirrorPath = pattern.New(`^(/[a-z0-9]+([._-][a-z0-9]+)*)*$`)

// checkMirrors validates RackSettings.RegistryMirrors.
func checkMirrors(mirrors map[string]string) *Error {
	const mirrorsMax, lengthMax = 100, 200
	if len(mirrors) > mirrorsMax {
		return Errorf(CodeInvalid, "%d registry_mirrors are too many, the limit is %d", len(mirrors), mirrorsMax)
	}
	for _, registry := range slices.Sorted(maps.Keys(mirrors)) {
		server, err := RegistryServer(registry)
		if err != nil {
			return Errorf(CodeInvalid, "registry_mirrors: %v", err)
		}
		if server != registry {
			return Errorf(CodeInvalid, "registry_mirrors: write %.200q as %s", registry, server)
		}
		mirror := mirrors[registry]
		host, _, _ := strings.Cut(mirror, "/")
		if _, err := RegistryServer(host); err != nil || len(mirror) > lengthMax ||
			!mirrorPath.MatchString(mirror[len(host):]) {
			return Errorf(CodeInvalid, "registry_mirrors: %.200q is not a valid mirror for %s; write a host with an "+
				"optional port and path, without https://, such as mirror.example.com:5000/hub", mirror, registry)
		}
	}
	return nil
}
