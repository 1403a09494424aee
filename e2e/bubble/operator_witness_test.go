package bubble

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"slipway/api"
)

// witness watches the containers and the routers, and never asks the servers. It reports each harm that the rack has
// not announced before.
type witness struct {
	*rack

	notesMu   sync.Mutex
	began     time.Time
	announced map[string]bool      // services as APP/SERVICE, and process IDs
	down      map[string]time.Time // when each service was first without a serving copy, though not announced
}

// watched has the services that must always serve, and whether visitors reach them through the routers.
var watched = map[string]bool{
	"shop/web": true, "shop/api": true, "shop/resource-orders": false,
	"office/clock": false, "office/files": true, "high/web": true, "low/web": true,
}

func serviceName(app api.AppName, service api.ServiceName) string {
	return fmt.Sprintf("%s/%s", app, service)
}

func (c *container) name() string { return serviceName(c.App, c.Service) }

// containers returns a snapshot of the containers that have started and match a condition.
func (w *witness) containers(match func(*container) bool) (all []container) {
	w.ledger.with(func() {
		for _, c := range w.ledger.containers {
			if !c.began.IsZero() && match(c) {
				all = append(all, *c)
			}
		}
	})
	slices.SortFunc(all, func(a, b container) int { return a.began.Compare(b.began) })
	return all
}

func (w *witness) copiesOf(service string) []container {
	return w.containers(func(c *container) bool { return c.runs() && c.Kind == api.KindService && c.name() == service })
}

func (w *witness) routed(id api.ProcessID) bool {
	for _, m := range w.machines {
		if m.leadsTo(id) {
			return true
		}
	}
	return false
}

// missing returns the watched services that have no serving copy now.
func (w *witness) missing() []string {
	left := maps.Clone(watched)
	for _, c := range w.containers(func(c *container) bool { return c.runs() && c.Kind == api.KindService }) {
		if time.Since(c.began) >= behaviourOf(c.Env).boot && (!watched[c.name()] || w.routed(c.Process)) {
			delete(left, c.name())
		}
	}
	return slices.Sorted(maps.Keys(left))
}

// announce notes that the rack has said that a service will be down, or that a process will be stopped.
func (w *witness) announce(what string) {
	w.notesMu.Lock()
	defer w.notesMu.Unlock()
	w.announced[what] = true
}

// watch looks at the services twice a second, until stop is called.
func (w *witness) watch() (stop func()) {
	w.began, w.announced, w.down = time.Now(), map[string]bool{}, map[string]time.Time{}
	ctx, cancel := context.WithCancel(w.ctx)
	var looking sync.WaitGroup
	looking.Go(func() {
		for ; ctx.Err() == nil; wait(500 * time.Millisecond) {
			missing := w.missing()
			w.notesMu.Lock()
			for _, service := range missing {
				if !w.announced[service] && w.down[service].IsZero() {
					w.down[service] = time.Now()
				}
			}
			w.notesMu.Unlock()
		}
	})
	return func() {
		cancel()
		looking.Wait()
	}
}

// surprises returns the harm that was not announced, since the last call. drained is the node that was worked on.
func (w *witness) surprises(drained string) (found []string) {
	w.notesMu.Lock()
	defer w.notesMu.Unlock()
	for _, service := range slices.Sorted(maps.Keys(w.down)) {
		found = append(found, fmt.Sprintf("%s had no serving copy at %s", service, w.down[service].Format(time.TimeOnly)))
	}
	for _, c := range w.containers(func(c *container) bool { return c.ended.After(w.began) }) {
		if harm := w.harmOf(&c, drained); harm != "" && !w.announced[string(c.Process)] && !w.announced[c.name()] {
			found = append(found, fmt.Sprintf("%s %s of %s on %s %s at %s", c.Kind, c.Process, c.name(), c.node, harm,
				c.ended.Format(time.TimeOnly)))
		}
	}
	w.began = time.Now()
	clear(w.announced)
	clear(w.down)
	return found
}

// harmOf says what is wrong with the end of a container; "" for nothing.
func (w *witness) harmOf(c *container, drained string) string {
	switch {
	case slices.Contains(c.Command, "write"):
		if needs, _ := time.ParseDuration(c.Command[len(c.Command)-1]); c.ended.Sub(c.began) < needs {
			return "was stopped before it had finished"
		}
	case c.Kind != api.KindService, c.name() == "shop/web", c.name() == "shop/api": // deployments replace these
	case c.node != drained:
		return "was stopped on a node that nobody worked on"
	case c.Spec.Agent:
		const together = 5 * time.Second // a machine that shuts down stops all that is left at once
		outliving := w.containers(func(other *container) bool {
			return other.node == c.node && other.Kind == api.KindService && other.began.Before(c.ended) &&
				(other.ended.IsZero() || other.ended.Sub(c.ended) > together)
		})
		if len(outliving) > 0 {
			return "was stopped before " + outliving[0].name()
		}
	}
	return ""
}

// missedTicks returns the times at which the timer tick was due and has not started before it was due again.
func (w *witness) missedTicks(since time.Time) (missed []string) {
	runs := w.containers(func(c *container) bool { return c.Kind == api.KindTimer && c.Service == "ticker" })
	for due := since.Truncate(tickEvery).Add(tickEvery); time.Since(due) > tickEvery; due = due.Add(tickEvery) {
		if !slices.ContainsFunc(runs, func(c container) bool { return c.began.Truncate(tickEvery).Equal(due) }) {
			missed = append(missed, due.Format(time.TimeOnly))
		}
	}
	return missed
}
