package manifest

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// checkName reports a name that is not a valid DNS label.
func (l *loader) checkName(kind string, f tree.Field) {
	if !values.Label(f.Name) {
		l.Problem(f.Value, "%s name %s invalid, must contain only lowercase alphanumeric and dashes", kind, tree.Short(f.Name))
		return
	}
	if err := api.CheckName(kind, f.Name); err != nil {
		l.Problem(f.Value, "%s", err.Error())
	}
}

// service reads one service, with the defaults of the dialect.
func (l *loader) service(f tree.Field, m *Manifest) Service {
	l.checkName("service", f)
	n := f.Value
	l.fillFor(f.Name, n)
	labels := l.serviceLabels(n, m.Labels)
	s := Service{node: n, Spec: l.services.Read(f)}
	s.Spec.Labels = labels
	l.mounts.Volumes(&s.Spec, n)

	s.Command, s.Entrypoint = l.command(n.Get("command")), l.command(n.Get("entrypoint"))
	s.Source = tree.Written(n.Get("command"))
	s.Test, s.Restart = n.Get("test").String(""), n.Get("develop", "restart").Flag(false)
	l.hooks(&s, n)
	l.environment(&s, n, m)
	l.variables(&s, n.Get("variables"))
	l.fillAddresses(&s)
	l.buildInputs(&s)
	l.links(&s, n, m)
	l.files(&s, n, m)
	l.http(&s, n.Get("http")) // after environment: both note missing variables
	l.lifecycle(&s, n, m)     // after files: an init container also gets the secrets
	l.container(&s, n)
	l.allowances(&s.Spec.Security, n.Get("securityContext"))
	l.hostUsers(&s.Spec, n.Get("disableHostUsers")) // after all that it may not go with
	s.pulls = l.pullLogins(n.Get("imagePullSecrets"))
	l.measure(&s)
	l.checkDollars(n)
	s.Spec.Environment = sortedKeys(s.Env)
	s.Extra = grammar.Extra(n)
	return s
}

// hooks reads the commands that run once in a deployment.
func (l *loader) hooks(s *Service, n *tree.Node) {
	for _, hook := range []api.Hook{api.HookBefore, api.HookAfter} {
		command := l.command(n.Get("hooks", string(hook)))
		if len(command) == 0 {
			continue
		}
		if s.Hooks == nil {
			s.Hooks = map[api.Hook][]string{}
		}
		s.Hooks[hook] = command
		s.Spec.Hooks = append(s.Spec.Hooks, hook)
	}
	switch rehearse := n.Get("hooks", "rehearse"); {
	case !rehearse.Flag(false):
	case s.Hooks[api.HookBefore] == nil:
		l.Problem(rehearse, "service %s has no hook %s to rehearse", s.Spec.Name, api.HookBefore).
			Hint("add the hook, or remove rehearse")
	default:
		s.Spec.Rehearse = true
	}
}

// environment reads the declarations of the app and then of the service, and resolves their values.
func (l *loader) environment(s *Service, n *tree.Node, m *Manifest) {
	s.Declared = slices.Concat(l.appEntries(m), l.entries(n.Get("environment")))
	if len(s.Declared) > declaredMax {
		l.Problem(n, "service %s declares %d variables, the limit is %d", s.Spec.Name, len(s.Declared), declaredMax)
		s.Declared = s.Declared[:declaredMax]
	}
	s.Env = map[string]string{}
	if l.delivered <= deliveredMax {
		s.Env, s.missing = resolve(s.Declared, l.env)
	}
}

// measure counts the bytes that a service receives.
func (l *loader) measure(s *Service) {
	size := 0
	for _, values := range []map[string]string{s.Env, s.Spec.Labels} {
		for name, value := range values {
			size += len(name) + len(value)
		}
	}
	for _, word := range slices.Concat(s.Command, s.Entrypoint) {
		size += len(word)
	}
	l.deliver(s.node, size)
}

// labels reads labels and refuses those that the rack sets itself.
func (l *loader) labels(n *tree.Node) map[string]string {
	reserved := []string{"system", "rack", "app", "name", "service", "release", "type"}
	for _, f := range n.Entries() {
		if slices.Contains(reserved, f.Name) {
			l.Problem(f.Value, "reserved label key '%s' is not allowed", f.Name).
				Hint("the rack sets it itself; choose another name")
		}
	}
	return n.Texts()
}

// serviceLabels merges the labels of the app and the service. Those of the service take precedence.
func (l *loader) serviceLabels(n *tree.Node, all map[string]string) map[string]string {
	own := l.labels(n.Get("labels"))
	if len(all) == 0 {
		return own
	}
	labels := make(map[string]string, len(all)+len(own))
	for _, from := range []map[string]string{all, own} {
		for k, v := range from {
			labels[k] = v
		}
	}
	return labels
}
