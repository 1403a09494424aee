package certificates

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"slipway/e2e/edge/acmetest"
	"slipway/e2e/need"
)

// loss takes the leader away when the CA gets its nth request, before or after the CA has handled it, and
// counts what the CA has accepted.
type loss struct {
	at       int32
	after    bool
	only     string // if set, orders for other names are not counted
	resign   context.CancelFunc
	requests atomic.Int32
	path     atomic.Value // of that request
	orders   atomic.Int32
	unknown  atomic.Int32 // of these, whose answer was lost
	signed   atomic.Int32
}

func (l *loss) before(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		now := req.Method == http.MethodPost && l.requests.Add(1) == l.at
		if now {
			l.path.Store(req.URL.Path)
		}
		if now && !l.after {
			l.resign()
			panic(http.ErrAbortHandler) // the request is lost too
		}
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, req)
		if answer.Code == http.StatusCreated && req.URL.Path == "/order-plz" && strings.Contains(answer.Body.String(), l.only) {
			l.orders.Add(1)
			if now {
				l.unknown.Add(1)
			}
		}
		if answer.Code == http.StatusOK && strings.HasPrefix(req.URL.Path, "/finalize-order/") {
			l.signed.Add(1)
		}
		if now {
			l.resign()
			panic(http.ErrAbortHandler) // the answer is lost too
		}
		for name, values := range answer.Header() {
			w.Header()[name] = values
		}
		w.WriteHeader(answer.Code)
		_, _ = w.Write(answer.Body.Bytes())
	})
}

// TestLeaderIsLost: whenever the leader is lost during a request, the next one continues it. The CA signs one
// certificate, and gets one order. Only if its answer to the order was lost, nobody knows that order. It refuses some
// requests with a right nonce, so that which one is lost depends on chance.
func TestLeaderIsLost(t *testing.T) {
	need.Time(t)
	t.Parallel()
	const most = 9 // requests for one certificate: account, order, questions, answers, signature, certificate
	for i := range 2 * most {
		l := &loss{at: int32(i/2 + 1), after: i%2 == 1}
		t.Run(fmt.Sprintf("request %d, handled %v", l.at, l.after), func(t *testing.T) {
			t.Parallel()
			r := newRack(t)
			r.dns.Set(host, "127.0.0.1")
			r.startCA(acmetest.Config{Before: l.before})
			r.deploy("shop", host)
			var ctx context.Context
			ctx, l.resign = context.WithCancel(t.Context())
			defer l.resign()
			done := make(chan struct{})
			go func() {
				defer close(done)
				r.leadUntil(ctx)()
				r.lead()
			}()
			c := r.obtained(host, 0)
			if l.path.Load() == nil {
				l.resign() // it had less to do
			}
			<-done
			if c.Failures != 0 || l.orders.Load() != 1+l.unknown.Load() || l.signed.Load() != 1 {
				t.Errorf("lost at %v: %d orders, %d certificates, %d failures", l.path.Load(), l.orders.Load(), l.signed.Load(),
					c.Failures)
			}
		})
	}
}
