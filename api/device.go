package api

import (
	"fmt"
	"slices"
)

// Device is a group of identical devices of a node.
type Device struct {
	// Kind is the name that a service asks for: "gpu", or a name that the operator chose.
	Kind   string `json:"kind"`
	Vendor string `json:"vendor,omitempty"`
	Model  string `json:"model,omitempty"`
	// Attributes can be used in the constraints of a DeviceAsk: "memory" is in MiB.
	Attributes map[string]string `json:"attributes,omitempty"`
	// Instances are the names of the individual devices, each unique on the node.
	Instances []string `json:"instances"`
}

// DeviceAsk asks for devices, each of which belongs to one process at a time.
type DeviceAsk struct {
	Kind   string `json:"kind"`
	Vendor string `json:"vendor,omitempty"` // "" for any
	Model  string `json:"model,omitempty"`  // "" for any
	Count  int    `json:"count"`
	// Constraints must hold for the attributes of the device group.
	Constraints []Constraint `json:"constraints,omitempty"`
}

// Suits reports whether the devices of a group match the request, whether or not they are in use.
func (a *DeviceAsk) Suits(d *Device) bool {
	if a.Kind != d.Kind || a.Vendor != "" && a.Vendor != d.Vendor || a.Model != "" && a.Model != d.Model {
		return false
	}
	return !slices.ContainsFunc(a.Constraints, func(c Constraint) bool {
		value, ok := d.Attributes[c.Attribute]
		return !c.Holds(value, ok)
	})
}

// String returns the requested device: "gpu", "nvidia gpu" or "nvidia gpu a100".
func (a *DeviceAsk) String() string {
	name := a.Kind
	if a.Vendor != "" {
		name = a.Vendor + " " + name
	}
	if a.Model != "" {
		name += " " + a.Model
	}
	return name
}

// Protocol is the protocol of a host port.
type Protocol string

// The protocols of host ports.
const (
	TCP Protocol = "tcp"
	UDP Protocol = "udp"
)

// The range of host ports for processes that ask for any port.
const (
	FirstDynamicPort = 20000
	LastDynamicPort  = 32000
)

// HostPort is a port of the node that is mapped to a port of a process.
type HostPort struct {
	// Host is the port of the node; 0 in a spec asks for any port from FirstDynamicPort to LastDynamicPort.
	Host int `json:"host,omitempty"`
	// Port is the port that the process listens on, 1–65535.
	Port     int      `json:"port"`
	Protocol Protocol `json:"protocol"`
}

// Name returns the name of the node's port: "host port 8080/tcp".
func (p HostPort) Name() string { return fmt.Sprintf("host port %d/%s", p.Host, p.Protocol) }

// PortAccess says who may connect to the host ports that lead to one port of a process.
type PortAccess struct {
	Port      int      `json:"port,omitempty" since:"16"` // of the process
	Protocol  Protocol `json:"protocol,omitempty" since:"16"`
	Whitelist []string `json:"whitelist,omitempty" since:"16"` // CIDRs; empty allows all
	Denylist  []string `json:"denylist,omitempty" since:"16"`  // refused even if Whitelist allows them
}

// Covers reports whether the entry applies to a host port.
func (a PortAccess) Covers(p HostPort) bool { return a.Port == p.Port && a.Protocol == p.Protocol }

// Grant is the host ports and devices that a process has for itself.
type Grant struct {
	HostPorts []HostPort `json:"host_ports,omitempty"` // Host is never 0
	Devices   []string   `json:"devices,omitempty"`    // instances
}

// Usage is what the live processes of a node hold in total.
type Usage struct {
	Amount
	Grant
	// Addresses is the number of processes that have an address. With and Without count them, Add and Sub do not.
	Addresses int `json:"addresses,omitempty"`
}

// Add returns the usage with one more process.
func (u Usage) Add(ask Amount, g *Grant) Usage {
	u.Amount = u.Amount.Add(ask)
	if g != nil {
		u.HostPorts = append(slices.Clone(u.HostPorts), g.HostPorts...)
		u.Devices = append(slices.Clone(u.Devices), g.Devices...)
	}
	return u
}

// Sub returns the usage with one process less.
func (u Usage) Sub(ask Amount, g *Grant) Usage {
	u.Amount = u.Amount.Sub(ask)
	if g != nil {
		u.HostPorts = without(u.HostPorts, g.HostPorts)
		u.Devices = without(u.Devices, g.Devices)
	}
	return u
}

// Empty reports whether nothing is held.
func (u Usage) Empty() bool {
	return u.Amount == (Amount{}) && len(u.HostPorts)+len(u.Devices) == 0 && u.Addresses == 0
}

// Same reports whether two usages hold the same, in any order.
func (u Usage) Same(v Usage) bool {
	return u.Amount == v.Amount && u.Addresses == v.Addresses &&
		len(u.HostPorts) == len(v.HostPorts) && len(u.Devices) == len(v.Devices) &&
		len(without(u.HostPorts, v.HostPorts))+len(without(u.Devices, v.Devices)) == 0
}

// Collides returns the first port or device of g that is already held; "" if none is.
func (u Usage) Collides(g *Grant) string {
	if g == nil {
		return ""
	}
	for _, p := range g.HostPorts {
		if u.HoldsPort(p.Host, p.Protocol) {
			return p.Name()
		}
	}
	for _, d := range g.Devices {
		if slices.Contains(u.Devices, d) {
			return "device " + d
		}
	}
	return ""
}

// HoldsPort reports whether a host port is taken.
func (u Usage) HoldsPort(host int, protocol Protocol) bool {
	return slices.ContainsFunc(u.HostPorts, func(p HostPort) bool { return p.Host == host && p.Protocol == protocol })
}

// without returns a copy of all, with one occurrence of each element of gone removed.
func without[T comparable](all, gone []T) []T {
	out := slices.Clone(all)
	for _, g := range gone {
		if i := slices.Index(out, g); i >= 0 {
			out = slices.Delete(out, i, i+1)
		}
	}
	if len(out) == 0 {
		return nil
	}
	return out
}
