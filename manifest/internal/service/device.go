package service

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// devices reads the devices that each copy gets, in addition to the GPUs of its scale.
func (l *Loader) devices(spec *api.ServiceSpec, n *tree.Node) {
	scaled := len(spec.Devices) // from scale.gpu
	for _, item := range n.Get("devices").Elements() {
		if !item.Is(tree.Table) {
			continue // already reported
		}
		ask := api.DeviceAsk{
			Kind: item.Get("kind").String(""), Vendor: item.Get("vendor").String(""), Model: item.Get("model").String(""),
			Count: item.Get("count").Number(1),
		}
		if ask.Kind == "" {
			l.Problem(item, "service %s: %s has no kind", spec.Name,
				item.Path).Hint("name one such as gpu; slipway nodes --json shows what nodes have")
			continue
		}
		var all []sourceConstraint
		for _, c := range item.Get("constraints").Elements() {
			if constraint, ok := l.predicate(c, spec.Name, onDevices); ok {
				all = append(all, sourceConstraint{constraint, c})
				ask.Constraints = append(ask.Constraints, constraint)
			}
		}
		l.contradictions(spec, all)
		spec.Devices = append(spec.Devices, ask)
	}
	if at := n.Get("devices"); scaled > 0 &&
		slices.ContainsFunc(spec.Devices[scaled:], func(d api.DeviceAsk) bool { return d.Kind == "gpu" }) {
		l.Warn(at, "service %s: each copy gets the GPUs of scale.gpu and those of devices", spec.Name)
	}
}

// hostPorts reads the ports of the node that are forwarded to each copy. The ports of an agent are opened on its node
// under the same numbers, as in Convox, so that an agent can be reached by the address of its node.
func (l *Loader) hostPorts(spec *api.ServiceSpec, n *tree.Node) {
	for _, item := range n.Get("hostPorts").Elements() {
		p, ok := l.hostPort(spec, item)
		switch {
		case !ok:
		case p.Host == 0 && slices.Contains(spec.HostPorts, p):
			l.Problem(item, "service %s: %s asks twice for a port of the node that leads to %d/%s", spec.Name, item.Path, p.Port,
				p.Protocol).Hint("remove one of them")
		case p.Host != 0 && (api.Usage{Grant: api.Grant{HostPorts: spec.HostPorts}}).HoldsPort(p.Host, p.Protocol):
			l.Problem(item, "service %s: %s is given twice", spec.Name, p.Name()).Hint("remove one of them")
		default:
			spec.HostPorts = append(spec.HostPorts, p)
			if own := l.Networks("service "+string(spec.Name), item, "whitelist"); len(own) > 0 {
				spec.HostPortAccess = append(spec.HostPortAccess,
					api.PortAccess{Port: p.Port, Protocol: p.Protocol, Whitelist: own})
			}
		}
	}
	if !spec.Agent {
		return
	}
	for _, port := range spec.Ports {
		p := api.HostPort{Host: port.Number, Port: port.Number, Protocol: api.Protocol(port.Scheme)}
		if !(api.Usage{Grant: api.Grant{HostPorts: spec.HostPorts}}).HoldsPort(p.Host, p.Protocol) {
			spec.HostPorts = append(spec.HostPorts, p)
		}
	}
}

// hostPort reads 8080 or 53/udp, which use the same port on the node and in the process, or a map. If the map has no
// port of the node, the rack chooses one.
func (l *Loader) hostPort(spec *api.ServiceSpec, n *tree.Node) (api.HostPort, bool) {
	if n.Kind == tree.Table && n.Get("port") == nil {
		l.Problem(n, "service %s: %s has no port", spec.Name,
			n.Path).Hint("write it as {port: 8080}, or {port: 8080, host: 8081}")
		return api.HostPort{}, false
	}
	port, ok := l.extraPort(n)
	p := api.HostPort{Host: port.Number, Port: port.Number, Protocol: api.Protocol(port.Scheme)}
	if n.Kind == tree.Table {
		p.Host = n.Get("host").Number(0)
	}
	if ok && p.Host >= api.FirstDynamicPort && p.Host <= api.LastDynamicPort {
		l.Warn(n, "service %s: %s may be given to another service that asks for any port, they get %d to %d", spec.Name,
			p.Name(),
			api.FirstDynamicPort, api.LastDynamicPort)
	}
	return p, ok
}

// fixedPorts reports whether a service needs specific ports of its nodes, so that two copies cannot share a node.
func fixedPorts(spec *api.ServiceSpec) bool {
	return slices.ContainsFunc(spec.HostPorts, func(p api.HostPort) bool { return p.Host != 0 })
}
