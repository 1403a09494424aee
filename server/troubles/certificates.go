package troubles

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/certificates"
)

const (
	// importNotice is how long before its end an imported certificate is a trouble; at most a third of its life.
	importNotice = 14 * 24 * time.Hour
	// renewalMax is how long a renewal may take; at most a quarter of the time that the certificate has left then.
	renewalMax = time.Hour
)

// certificateIndex has the certificates by the names in them.
type certificateIndex map[string][]*state.Certificate

func indexCertificates(v *state.View) certificateIndex {
	index := certificateIndex{}
	for c := range v.Certificates() {
		if c.Chain == "" {
			continue
		}
		for _, name := range c.Hosts {
			name = strings.ToLower(name)
			index[name] = append(index[name], c)
		}
	}
	return index
}

// best returns the certificate for a host name that has begun and ends last; nil if there is none.
func (index certificateIndex) best(host string, now time.Time) (best *state.Certificate) {
	_, parent, _ := strings.Cut(host, ".")
	for _, c := range slices.Concat(index[host], index["*."+parent]) {
		if !c.From.After(now) && (best == nil || c.Until.After(best.Until)) {
			best = c
		}
	}
	return best
}

// hostsOf returns the domains that an app serves.
func hostsOf(v *state.View, a *api.App) []string {
	r, ok := v.Release(a.Release)
	if !ok || a.Deleting {
		return nil
	}
	return slices.DeleteFunc(state.HostsOf(r.Services), func(host string) bool { return !v.ServesHost(a.Name, host) })
}

// rackHosts returns the names below the domain of the rack that have an imported certificate, and that no app asks for.
func (index certificateIndex) rackHosts(v *state.View) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(index)), func(name string) bool {
		_, asked := v.HostRecord(name)
		return asked || !strings.HasSuffix(name, "."+v.Rack().Domain) ||
			!slices.ContainsFunc(index[name], func(c *state.Certificate) bool { return !c.Automatic })
	})
}

// Expiry is when the certificate of a host name ends. App is "" for a name of the rack.
type Expiry struct {
	App   api.AppName
	Host  string
	Until time.Time
}

// Expiries returns the ends of the certificates that troubles are about.
func Expiries(v *state.View, now time.Time) (list []Expiry) {
	index := indexCertificates(v)
	add := func(app api.AppName, hosts []string) {
		for _, host := range hosts {
			if c := index.best(host, now); c != nil {
				list = append(list, Expiry{app, host, c.Until})
			}
		}
	}
	add("", index.rackHosts(v))
	for a := range v.Apps() {
		add(a.Name, hostsOf(v, a))
	}
	return list
}

func (s *search) certificateIndex() certificateIndex {
	if s.names == nil {
		s.names = indexCertificates(s.v)
	}
	return s.names
}

// certificates finds the domains of an app whose certificate is missing, has expired, or is not renewed in time.
func (s *search) certificates(a *api.App) {
	for _, host := range hostsOf(s.v, a) {
		s.certificate(a.Name, host)
	}
	for _, host := range s.certificateIndex().otherHosts(s.v, a, s.Now) {
		s.certificate(a.Name, host)
	}
}

// otherHosts returns the addresses and added names of an app that have a certificate. To have none is no
// trouble for them: customers set their DNS records when they like.
func (index certificateIndex) otherHosts(v *state.View, a *api.App, now time.Time) []string {
	r, ok := v.Release(a.Release)
	if !ok || a.Deleting || len(index) == 0 {
		return nil
	}
	hosts, own := certificates.Addresses(v, a.Name, r.Services), state.HostsOf(r.Services)
	for d := range v.AddedDomains(a.Name) {
		hosts = append(hosts, d.Host)
	}
	return slices.DeleteFunc(hosts, func(host string) bool {
		c := index.best(host, now)
		ofRack := strings.HasSuffix(host, "."+v.Rack().Domain) // rackHosts has these, if they are imported
		return c == nil || !c.Automatic && ofRack || slices.Contains(own, host) || !v.ServesHost(a.Name, host)
	})
}

// rackCertificates does the same for the addresses that apps have below the domain of the rack, and for the console.
func (s *search) rackCertificates() {
	hosts := s.certificateIndex().rackHosts(s.v)
	if console := s.v.Rack().ConsoleHost(); console != "" && !slices.Contains(hosts, console) {
		// An imported wildcard has a trouble of its own.
		if c := s.certificateIndex().best(console, s.Now); c == nil || c.Automatic {
			hosts = append(hosts, console)
		}
	}
	for _, host := range hosts {
		s.certificate("", host)
	}
}

func (s *search) certificate(app api.AppName, host string) {
	t := api.Trouble{Kind: api.TroubleCertificate, App: app, Object: host}
	c, subject := s.certificateIndex().best(host, s.Now), "the certificate for "+host
	request, requested := s.v.Certificate(host)
	if _, parent, _ := strings.Cut(host, "."); !requested || c != nil && c.Automatic && c.ID != host {
		request, requested = s.v.Certificate("*." + parent) // the rack requests that instead
	}
	if c != nil && c.Automatic && len(c.Hosts) > 1 { // the host shares it with other names
		request, requested = c, true
	}
	_, hasCA := s.v.Certifier()
	refused := requested && hasCA && request.Problem != ""
	switch {
	case c == nil && refused:
		t.State, t.Summary, t.Urgent = "missing", host+" has no certificate", true
	case c == nil:
		return // it is on its way, or the rack is not meant to get one
	case !s.Now.Before(c.Until):
		t.State, t.Summary, t.Urgent, t.Since = "expired", subject+" has expired", true, c.Until
	case c.Automatic && !s.Now.Before(c.Renew) &&
		(refused || s.Now.Sub(c.Renew) > min(renewalMax, c.Until.Sub(c.Renew)/4)):
		t.State, t.Summary, t.Since = "late", subject+" has not been renewed", c.Renew
	case !c.Automatic && c.Until.Sub(s.Now) < noticeOf(c):
		t.State, t.Summary, t.Since = "expiring", subject+" expires soon", c.Until.Add(-noticeOf(c))
	default:
		return
	}
	if c != nil {
		t.Evidence = []string{fmt.Sprintf("certificate %s is valid until %s", c.ID, stamp(c.Until))}
	}
	if refused {
		t.Evidence = append(t.Evidence, request.Problem)
	}
	if refused && s.Now.Before(request.Next) {
		t.Evidence = append(t.Evidence, "next attempt at "+stamp(request.Next))
	}
	t.Next = []string{command("", "rack", "certs")}
	if app != "" {
		t.Next = []string{command(app, "domains")} // for which the caller need not be an admin
	}
	switch {
	case requested && hasCA:
		t.Advice = "After fixing the cause, an admin can retry immediately: " +
			command("", "rack", "certs", "renew", request.ID)
	case c.Automatic:
		t.Advice = "No certificate authority (CA) is configured. " +
			"An admin can set one: " + command("", "rack", "certs", "authority", "set")
	default:
		t.Advice = "The rack does not renew imported certificates. An admin can import a new one: " +
			"slipway rack certs import FILE"
	}
	s.add(t)
}

func noticeOf(c *state.Certificate) time.Duration { return min(importNotice, c.Until.Sub(c.From)/3) }
