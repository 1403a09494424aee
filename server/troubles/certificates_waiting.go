package troubles

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/certificates"
)

// waitingCertificates finds the names of an app whose first certificate is held back or fails.
func (s *search) waitingCertificates(a *api.App) {
	for _, w := range s.stuckCertificates(a) {
		t := s.waitingTrouble(w)
		t.App, t.Object = a.Name, w.Hosts[0]
		t.Summary = w.Hosts[0] + " is waiting for its certificate"
		if len(w.Hosts) > 1 {
			t.Evidence = append(t.Evidence, "the same certificate also covers "+strings.Join(w.Hosts[1:], ", "))
		}
		t.Next = []string{command(a.Name, "domains")}
		s.add(t)
	}
}

// waitingPreviews reports all such previews as one trouble of the rack, because no pull request causes it.
func (s *search) waitingPreviews() {
	var waits []api.CertificateWait
	for a := range s.v.Apps() {
		if a.Preview != nil && !a.Deleting {
			waits = append(waits, s.stuckCertificates(a)...)
		}
	}
	if len(waits) == 0 {
		return
	}
	var hosts []string
	for _, w := range waits {
		hosts = append(hosts, w.Hosts...)
	}
	t := s.waitingTrouble(waits[0])
	t.Object, t.Summary = "previews", "previews are waiting for their certificates"
	t.Evidence = append(t.Evidence, "no trusted certificate for "+strings.Join(hosts, ", "))
	t.Next = []string{command("", "rack", "certs")}
	s.add(t)
}

// stuckCertificates returns an app's waits that will not end within moments.
func (s *search) stuckCertificates(a *api.App) []api.CertificateWait {
	r, ok := s.v.Release(a.Release)
	if _, hasCA := s.v.Certifier(); !ok || !hasCA {
		return nil
	}
	domains := state.HostsOf(r.Services)
	certified := func(host string) bool { return s.certificateIndex().best(host, s.Now) != nil }
	if len(slices.DeleteFunc(append(certificates.Addresses(s.v, a.Name, r.Services), domains...), certified)) == 0 {
		return nil
	}
	if s.certificatePlan == nil {
		s.certificatePlan = new(certificates.Next(s.v, s.Now))
	}
	return slices.DeleteFunc(s.certificatePlan.Waits(s.v, a, s.Now), func(w api.CertificateWait) bool {
		if certified(w.Hosts[0]) || w.Problem != "" && slices.Contains(domains, w.Hosts[0]) {
			return true // search.certificate reports these as expired or missing
		}
		// An address without a DNS record is not in use, so a failure counts only if the CA or the DNS provider was asked.
		c, known := s.v.Certificate(w.ID)
		failed := known && w.Problem != "" && (c.Failures > 0 || strings.HasPrefix(w.ID, "*."))
		return w.Until.IsZero() && !failed
	})
}

// waitingTrouble says why a certificate has not come, and what an admin can do.
func (s *search) waitingTrouble(w api.CertificateWait) api.Trouble {
	t := api.Trouble{Kind: api.TroubleCertificate, State: "waiting", Evidence: []string{w.Problem}}
	renew := command("", "rack", "certs", "renew", w.ID)
	t.Advice = "After fixing the cause, an admin can retry immediately: " + renew
	if w.Until.IsZero() {
		return t
	}
	t.Evidence = append(t.Evidence, fmt.Sprintf("to stay within the CA's rate limits, the rack orders it at %s or later",
		stamp(w.Until)))
	t.Advice = ""
	if _, isAddress := s.v.AddressOf(w.ID); !isAddress {
		return t
	}
	t.Advice = "An admin can order it now: " + renew
	if certificates.ProviderOf(s.v, s.v.Rack().Domain) == nil {
		t.Advice += ". With a DNS provider, one wildcard certificate covers new apps: slipway rack certs dns set PROVIDER FILE"
	}
	return t
}
