package control

import (
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// stopsMax limits the redirects of one login. Browsers give up after 20.
const stopsMax = 10

// cookieDomain returns the Domain attribute of the ticket cookie at one of a preview's hosts. It is never the rack's
// domain, because every other app would then receive the ticket. "" limits the cookie to the host.
func cookieDomain(rack state.Rack, app api.AppName, host string) string {
	if own := string(app) + "." + rack.Domain; host == own || strings.HasSuffix(host, "."+own) {
		return own
	}
	return ""
}

// nextStop returns where a browser goes after it has received the ticket cookie at page. A preview's services may call
// each other from the browser, but one cookie does not cover all their addresses. So the browser collects a cookie at
// each address, and then returns to the page that it asked for.
func nextStop(v *state.View, a *api.App, page *url.URL) string {
	rack, query := v.Rack(), page.Query()
	first := query.Get("first")
	routed := func(r api.Route) bool { return slices.Contains(r.Hosts, first) }
	if first != string(a.Name)+"."+rack.Domain && !slices.ContainsFunc(v.Routes(a.Name), routed) {
		first = page.Hostname()
	}
	stops := otherStops(v, a, first)
	if next := slices.Index(stops, page.Hostname()) + 1; next < min(len(stops), stopsMax) {
		query.Set("first", first)
		return rack.URL(stops[next]) + ticketPath + "?" + query.Encode()
	}
	return rack.URL(first) + "/" + strings.TrimLeft(query.Get("to"), "/")
}

// otherStops returns the preview's addresses that the cookie from the host first does not cover.
func otherStops(v *state.View, a *api.App, first string) (stops []string) {
	covered := cookieDomain(v.Rack(), a.Name, first) != ""
	for _, r := range v.Routes(a.Name) {
		host := v.ActiveAddress(r.Key)
		if r.Bucket && r.Verifier == nil || len(r.Whitelist) > 0 || !slices.Contains(r.Hosts, host) {
			continue // the router would not ask for a ticket
		}
		if host != first && (!covered || cookieDomain(v.Rack(), a.Name, host) == "") {
			stops = append(stops, host)
		}
	}
	return stops
}
