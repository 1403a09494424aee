package manifest

import (
	"net/netip"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// The network load balancer listeners of Convox v2. Their rules and messages are the same as in Convox.

var certificateARN = pattern.New(`^arn:aws[a-z-]*:(acm:[a-z0-9-]+:[0-9]{12}:certificate/[A-Za-z0-9-]+|iam::[0-9]{12}:server-certificate/[A-Za-z0-9/+=,.@_-]+)$`)

// listener is one entry of nlb.
type listener struct {
	port, target int
	protocol     string
	certificate  string
	allowed      []string
	node         *tree.Node
}

// checkNLB checks the listeners of each service and conflicts between services, and makes balancers of the listeners.
func (l *loader) checkNLB(m *Manifest) {
	owners := map[int]api.ServiceName{}
	for i := range m.Services {
		s := &m.Services[i]
		items := s.node.Get("nlb")
		if items == nil {
			continue
		}
		if s.Spec.Agent {
			l.Problem(items, "service %s: agent mode is incompatible with nlb ports", s.Spec.Name)
		}
		ports, targets := map[int]int{}, map[int]bool{}
		for _, n := range items.Elements() {
			e, ok := l.listener(s.Spec.Name, n)
			if !ok {
				continue
			}
			if target, repeated := ports[e.port]; repeated {
				if target != e.target {
					l.Problem(n, "service %s: nlb port %d declared with conflicting containerPort values", s.Spec.Name, e.port)
				} else {
					l.Problem(n, "service %s: duplicate nlb port %d", s.Spec.Name, e.port)
				}
				continue
			}
			if targets[e.target] {
				l.Problem(n, "service %s: nlb containerPort %d used by multiple nlb listeners", s.Spec.Name, e.target)
			}
			if owner, taken := owners[e.port]; taken {
				l.Problem(n,
					"nlb port %d declared by services %s and %s; rack NLB listener is shared, so each port must belong to one service",
					e.port, owner, s.Spec.Name)
				continue
			}
			ports[e.port], targets[e.target], owners[e.port] = e.target, true, s.Spec.Name
			m.Balancers = append(m.Balancers, Balancer{
				Name: string(s.Spec.Name) + "-" + strconv.Itoa(e.port), Service: s.Spec.Name, TLS: e.protocol == "tls",
				Ports: []BalancerPort{{e.port, e.target, api.SchemeTCP}}, Whitelist: e.allowed, node: n,
				ownList: len(e.allowed) > 0 || stated(n.Child("allow_cidr")),
			})
		}
	}
}

// listener reads one entry and reports the first problem with it.
func (l *loader) listener(service api.ServiceName, n *tree.Node) (listener, bool) {
	text := n.Get("port").String("0")
	e := listener{
		protocol:    strings.ToLower(n.Get("protocol").String("tcp")),
		certificate: n.Get("certificate").String(""),
		node:        n,
	}
	var portOK, targetOK bool
	e.port, portOK = values.ParsePort(text)
	e.target, targetOK = values.ParsePort(n.Get("containerPort").String(text))
	at := "service " + string(service) + " nlb port " + strconv.Itoa(e.port) + ": "
	scheme := n.Get("scheme").String("public")
	switch {
	case !portOK:
		l.Problem(n, "service %s: nlb port %s out of range", service,
			tree.Short(tree.Source(n.Get("port").Or(&tree.Node{Source: "0"}))))
	case !targetOK:
		l.Problem(n, "service %s: nlb containerPort %s out of range", service,
			tree.Short(tree.Source(n.Get("containerPort"))))
	case e.protocol != "tcp" && e.protocol != "tls":
		l.Problem(n, "%sprotocol must be tcp or tls, got %s", at, tree.Quote(tree.Source(n.Get("protocol"))))
	case e.protocol == "tls" && e.certificate == "":
		l.Problem(n, "%sprotocol tls requires a certificate (provide an ACM ARN; run 'convox certs list' to see them)", at)
	case e.protocol == "tcp" && e.certificate != "":
		l.Problem(n, "%scertificate is only valid with protocol: tls", at)
	case e.certificate != "" && !certificateARN.MatchString(e.certificate):
		l.Problem(n, "%scertificate must be a full ACM or IAM server-certificate ARN, got %s", at,
			tree.Quote(tree.Source(n.Get("certificate"))))
	case scheme != "public" && scheme != "internal":
		l.Problem(n, "%sscheme must be public or internal, got %s", at, tree.Quote(tree.Source(n.Get("scheme"))))
	default:
		return e, l.allowed(at, n.Get("allow_cidr"), scheme == "internal", &e)
	}
	return e, false
}

// allowed reads the address ranges that may connect. Only private addresses may connect to an internal listener.
func (l *loader) allowed(at string, n *tree.Node, internal bool, e *listener) bool {
	seen := map[string]bool{}
	for _, item := range n.Elements() {
		p, err := netip.ParsePrefix(item.String(""))
		switch {
		case err != nil || !p.Addr().Is4():
			l.Problem(item, "%sallow_cidr entry %s is not a valid IPv4 CIDR", at, tree.Quote(item.Source))
			return false
		case p.Masked() != p:
			l.Problem(item, "%sallow_cidr entry %s is not canonical; use %q instead", at, tree.Quote(item.Source), p.Masked())
			return false
		case seen[p.String()]:
			l.Problem(item, "%sallow_cidr contains duplicate entry: %s", at, tree.Short(item.Source))
			return false
		}
		seen[p.String()] = true
	}
	e.allowed = sortedKeys(seen)
	if internal {
		if e.allowed = api.PrivateNetworks(e.allowed); len(e.allowed) == 0 {
			l.Problem(n, "%sscheme internal admits only private addresses, and allow_cidr has none", at)
		}
	}
	return true
}
