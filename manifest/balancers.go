package manifest

import (
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Balancer forwards raw TCP or UDP ports to a service. Each entry of nlb is a balancer too.
type Balancer struct {
	Name      string          `json:"name"`
	Service   api.ServiceName `json:"service"`
	Ports     []BalancerPort  `json:"ports"`
	Whitelist []string        `json:"whitelist,omitempty"` // CIDRs; if empty, those of the service
	TLS       bool            `json:"tls,omitempty"`       // routers terminate TLS
	Timeout   time.Duration   `json:"timeout,omitempty"`   // without data; 0 for the default of the protocol
	Proxy     api.ProxyUse    `json:"proxy_protocol,omitempty"`

	node    *tree.Node
	ownList bool // the manifest says for the balancer itself who may connect
}

// BalancerPort is one port of a balancer.
type BalancerPort struct {
	Listen   int        `json:"listen"`
	Target   int        `json:"target"`
	Protocol api.Scheme `json:"protocol"` // tcp or udp
}

func (l *loader) balancer(f tree.Field) Balancer {
	n := f.Value
	b := Balancer{
		Name: f.Name, Service: api.ServiceName(n.Get("service").String("")), node: n, TLS: n.Get("tls").Flag(false),
		Timeout: n.Get("timeout").Seconds(0), Proxy: api.ProxyUse(n.Get("proxyProtocol").String("")),
	}
	l.checkName("balancer", f)
	for _, p := range n.Get("ports").Entries() {
		listen, ok := values.ParsePort(p.Name)
		if !ok {
			l.Problem(p.Value, "could not parse port: %s", tree.Short(p.Name)).Hint("it must be a number from 1 to 65535")
			continue
		}
		b.Ports = append(b.Ports, BalancerPort{
			Listen:   listen,
			Target:   p.Value.Get("port").Number(p.Value.Number(0)),
			Protocol: api.Scheme(strings.ToLower(p.Value.Get("protocol").String("tcp"))),
		})
	}
	b.Whitelist = l.services.Networks("balancer "+tree.Short(f.Name), n, "whitelist")
	b.ownList = stated(n.Child("whitelist"))
	return b
}

// checkBalancer applies the rules between a balancer and the services.
func (l *loader) checkBalancer(m *Manifest, b Balancer) {
	name := tree.Short(b.Name)
	if len(b.Ports) == 0 {
		l.Problem(b.node, "balancer %s has no ports", name).Hint("add ports: {LISTEN: TARGET}")
	}
	switch {
	case b.Service == "":
		l.Problem(b.node, "balancer %s has blank service", name).Hint("add service: with the name of one of services")
	case m.service(b.Service) == nil:
		l.Problem(b.node.Get("service"), "balancer %s refers to unknown service %s", name,
			tree.Short(tree.Source(b.node.Get("service")))).
			Hint(m.nearService(b.node.Get("service")))
	}
	seen := map[string]bool{}
	for _, p := range b.Ports {
		if p.Protocol == api.SchemeUDP && (b.TLS || b.Proxy != "") {
			l.Problem(b.node, "balancer %s: tls and proxyProtocol need TCP, and port %d is for UDP", name, p.Listen).
				Hint("give port " + strconv.Itoa(p.Listen) + " a balancer of its own")
		}
		key := strconv.Itoa(p.Listen) + string(p.Protocol)
		if seen[key] {
			l.Problem(b.node, "balancer %s has port %d twice", name, p.Listen)
		}
		seen[key] = true
	}
}

// balance gives the services their balancers, and refuses ports that two of them need.
func (l *loader) balance(m *Manifest) {
	for _, b := range m.Balancers {
		s := m.service(b.Service)
		for _, p := range b.Ports {
			if s == nil {
				continue // already reported
			}
			one := api.Balancer{
				Name: b.Name, Port: p.Listen, Protocol: api.Protocol(p.Protocol), Target: p.Target, TLS: b.TLS,
				Whitelist: inherited(b.Whitelist, s), Idle: b.Timeout, Proxy: b.Proxy,
			}
			claim := api.PortClaim{Port: one.Port, Protocol: one.Protocol, Balancer: one.Name}
			if other, taken := claim.Conflict(api.PortClaims(m.Specs())); taken && other.Balancer != b.Name {
				l.Problem(b.node, "balancer %s: %s is taken by service %s", tree.Short(b.Name), claim,
					other.Service).Hint("choose another port")
			}
			s.Spec.Balancers = append(s.Spec.Balancers, one)
			if s.Spec.Scale.Idle > 0 {
				l.Problem(b.node, "balancer %s: service %s may have no copy, and a connection starts none", tree.Short(b.Name),
					b.Service).Hint("write a minimum of 1")
			}
			if !b.ownList && skipsLogin(s, one.Protocol, one.Target) {
				l.Exposure(b.node, "balancer %s reaches service %s without its login", tree.Short(b.Name), b.Service).
					Hint("remove the balancer, or give it a whitelist of the addresses that need no login")
			}
			l.probeBalancer(s, one)
		}
	}
}

// probeBalancer makes a port of a balancer the one to check, if the service has no other: otherwise a copy would count
// as healthy before it accepts connections.
func (l *loader) probeBalancer(s *Service, b api.Balancer) {
	if h := &s.Spec.Health; s.Spec.Port.Number == 0 && h.Port == 0 && b.Protocol == api.TCP {
		h.TCP, h.Port = true, b.Target
	}
}
