package develop

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/internal/relay"
	"slipway/manifest"
	"slipway/manifest/links"
)

// remoteResource is a resource of another app that a session uses instead of its own. Processes connect to a relay,
// which is a service of the session. This command carries their connections on, through the proxies of both racks. So
// the racks need not reach each other, and the access ends with the session.
type remoteResource struct {
	name api.ResourceName // in the manifest
	url  string           // for the processes
	key  string           // of the relay; "" if there is none, because the resource has a public address

	rack  *client.Client
	app   api.AppName
	other api.ResourceInfo
}

// carrierPort is where a relay waits for this command.
const carrierPort = 7399

func (r *remoteResource) relay() api.ServiceName {
	return "remote-" + api.ServiceName(strings.ReplaceAll(string(r.name), "_", "-"))
}

// findRemote reads the value of --remote, and asks for its resource. done closes the connection to another rack.
func (s CLI) findRemote(ctx context.Context, flag string, own api.AppName) (r *remoteResource, done func(), err error) {
	name, to, _ := strings.Cut(flag, "=")
	path := strings.Split(to, "/")
	if name == "" || len(path) < 2 || len(path) > 3 || slices.Contains(path, "") {
		return nil, nil, shell.Usage("--remote %s: write RESOURCE=APP/RESOURCE, or RESOURCE=RACK/APP/RESOURCE", shell.OneLine(flag))
	}
	there, done := s.Shell, func() {}
	if len(path) == 3 {
		there = shell.New(s.In, s.Out, s.Err, s.Environ())
		there.RackFlag, path, done = path[0], path[1:], there.Close
	} else if api.AppName(path[0]) == own {
		return nil, nil, shell.Usage("--remote %s: the session replaces %s itself; give it another app with -a", flag, own)
	}
	r = &remoteResource{name: api.ResourceName(name), app: api.AppName(path[0])}
	if r.rack, err = there.Connect(ctx); err == nil {
		r.other, err = r.rack.Resource(ctx, r.app, api.ResourceName(path[1]))
	}
	if err == nil {
		err = r.address()
	}
	if err != nil {
		done()
		return nil, nil, fmt.Errorf("--remote %s: %w", flag, err)
	}
	return r, done, nil
}

// address sets the URL for the processes.
func (r *remoteResource) address() error {
	at, err := url.Parse(r.other.URL)
	switch {
	case err != nil || r.other.URL == "":
		return api.Errorf(api.CodeDenied, "resource %s is %s, and you do not get its URL; that takes a deployer of %s",
			r.other.Name, r.other.Status, r.app)
	case r.other.Type == api.TypeBucket || r.other.Port == 0 || cmp.Or(r.other.Service, r.other.Client) == "":
		r.url = r.other.URL
	default:
		at.Host = fmt.Sprintf("%s:%d", r.relay(), r.other.Port)
		r.url, r.key = at.String(), rand.Text()
	}
	return nil
}

// carry passes the connections of the session's processes on, until ctx ends.
func (r *remoteResource) carry(ctx context.Context, rack *client.Client, app api.AppName) {
	if r.key != "" {
		relay.Carry(ctx, through(rack, app, r.relay(), carrierPort),
			through(r.rack, r.app, cmp.Or(r.other.Service, r.other.Client), r.other.Port), r.key)
	}
}

// through returns a function that connects to a port of a service, by the proxy of its rack.
func through(rack *client.Client, app api.AppName, service api.ServiceName, port int) relay.Dial {
	return func(ctx context.Context) (net.Conn, error) {
		near, far := net.Pipe()
		go func() { // it ends with either end, or with ctx
			defer far.Close()
			_ = rack.Proxy(ctx, app, client.Place{Service: service}, uint16(port), far, far) // the other end sees that
		}()
		return near, nil
	}
}

// withRemotes adds the relays to a manifest, and returns the services whose hooks it has taken out: the migrations of
// a developer must not change the data of others.
func withRemotes(text string, remotes []*remoteResource) (out string, hookless []string, err error) {
	var doc yaml.Node
	if err := yaml.Unmarshal([]byte(text), &doc); err != nil || len(doc.Content) == 0 || len(remotes) == 0 {
		return text, nil, nil //nolint:nilerr // whoever reads the manifest says what is wrong, with the line
	}
	m, err := manifest.Load(text, manifest.Options{SkipRequired: true, AllowPrivileged: true})
	if err != nil {
		return "", nil, err
	}
	services := valueOf(doc.Content[0], "services")
	for _, r := range remotes {
		if err := r.fits(m); err != nil {
			return "", nil, err
		}
		for i := range m.Services {
			s := &m.Services[i]
			if len(s.Hooks) > 0 && !slices.Contains(hookless, string(s.Spec.Name)) && r.reaches(s) {
				set(valueOf(services, string(s.Spec.Name)), "hooks", &yaml.Node{Kind: yaml.MappingNode})
				hookless = append(hookless, string(s.Spec.Name))
			}
		}
		if r.key != "" {
			var service yaml.Node
			if err := yaml.Unmarshal([]byte(r.service()), &service); err != nil {
				return "", nil, err
			}
			set(services, string(r.relay()), service.Content[0])
		}
	}
	changed, err := yaml.Marshal(&doc)
	return string(changed), hookless, err
}

// fits returns an error unless a manifest has the resource, and takes its URL from a variable.
func (r *remoteResource) fits(m *manifest.Manifest) error {
	var names []string
	for i := range m.Resources {
		if m.Resources[i].Name != r.name {
			names = append(names, string(m.Resources[i].Name))
		} else if service := m.Resources[i].Service; service != nil && len(service.Spec.Aliases) > 0 {
			return api.Errorf(api.CodeInvalid, "--remote %s: services find it by its aliases, and not by its URL", r.name)
		} else {
			return nil
		}
	}
	return fmt.Errorf("--remote: %w", api.NotFound("resource", string(r.name), names))
}

// reaches reports whether a service may get the URL of the resource.
func (r *remoteResource) reaches(s *manifest.Service) bool {
	return slices.ContainsFunc(s.Links, func(l manifest.Link) bool { return l.Resource == r.name }) ||
		slices.ContainsFunc(s.Declared, func(e manifest.EnvEntry) bool {
			return e.Name == "*" || e.Name == links.Prefix(string(r.name))+"_URL"
		})
}

// keyVariable is the variable of the session with the key of the relay.
func (r *remoteResource) keyVariable() string { return links.Prefix(string(r.relay())) + "_KEY" }

// service returns the relay, as a service of a manifest. Only its own app may call it.
func (r *remoteResource) service() string {
	return fmt.Sprintf(`{image: %s, command: [%s, relay, ":%d", ":%d"], ports: [%[3]d], allow: [], `+
		`variables: {%[5]s: "${%s}"}, scale: {cpu: 10, memory: 32}, deployment: {watch: 1}}`,
		api.BoxImage, api.BoxProgram, r.other.Port, carrierPort, relay.KeyVariable, r.keyVariable())
}
