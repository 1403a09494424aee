package certificates

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/edge/domains"
	"slipway/server/steps/certificates"
)

const (
	// ackMax is how long routers may take to get the answer to a question.
	ackMax = time.Minute
	// checkMax is how long the rack waits for its own answer, from outside.
	checkMax = 5 * time.Second
)

// resolve returns the addresses of a host. A CA can reach no others.
func (r *runner) resolve(ctx context.Context, v *state.View, host string) ([]netip.Addr, error) {
	all, err := domains.Addresses(ctx, r.Resolver, host)
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%s has no DNS record; let it lead to %s", host, domains.Routers(v))
	}
	return all, err
}

// solver answers the question of a CA.
type solver interface {
	// present gives the answer to those whom the CA asks.
	present(ctx context.Context, q acme.Challenge) error
	// wait waits until the CA will get the answer.
	wait(ctx context.Context, q acme.Challenge) error
	// cleanUp removes the answer, also after a request that took too long.
	cleanUp(q acme.Challenge)
}

// solver chooses how to prove a name. It returns an error if something is in the way that the CA need not find
// out.
func (r *runner) solver(
	term, ctx context.Context, v *state.View, old *state.Certificate,
) (way api.ChallengeType, s solver, err error) {
	if strings.HasPrefix(old.ID, "*.") {
		s, err = r.zone(term, v, old.ID)
		return challengeDNS, s, err
	}
	at, err := r.resolve(ctx, v, old.ID)
	ways, named := waysOf(v, old.ID)
	if way = ways[old.Failures%len(ways)]; err != nil && named || err == nil && way == challengeDNS {
		zone, unusable := r.zone(term, v, old.ID)
		if unusable == nil {
			return challengeDNS, zone, nil
		}
		r.Log.Warn("DNS provider not used", "host", old.ID, "err", unusable)
		way = api.ChallengeHTTP
	}
	return way, &routersSolver{runner: r, term: term, at: at}, err
}

// waysOf returns the ways to prove a name that is no wildcard, one for each request in turns: what prevents one may let
// another through. HTTP comes first, because a TXT record below a name hides the name from a wildcard record (RFC 4592
// §2.2.2). named means that a DNS provider says that it has the name. One for all domains does not have customers'.
func waysOf(v *state.View, host string) (ways []api.ChallengeType, named bool) {
	p := certificates.ProviderOf(v, host)
	_, added := v.AddedDomain(v.Host(host).App, host)
	if named = p != nil && p.Has(host) > 0; named || p != nil && !added {
		return []api.ChallengeType{api.ChallengeHTTP, challengeDNS, api.ChallengeTLS}, named
	}
	return []api.ChallengeType{api.ChallengeHTTP, api.ChallengeTLS}, false
}

// routersSolver lets the routers answer.
type routersSolver struct {
	*runner
	term context.Context // of the leader; it is longer than that of a request
	at   []netip.Addr    // of the host
}

func (s *routersSolver) present(ctx context.Context, q acme.Challenge) error {
	s.put(ctx, state.SetChallenges{Host: q.Identifier.Value, Challenges: []api.Challenge{
		{Type: api.ChallengeType(q.Type), Host: q.Identifier.Value, Token: q.Token, Answer: q.KeyAuthorization},
	}})
	return ctx.Err()
}

func (s *routersSolver) cleanUp(q acme.Challenge) {
	s.put(s.term, state.SetChallenges{Host: q.Identifier.Value})
}

// wait waits until every router has the answer. Then it checks that nothing else answers.
func (s *routersSolver) wait(ctx context.Context, q acme.Challenge) error {
	acks, cancel := context.WithTimeout(ctx, ackMax)
	defer cancel()
	v := s.Store.View()
	for version := v.RoutesVersion(); ; {
		late := state.NodeBehind(v.Nodes(), version)
		if late == nil {
			break
		}
		var err error
		if v, err = s.Store.Next(acks, v.Index()); err != nil {
			return fmt.Errorf("the router of node %s did not get the response to the ACME challenge within %s", late.Name, ackMax)
		}
	}
	if api.ChallengeType(q.Type) != api.ChallengeHTTP {
		return nil
	}
	return s.check(ctx, v, q)
}

// check asks for the answer as the CA will, and returns an error if something else answers. It cannot tell if
// the rack does not reach itself from inside, or if it is sent somewhere else: it does not follow, because the owner of
// a domain could send it to any address in the rack's network.
func (s *routersSolver) check(ctx context.Context, v *state.View, q acme.Challenge) error {
	ctx, cancel := context.WithTimeout(ctx, checkMax)
	defer cancel()
	host, peer := q.Identifier.Value, netip.Addr{}
	dial := func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
		for _, peer = range s.at {
			if conn, err = s.Dial(ctx, network, netip.AddrPortFrom(peer, 80).String()); err == nil {
				break
			}
		}
		return conn, err
	}
	client := http.Client{
		Transport:     &http.Transport{DisableKeepAlives: true, DialContext: dial},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+q.HTTP01ResourcePath(), nil)
	if err != nil {
		return fmt.Errorf("ask %s for the response to the ACME challenge: %w", host, err)
	}
	res, err := client.Do(req)
	if err != nil {
		return nil
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, int64(len(q.KeyAuthorization)+10)))
	right := res.StatusCode == http.StatusOK && strings.TrimSpace(string(body)) == q.KeyAuthorization
	if err != nil || right || res.StatusCode/100 == 3 {
		return nil
	}
	return fmt.Errorf("%s leads to %s, where something else answers the ACME challenge, with status %d; let %s lead to %s",
		host, peer, res.StatusCode, host, domains.Routers(v))
}
