package values

import (
	"net/netip"
	"strings"

	"slipway/api/pattern"
)

var looseHost = pattern.New(`^[A-Za-z0-9_][A-Za-z0-9_-]{0,62}(\.[A-Za-z0-9_][A-Za-z0-9_-]{0,62})*$`)

// looseHostMax leaves room for the domain of an app in the 253 bytes of a name.
const looseHostMax = 120

// LooseHost reports whether s is a host name as Compose has them, which may have capitals and underscores.
func LooseHost(s string) bool {
	return len(s) <= looseHostMax && strings.Count(s, ".") <= 13 && looseHost.MatchString(s)
}

// Address reports whether s is an IP address.
func Address(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.Zone() == ""
}
