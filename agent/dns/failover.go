package dns

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// checkEvery is the interval between checks that the secondary answers, and retryEvery that while it does not.
	checkEvery = 5 * time.Second
	retryEvery = 500 * time.Millisecond
	// timeoutsMax is how many timeouts in a row mean that it does not. A single one may come from a busy machine.
	timeoutsMax = 3
)

// Failover sends DNS queries to the secondary server, which outlives the agent, as long as that one answers, and
// otherwise to this agent, so processes notice the end of neither.
type Failover struct {
	File     string                                       // of the secondary
	Redirect func(ctx context.Context, port uint16) error // port 0 is this agent
	Log      *slog.Logger
	Zone     Zone // mu guards its names

	mu      sync.Mutex
	kept    bool  // the file has the current zone
	said    bool  // the last error was logged
	resting *link // the last one that Run has waited with
}

// Set gives the secondary the names that it answers.
func (d *Failover) Set(names map[string][]netip.AddrPort) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.Zone.Names, d.kept = names, false
	d.save()
	if !d.kept && d.resting != nil {
		d.resting.wakeAt(past)
	}
}

// save writes the zone to the secondary's file if that is out of date. Without names the old file stays valid.
func (d *Failover) save() {
	if d.kept || d.Zone.Names == nil {
		return
	}
	if err := d.Zone.Save(d.File); err != nil {
		if !d.said {
			d.Log.Warn("DNS queries are answered by the agent alone", "err", err)
		}
		d.said = true
		return
	}
	d.kept, d.said = true, false
}

// Run directs DNS queries to the secondary or to this agent, whichever answers, until ctx ends.
func (d *Failover) Run(ctx context.Context) {
	var to *link // to the secondary that answers, or nil
	defer func() { to.close() }()
	for silences := 0; ctx.Err() == nil; {
		var err error
		to, err = d.check(ctx, to)
		var slow net.Error
		if errors.As(err, &slow) && slow.Timeout() {
			silences++
		} else {
			silences = 0
		}
		if ctx.Err() != nil {
			return
		}
		port := uint16(0)
		if err == nil {
			port = to.port
		}
		if err == nil || silences == 0 || silences >= timeoutsMax {
			if err := d.Redirect(ctx, port); err != nil && ctx.Err() == nil {
				d.Log.Error("DNS queries not redirected", "err", err)
			}
		}
		if to != nil {
			d.rest(ctx, to)
			continue
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryEvery):
		}
	}
}

// check checks that the secondary answers and has the same names as this agent. If the link does not work, it makes a
// new one: a server ends each connection after some questions.
func (d *Failover) check(ctx context.Context, to *link) (*link, error) {
	d.mu.Lock()
	d.save()
	zone, current := d.Zone, d.current()
	d.mu.Unlock()
	if current && to != nil && to.ask(ctx, zone) == nil {
		return to, nil
	}
	to.close()
	if !current {
		return nil, errors.New("the secondary DNS server has old records")
	}
	return connect(ctx, d.File, zone)
}

// current reports whether the secondary can know all names. The caller holds mu.
func (d *Failover) current() bool { return d.kept || d.Zone.Names == nil }

// rest waits until it is time for the next check. The kernel tells at once when the secondary ends.
func (d *Failover) rest(ctx context.Context, to *link) {
	d.mu.Lock()
	d.resting = to
	if d.current() { // else Set has failed just now
		to.wakeAt(time.Now().Add(checkEvery))
	} else {
		to.wakeAt(past)
	}
	d.mu.Unlock()
	defer context.AfterFunc(ctx, func() { to.wakeAt(past) })()
	to.rest()
}
