package domains

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"slipway/api"
	"slipway/raftstore/state"
)

// recordsMax is how many address records are recommended for a name. More do not make it more available.
const recordsMax = 4

// probeLabel takes the place of the asterisk when a wildcard is looked up.
const probeLabel = "slipway-check"

// Entrance is where clients enter the rack: the nodes with a router, and what the operator has put in front of them.
// The domain of the rack leads there.
type Entrance struct {
	// Domain is that of the rack if it leads somewhere, so that other names can refer to it; "" otherwise.
	Domain string
	// Outside are the addresses of the domain, Nodes those of the nodes.
	Outside, Nodes []netip.Addr

	domain string // also if it leads nowhere
}

// FindEntrance looks up where the domain of the rack leads.
func FindEntrance(ctx context.Context, r Resolver, v *state.View) Entrance {
	e := Entrance{domain: v.Rack().Domain}
	for _, text := range routers(v) {
		if a, err := netip.ParseAddr(text); err == nil {
			e.Nodes = append(e.Nodes, a.Unmap())
		}
	}
	if _, err := netip.ParseAddr(e.domain); e.domain == "" || err == nil {
		return e
	}
	all, err := forClients(ctx, r, probeLabel+"."+e.domain)
	if err != nil || slices.ContainsFunc(all, netip.Addr.IsLoopback) &&
		!slices.ContainsFunc(e.Nodes, netip.Addr.IsLoopback) {
		return e // a domain such as localhost leads each client to itself
	}
	e.Outside = unmap(all)
	if len(all) > 0 {
		e.Domain = e.domain
	}
	return e
}

// forClients returns where a host leads the clients of an app. Names below localhost lead each client to itself,
// without DNS (RFC 6761, section 6.3).
func forClients(ctx context.Context, r Resolver, host string) ([]netip.Addr, error) {
	if strings.HasSuffix(host, ".localhost") {
		return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}, nil
	}
	return Addresses(ctx, r, host)
}

// Check looks up a host, and says what to change if it leads elsewhere. address is a name of its service below the
// domain of the rack.
func (e Entrance) Check(ctx context.Context, r Resolver, host, address string) api.DomainDNS {
	name := host
	if parent, wild := strings.CutPrefix(host, "*."); wild {
		name = probeLabel + "." + parent
	}
	all, err := forClients(ctx, r, name)
	if err != nil {
		return api.DomainDNS{Problem: err.Error()}
	}
	return e.judge(host, address, unmap(all))
}

// judge compares the addresses of a host with those of the entrance.
func (e Entrance) judge(host, address string, leads []netip.Addr) api.DomainDNS {
	here := slices.Concat(e.Outside, e.Nodes)
	d := api.DomainDNS{Here: len(leads) > 0}
	for _, a := range leads {
		d.Leads = append(d.Leads, a.String())
		d.Here = d.Here && slices.Contains(here, a)
	}
	if !d.Here {
		d.Records = e.records(host, address)
	}
	return d
}

// records returns the DNS records that let a host lead to the rack. Other records for the same name must go.
func (e Entrance) records(host, address string) (out []api.DNSRecord) {
	if e.domain != "" && strings.HasSuffix(host, "."+e.domain) {
		host = "*." + e.domain // one record for all of them
	} else if registered, err := publicsuffix.EffectiveTLDPlusOne(host); e.Domain != "" && address != "" &&
		(err != nil || registered != host) {
		return []api.DNSRecord{{Name: host, Type: "CNAME", Value: address}}
	}
	to := e.Outside // an apex has other records, so it cannot have a CNAME (RFC 1034 §3.6.2)
	if len(to) == 0 {
		to = e.Nodes
	}
	for _, a := range to[:min(recordsMax, len(to))] {
		kind := "A"
		if a.Is6() {
			kind = "AAAA"
		}
		out = append(out, api.DNSRecord{Name: host, Type: kind, Value: a.String()})
	}
	return out
}

func unmap(all []netip.Addr) []netip.Addr {
	out := make([]netip.Addr, 0, len(all))
	for _, a := range all {
		out = append(out, a.Unmap())
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}
