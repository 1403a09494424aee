package agent

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestOnlyReplacedDatabasesAreReset(t *testing.T) {
	var known databaseAddresses
	for _, step := range []struct{ names, gone string }{
		{"resource-db=1 resource-db-read=1 web=9", "[]"},
		{"resource-db=1 resource-db-read=2,3 web=8", "[]"}, // readers leave the primary, and web is no database
		{"resource-db-read=2,3", "[]"},                     // the primary is unhealthy
		{"resource-db=1 resource-db-read=2,3", "[]"},
		{"", "[]"}, // a failover
		{"resource-db=2 resource-db-read=3", "[10.0.0.1:5432]"},
		{"resource-db=4 resource-db-read=4 web=3", "[10.0.0.2:5432]"},
	} {
		names := map[string][]netip.AddrPort{}
		for field := range strings.FieldsSeq(step.names) {
			name, hosts, _ := strings.Cut(field, "=")
			for host := range strings.SplitSeq(hosts, ",") {
				names[name+".shop"] = append(names[name+".shop"], netip.MustParseAddrPort("10.0.0."+host+":5432"))
			}
		}
		var gone []netip.AddrPort
		if known, gone = known.next(names); fmt.Sprint(gone) != step.gone {
			t.Errorf("with %q, %v are reset, want %s", step.names, gone, step.gone)
		}
	}
}
