// Package volumename has the rules for the names of volumes. A volume's name says where its data is, so the code that
// reads manifests and the code that edits them must agree on it.
package volumename

import (
	"crypto/sha256"
	"encoding/hex"
	"path"
	"strings"

	"slipway/api/pattern"
)

var valid = pattern.New(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// Valid reports whether a volume can have a name.
func Valid(name string) bool { return valid.MatchString(name) }

// OfPath converts a path to a name: "/var/data" becomes "var-data". Characters that are not valid in a name
// become "_". If the result could be ambiguous, it ends in a hash of the path.
func OfPath(p string) string {
	p = strings.Trim(path.Clean(p), "/")
	name := strings.ReplaceAll(p, "/", "-")
	if Valid(name) && !strings.Contains(p, "-") {
		return name
	}
	clean := strings.Map(func(r rune) rune {
		if r < 0x80 && Valid("a"+string(r)) {
			return r
		}
		return '_'
	}, name)
	if len(clean) > 40 {
		clean = clean[:40]
	}
	return "v" + clean + "-" + digest(p)
}

func digest(s string) string {
	sum := sha256.Sum256([]byte(s))
	return hex.EncodeToString(sum[:4])
}
