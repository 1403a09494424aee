package dns

import (
	"net/netip"
	"strings"

	"slipway/api"
)

// claimed returns the full name of a service if the asker means it by SERVICE.APP, with or without its search domain.
// Otherwise it returns the name as it is. A claimed name is never forwarded, not even while its service has no address.
func (s *Server) claimed(name string, asker netip.Addr) string {
	t := s.table.Load()
	if t == nil || t.apps[asker] == "" {
		return name
	}
	caller := t.apps[asker]
	short := strings.TrimSuffix(strings.TrimSuffix(name, string(caller)+"."+s.zone), ".")
	service, app, _ := strings.Cut(short, ".")
	key := api.ServiceKey{App: api.AppName(app), Service: api.ServiceName(service)}
	if !t.claims[api.ClaimKey(caller, key)] || t.addressesFor(short+"."+string(caller), asker) != nil { // an alias wins
		return name
	}
	return short + "." + s.zone
}
