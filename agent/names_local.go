package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"

	"slipway/agent/dns"
	"slipway/api"
	"slipway/internal/durable"
)

// localNames adds the processes of a node to the names of the rack.
type localNames struct {
	// file keeps the processes that have their own name servers, for the next agent.
	file    string
	publish func(map[string][]netip.AddrPort)

	mu        sync.Mutex
	rack      map[string][]netip.AddrPort // nil until it is known
	processes map[api.ProcessID]dns.Local
}

func openLocalNames(file string, publish func(map[string][]netip.AddrPort)) (*localNames, error) {
	l := &localNames{file: file, publish: publish, processes: map[api.ProcessID]dns.Local{}}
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
	l.rack = names
	l.publish(dns.WithLocals(names, slices.Collect(maps.Values(l.processes))))
}

// add returns when DNS knows a process that is about to start.
func (l *localNames) add(a *api.Assignment, addr netip.Addr) error {
	own := dns.Local{Addr: addr, Resolves: a.Spec.DNS != nil && len(a.Spec.DNS.Nameservers) > 0}
	if a.Spec.Resource == "" && (a.Kind == api.KindService || a.Run != nil && a.Run.Hook == api.HookOnce) {
		for _, name := range append([]string{string(a.Service)}, a.Spec.Aliases...) {
			own.Names = append(own.Names, name+"."+string(a.App))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	changed := own.Resolves
	for id, old := range l.processes {
		if old.Addr == addr { // it has ended
			changed = changed || old.Resolves
			delete(l.processes, id)
		}
	}
	l.processes[a.Process] = own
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
