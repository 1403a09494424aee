package certificates

import (
	"context"
	"crypto/ecdsa"
	"log/slog"
	"net"
	"time"

	"slipway/raftstore/state"
	"slipway/server/edge/domains"
	"slipway/server/steps"
	"slipway/server/steps/certificates"
	"slipway/server/term"
)

// Secrets opens and seals the secrets in the state.
type Secrets interface {
	SealCertificate(r *state.Certificate, key string) error
	Order(host string, o *state.CertificateOrder) (key string, err error)
	SealOrder(host string, o *state.CertificateOrder, key string) error
	DNSProvider(r *state.DNSProvider) (variables map[string]string, err error)
	Certifier(r *state.Certifier) (state.CertifierSecrets, error)
	SealCertifier(r *state.Certifier, secrets state.CertifierSecrets) error
}

// Zones changes TXT records at one DNS provider.
type Zones interface {
	// Add adds the answer to the question of a CA about a host, and Remove removes it.
	Add(ctx context.Context, host, token, answer string) error
	Remove(ctx context.Context, host, token, answer string) error
	// Missing says which name servers of the host do not have the answer yet; "" if all do.
	Missing(ctx context.Context, host, answer string) string
}

// Config configures Run.
type Config struct {
	Store    term.Store
	Secrets  Secrets
	Resolver domains.Resolver
	// Dial connects to an address that a domain leads to.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Zones returns a DNS provider with its variables.
	Zones func(provider string, variables map[string]string) (Zones, error)
	Now   func() time.Time
	Log   *slog.Logger
	// patience is how long the CA may take for an answer, spread how long name servers may take to get a record,
	// and pause how long the loop rests after each step; 0 means the defaults.
	patience, spread, pause time.Duration
}

const (
	defaultPatience = 30 * time.Second
	// defaultSpread is enough for providers that need two minutes.
	defaultSpread = 3 * time.Minute
	// defaultPause keeps the loop from looking at the state after each change of a busy rack.
	defaultPause = time.Second
	// waitMax is the longest wait for a time, because the clock may be changed.
	waitMax = time.Minute
	// tokensFor is how long routers keep the tokens of provers, so that repeated checks do not change the route table.
	tokensFor = 10 * time.Minute
)

// runner is the loop of one leader.
type runner struct {
	Config
	// unresolved counts, for each name, the failures in a row before the CA has checked anything.
	unresolved map[string]int
	// ask is when to ask the CA again whether a certificate must be renewed sooner.
	ask map[string]time.Time
	// accountKey is the key of an account that is not stored yet, for the CA keyFor. A repeated request for the
	// account with the same key returns the same account.
	accountKey *ecdsa.PrivateKey
	keyFor     string
	// shown are the answers in DNS records, by host.
	shown map[string]shown
	// tellNext is when to tell the CA a new e-mail address after an error.
	tellNext time.Time
	// prover checks where added names lead, and proved says until when each may be ordered without another check.
	prover *domains.Prover
	proved map[string]time.Time
	// tokensUntil is when to withdraw the tokens of provers from the routers; zero if they have none.
	tokensUntil time.Time
	// overdue has the certificates that were already due for renewal when they arrived, by host.
	overdue map[string]overdue
}

// Run requests and renews certificates until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	if cfg.patience == 0 {
		cfg.patience = defaultPatience
	}
	if cfg.spread == 0 {
		cfg.spread = defaultSpread
	}
	if cfg.pause == 0 {
		cfg.pause = defaultPause
	}
	r := &runner{Config: cfg, unresolved: map[string]int{}, ask: map[string]time.Time{}, shown: map[string]shown{}}
	r.proved, r.overdue = map[string]time.Time{}, map[string]overdue{}
	r.prover = &domains.Prover{
		Purpose: domains.ForOrders, Store: cfg.Store, Resolver: cfg.Resolver, Dial: cfg.Dial, Now: cfg.Now,
	}
	r.removeChallenges(ctx)
	for ctx.Err() == nil {
		if err := r.step(ctx); err != nil {
			return err
		}
		term.Sleep(ctx, r.pause)
	}
	return nil
}

// step does the most urgent thing, or waits until there is one.
func (r *runner) step(ctx context.Context) error {
	v, now := r.Store.View(), r.Now()
	plan := certificates.Next(v, now)
	for _, cmd := range plan.Commands {
		r.put(ctx, cmd)
	}
	r.expireTokens(ctx, v)
	ready, wake := r.withoutOverdue(v, plan.Request, now)
	plan.Request, plan.Wake = ready, steps.Sooner(plan.Wake, wake)
	host, at := r.nextAsk(plan.Valid)
	switch {
	case plan.Tell && !now.Before(r.tellNext):
		r.tell(ctx, v)
	case len(plan.Request) > 0:
		r.requestNext(ctx, v, plan)
	case host != "" && !now.Before(at):
		r.askRenewal(ctx, v, host)
	default:
		if plan.Tell {
			at = steps.Sooner(at, r.tellNext)
		}
		at = steps.Sooner(at, r.tokensUntil)
		return r.wait(ctx, v.Index(), steps.Sooner(plan.Wake, at))
	}
	return nil
}

// wait waits for a change of the state, or until a time; zero means never.
func (r *runner) wait(ctx context.Context, after uint64, until time.Time) error {
	waiting, cancel := ctx, func() {}
	if !until.IsZero() {
		waiting, cancel = context.WithTimeout(ctx, min(until.Sub(r.Now()), waitMax))
	}
	defer cancel()
	if _, err := r.Store.Next(waiting, after); err != nil && waiting.Err() == nil {
		return err
	}
	return nil
}

// removeChallenges removes the questions that the last leader left, except those of open orders: the CA may be
// asking them now.
func (r *runner) removeChallenges(ctx context.Context) {
	for _, cmd := range domains.Withdrawals(r.Store.View()) {
		r.put(ctx, cmd)
	}
	v := r.Store.View()
	for _, q := range v.RouteTable().Challenges {
		if c, ok := v.Certificate(q.Host); !ok || c.Order == nil {
			r.put(ctx, state.SetChallenges{Host: q.Host})
		}
	}
}

// expireTokens withdraws the tokens of provers after a while.
func (r *runner) expireTokens(ctx context.Context, v *state.View) {
	withdrawals := domains.Withdrawals(v)
	switch {
	case len(withdrawals) == 0:
		r.tokensUntil = time.Time{}
	case r.tokensUntil.IsZero():
		r.tokensUntil = r.Now().Add(tokensFor)
	case !r.Now().Before(r.tokensUntil):
		r.tokensUntil = time.Time{}
		for _, cmd := range withdrawals {
			r.put(ctx, cmd)
		}
	}
}

// put changes the state. It returns when the change is applied or refused, or ctx ends.
func (r *runner) put(ctx context.Context, cmd state.Command) {
	if err := term.Do(ctx, r.Store, r.Now, cmd); term.Refused(err) {
		r.Log.Warn("change of a certificate refused", "command", cmd.Type(), "err", err)
	}
}
