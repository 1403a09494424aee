package manifest

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/grammar"
	"slipway/manifest/internal/tree"
)

// order reads when the services start, and how long a deployment waits for them. It needs all services and resources.
func (l *loader) order(m *Manifest) {
	for i := range m.Services {
		s := &m.Services[i]
		l.patience(s)
		l.docker(s)
		if s.node.Get("once").Flag(false) {
			l.once(s)
		}
	}
	at := map[[2]api.ServiceName]*tree.Node{}
	awaits := map[api.ServiceName][]api.ServiceName{}
	for i := range m.Services {
		s := &m.Services[i]
		for _, f := range dependencies(s.node.Get("dependsOn")) {
			d, ok := l.dependency(m, s, f)
			if edge := [2]api.ServiceName{s.Spec.Name, d.Service}; ok && at[edge] == nil {
				s.Spec.DependsOn, at[edge] = append(s.Spec.DependsOn, d), f.Value
				awaits[s.Spec.Name] = append(awaits[s.Spec.Name], d.Service)
			}
		}
	}
	if way := circle(m, awaits); way != nil {
		l.Problem(at[[2]api.ServiceName(way[len(way)-2:])], "services wait for each other in a circle: %s",
			arrows(way)).Hint("remove one of them from dependsOn")
	}
}

// patience reads when a deployment gives a service up.
func (l *loader) patience(s *Service) {
	deadline, limit := s.node.Get("deployment", "progressDeadline"), s.node.Get("deployment", "crashRestartLimit")
	s.Spec.ProgressDeadline, s.Spec.CrashRestartLimit = deadline.Seconds(0), limit.Number(0)
	if s.Spec.CrashRestartLimit < 0 { // the deadline ends the deployment long before this many crashes
		s.Spec.CrashRestartLimit = grammar.CrashesMax
	}
}

// docker reads whether a service runs as under Docker.
func (l *loader) docker(s *Service) {
	if n := s.node.Get("docker"); n != nil {
		s.Spec.Docker = api.Restart(n.Get("restart").String(string(api.RestartAlways)))
	}
}

// once makes a service one that runs to its end in each deployment, and has no copies.
func (l *loader) once(s *Service) {
	n, spec := s.node, &s.Spec
	for _, key := range []string{"port", "hostPorts", "initContainer", "lifecycle"} {
		if at := n.Get(key); at != nil {
			l.Problem(at, "service %s runs once, so it cannot have %s", spec.Name, key).Hint("remove one of the two")
		}
	}
	if spec.Agent || spec.Stateful() || spec.Scale.Count != 1 || spec.Scale.Max > 1 {
		l.Problem(n.Get("once"), "service %s runs once, as one process, so it cannot be an agent, be stateful or have a count",
			spec.Name).Hint("remove these keys, or once")
	}
	spec.Once, spec.Scale.Count, spec.Scale.Min, spec.Scale.Max = true, 0, 0, 0
}

// dependencies returns the entries of dependsOn. The value of an entry of a list is its name.
func dependencies(n *tree.Node) []tree.Field {
	all := slices.Clone(n.Entries())
	for _, item := range n.Elements() {
		all = append(all, tree.Field{Name: item.String(""), Value: item})
	}
	return all
}

// dependency reads one entry of dependsOn. It returns false for one that the rack has nothing to wait for.
func (l *loader) dependency(m *Manifest, s *Service, f tree.Field) (api.Dependency, bool) {
	d, shown := api.Dependency{Service: api.ServiceName(f.Name), Condition: api.ConditionHealthy}, f.Value.Source
	if s.node.Get("dependsOn").Is(tree.Table) {
		d.Condition, shown = api.Condition(f.Value.String(string(d.Condition))), f.Name
	}
	on := m.service(d.Service)
	resource := slices.IndexFunc(m.Resources, func(r Resource) bool { return string(r.Name) == f.Name })
	switch once := on != nil && on.Spec.Once; {
	case on == nil && resource < 0:
		l.Problem(f.Value, "service %s depends on a service or resource that does not exist: %s", s.Spec.Name,
			tree.Short(shown)).Hint(near(f.Value, f.Name, m.names(), "services"))
		return d, false
	case once && d.Condition == api.ConditionHealthy:
		d.Condition = api.ConditionCompleted
	case !once && d.Condition == api.ConditionCompleted:
		l.Problem(f.Value, "service %s waits until %s has completed, but that keeps running", s.Spec.Name,
			tree.Short(shown)).Hint("wait until it is healthy, or give a service that ends once: true")
		return d, false
	}
	if on != nil {
		return d, true
	}
	d.Service = m.Resources[resource].StoredName().Service()
	return d, m.Resources[resource].Service != nil
}

// names returns the names of the services and resources.
func (m *Manifest) names() (all []string) {
	for i := range m.Services {
		all = append(all, string(m.Services[i].Spec.Name))
	}
	for _, r := range m.Resources {
		all = append(all, string(r.Name))
	}
	return all
}

// arrows writes a way from service to service.
func arrows(way []api.ServiceName) string {
	names := make([]string, len(way))
	for i, name := range way {
		names[i] = string(name)
	}
	return strings.Join(names, " → ")
}

// circle returns services of which each needs the next, and the last is the first again; nil if there are none.
func circle(m *Manifest, needs map[api.ServiceName][]api.ServiceName) []api.ServiceName {
	cleared := map[api.ServiceName]bool{}
	var follow func(way []api.ServiceName) []api.ServiceName
	follow = func(way []api.ServiceName) []api.ServiceName {
		name := way[len(way)-1]
		if first := slices.Index(way, name); first < len(way)-1 {
			return way[first:]
		}
		if !cleared[name] {
			for _, next := range needs[name] {
				if found := follow(append(way, next)); found != nil {
					return found
				}
			}
		}
		cleared[name] = true
		return nil
	}
	for i := range m.Services {
		if found := follow([]api.ServiceName{m.Services[i].Spec.Name}); found != nil {
			return found
		}
	}
	return nil
}
