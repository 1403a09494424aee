// Package dnsrecords makes the A and AAAA records of DNS names follow the healthy routers, at the DNS providers that
// the rack has for certificates. Package steps/edge decides; this one talks to the providers.
package dnsrecords

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps"
	"slipway/server/steps/certificates"
	"slipway/server/steps/edge"
	"slipway/server/term"
)

const (
	// rest is the time between two looks at the state.
	rest = 500 * time.Millisecond
	// compareEvery is how often the records are compared with the routers although these have not changed.
	compareEvery = 5 * time.Minute
	// syncMax and roundsMax limit the work on one name. A provider may list a change only after a while.
	syncMax   = time.Minute
	roundsMax = 8
)

var again = term.Backoff{Min: 2 * time.Second, Max: time.Minute}

// Config configures Run.
type Config struct {
	Store term.Store
	// Open returns the records of a name at a provider.
	Open func(ctx context.Context, p *state.DNSProvider, name string) (Set, error)
	Now  func() time.Time
	Log  *slog.Logger
}

// synced is what the loop remembers of a name.
type synced struct {
	basis string    // what the last attempt depended on
	due   time.Time // of the next, if that stays the same
	// failures counts the attempts in a row that have failed.
	failures int
}

// Run keeps the records until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	var known map[string]synced
	for ctx.Err() == nil {
		v, next := cfg.Store.View(), map[string]synced{}
		for name := range v.DNSNames() {
			s := known[name.Name]
			if now := basis(v, name); now != s.basis || !cfg.Now().Before(s.due) {
				s = cfg.attempt(ctx, name, synced{basis: now, failures: s.failures})
			}
			next[name.Name] = s
		}
		if known = next; len(known) == 0 {
			if _, err := cfg.Store.Next(ctx, v.Index()); err != nil && ctx.Err() == nil {
				return err
			}
		}
		term.Sleep(ctx, rest)
	}
	return nil
}

// basis returns what the records of a name depend on, as text to compare.
func basis(v *state.View, name *api.DNSName) string {
	var changed time.Time
	if p := certificates.ProviderOf(v, name.Name); p != nil {
		changed = p.Changed
	}
	return fmt.Sprint(name.Version, changed.UnixNano(), edge.Wanted(v, name))
}

// attempt brings the records of a name up to date, or notes why that failed.
func (cfg Config) attempt(ctx context.Context, name *api.DNSName, s synced) synced {
	err := cfg.sync(ctx, name.Name)
	now, ok := cfg.Store.View().DNSName(name.Name)
	if !ok || ctx.Err() != nil {
		return s
	}
	if err == nil {
		s.failures, s.due = 0, cfg.Now().Add(compareEvery)
		for _, r := range now.Records {
			s.due = steps.Sooner(s.due, r.Until)
		}
		return s
	}
	s.failures++
	s.due = cfg.Now().Add(again.After(s.failures))
	if errors.Is(err, errNotStored) {
		cfg.Log.Debug("records not noted", "name", name.Name, "err", err)
		return s
	}
	failed := now.NameRecords
	failed.Synced, failed.Problem = name.Version, err.Error()
	failed.Records = slices.DeleteFunc(slices.Clone(failed.Records), func(r api.NodeRecord) bool {
		return r.State == api.RecordRemoved && !cfg.Now().Before(r.Until) // a drain need not wait for the provider
	})
	if err := cfg.note(ctx, now, failed); err != nil {
		cfg.Log.Warn("problem of DNS records not noted", "name", name.Name, "problem", failed.Problem, "err", err)
	}
	return s
}

// sync changes the records of a name until the provider lists what it should.
func (cfg Config) sync(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, syncMax)
	defer cancel()
	p := certificates.ProviderOf(cfg.Store.View(), host)
	if p == nil {
		return errors.New("the rack has no DNS provider for it; set one: slipway rack certs dns set PROVIDER")
	}
	set, err := cfg.Open(ctx, p, host)
	for round, done := 0, false; err == nil && !done; round++ {
		if round == roundsMax {
			err = errors.New("it accepts the changes, but does not list them")
			break
		}
		term.Sleep(ctx, time.Duration(max(0, round-2))*rest) // two rounds add and remove; after those, the provider is late
		done, err = cfg.round(ctx, set, host)
	}
	if err != nil {
		return fmt.Errorf("DNS provider %s: %w", p.Name, err)
	}
	return nil
}

// round lists the records, and makes the changes that follow from that. It reports whether there were none.
func (cfg Config) round(ctx context.Context, set Set, host string) (done bool, err error) {
	listed, err := set.List(ctx)
	if err != nil {
		return false, err
	}
	v := cfg.Store.View()
	name, ok := v.DNSName(host)
	if !ok {
		return true, nil
	}
	plan := edge.Records(v, name, listed, cfg.Now())
	if err := cfg.note(ctx, name, plan.Note); err != nil {
		return false, err
	}
	for _, r := range plan.Remove { // first, so that a record which cannot be added does not keep a dead one there
		if err := set.Remove(ctx, r); err != nil {
			return false, fmt.Errorf("remove the record for %s: %w", r.Addr, err)
		}
	}
	for _, r := range plan.Put {
		if len(plan.Remove) > 0 {
			break // the next round notes the removals first
		}
		if err := set.Put(ctx, r); err != nil {
			return false, fmt.Errorf("write the record for %s: %w", r.Addr, err)
		}
	}
	return !plan.Changes(), nil
}

// errNotStored means that the state has changed meanwhile, or that this server no longer leads.
var errNotStored = errors.New("the records were not noted")

// note stores what is known of the records of a name, if that is news.
func (cfg Config) note(ctx context.Context, name *api.DNSName, records api.NameRecords) error {
	if reflect.DeepEqual(name.NameRecords, records) {
		return nil
	}
	err := term.Try(ctx, cfg.Store, cfg.Now, state.NoteRecords{Name: name.Name, Records: records})
	if err != nil {
		return fmt.Errorf("%w: %w", errNotStored, err)
	}
	return nil
}
