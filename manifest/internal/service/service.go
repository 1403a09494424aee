// Package service reads what a manifest says of a service into an api.ServiceSpec: its image, ports, domains, scale,
// health checks, privileges, the nodes it can run on, and how deployments replace its copies. Package mounts reads its
// files and directories.
package service

import (
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Loader reads services.
type Loader struct {
	*tree.Report
	Dialect grammar.Dialect // whose defaults apply
	// AllowPrivileged is an option of manifest.Load.
	AllowPrivileged bool
	// HiddenHosts is set if a host name comes from the environment.
	HiddenHosts bool
}

// Read reads the part of a service that package api knows, except for its labels and mounts.
func (l *Loader) Read(f tree.Field) api.ServiceSpec {
	n, d := f.Value, defaultsOf(l.Dialect)
	spec := &api.ServiceSpec{
		Name:       api.ServiceName(f.Name),
		Internal:   internal(n),
		Sticky:     n.Get("sticky").Flag(d.sticky),
		Timeout:    n.Get("timeout").Seconds(60),
		Redirect:   n.Get("tls", "redirect").Flag(true),
		Drain:      n.Get("drain").Seconds(30),
		Grace:      n.Get("termination", "grace").Seconds(30),
		Singleton:  n.Get("singleton").Flag(false),
		Init:       n.Get("init").Flag(d.init),
		Privileged: n.Get("privileged").Flag(false),
		Resources:  n.Get("resources").Strings(),
		Pool:       api.PoolName(n.Get("pool").String("")),
		Priority:   n.Get("priority").Number(50),
	}

	spec.WebSocketTimeout = n.Get("websocketTimeout").Seconds(0)
	l.image(spec, n)
	l.agent(spec, n)
	l.ports(spec, n)
	l.domains(spec, n)
	l.redirects(spec, n)
	spec.Whitelist = l.Networks("service "+f.Name, n, "whitelist")
	spec.Denylist = l.Networks("service "+f.Name, n, "denylist")
	l.certificate(spec, n.Get("certificate"))
	l.hostPorts(spec, n)
	l.scale(spec, n)
	l.metrics(spec, n.Get("metrics"))
	l.devices(spec, n)
	l.deployment(spec, n)
	l.canary(spec, n.Get("deployment"))
	l.probes(spec, n)      // after scale: a GPU changes the defaults
	l.replacement(spec, n) // after probes
	l.placement(spec, n)
	l.security(spec, n)
	return *spec
}

// defaults are the defaults that differ between dialects.
type defaults struct {
	sticky, init bool
	// core is the number that stands for one core, cpu the default CPU request in that unit.
	core, cpu int
}

func defaultsOf(d grammar.Dialect) defaults {
	if d == grammar.V2 {
		return defaults{sticky: true, init: false, core: 1024, cpu: 256}
	}
	return defaults{sticky: false, init: true, core: 1000, cpu: 250}
}

// internal reports whether a service is not reachable from outside. Every service is reachable inside the rack, so
// internalAndExternal means an ordinary service. internalRouter needs a router for internal names, which does not
// exist yet. Until then, such a service is internal, so that it is not exposed.
func internal(n *tree.Node) bool {
	if n.Get("internalAndExternal").Flag(false) {
		return false
	}
	return n.Get("internal").Flag(false) || n.Get("internalRouter").Flag(false)
}

// image reads the image or the build. If both are given, the image is used.
func (l *Loader) image(spec *api.ServiceSpec, n *tree.Node) {
	build := n.Get("build")
	if spec.Image = n.Get("image").String(""); spec.Image != "" {
		if build != nil {
			l.Warn(build, "service %s: build is ignored, image wins", spec.Name)
		}
		return
	}
	spec.Build = &api.BuildSpec{
		Path:       build.Get("path").String(build.String(".")),
		Dockerfile: build.Get("manifest").String("Dockerfile"),
		Args:       build.Get("args").Strings(),
		Target:     build.Get("target").String(""),
	}
}

// agent reads a boolean, or the map of v2. The function ports reads the ports in that map.
func (l *Loader) agent(spec *api.ServiceSpec, n *tree.Node) {
	agent := n.Get("agent")
	if !agent.Is(tree.Table) {
		spec.Agent = agent.Flag(false)
		return
	}
	spec.Agent = agent.Get("enabled").Flag(true)
	if !spec.Agent {
		l.Warn(agent, "service %s is not an agent; Convox makes one of every map under agent, even with enabled: false",
			spec.Name)
	}
}

// Networks reads the address ranges under a key of the service or balancer that whose describes.
func (l *Loader) Networks(whose string, n *tree.Node, key string) (cidrs []string) {
	for _, item := range n.Get(key).Elements() {
		for s := range strings.SplitSeq(item.String(""), ",") {
			s = strings.TrimSpace(s)
			cidr, ok := values.ParseNet(s)
			switch {
			case s == "":
			case !ok:
				l.Problem(item, "%s %s %s is not a valid cidr range", whose, key, tree.Short(item.Source)).
					Hint("write a range such as 10.0.0.0/8, or an address")
			default:
				cidrs = append(cidrs, cidr)
			}
		}
	}
	return cidrs
}

// deployment reads the limits of a rollout. Agents and singletons stop before their replacement starts. So do copies
// that hold ports of their nodes, because a new copy may find no node where those ports are free. So that a bad release
// cannot stop a whole cluster, stateful copies are replaced one at a time, and agents a quarter at a time.
func (l *Loader) deployment(spec *api.ServiceSpec, n *tree.Node) {
	low, high := 50, 200
	stateful := n.Get("stateful").Flag(false)
	switch {
	case spec.Singleton:
		low, high = 0, 100
	case spec.Agent:
		low, high = 75, 100
	case stateful:
		low, high = 100, 100 // one copy may always be missing
	case fixedPorts(spec) && spec.Scale.Count == 1:
		low, high = 0, 100
	case fixedPorts(spec):
		high = 100
	}
	minimum, maximum := n.Get("deployment", "minimum"), n.Get("deployment", "maximum")
	spec.Minimum, spec.Maximum = minimum.Number(low), maximum.Number(high)
	if l.Dialect == grammar.V2 {
		l.clampDeployment(spec, minimum.Or(maximum))
	}
	if spec.Maximum > 100 && stateful {
		l.Warn(maximum, "service %s: deployment maximum is read as 100, a new copy needs the volume of the old one",
			spec.Name)
		spec.Maximum = 100
	}
	switch {
	case spec.Minimum < 0:
		l.Problem(minimum, "service %s deployment minimum can not be less than 0", spec.Name)
	case spec.Minimum > 100:
		l.Problem(minimum, "service %s deployment minimum can not be greater than 100", spec.Name)
	}
	switch {
	case spec.Maximum < 100:
		l.Problem(maximum, "service %s deployment maximum can not be less than 100", spec.Name)
	case spec.Maximum > 200:
		l.Problem(maximum, "service %s deployment maximum can not be greater than 200", spec.Name)
	}
	if spec.Minimum == 100 && spec.Maximum == 100 && !stateful && !spec.Agent {
		l.Problem(maximum.Or(minimum),
			"service %s deployment minimum and maximum are both 100: no copy could ever be replaced", spec.Name).
			Hint("lower the minimum or raise the maximum")
	}
}

// clampDeployment replaces invalid limits by the nearest valid ones, because Convox v2 does not check them.
func (l *Loader) clampDeployment(spec *api.ServiceSpec, n *tree.Node) {
	low, high := min(max(spec.Minimum, 0), 100), min(max(spec.Maximum, 100), 200)
	if low != spec.Minimum || high != spec.Maximum {
		l.Warn(n, "service %s: deployment minimum %d and maximum %d are read as %d and %d", spec.Name,
			spec.Minimum, spec.Maximum, low, high)
	}
	spec.Minimum, spec.Maximum = low, high
}
