package machine

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/internal/durable"
)

const (
	// renewRetry is the wait after a failed renewal. It is shorter if the certificate expires soon.
	renewRetry = time.Minute
	// invalidRetry is the longest wait for a server while an invalid certificate keeps the machine out of its rack.
	invalidRetry = 3 * time.Second
	// clockPoll is how often the clock is compared with the certificate. Timers do not notice that it was set.
	clockPoll = 10 * time.Second
	// previousFile has the key and the certificate that a node had before its last renewal.
	previousFile = "previous.pem"
)

// Due reports whether the certificate should be renewed: half of its validity has passed, or that has not begun,
// because it was signed while a clock was ahead.
func (i *Identity) Due(now time.Time) bool {
	from, _ := i.Life()
	return now.Before(from) || !now.Before(i.halfLife())
}

func (i *Identity) halfLife() time.Time {
	from, until := i.Life()
	return from.Add(until.Sub(from) / 2)
}

// KeepFresh renews the certificate whenever it is due, until ctx ends. It reports errors to failed.
func (i *Identity) KeepFresh(ctx context.Context, renew func(context.Context) error, failed func(error)) error {
	for {
		wait := min(clockPoll, time.Until(i.halfLife()))
		if i.Due(time.Now()) {
			err := i.refresh(ctx, renew)
			if ctx.Err() != nil {
				return nil
			}
			if err != nil {
				failed(err)
			} else if !i.Due(time.Now()) {
				continue
			}
			_, until := i.Life()
			wait = min(renewRetry, max(time.Second, time.Until(until).Abs()/4))
			if !i.Valid(time.Now()) && api.CodeOf(err) == api.CodeUnavailable {
				wait = min(wait, invalidRetry)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(wait):
		}
	}
}

// refresh renews the certificate once. It is an error if the new one does not fit the clock of this machine.
func (i *Identity) refresh(ctx context.Context, renew func(context.Context) error) error {
	if from, _ := i.Life(); time.Now().Before(from) {
		if err := i.goBack(); err != nil {
			return err
		}
	}
	if err := renew(ctx); err != nil {
		return err
	}
	now := time.Now()
	if from, _ := i.Life(); now.Before(from) || now.Sub(i.halfLife()) > renewRetry {
		return api.Errorf(api.CodeConflict, "the new certificate begins on %s, and the clock of this machine says %s; "+
			"correct this clock or that of the servers", from.UTC().Format(time.DateTime), now.UTC().Format(time.DateTime))
	}
	return nil
}

// goBack uses the previous certificate again, if there is one that is valid now. Servers accept no certificate that is
// not valid yet, not even to renew it.
func (i *Identity) goBack() error {
	i.keep.Lock()
	defer i.keep.Unlock()
	pair, err := os.ReadFile(filepath.Join(i.dir, previousFile))
	if err != nil {
		return nil // a server needs none: it signs its own
	}
	h, err := parse(pair, i.Trust())
	if now := time.Now(); err != nil || h.name != i.Name() || h.issuer == "" || now.Before(h.cert.Leaf.NotBefore) ||
		now.After(h.cert.Leaf.NotAfter) {
		return nil // the renewal fails, and says why
	}
	if err := durable.WriteFile(filepath.Join(i.dir, IdentityFile), pair); err != nil {
		return fmt.Errorf("go back to the previous certificate: %w", err)
	}
	i.mu.Lock()
	i.now = h
	i.mu.Unlock()
	return nil
}

// keepPrevious copies the certificate of a node before it is replaced.
func (i *Identity) keepPrevious() error {
	if h := i.held(); h == nil || h.name.Role != RoleAgent {
		return nil
	}
	pair, err := os.ReadFile(filepath.Join(i.dir, IdentityFile))
	if err != nil {
		return nil // there is nothing to keep, and the new one is needed all the more
	}
	return durable.WriteFile(filepath.Join(i.dir, previousFile), pair)
}
