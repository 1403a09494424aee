package certificates

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/edge/domains"
	"slipway/server/steps/certificates"
)

const (
	// lookupsMax is how many added names are looked up at a time.
	lookupsMax = 32
	// elsewhereMax is the longest wait for the next look at an added name that leads elsewhere.
	elsewhereMax = 6 * time.Hour
)

// requestNext requests the most urgent certificate. Added names belong to customers, who set their DNS records late or
// never. So many are looked up at once, and the CA hears only of those that lead here.
func (r *runner) requestNext(ctx context.Context, v *state.View, plan certificates.Plan) {
	var batch []*state.AddedDomain
	for _, host := range plan.Request[:min(lookupsMax, len(plan.Request))] {
		if plan.Added[host] == nil {
			break
		}
		batch = append(batch, plan.Added[host])
	}
	if len(batch) == 0 {
		r.request(ctx, v, plan.Request[0])
		return
	}
	entrance, here := domains.FindEntrance(ctx, r.Resolver, v), make([]bool, len(batch))
	var all sync.WaitGroup
	for i, d := range batch {
		all.Go(func() {
			dns := entrance.Check(ctx, r.Resolver, d.Host, fmt.Sprintf("%s.%s.%s", d.Service, d.App, v.Rack().Domain))
			here[i] = dns.Here
			if !dns.Here {
				r.put(ctx, state.FailCertificate{Host: d.Host, Problem: elsewhere(d.Host, dns), Next: lookAgain(v, d, r.Now())})
			}
		})
	}
	all.Wait()
	for i, d := range batch {
		if here[i] {
			r.request(ctx, v, d.Host)
			return
		}
	}
}

// elsewhere says why a name does not lead here, and what to do.
func elsewhere(host string, dns api.DomainDNS) string {
	text := host + " has no DNS record"
	switch {
	case dns.Problem != "":
		return dns.Problem
	case len(dns.Leads) > 0:
		text = fmt.Sprintf("%s leads to %s, and not only to this rack", host, strings.Join(dns.Leads, ", "))
	}
	if len(dns.Records) > 0 {
		text += fmt.Sprintf("; it needs the record %s %s", dns.Records[0].Type, dns.Records[0].Value)
	}
	return text
}

// lookAgain returns when to look at a name again: the longer ago it was added, the later.
func lookAgain(v *state.View, d *state.AddedDomain, now time.Time) time.Time {
	wait := min(max(now.Sub(d.Added)/4, unresolvedMin), elsewhereMax)
	if old, ok := v.Certificate(d.Host); ok {
		wait = inTime(old, wait, refusedMin, now)
	}
	return now.Add(wait)
}
