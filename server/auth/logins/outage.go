package logins

import (
	"errors"
	"net/http"
	"sync"
	"time"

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
