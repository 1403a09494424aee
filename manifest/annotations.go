package manifest

import (
	"net/textproto"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/annotations"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// A Kubernetes annotation that restricts access is converted if a key of Slipway means the same. Otherwise it refuses
// a new build, unless the manifest has the key that replaces it. No annotation is a Problem, because existing releases
// have them.

// serviceAnnotations returns the annotations of a service.
func serviceAnnotations(service *tree.Node) []annotations.Annotation {
	return slices.Concat(annotations.Read(service.Get("ingressAnnotations")),
		annotations.ReadOfPod(service.Get("annotations")))
}

// annotationsThatRestrict returns the values of all annotations that the rack may convert.
func annotationsThatRestrict(root *tree.Node) (nodes []*tree.Node) {
	var all []annotations.Annotation
	for _, f := range root.Get("services").Entries() {
		all = append(all, serviceAnnotations(f.Value)...)
	}
	for _, f := range root.Get("balancers").Entries() {
		all = append(all, annotations.Read(f.Value.Get("annotations"))...)
	}
	for _, a := range all {
		if a.Kind != annotations.Harmless {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

// annotations enforces or refuses the annotations of services and balancers.
func (l *loader) annotations(m *Manifest) {
	for i := range m.Services {
		if s := &m.Services[i]; s.Spec.Routed() { // the others have no ingress
			all := serviceAnnotations(s.node)
			convertForwardAuth(m, s, all)
			l.enforce("service "+tree.Short(string(s.Spec.Name)), all, func(a annotations.Annotation) string {
				return convertForService(s, a)
			})
		}
	}
	for i := range m.Balancers {
		b := &m.Balancers[i]
		all := annotations.Read(b.node.Get("annotations"))
		slices.SortStableFunc(all, func(x, y annotations.Annotation) int { return int(x.Kind - y.Kind) })
		if s := m.service(b.Service); s != nil {
			l.enforce("balancer "+tree.Short(b.Name), all, func(a annotations.Annotation) string {
				return convertForBalancer(b, s, a)
			})
		}
	}
}

// enforce passes each annotation that restricts access to convert, which returns what to write if it cannot convert
// it. Only the other annotations are still listed as having no effect.
func (l *loader) enforce(whose string, all []annotations.Annotation, convert func(annotations.Annotation) string) {
	restricts := func(a annotations.Annotation) bool { return a.Kind != annotations.Harmless }
	if !slices.ContainsFunc(all, restricts) {
		return
	}
	for _, a := range all {
		l.Acting(a.List.Path)
		if !restricts(a) {
			l.NotActing(a.Node.Path)
			l.OnlyFor("Kubernetes", a.Node.Path)
		} else if instead := convert(a); instead != "" {
			l.Exposure(a.Node, "%s: annotation %s may restrict access, and the rack cannot enforce it", whose, a.Shown()).
				Hint(instead)
		}
	}
}

const (
	writeWhitelist = "write whitelist: [203.0.113.0/24] with the addresses that may connect"
	writeOtherKeys = "protect the service with whitelist, http.auth or http.forwardAuth instead, and remove the annotation"
)

// convertForService applies an annotation to a service. If it cannot, it returns what to write instead.
func convertForService(s *Service, a annotations.Annotation) (instead string) {
	hasWhitelist := func() bool { return len(s.Spec.Whitelist) > 0 || stated(s.node.Child("whitelist")) }
	switch a.Kind {
	case annotations.Whitelist:
		return unless(fillList(&s.Spec.Whitelist, a), writeWhitelist)
	case annotations.Denylist:
		return unless(fillList(&s.Spec.Denylist, a), "write denylist: [203.0.113.0/24] with the addresses to block")
	case annotations.Firewall:
		return unless(hasWhitelist(), writeWhitelist)
	case annotations.Internal:
		return unless(hasWhitelist(), "write internal: true, or "+writeWhitelist)
	case annotations.Password:
		return unless(s.hasLogin(),
			"write http: {auth: {USER: VARIABLE}}, and store the password with slipway env set VARIABLE=...")
	case annotations.AuthURL, annotations.AuthHeaders, annotations.AuthOther:
		return unless(s.Spec.HTTP != nil && s.Spec.HTTP.ForwardAuth != nil ||
			stated(s.node.Get("http").Child("forwardAuth")),
			"write http: {forwardAuth: URL} with the address of the authentication server")
	}
	return writeOtherKeys
}

// convertForBalancer applies an annotation to a balancer. If it cannot, it returns what to write instead.
func convertForBalancer(b *Balancer, s *Service, a annotations.Annotation) (instead string) {
	switch a.Kind {
	case annotations.Whitelist:
		converted := fillList(&b.Whitelist, a)
		b.ownList = b.ownList || converted
		return unless(converted, writeWhitelist)
	case annotations.Internal:
		private := api.PrivateNetworks(inherited(b.Whitelist, s))
		if len(private) == 0 && len(b.Whitelist) > 0 {
			return "an internal balancer admits only private addresses, and its whitelist has none; remove one of them"
		} else if len(private) == 0 {
			private = api.PrivateNetworks(nil)
		}
		b.Whitelist, b.ownList = private, true
		return ""
	case annotations.Firewall:
		return unless(b.ownList, writeWhitelist)
	}
	return writeWhitelist + ", and remove the annotation"
}

func unless(enforced bool, instead string) string {
	if enforced {
		return ""
	}
	return instead
}

// fillList gives an empty list the address ranges of an annotation. It reports false if they are needed and invalid.
func fillList(list *[]string, a annotations.Annotation) bool {
	if len(*list) > 0 {
		return true
	}
	var cidrs []string
	for _, text := range a.Items() {
		cidr, ok := values.ParseNet(text)
		if !ok {
			return false
		}
		cidrs = append(cidrs, cidr)
	}
	*list = cidrs
	return true
}

// convertForwardAuth gives a service the forward auth of its annotations, if that does the same as ingress-nginx. A
// sign-in page, a variable of nginx or a name inside the cluster has no equivalent.
func convertForwardAuth(m *Manifest, s *Service, all []annotations.Annotation) {
	auth := api.ForwardAuth{Timeout: api.Seconds(verifyDefault)}
	for _, a := range all {
		switch a.Kind {
		case annotations.AuthURL:
			auth.URL, _ = parseAuthURL(a.Value)
		case annotations.AuthHeaders:
			for _, name := range a.Items() {
				auth.Headers = append(auth.Headers, textproto.CanonicalMIMEHeaderKey(name))
			}
		case annotations.AuthOther, annotations.Password:
			return
		}
	}
	settable := !slices.ContainsFunc(auth.Headers, func(name string) bool {
		return !isToken(name) || slices.Contains(framing, name) || slices.Contains(forwarded, name)
	})
	if s.node.Get("http", "forwardAuth") != nil || !settable || !isOutside(m, auth.URL) {
		return
	}
	if s.Spec.HTTP == nil {
		s.Spec.HTTP = &api.HTTP{}
	}
	s.Spec.HTTP.ForwardAuth = &auth
}

// isOutside reports whether a URL is fixed, and has a public host name that does not belong to the app.
func isOutside(m *Manifest, address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "https" || strings.Contains(address, "$") {
		return false
	}
	host := u.Hostname()
	return strings.Contains(host, ".") && !strings.HasSuffix(host, ".local") && !strings.HasSuffix(host, ".svc") &&
		!slices.ContainsFunc(m.Services, func(own Service) bool { return hasHost(&own.Spec, host) })
}
