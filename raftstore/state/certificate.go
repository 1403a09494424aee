package state

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// CertificatesMax returns the maximum number of certificates. Every router has all of them.
func (v *View) CertificatesMax() int {
	const others = 5000
	if v.older().certificatesAreFew() {
		return others
	}
	return others + api.AddedDomainsMax
}

// Certificate is a certificate for host names of apps, or one that the rack has not got yet.
type Certificate struct {
	ID    string // the host name, if the rack requests the certificate itself
	Hosts []string
	// Automatic means that the rack requests and renews it.
	Automatic bool      `json:",omitempty"`
	Chain     string    // PEM, the certificate itself first; "" until there is one
	Sealed    []byte    // the key, encrypted with the servers' keyring
	Issuer    string    `json:",omitempty"`
	From      time.Time `json:",omitzero"`
	Until     time.Time `json:",omitzero"`
	// Renew is when the rack requests the next one.
	Renew time.Time `json:",omitzero"`
	// Problem says why the last request failed, and Next is when the rack tries again. Failures counts those in a row for
	// which it asked the CA.
	Problem  string    `json:",omitempty"`
	Failures int       `json:",omitempty"`
	Next     time.Time `json:",omitzero"`
	// Order is what the rack has ordered and not got yet.
	Order   *CertificateOrder `json:",omitempty"`
	Version uint64            // set by Apply when the chain changes
	// Ordered is when the rack last ordered one while the name was NewToCA.
	Ordered time.Time `json:",omitzero" since:"12"`
	// Failed is when Next was set, by the same clock.
	Failed time.Time `json:",omitzero" since:"15"`
}

// Info returns the certificate without its key, for callers.
func (r *Certificate) Info() api.Certificate {
	return api.Certificate{
		ID: r.ID, Hosts: r.Hosts, Issuer: r.Issuer, From: r.From, Until: r.Until, Automatic: r.Automatic,
		Renew: r.Renew, Problem: r.Problem, Next: r.Next,
	}
}

// Due returns when the rack must request the certificate.
func (r *Certificate) Due() time.Time {
	if r.Next.After(r.Renew) {
		return r.Next
	}
	return r.Renew
}

// ClockSkew is how far a stored time may be in the future before it counts as coming from a clock that was wrong.
const ClockSkew = time.Minute

// DueAt is Due, except that it ignores the wait after a failure that has not happened yet by the present clock. That
// wait was computed by a clock that was ahead.
func (r *Certificate) DueAt(now time.Time) time.Time {
	if r.Failed.Sub(now) > ClockSkew {
		return r.Renew
	}
	return r.Due()
}

// CertificateOrder is an open order at a CA. Any leader can continue it.
type CertificateOrder struct {
	URL     string
	Account string // URL of the account that has ordered
	Sealed  []byte // the key of the certificate, encrypted with the servers' keyring
}

// TicketKeys are the keys with which all routers encrypt the tickets for TLS sessions.
type TicketKeys struct {
	Sealed  []byte // encrypted with the servers' keyring
	Changed time.Time
	Version uint64 // set by Apply
}

// Commands about certificates.
type (
	// PutCertificate stores a certificate, and replaces the one with the same ID.
	PutCertificate struct{ Certificate Certificate }
	// FailCertificate records why a host name has no certificate or no new one, and when to try again.
	FailCertificate struct {
		Host, Problem string
		Next          time.Time
		// Asked means that the CA was asked, which it limits.
		Asked bool `json:",omitempty"`
		// Ended means that nothing can come of the order any more.
		Ended bool `json:",omitempty"`
	}
	// PutOrder stores an order before anything is done with it.
	PutOrder struct {
		Host  string
		Order CertificateOrder
	}
	// RenewCertificate makes the rack request a certificate at once.
	RenewCertificate  struct{ ID string }
	RemoveCertificate struct{ ID string }
	// SetChallenges replaces the questions about a host name that routers answer.
	SetChallenges struct {
		Host       string
		Challenges []api.Challenge
	}
	// PutCertifier sets the CA, or stores what has become of the rack's account there.
	PutCertifier struct{ Certifier Certifier }
	// RemoveCertifier ends the requests. Certificates stay until they expire.
	RemoveCertifier struct{}
	// PutDNSProvider stores a DNS provider, and replaces the one with the same name.
	PutDNSProvider    struct{ Provider DNSProvider }
	RemoveDNSProvider struct{ Name string }
	// PutTicketKeys replaces the keys for the tickets of TLS sessions.
	PutTicketKeys struct{ Keys TicketKeys }
	// UseCertificate makes routers prefer a certificate for the domains of a service, whatever its manifest says. ""
	// leaves it to the manifest again.
	UseCertificate struct {
		Key api.ServiceKey
		ID  string `json:",omitempty"`
	}
)

// Type names of the commands in the log.
func (PutCertificate) Type() string    { return "put_certificate" }
func (FailCertificate) Type() string   { return "fail_certificate" }
func (PutOrder) Type() string          { return "put_certificate_order" }
func (RenewCertificate) Type() string  { return "renew_certificate" }
func (RemoveCertificate) Type() string { return "remove_certificate" }
func (SetChallenges) Type() string     { return "set_challenges" }
func (PutCertifier) Type() string      { return "put_certifier" }
func (RemoveCertifier) Type() string   { return "remove_certifier" }
func (PutDNSProvider) Type() string    { return "put_dns_provider" }
func (RemoveDNSProvider) Type() string { return "remove_dns_provider" }
func (PutTicketKeys) Type() string     { return "put_ticket_keys" }
func (UseCertificate) Type() string    { return "use_certificate" }

// challenges are the open questions of CAs about a host name.
type challenges struct{ List []api.Challenge }

// theCertifier and theTicketKeys are the keys of the only records in their tables.
const (
	theCertifier  = "certifier"
	theTicketKeys = "tickets"
)

// Certificates iterates over the certificates, by ID.
func (v *View) Certificates() iter.Seq[*Certificate] { return table.Values(v.certificates, "") }

// Certificate returns a certificate.
func (v *View) Certificate(id string) (*Certificate, bool) {
	return table.Get(v.certificates, id)
}

// NewToCA reports whether the present CA has signed nothing for a name yet. CAs limit such orders, and not renewals.
func (v *View) NewToCA(r *Certificate) bool {
	c, ok := v.Certifier()
	return r.Chain == "" || ok && r.Renew.Equal(c.Changed)
}

// CertificateIDs returns the IDs of all certificates.
func (v *View) CertificateIDs() []string { return table.Keys(v.certificates) }

// Challenges returns the open questions of CAs about a host name.
func (v *View) Challenges(host string) []api.Challenge {
	if q, ok := table.Get(v.challenges, host); ok {
		return q.List
	}
	return nil
}

// TicketKeys returns the keys for the tickets of TLS sessions.
func (v *View) TicketKeys() (*TicketKeys, bool) { return table.Get(v.ticketKeys, theTicketKeys) }

// certifyTable adds to a route table what routers need for certificates.
func (v *View) certifyTable(t *api.RouteTable) {
	if k, ok := v.TicketKeys(); ok {
		t.Certificates = append(t.Certificates, api.CertificateVersion{ID: api.TicketKeysID, Version: k.Version})
	}
	for q := range table.Values(v.challenges, "") {
		t.Challenges = append(t.Challenges, q.List...)
	}
	for r := range v.Certificates() {
		if r.Chain != "" {
			t.Certificates = append(t.Certificates, api.CertificateVersion{ID: r.ID, Version: r.Version})
		}
	}
}

func (c *change) saveCertificate(r Certificate) { put(c, &c.certificates, r.ID, &r) }

func (c *change) eraseCertificate(id string) { drop(c, &c.certificates, id) }

func (c *change) saveTicketKeys(r TicketKeys) { put(c, &c.ticketKeys, theTicketKeys, &r) }

// saveChallenges replaces the open questions of CAs about a host name.
func (c *change) saveChallenges(host string, list []api.Challenge) {
	if len(list) == 0 {
		drop(c, &c.challenges, host)
		return
	}
	put(c, &c.challenges, host, &challenges{List: list})
}

func (cmd PutCertificate) apply(c *change) *api.Error {
	r := cmd.Certificate
	old, known := c.Certificate(r.ID)
	switch {
	case r.ID == "" || len(r.Hosts) == 0 || r.Chain == "" || len(r.Sealed) == 0:
		return api.Errorf(api.CodeInvalid, "a certificate needs an ID, host names, a chain and a key")
	case !known && len(c.CertificateIDs()) >= c.CertificatesMax():
		return api.Errorf(api.CodeExhausted, "the rack has %d certificates, the limit; remove some: slipway rack certs remove ID",
			c.CertificatesMax())
	}
	r.Version, r.Problem, r.Failures, r.Next = c.Index(), "", 0, time.Time{}
	if known {
		r.Ordered = old.Ordered
	}
	c.saveCertificate(r)
	c.changeTable()
	what := "certificate.added"
	if known && old.Chain != "" {
		what = "certificate.renewed"
	}
	c.event(what, "", r.ID, "valid until "+r.Until.UTC().Format(time.DateOnly)+", from "+
		cmp.Or(r.Issuer, "an unknown authority"))
	return nil
}

func (cmd PutOrder) apply(c *change) *api.Error {
	return c.changeRequested(cmd.Host, func(r *Certificate) {
		r.Order = &cmd.Order
		if c.NewToCA(r) && !c.older().certificatesAreFew() {
			r.Ordered = c.at
		}
	})
}

// changeRequested changes the record of a certificate that the rack requests itself.
func (c *change) changeRequested(host string, change func(r *Certificate)) *api.Error {
	r := Certificate{ID: host, Hosts: []string{host}, Automatic: true}
	if old, ok := c.Certificate(host); ok {
		r = *old
	} else if len(c.CertificateIDs()) >= c.CertificatesMax() {
		return api.Errorf(api.CodeExhausted, "the rack has %d certificates, the limit", c.CertificatesMax())
	}
	change(&r)
	c.saveCertificate(r)
	return nil
}

func (cmd FailCertificate) apply(c *change) *api.Error {
	return c.changeRequested(cmd.Host, func(r *Certificate) {
		_, added := c.AddedDomain(c.Host(r.ID).App, r.ID)
		expected := added && r.Chain == "" && !cmd.Asked // thousands of customers have no DNS record yet
		if cmd.Problem != r.Problem && !expected {
			c.event("certificate.failed", "", r.ID, cmd.Problem)
		}
		r.Problem, r.Next = cutMessage(cmd.Problem), cmd.Next
		if !c.older().certificateFailuresAreUndated() && !cmd.Next.IsZero() {
			r.Failed = c.at
		}
		if cmd.Asked {
			r.Failures++
		}
		if cmd.Ended {
			r.Order = nil
		}
	})
}

func (cmd RenewCertificate) apply(c *change) *api.Error {
	old, err := c.findCertificate(cmd.ID)
	if err != nil {
		return err
	}
	if !old.Automatic {
		return api.Errorf(api.CodeConflict,
			"the rack did not request certificate %s, so it cannot renew it; import the new one: slipway rack certs import", cmd.ID)
	}
	r := *old
	r.Renew, r.Next = c.at, time.Time{}
	c.saveCertificate(r)
	c.changes.MarkRoutes("")
	c.event("certificate.requested", "", r.ID, "")
	return nil
}

func (cmd RemoveCertificate) apply(c *change) *api.Error {
	r, err := c.findCertificate(cmd.ID)
	if err != nil {
		return err
	}
	c.eraseCertificate(r.ID)
	c.changeTable()
	c.event("certificate.removed", "", r.ID, "")
	return nil
}

// findCertificate returns a certificate, or the error for the user that there is none.
func (c *change) findCertificate(id string) (*Certificate, *api.Error) {
	r, ok := c.Certificate(id)
	if !ok {
		return nil, api.NotFoundSee("certificate", id, c.CertificateIDs(), "slipway rack certs")
	}
	return r, nil
}

func (cmd SetChallenges) apply(c *change) *api.Error {
	if slices.Equal(c.Challenges(cmd.Host), cmd.Challenges) {
		return nil
	}
	c.saveChallenges(cmd.Host, cmd.Challenges)
	c.changeTable()
	return nil
}

func (cmd PutTicketKeys) apply(c *change) *api.Error {
	r := cmd.Keys
	r.Version, r.Changed = c.Index(), c.at
	c.saveTicketKeys(r)
	c.changeTable()
	return nil
}

func (cmd UseCertificate) apply(c *change) *api.Error {
	s, err := c.service(cmd.Key)
	if err == nil && cmd.ID != "" {
		_, err = c.findCertificate(cmd.ID)
	}
	if err != nil {
		return err
	}
	s.Certificate = cmd.ID
	c.saveService(s)
	c.event("service.certificate", s.Key.App, s.Key.String(), cmp.Or(cmd.ID, "the one that its manifest names"))
	return nil
}
