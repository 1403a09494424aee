package certificates

import (
	"context"
	"time"

	"slipway/raftstore/state"
	"slipway/server/steps"
)

// The CA is asked in these intervals whether a certificate must be renewed sooner, for example because it will
// be revoked. It may name another interval.
const (
	askEvery = 6 * time.Hour
	askMin   = time.Hour
	askMax   = 24 * time.Hour
)

// nextAsk returns the valid certificate that the CA is asked about next, and when.
func (r *runner) nextAsk(valid []string) (host string, at time.Time) {
	for _, h := range valid {
		if next := r.ask[h]; host == "" || next.Before(at) {
			host, at = h, next
		}
	}
	return host, at
}

// askRenewal asks the CA when it wants a certificate to be renewed, and renews it if that is now. Errors do not
// matter: the certificate has a time for its renewal.
func (r *runner) askRenewal(ctx context.Context, v *state.View, host string) {
	now := r.Now()
	r.ask[host] = now.Add(askEvery)
	c, _ := v.Certifier() // without one, no certificate is renewed
	old, _ := v.Certificate(host)
	cert := leaf(old.Chain)
	a, err := r.newClient(c)
	if err != nil || cert == nil {
		return
	}
	defer a.close()
	ctx, cancel := context.WithTimeout(ctx, 2*r.patience)
	defer cancel()
	info, err := a.GetRenewalInfo(ctx, cert)
	if err != nil {
		r.Log.Debug("no renewal information", "host", host, "err", err)
		return
	}
	if info.RetryAfter != nil {
		r.ask[host] = now.Add(min(max(time.Until(*info.RetryAfter), askMin), askMax))
	}
	switch at := info.SelectedTime; {
	case !old.Renew.After(info.SuggestedWindow.End):
	case at.After(now):
		r.ask[host] = steps.Sooner(r.ask[host], at)
	default:
		r.put(ctx, state.RenewCertificate{ID: host})
	}
}
