package certificates

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/certificates"
	"slipway/server/term"
)

// challengeDNS proves a name by a TXT record. It is the only way for a wildcard.
const challengeDNS api.ChallengeType = "dns-01"

const (
	// zoneEvery is the wait between two questions to the name servers.
	zoneEvery = 2 * time.Second
	// changeMax is how long a provider may take to remove a record.
	changeMax = time.Minute
)

// lateRecord says that the name servers did not get a record in time. The record stays, and the next request continues.
type lateRecord struct{ missing string }

func (e *lateRecord) Error() string { return e.missing }

// shown is an answer in a DNS record.
type shown struct {
	zones  Zones
	token  string
	answer string
}

// zoneSolver answers with a DNS record. One name has one record at a time, because the loop requests one certificate
// after another.
type zoneSolver struct {
	*runner
	term  context.Context // of the leader; it is longer than that of a request
	zones Zones
	late  bool // the name servers do not have the record yet
}

// zone returns the solver that changes the DNS of a name.
func (r *runner) zone(term context.Context, v *state.View, host string) (solver, error) {
	p := certificates.ProviderOf(v, host)
	if p == nil {
		return nil, fmt.Errorf("%s", certificates.WildcardProblem)
	}
	variables, err := r.Secrets.DNSProvider(p)
	if err != nil {
		return nil, err
	}
	zones, err := r.Zones(p.Name, variables)
	if err != nil {
		return nil, fmt.Errorf("the DNS provider %s cannot be used: %w; set it again: slipway rack certs dns set", p.Name, err)
	}
	return &zoneSolver{runner: r, term: term, zones: zones}, nil
}

// present adds the record. An earlier request or the last leader may have done that.
func (s *zoneSolver) present(ctx context.Context, q acme.Challenge) error {
	host := q.Identifier.Value
	if old, ok := s.shown[host]; ok && old.answer == q.KeyAuthorization {
		return nil
	} else if ok {
		s.remove(host, old)
	}
	if s.zones.Missing(ctx, host, q.KeyAuthorization) != "" {
		if err := s.zones.Add(ctx, host, q.Token, q.KeyAuthorization); err != nil {
			return fmt.Errorf("the DNS provider did not add a record for %s: %w", host, err)
		}
	}
	s.shown[host] = shown{s.zones, q.Token, q.KeyAuthorization}
	return nil
}

// wait waits until all name servers of the domain have the record. CAs ask them.
func (s *zoneSolver) wait(ctx context.Context, q acme.Challenge) error {
	ctx, cancel := context.WithTimeout(ctx, s.spread)
	defer cancel()
	for missing := ""; ; {
		if now := s.zones.Missing(ctx, q.Identifier.Value, q.KeyAuthorization); now == "" {
			return nil
		} else if ctx.Err() == nil || missing == "" {
			missing = now
		}
		if ctx.Err() != nil {
			s.late = true
			return &lateRecord{missing}
		}
		term.Sleep(ctx, zoneEvery)
	}
}

// cleanUp removes the record, unless the next request needs it.
func (s *zoneSolver) cleanUp(q acme.Challenge) {
	if old, ok := s.shown[q.Identifier.Value]; ok && !s.late {
		s.remove(q.Identifier.Value, old)
	}
}

func (s *zoneSolver) remove(host string, old shown) {
	ctx, cancel := context.WithTimeout(s.term, changeMax)
	defer cancel()
	delete(s.shown, host)
	if err := old.zones.Remove(ctx, host, old.token, old.answer); err != nil && s.term.Err() == nil {
		s.Log.Warn("DNS record not removed; remove it yourself", "record", "_acme-challenge."+host,
			"err", strings.TrimSpace(err.Error()))
	}
}
