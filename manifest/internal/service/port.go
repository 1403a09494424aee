package service

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// ports reads the main port and the additional ones, without duplicates.
func (l *Loader) ports(spec *api.ServiceSpec, n *tree.Node) {
	spec.Port = l.mainPort(spec, n.Get("port"))
	for _, item := range slices.Concat(n.Get("ports").Elements(), n.Get("agent", "ports").Elements()) {
		port, ok := l.extraPort(item)
		if !ok || port.Number == spec.Port.Number && port.Scheme == api.SchemeTCP || slices.Contains(spec.Ports, port) {
			continue
		}
		spec.Ports = append(spec.Ports, port)
	}
}

// mainPort reads 3000, "https:3000" or a map of port and scheme.
func (l *Loader) mainPort(spec *api.ServiceSpec, n *tree.Node) api.Port {
	if n == nil || n.Kind == tree.List {
		return api.Port{}
	}
	scheme, text := "http", n.String("")
	if n.Kind == tree.Table {
		if n.Get("port") == nil {
			l.Problem(n, "service %s: port has no port number", spec.Name).Hint("add port: with a number from 1 to 65535")
			return api.Port{}
		}
		scheme, text = n.Get("scheme").String("http"), n.Get("port").String("")
	} else if before, after, ok := strings.Cut(text, ":"); ok {
		scheme, text = before, after
	}
	number, ok := values.ParsePort(text)
	switch {
	case !ok && n.Kind == tree.Scalar:
		l.Problem(n, "invalid port: %s (must be a number from 1 to 65535, or scheme:number)", tree.Short(n.Source))
		return api.Port{}
	case !ok:
		return api.Port{}
	}
	switch scheme {
	case "http", "https", "grpc":
		return api.Port{Number: number, Scheme: api.Scheme(scheme)}
	case "secure-grpc":
		l.Warn(n, "service %s: the router speaks grpc without TLS to the process; secure-grpc is read as grpc", spec.Name)
		return api.Port{Number: number, Scheme: api.SchemeGRPC}
	}
	if published := n.String(""); composePort.MatchString(published) {
		l.Problem(n, "invalid port: %s (this is how docker-compose publishes a port)", tree.Short(n.Source)).
			Hint("write only the port that the service listens on: port: " + text)
	} else if n.Kind == tree.Scalar {
		l.Problem(n, "invalid port: %s (unknown scheme, use http, https, grpc or secure-grpc)", tree.Short(n.Source))
	}
	return api.Port{}
}

// composePort matches ports as docker-compose publishes them: [[ADDRESS:]PORT:]PORT[/PROTOCOL], with ranges. A single
// port means the same in both, and does not match.
var composePort = pattern.New(`^(([0-9.]+|\[[0-9a-fA-F:]+\]):)?[0-9]*(-[0-9]+)?:[0-9]+(-[0-9]+)?(/[a-z]+)?$|^[0-9]+-[0-9]+(/[a-z]+)?$`)

// extraPort reads 5001, "5002/udp" or a map of port and protocol.
func (l *Loader) extraPort(n *tree.Node) (api.Port, bool) {
	text, proto := n.String(""), "tcp"
	if composePort.MatchString(text) || n.Get("target") != nil {
		l.Warn(n,
			"%s is ignored: this is how docker-compose publishes a port; write the port that the service listens on under port",
			n.Path)
		return api.Port{}, false
	}
	if n.Kind == tree.Table {
		text, proto = n.Get("port").String(""), n.Get("protocol").String("tcp")
	} else if before, after, ok := strings.Cut(text, "/"); ok {
		text, proto = before, after
	}
	number, ok := values.ParsePort(text)
	if !ok || !values.Protocol(proto) {
		if n.Kind == tree.Scalar {
			l.Problem(n, "could not parse port: %s", tree.Short(n.Source)).Hint("write a number such as 5001, or 5002/udp")
		}
		return api.Port{}, false
	}
	return api.Port{Number: number, Scheme: api.Scheme(strings.ToLower(proto))}, true
}
