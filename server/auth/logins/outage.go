package logins

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// Outage is why the provider logs nobody in, or renews no login.
type Outage struct {
	Since   time.Time
	Problem string
	// Refused means that the provider does not accept the ID or the secret of the rack.
	Refused bool
}

// outageKept is how long an outage counts after the last failure, unless the provider has refused the rack.
const outageKept = 10 * time.Minute

// outageWatch remembers what the provider has answered last.
type outageWatch struct {
	mu   sync.Mutex
	now  Outage
	last time.Time
}

func refusesClient(err error) bool {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	return ok && (refusal.ErrorCode == "invalid_client" || refusal.ErrorCode == "unauthorized_client" ||
		refusal.Response.StatusCode == http.StatusUnauthorized)
}

func (w *outageWatch) note(at time.Time, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.now = Outage{}
		return
	}
	if w.now.Since.IsZero() || !w.now.Refused && at.Sub(w.last) > outageKept {
		w.now.Since = at
	}
	w.now.Problem, w.now.Refused, w.last = withoutBody(err).Error(), refusesClient(err), at
}

// Outage returns what is wrong with the provider; the zero value if nothing is known to be.
func (s *Issuers) Outage() Outage {
	w := &s.outage
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.now.Refused && s.now().Sub(w.last) > outageKept {
		return Outage{}
	}
	return w.now
}

// ForgetOutage is for a provider whose settings have changed.
func (s *Issuers) ForgetOutage() { s.outage.note(s.now(), nil) }

// checkSecret finds out whether the provider accepts the rack, with a refresh token that is none. A provider checks the
// client first. A new leader asks this, because only the one before it has seen the refusals.
func (s *Issuers) checkSecret(ctx context.Context, c Client) {
	s.ForgetOutage()
	i, err := s.find(ctx, c.Issuer)
	if err != nil { // the next renewal tells
		return
	}
	_, err = c.config(i).TokenSource(oidc.ClientContext(ctx, s.client), &oauth2.Token{RefreshToken: "none"}).Token()
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refusal.ErrorCode == "invalid_client" {
		s.outage.note(s.now(), err)
	}
}
