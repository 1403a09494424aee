package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"

	"slipway/agent/dns"
	"slipway/agent/network"
	"slipway/api"
	"slipway/internal/durable"
)

// localNames adds the processes of a node to the names of the rack.
type localNames struct {
	// file keeps the processes that have their own name servers, for the next agent.
	file    string
	publish func(map[string][]netip.AddrPort)

	// translate changes the addresses that a process calls; may be nil.
	translate func(id api.ProcessID, t network.Translation, first bool) error
	log       *slog.Logger

	mu        sync.Mutex
	callers   map[api.ProcessID]*caller
	told      map[string][]netip.AddrPort // by the servers; nil until it is known
	avoided   []netip.Prefix              // the subnets of unreached nodes
	rack      map[string][]netip.AddrPort // told, without what is avoided
	processes map[api.ProcessID]dns.Local
}

func openLocalNames(file string, publish func(map[string][]netip.AddrPort)) (*localNames, error) {
	l := &localNames{file: file, publish: publish, processes: map[api.ProcessID]dns.Local{},
		callers: map[api.ProcessID]*caller{}}
	doc, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(doc, &l.processes)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return l, nil
}

// setRack replaces the names of the rack.
func (l *localNames) setRack(names map[string][]netip.AddrPort) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.told = names
	l.update()
}

// avoid leaves the addresses in some subnets out of the names that have others.
func (l *localNames) avoid(subnets []netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.avoided = subnets
	if l.told != nil {
		l.update()
	}
}

func (l *localNames) update() {
	l.rack = reachable(l.told, l.avoided)
	l.steadyAll()
	l.publish(dns.WithLocals(l.rack, slices.Collect(maps.Values(l.processes))))
}

// localOf returns what DNS must know of a process.
func localOf(a *api.Assignment, addr netip.Addr) dns.Local {
	own := dns.Local{Addr: addr, App: a.App, Resolves: a.Spec.DNS != nil && len(a.Spec.DNS.Nameservers) > 0}
	if a.Spec.Resource == "" && (a.Kind == api.KindService || a.Run != nil && a.Run.Hook == api.HookOnce) {
		for _, name := range append([]string{string(a.Service)}, a.Spec.Aliases...) {
			own.Names = append(own.Names, name+"."+string(a.App))
		}
	}
	return own
}

// adopt takes over a process of the last agent, before the names of the rack are known.
func (l *localNames) adopt(a *api.Assignment, addr netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.processes[a.Process] = localOf(a, addr)
	if c := callerOf(a); c != nil {
		l.callers[a.Process] = c
	}
}

// add returns when DNS knows a process that is about to start.
func (l *localNames) add(a *api.Assignment, addr netip.Addr) error {
	own := localOf(a, addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := own.Resolves
	for id, old := range l.processes {
		if old.Addr == addr { // it has ended
			changed = changed || old.Resolves
			delete(l.processes, id)
			delete(l.callers, id)
		}
	}
	l.processes[a.Process] = own
	if c := callerOf(a); c != nil {
		l.callers[a.Process] = c
		l.steady(a.Process, steadyOf(l.rack, a.App), true)
	}
	if l.rack != nil {
		l.publish(dns.WithLocals(l.rack, slices.Collect(maps.Values(l.processes))))
	}
	if !changed {
		return nil
	}
	return l.save()
}

// remove forgets a process. DNS learns that with the next change, which is before another one has its address.
func (l *localNames) remove(id api.ProcessID) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.processes[id]
	delete(l.processes, id)
	delete(l.callers, id)
	if !old.Resolves {
		return nil
	}
	return l.save()
}

func (l *localNames) save() error {
	kept := maps.Clone(l.processes)
	maps.DeleteFunc(kept, func(_ api.ProcessID, p dns.Local) bool { return !p.Resolves })
	doc, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	return durable.WriteFile(l.file, doc)
}
