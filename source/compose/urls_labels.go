package compose

import (
	"slices"
	"strconv"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
)

// A file that is written for a Traefik elsewhere on the host publishes no port. Its labels say what that Traefik
// serves, and the router takes its place.

var (
	// partialRule matches the rules with which Traefik serves only some paths of a service.
	partialRule = pattern.New("(?i)\\bPath\\w*(\\([`\"'](/[^`\"']|[^/])|:/?[^/;\\s])")
	// localRule matches the rules with a host that only a private network has.
	localRule = pattern.New(`(?i)\blocalhost\b|\.(local|localdomain|lan|home|internal|intranet|private|corp|test|` +
		`home\.arpa|ts\.net)([^\w.-]|$)|\b(10|127|172|192)(\.\d+){3}\b`)
)

// servesAll reports whether a rule of Traefik leads the public to all of a service.
func servesAll(rule string) bool {
	return !partialRule.MatchString(rule) && !localRule.MatchString(rule)
}

// followLabels wants the sites that Traefik serves to the public, if the file publishes no HTTP port itself. Only the
// first deployment of an app can begin that, so a newer version of Slipway makes nothing public that was private.
func (c *converter) followLabels(sites map[string]site) {
	if c.options.Previous != "" && !c.memory.FollowsLabels {
		return
	}
	hasPorts := slices.ContainsFunc(c.allServices(), c.decidesAccess)
	for _, s := range c.services {
		found := sites[s.Name]
		if found.Target == 0 || found.HostIP != "" || !found.private || !found.guard.served {
			continue
		}
		image, isLive := c.vars.value(s.Image), c.memory.urls[c.names[s.Name]] == strconv.Itoa(int(found.Target))
		if hasPorts && !isLive || storesData(image) || backend.MatchString(image) || c.isolated(s) {
			continue
		}
		found.wanted, found.labelled, c.memory.FollowsLabels = true, !found.needed, true
		found.AppProtocol = map[string]string{"https": "https", "h2c": "grpc"}[found.guard.scheme]
		sites[s.Name] = found
	}
}

// decidesAccess reports whether the ports of a service say who reaches the app: it publishes one for HTTP. A proxy that
// is switched off counts if only some addresses reached it.
func (c *converter) decidesAccess(s types.ServiceConfig) bool {
	runs := hasKey(c.project.Services, s.Name)
	return !storesData(c.vars.value(s.Image)) && slices.ContainsFunc(c.portsOf(s), func(p port) bool {
		return p.rank() > 0 && (runs || p.private)
	})
}
