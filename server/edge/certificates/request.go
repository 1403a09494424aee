package certificates

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"slipway/api"
	"slipway/raftstore/state"
)

// requestMax is how long the request for one certificate may take.
const requestMax = 4 * time.Minute

// lateMax is how often a name that is no wildcard waits for its TXT record, before the next way is tried.
const lateMax = 2

// request gets a certificate and stores it, or why there is none.
func (r *runner) request(ctx context.Context, v *state.View, host string) {
	c, _ := v.Certifier() // without one, nothing is requested
	old, ok := v.Certificate(host)
	if !ok {
		old = &state.Certificate{ID: host}
	}
	limited, cancel := context.WithTimeout(ctx, requestMax)
	defer cancel()
	way, s, err := r.solver(ctx, limited, v, old)
	if err != nil {
		r.postpone(ctx, old, err)
		return
	}
	a, err := r.newClient(c)
	if err == nil {
		defer a.close()
		var cert state.Certificate
		if cert, err = r.obtain(limited, a, c, old, way, s); err == nil {
			delete(r.unresolved, host)
			r.ask[host] = r.Now().Add(askEvery)
			r.noteArrival(cert)
			r.put(ctx, state.PutCertificate{Certificate: cert})
			r.Log.Info("certificate obtained", "host", host, "until", cert.Until, "renew", cert.Renew)
			return
		}
	}
	var late *lateRecord
	// A name that is no wildcard has other ways, and the record may be at a provider that does not have its zone.
	if errors.As(err, &late) && (strings.HasPrefix(host, "*.") || r.unresolved[host] < lateMax) {
		r.postpone(ctx, old, err)
		return
	}
	if ctx.Err() != nil {
		return // the next leader continues
	}
	failure := state.FailCertificate{Host: host, Problem: explain(c, err), Ended: ended(err)}
	if a != nil && a.away {
		failure.Next = r.soon(old)
	} else {
		delete(r.unresolved, host)
		failure.Next, failure.Asked = afterRefusal(old, a != nil && a.limited, r.Now()), true
	}
	if a != nil && a.allowed.After(failure.Next) {
		failure.Next = a.allowed
	}
	r.put(ctx, failure)
}

// postpone records what is in the way of a name before the CA has checked anything.
func (r *runner) postpone(ctx context.Context, old *state.Certificate, err error) {
	if ctx.Err() == nil {
		r.put(ctx, state.FailCertificate{Host: old.ID, Problem: err.Error(), Next: r.soon(old)})
	}
}

// soon counts a failure that no limit of the CA counts, and returns when to try again.
func (r *runner) soon(old *state.Certificate) time.Time {
	r.unresolved[old.ID]++
	return afterObstacle(old, r.unresolved[old.ID]-1, r.Now())
}

// obtain gets a certificate. The account is created before the first order, and again if the CA has lost it.
func (r *runner) obtain(
	ctx context.Context, a *acmeClient, c *state.Certifier, old *state.Certificate, way api.ChallengeType, s solver,
) (state.Certificate, error) {
	account, err := r.account(ctx, a, c)
	if err != nil {
		return state.Certificate{}, err
	}
	o, err := r.order(ctx, a, account, old)
	if problem, ok := refusal(err); ok && problem.Type == acme.ProblemTypeAccountDoesNotExist {
		if account, err = r.register(ctx, a, c, account.PrivateKey); err != nil {
			return state.Certificate{}, err
		}
		o, err = r.order(ctx, a, account, old)
	}
	if err == nil && o.Status == acme.StatusPending {
		err = o.prove(ctx, way, s)
	}
	if err != nil {
		return state.Certificate{}, err
	}
	got, err := o.fetch(ctx)
	if err != nil {
		return state.Certificate{}, err
	}
	return r.certificate(o.names, got, o.key)
}

// ended reports whether nothing can come of an order after an error. After others, the next request continues it.
func ended(err error) bool {
	problem, refused := refusal(err)
	return errors.Is(err, errWrong) ||
		refused && problem.Type != acme.ProblemTypeRateLimited && problem.Type != acme.ProblemTypeServerInternal
}

// leaf returns the certificate itself from a chain, or nil.
func leaf(chain string) *x509.Certificate {
	block, _ := pem.Decode([]byte(chain))
	if block == nil {
		return nil
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil
	}
	return cert
}

// certificate returns what the state stores of a new certificate.
func (r *runner) certificate(names []string, got acme.Certificate, key crypto.Signer) (state.Certificate, error) {
	text, err := encodeKey(key)
	if err != nil {
		return state.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(got.ChainPEM, []byte(text))
	for i := 0; err == nil && i < len(names); i++ {
		err = pair.Leaf.VerifyHostname(names[i])
	}
	if err != nil {
		return state.Certificate{}, fmt.Errorf("%w: %w", errWrong, err)
	}
	issuer := pair.Leaf.Issuer.CommonName
	if names := pair.Leaf.Issuer.Organization; len(names) > 0 {
		issuer = names[0]
	}
	c := state.Certificate{
		ID: names[0], Hosts: names, Automatic: true, Chain: string(got.ChainPEM), Issuer: issuer,
		From: pair.Leaf.NotBefore, Until: pair.Leaf.NotAfter, Renew: renewal(pair.Leaf, got.RenewalInfo),
	}
	return c, r.Secrets.SealCertificate(&c, text)
}

// renewal returns when to renew a certificate: when its CA says, else after two thirds of its life. A time right
// after the start would order certificates without end.
func renewal(cert *x509.Certificate, info *acme.RenewalInfo) time.Time {
	life := cert.NotAfter.Sub(cert.NotBefore)
	if info != nil && info.SelectedTime.After(cert.NotBefore.Add(life/10)) && info.SelectedTime.Before(cert.NotAfter) {
		return info.SelectedTime
	}
	return cert.NotBefore.Add(life * 2 / 3)
}

// refusal returns the answer of a CA that refused something.
func refusal(err error) (acme.Problem, bool) {
	var problem acme.Problem
	var inOrder *acme.Problem
	if errors.As(err, &inOrder) && inOrder != nil {
		return *inOrder, true
	}
	return problem, errors.As(err, &problem)
}

// explain says why there is no certificate, with the whole text of the CA.
func explain(c *state.Certifier, err error) string {
	var slow interface{ Timeout() bool }
	problem, refused := refusal(err)
	switch {
	case !refused && errors.As(err, &slow) && slow.Timeout():
		return fmt.Sprintf("the CA %s did not answer in time; check that the servers reach it", c.Directory)
	case !refused:
		return err.Error()
	}
	text := "the CA refuses: " + problem.Detail
	for _, p := range problem.Subproblems {
		text += "; " + strings.TrimSpace(p.Identifier.Value+" "+p.Detail)
	}
	return text + " (" + strings.TrimPrefix(problem.Type, acme.ProblemTypeNamespace) + ")"
}
