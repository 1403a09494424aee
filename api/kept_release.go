package api

import (
	"slices"

	"slipway/api/pattern"
)

// KeptRelease is a release of Slipway that a rack keeps, for new machines and for the computers of its users.
type KeptRelease struct {
	Version string        `json:"version,omitempty" since:"13"`
	Files   []ReleaseFile `json:"files,omitempty" since:"13"`
}

// ReleaseFile is a package, or the CLI for one system.
type ReleaseFile struct {
	Name   string `json:"name,omitempty" since:"13"`
	Digest string `json:"digest,omitempty" since:"13"` // "sha256:…"
	Size   Bytes  `json:"size,omitempty" since:"13"`
}

// releaseFilesMax is well above the files of one release.
const releaseFilesMax = 32

var (
	releaseFileName = pattern.New(`^slipway[-_][\w.+~-]{1,120}$`)
	releaseDigest   = pattern.New(`^sha256:[0-9a-f]{64}$`)
)

// IsReleaseFile reports whether a package or a CLI can have a name.
func IsReleaseFile(name string) bool { return releaseFileName.MatchString(name) }

// Check returns an error if the files cannot be those of a release.
func (r *KeptRelease) Check() *Error {
	if r.Version == "" || len(r.Version) > 100 || len(r.Files) == 0 || len(r.Files) > releaseFilesMax {
		return Errorf(CodeInvalid, "a release of Slipway has a version, and 1 to %d files", releaseFilesMax)
	}
	for _, f := range r.Files {
		if !IsReleaseFile(f.Name) || !releaseDigest.MatchString(f.Digest) {
			return Errorf(CodeInvalid, "%.80q with the digest %.80q is no file of a release of Slipway", f.Name, f.Digest)
		}
	}
	return nil
}

// File returns the file with a name.
func (r *KeptRelease) File(name string) (ReleaseFile, bool) {
	if i := slices.IndexFunc(r.Files, func(f ReleaseFile) bool { return f.Name == name }); i >= 0 {
		return r.Files[i], true
	}
	return ReleaseFile{}, false
}
