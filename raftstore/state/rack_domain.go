package state

import (
	"slices"

	"slipway/api"
)

// Commands about the domain of the rack.
type (
	// SetDomain gives the rack another domain. The names below the old one redirect.
	SetDomain struct{ Domain string }
	// ForgetDomain ends the redirects of a former domain.
	ForgetDomain struct{ Domain string }
)

// Type names of the commands in the log.
func (SetDomain) Type() string    { return "set_domain" }
func (ForgetDomain) Type() string { return "forget_domain" }

// formerDomainsMax limits the former domains. Each multiplies the names in the route table, and the certificates.
const formerDomainsMax = 3

// Domains returns the domain of the rack, and then the former ones.
func (rack Rack) Domains() []string { return append([]string{rack.Domain}, rack.Former.All()...) }

// Redirects returns those from the former names to the present one. labels are what stands before the domain. They are
// temporary: browsers would remember others after a change back.
func (rack Rack) Redirects(labels string) (all []api.Redirect) {
	for _, domain := range rack.Former.All() {
		all = append(all, api.Redirect{From: labels + "." + domain, To: labels + "." + rack.Domain, Status: 307})
	}
	return all
}

// without returns the former domains and the present one, except one of them.
func (rack Rack) without(domain string) []string {
	return slices.DeleteFunc(rack.Domains(), func(d string) bool { return d == domain || d == "" })
}

func (cmd SetDomain) apply(c *change) *api.Error {
	rack, former := c.rack, c.rack.without(cmd.Domain)
	if len(former) > formerDomainsMax {
		return api.Errorf(api.CodeExhausted,
			"the rack redirects %d former domains, which is the limit; end one: slipway rack domain --forget %s",
			formerDomainsMax, former[formerDomainsMax])
	}
	old := rack.Domain
	rack.Domain, rack.Former, rack.DomainSet = cmd.Domain, api.TextsOf(former), true
	c.saveRack(rack)
	if c.older().onlySetDomainClaims() { // in later formats, saveRack does this
		c.claimDomain()
	}
	c.changeTable()
	c.event("rack.domain", "", rack.Domain, "it was "+old)
	return nil
}

func (cmd ForgetDomain) apply(c *change) *api.Error {
	rack := c.rack
	if !slices.Contains(rack.Former.All(), cmd.Domain) {
		return api.NotFoundSee("former domain", cmd.Domain, rack.Former.All(), "slipway rack domain")
	}
	rack.Former = api.TextsOf(rack.without(cmd.Domain)[1:])
	c.saveRack(rack)
	c.changeTable()
	c.event("rack.domain-forgotten", "", cmd.Domain, "")
	return nil
}
