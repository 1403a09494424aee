package manifest

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines/postgres"
	"slipway/internal/upstream"
	"slipway/manifest/internal/tree"
)

// poolers gives each database with the option pooler a service that pools its connections, if any service links to it.
// It needs all services, with their order.
func (l *loader) poolers(m *Manifest) {
	for i := range m.Resources {
		r := &m.Resources[i]
		mode := l.poolMode(r)
		if mode == "" {
			continue
		}
		at, called := r.node.Get("options", "pooler"), tree.Short(string(r.Name))
		name := r.StoredName().Service().Pooler()
		if len(name) > api.NameMax || m.has(string(name)) ||
			slices.ContainsFunc(m.Resources, func(other Resource) bool { return other.StoredName().Service() == name }) {
			l.Problem(at, "resource %s: its pooler cannot have the name %s", called, name).Hint("rename the resource")
			continue
		}
		for k := range m.Services {
			if s := &m.Services[k]; slices.ContainsFunc(s.Links, func(link Link) bool { return link.Resource == r.Name }) {
				r.pooler = cmp.Or(r.pooler, l.newPooler(r, mode))
				s.Spec.DependsOn = append(s.Spec.DependsOn, api.Dependency{Service: name, Condition: api.ConditionHealthy})
				if !r.Hidden {
					s.Env[directVariable(r.Name)] = r.URL
				}
			}
		}
		if r.pooler == nil {
			l.Warn(at, "resource %s gets no pooler, because no service of this app links to it", called).Lost = true
		}
	}
}

// poolMode returns when the pooler of a resource takes a connection back; "" if it has none.
func (l *loader) poolMode(r *Resource) string {
	switch mode := r.Options["pooler"]; {
	case r.Service == nil || !r.engine().Pooler.Can():
	case mode == "transaction", mode == "session":
		return mode
	case mode != "" && mode != "true" && mode != "false":
		l.Problem(r.node.Get("options", "pooler"), "resource %s: pooler must be true, false, transaction or session",
			tree.Short(string(r.Name)))
	case l.flag(r, "pooler", false):
		return "transaction"
	}
	return ""
}

// newPooler returns the service that pools the connections to a database. Each copy may have a fifth of them: there can
// be two copies, and twice as many while they restart.
func (l *loader) newPooler(r *Resource, mode string) *Service {
	database, count := &r.Service.Spec, 1
	if database.Copies > 1 {
		count = 2
	}
	limit, err := strconv.Atoi(r.setting("max_connections"))
	if err != nil {
		limit = 100
	}
	at, _ := url.Parse(r.URL) // the rack has made it
	password, _ := at.User.Password()
	s := &Service{
		node: r.node, Command: postgres.PoolerCommand(), Moments: map[api.Moment][]string{api.MomentEntrypoint: {}},
		Env: map[string]string{
			"POOL_HOST": string(database.Name), "POOL_USER": at.User.Username(), "POOL_PASSWORD": password,
			"POOL_MODE": mode, "POOL_SIZE": strconv.Itoa(max(1, limit/5)),
		},
	}
	// Any image with pgbouncer, sh and sed will do, if its user is not root.
	image := cmp.Or(r.Options["poolerImage"],
		l.defaultImage(database.Name.Pooler(), upstream.Pooler, upstream.DefaultTag(upstream.Pooler)))
	s.Spec = api.ServiceSpec{
		Name: database.Name.Pooler(), PoolerOf: database.Name, Image: image,
		OwnEntrypoint: true, StopSignal: "SIGINT", Internal: true, Port: database.Port, Resources: []string{string(r.Name)},
		Health: api.Health{
			TCP: true, Path: "/", Grace: 30 * time.Second, Interval: 5 * time.Second, Timeout: 3 * time.Second,
		},
		Timeout: time.Minute, Grace: 30 * time.Second, Minimum: 100, Maximum: 200, Priority: 50,
		Ulimits:     []api.Ulimit{{Name: "nofile", Soft: 4096, Hard: 4096}},
		Scale:       api.Scale{Count: count, Min: count, Max: count, Ask: api.Amount{CPU: 50, Memory: 64 * api.MiB}},
		Environment: sortedKeys(s.Env),
	}
	return s
}

// PoolSize returns how many connections each copy of the resource's pooler may open; 0 if it has no pooler.
func (r *Resource) PoolSize() int {
	if r.pooler == nil {
		return 0
	}
	size, _ := strconv.Atoi(r.pooler.Env["POOL_SIZE"]) // newPooler wrote it
	return size
}

// directVariable returns the name of the variable whose URL leads past the pooler of a resource.
func directVariable(r api.ResourceName) string { return envPrefix(string(r)) + "_DIRECT_URL" }

// ThroughPooler returns the variables of a process, with the pooler in the place of a database. A release has the
// direct address everywhere, so whatever does not ask for the pooler goes past it. So do the variables with DIRECT in
// their names.
func ThroughPooler(env map[string]string, database api.ServiceName) map[string]string {
	return ThroughPoolerOf(env, &api.ServiceSpec{Name: database})
}

// ThroughPoolerOf is like ThroughPooler, but also works for a database that was renamed.
func ThroughPoolerOf(env map[string]string, spec *api.ServiceSpec) map[string]string {
	database, direct := spec.Name, directVariable(spec.ResourceName())
	if env[direct] == "" {
		return env
	}
	host := regexp.MustCompile(`(^|[^\w.-])` + regexp.QuoteMeta(string(database)) + `($|[^\w.-])`)
	env = maps.Clone(env)
	for name, value := range env {
		if !strings.Contains(name, "DIRECT") {
			env[name] = host.ReplaceAllString(value, "${1}"+string(database.Pooler())+"${2}")
		}
	}
	return env
}

// PoolerLogins returns the variables with which a pooler accepts the logins of a change of the password.
func PoolerLogins(accepted []api.ResourceLogin) map[string]string {
	env := map[string]string{"POOL_USER": accepted[0].User, "POOL_PASSWORD": accepted[0].Password}
	if len(accepted) > 1 {
		env["POOL_OTHER_NAME"], env["POOL_OTHER_SECRET"] = accepted[1].User, accepted[1].Password
	}
	return env
}
