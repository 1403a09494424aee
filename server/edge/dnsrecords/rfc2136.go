package dnsrecords

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/miekg/dns"

	"slipway/server/steps/edge"
)

const (
	// answerMax is how long a name server may take for an answer.
	answerMax = 10 * time.Second
	// clockSlack is by how many seconds its clock may differ.
	clockSlack = 300
)

// nameServer is a name server that takes dynamic updates (RFC 2136).
type nameServer struct {
	client               dns.Client
	addr, key, algorithm string
	zone, name           string
}

func openRFC2136(ctx context.Context, v map[string]string, name string) (Set, error) {
	s := &nameServer{client: dns.Client{Net: "tcp", Timeout: answerMax}, addr: v["RFC2136_NAMESERVER"], name: name + "."}
	if _, _, err := net.SplitHostPort(s.addr); err != nil {
		s.addr = net.JoinHostPort(strings.Trim(s.addr, "[]"), "53")
	}
	if key, secret := v["RFC2136_TSIG_KEY"], v["RFC2136_TSIG_SECRET"]; key != "" && secret != "" {
		// The default is that of the library which adds the records for certificates.
		s.key, s.algorithm = dns.CanonicalName(key), dns.CanonicalName(cmp.Or(v["RFC2136_TSIG_ALGORITHM"], dns.HmacSHA1))
		s.client.TsigSecret = map[string]string{s.key: secret}
	}
	for zone := range zonesOf(name) {
		answer, err := s.ask(ctx, new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA), dns.RcodeNameError, dns.RcodeRefused)
		if err != nil {
			return nil, err
		}
		if len(answer.Answer) > 0 && answer.Authoritative && answer.Answer[0].Header().Rrtype == dns.TypeSOA {
			s.zone = zone + "."
			return s, nil
		}
	}
	return nil, fmt.Errorf("the name server %s has no zone for %s", s.addr, name)
}

// ask sends a message. An answer is an error unless it means success, or has one of these codes.
func (s *nameServer) ask(ctx context.Context, m *dns.Msg, expected ...int) (*dns.Msg, error) {
	m.RecursionDesired = false
	if s.key != "" {
		m.SetTsig(s.key, s.algorithm, clockSlack, time.Now().Unix())
	}
	answer, _, err := s.client.ExchangeContext(ctx, m, s.addr)
	if answer != nil && answer.Rcode == dns.RcodeNotAuth {
		return nil, fmt.Errorf("the name server %s does not accept the key; check the RFC2136_TSIG variables", s.addr)
	} else if err != nil {
		return nil, fmt.Errorf("the name server %s: %w", s.addr, err)
	}
	for _, code := range append(expected, dns.RcodeSuccess) {
		if answer.Rcode == code {
			return answer, nil
		}
	}
	return nil, fmt.Errorf("the name server %s answers %s; the key must be allowed to update A and AAAA records of %s",
		s.addr, dns.RcodeToString[answer.Rcode], s.name)
}

// List implements Set.
func (s *nameServer) List(ctx context.Context) ([]edge.Record, error) {
	// A question would also be answered from a wildcard. The condition of an empty update is about the name itself.
	m := new(dns.Msg).SetUpdate(s.zone)
	m.NameUsed([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: s.name}}})
	if answer, err := s.ask(ctx, m, dns.RcodeNameError); err != nil || answer.Rcode == dns.RcodeNameError {
		return nil, err
	}
	var l listing
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		answer, err := s.ask(ctx, new(dns.Msg).SetQuestion(s.name, kind), dns.RcodeNameError)
		if err != nil {
			return nil, err
		}
		for _, r := range answer.Answer {
			l.add(dns.TypeToString[r.Header().Rrtype], dns.Field(r, 1), int64(r.Header().Ttl))
		}
	}
	return l.records, l.err
}

func (s *nameServer) update(ctx context.Context, r edge.Record, change func(*dns.Msg, []dns.RR)) error {
	record, err := dns.NewRR(fmt.Sprintf("%s %d IN %s %s", s.name, seconds(r), typeOf(r.Addr), r.Addr))
	if err != nil {
		return err
	}
	m := new(dns.Msg).SetUpdate(s.zone)
	change(m, []dns.RR{record})
	_, err = s.ask(ctx, m)
	return err
}

// Put implements Set.
func (s *nameServer) Put(ctx context.Context, r edge.Record) error {
	return s.update(ctx, r, (*dns.Msg).Insert)
}

// Remove implements Set.
func (s *nameServer) Remove(ctx context.Context, r edge.Record) error {
	return s.update(ctx, r, (*dns.Msg).Remove)
}
