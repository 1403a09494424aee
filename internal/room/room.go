// Package room says how much of a node a process counts for when the node has no room for all sizes in full. A size
// that somebody wrote always counts in full. Default memory counts by measured use with a margin, and default CPU is
// only a weight. The scheduler decides with these rules, and the state checks its plans with them.
package room

import (
	"iter"

	"slipway/api"
)

// State is the part of the rack's state that the rules read.
type State interface {
	Service(k api.ServiceKey) (*api.Service, bool)
	Spec(release api.ReleaseID, service api.ServiceName) (*api.ServiceSpec, bool)
	ProcessesOn(node api.NodeID) iter.Seq[*api.Process]
}

// Unmeasured is what default memory counts for until its use has been measured.
const Unmeasured = 128 * api.MiB

// withMargin returns a measured use with room to grow.
func withMargin(used api.Bytes) api.Bytes { return used + used/4 + 8*api.MiB }

// Outgrown reports whether a use has taken half of the margin of the recorded one, so that it must be recorded.
func Outgrown(recorded, used api.Bytes) bool { return used > (recorded+withMargin(recorded))/2 }

// IsCopy reports whether a process is meant to keep running.
func IsCopy(p *api.Process) bool { return p.Kind == api.KindService || p.Kind == api.KindStandby }

// DefaultsOf returns which sizes of a process are the defaults of its release.
func DefaultsOf(s State, p *api.Process) api.Defaults {
	if p.Kind == api.KindBuild {
		return api.DefaultsBoth
	}
	spec, ok := s.Spec(p.Release, p.Service)
	if !ok {
		return api.DefaultsNone
	}
	return DefaultsIn(spec, p.Ask)
}

// DefaultsIn returns which parts of an amount are the default sizes of a service.
func DefaultsIn(spec *api.ServiceSpec, ask api.Amount) api.Defaults {
	d, own := spec.Scale.Defaults, spec.Scale.Ask
	return api.DefaultsOf(d.CPU() && ask.CPU == own.CPU, d.Memory() && ask.Memory == own.Memory)
}

// Written returns an amount without its default sizes.
func Written(ask api.Amount, d api.Defaults) api.Amount {
	if d.CPU() {
		ask.CPU = 0
	}
	if d.Memory() {
		ask.Memory = 0
	}
	return ask
}

// Counted returns what a process counts for.
func Counted(s State, p *api.Process) api.Amount {
	d := DefaultsOf(s, p)
	svc, ok := s.Service(p.Key())
	switch {
	case !ok || p.Kind == api.KindBuild:
		return count(p.Ask, d, 0)
	case IsCopy(p):
		return count(p.Ask, Overridden(d, svc.Override), svc.Measured.Copy)
	}
	// Each run may have another command, so one that used little says nothing about the next.
	counted := count(p.Ask, d, max(svc.Measured.Copy, svc.Measured.Run))
	counted.Memory = max(counted.Memory, min(p.Ask.Memory, Unmeasured))
	return counted
}

// CountedCopy returns what a new copy of a service counts for.
func CountedCopy(s State, app api.AppName, spec *api.ServiceSpec) api.Amount {
	svc, ok := s.Service(api.ServiceKey{App: app, Service: spec.Name})
	if !ok {
		return count(spec.Scale.Ask, spec.Scale.Defaults, 0)
	}
	return count(svc.Override.Apply(spec.Scale).Ask, Overridden(spec.Scale.Defaults, svc.Override), svc.Measured.Copy)
}

// Overridden returns the defaults that remain after "slipway scale". o may be nil.
func Overridden(d api.Defaults, o *api.ScaleOverride) api.Defaults {
	if o == nil {
		return d
	}
	return api.DefaultsOf(d.CPU() && o.CPU == 0, d.Memory() && o.Memory == 0)
}

func count(ask api.Amount, d api.Defaults, used api.Bytes) api.Amount {
	counted := Written(ask, d)
	switch {
	case !d.Memory():
	case used == 0:
		counted.Memory = min(ask.Memory, Unmeasured)
	default:
		counted.Memory = max(used, min(ask.Memory, withMargin(used))) // its limit may be above its size
	}
	return counted
}

// Free returns what the processes of a node leave of it. It is negative if they have outgrown the node.
func Free(s State, n *api.Node) api.Amount {
	free := n.Available()
	for p := range s.ProcessesOn(n.ID) {
		free = free.Sub(Counted(s, p))
	}
	return free
}

// Positive returns an amount with 0 in place of what is negative. What needs none of a resource always fits into it.
func Positive(a api.Amount) api.Amount {
	return api.Amount{CPU: max(0, a.CPU), Memory: max(0, a.Memory), Disk: max(0, a.Disk)}
}
