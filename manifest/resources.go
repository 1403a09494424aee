package manifest

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
	"slipway/manifest/links"
	"slipway/manifest/syslog"
	"slipway/manifest/values"
)

// Resource is a backing service of the app.
type Resource struct {
	Name    api.ResourceName  `json:"name"`
	Type    string            `json:"type"`
	Image   string            `json:"image,omitempty"`
	Options map[string]string `json:"options,omitempty"`
	Tags    map[string]string `json:"tags,omitempty"`
	// RenamedFrom is its former name, as the manifest states it.
	RenamedFrom api.ResourceName `json:"renamed_from,omitempty"`
	// Given is set if the environment contains the URL of the resource, so that the rack does not run one. Only a mailbox
	// has a Service all the same, without copies.
	Given bool `json:"given,omitempty"`
	// Hidden is set instead of Given if the resource was already running. The rack keeps running it, but services get
	// the URL in the environment.
	Hidden bool `json:"hidden,omitempty"`
	// Managed is the type of the resource if AWS holds it, such as rds-postgres; "" if it does not.
	Managed string `json:"managed,omitempty"`
	// As is the type that the rack runs for one of AWS, such as postgres for rds-postgres; "" for all others.
	As string `json:"as,omitempty"`
	// Service is the service that runs the resource, nil if the rack does not run it.
	Service *Service `json:"-"`

	// Drain is where the logs of the app go; nil unless the type is syslog.
	Drain *api.DrainTarget `json:"-"`

	// URL is the address for services, "" if the rack does not run the resource and the environment has no URL. It is
	// secret.
	URL string `json:"-"`

	managed map[string]string // the options that AWS gets
	notes   []string          // about what AWS makes of them
	login   api.DatabaseLogin // what its login says
	demoted bool              // the app's user is not a superuser
	listed  bool              // it is a file system that a service lists under volumes
	pooler  *Service          // nil unless a service connects through one
	passed  []string          // the variables of the app that it gets
	node    *tree.Node

	storedAs api.ResourceName // see Options.StoredAs
}

// Variable returns the name of the environment variable with the URL of a resource that the rack does not run.
func (r *Resource) Variable() string { return envPrefix(string(r.Name)) + "_URL" }

// Link is a resource that a service uses.
type Link struct {
	Resource api.ResourceName `json:"resource"`
	// Env lists the variables that the resource fills: NAME_URL, _USER, _PASS, _HOST, _PORT and _NAME, or the one that
	// the manifest names.
	Env []string `json:"env"`
}

// managedMax is the longest name of a managed resource at AWS.
const managedMax = 20

// resourceTypes returns the types of both dialects: those that the rack runs, and the others.
func resourceTypes() []string {
	types := []string{"rds-mariadb", "rds-mysql", "rds-postgres", "sns", "sqs", "syslog", "webhook"}
	for _, e := range engines.All() {
		types = append(types, e.Type)
	}
	slices.Sort(types)
	return append([]string{"elasticache-memcached", "elasticache-redis", "elasticache-valkey", "efs"}, types...)
}

// resource reads a resource. It has an effect if the rack runs it or the environment contains its URL.
func (l *loader) resource(f tree.Field, m *Manifest, root *tree.Node) Resource {
	n := f.Value
	r := Resource{
		Name:    api.ResourceName(f.Name),
		Type:    n.Get("type").String(""),
		Image:   n.Get("image").String(""),
		Options: n.Get("options").Texts(),
		Tags:    n.Get("tags").Texts(),
		Given:   l.env[envPrefix(f.Name)+"_URL"] != "" && len(n.Get("aliases").Elements()) == 0,
		node:    n,
	}
	r.storedAs = l.storedAs(f.Name)
	if r.Type == typeFiles && l.mounts.MountsFileSystem(root, f.Name) {
		r.listed = true
		r.Given = false // a variable such as MEDIA_URL must not take the files away
	}
	if r.Given && l.keepsRunning(&r) {
		r.Given = false
		r.Hidden = true
	}
	switch {
	case values.Label(strings.ReplaceAll(f.Name, "_", "-")) && strings.Contains(f.Name, "_") &&
		(m.Dialect == V2 || len(m.Evidence.V3) == 0):
		l.Warn(n, "resource name %s: Convox v3 refuses the underscore", f.Name)
	default:
		l.checkName("resource", f)
	}
	managed := strings.HasPrefix(r.Type, "rds-") || strings.HasPrefix(r.Type, "elasticache-")
	if managed && len(f.Name) > managedMax {
		l.Problem(n, "resource name %s is longer than %d letters, the limit for the type %s", tree.Short(f.Name), managedMax,
			tree.Quote(tree.Source(n.Get("type")))).
			Hint("choose a shorter name")
	}
	switch {
	case strings.TrimSpace(r.Type) == "":
		l.blankType(n, f.Name, m.Dialect)
	case !r.Given && !slices.Contains(resourceTypes(), r.Type):
		at := n.Get("type")
		meant := "use one of " + strings.Join(resourceTypes(), ", ")
		found := api.Nearest(strings.ToLower(r.Type), resourceTypes())
		if found != "" && !at.Vars && len(r.Type) <= api.NameMax {
			meant = fmt.Sprintf("did you mean %q?", found)
		}
		w := l.Warn(at, "resource %s has the unknown type %s; %s", tree.Short(f.Name), tree.Quote(tree.Source(at)), meant)
		w.Slip = api.Slip(r.Type, resourceTypes()) != ""
	}
	r.URL = l.env[envPrefix(f.Name)+"_URL"]
	l.manage(&r)
	l.addResourceService(&r)
	if r.Type == "syslog" {
		target, err := syslog.Target(r.URL, r.Options)
		if err != nil {
			l.Warn(n, "resource %s sends no logs: %s", tree.Short(f.Name), err.Error())
		} else {
			r.Drain, r.URL = target, target.URL
		}
	}
	if !r.Given && r.Service == nil && r.Drain == nil && r.Managed == "" && !r.isVolume() {
		l.NotActing(n.Path)
	}
	l.checkOptions(&r)
	l.checkServerKeys(&r)
	return r
}

// blankType reports a missing type with the message of the dialect.
func (l *loader) blankType(n *tree.Node, name string, d Dialect) {
	if d == V2 {
		l.Problem(n, "resource type can not be blank").Hint("give " + tree.Quote(name) + " a type such as postgres or redis")
		return
	}
	l.Problem(n, "resource %s has blank type", tree.Quote(name)).Hint("give it a type such as postgres or redis")
}

// links reads `db` and `db:CUSTOM`, and sets the variables of resources whose URL is known.
func (l *loader) links(s *Service, n *tree.Node, m *Manifest) {
	defer l.checkBuckets(s, m, s.Env[links.AccessKey] != "")
	for _, item := range n.Get("resources").Elements() {
		if !item.Is(tree.Scalar) {
			continue
		}
		name, names := links.Read(item.Text)
		l.checkLinkName(s, item)
		link := Link{Resource: api.ResourceName(name), Env: names}
		s.Links = append(s.Links, link)
		given := l.env[envPrefix(name)+"_URL"]
		for _, r := range m.Resources {
			if given == "" && string(r.Name) == name {
				given = r.URL
			}
		}
		if given != "" {
			links.Fill(s.Env, link.Env, given)
		}
		linkReads(s, m, name)
	}
}

// envPrefix returns the prefix of a resource's variables: "my-db" becomes "MY_DB".
func envPrefix(name string) string { return links.Prefix(name) }

// checkLinkName warns about a variable that gets the whole URL, although its name asks for a part.
func (l *loader) checkLinkName(s *Service, link *tree.Node) {
	resource, name, _ := strings.Cut(link.Text, ":")
	if _, declared := s.Env[name]; declared || link.Vars || links.Meant(name) == "" {
		return
	}
	w := l.Warn(link, "service %s: %s gets the whole URL of %s, with the password", s.Spec.Name, tree.Short(name),
		tree.Short(resource))
	w.Hint(fmt.Sprintf("for a part of it, write under environment: %s=${%s_%s}", tree.Short(name),
		tree.Short(envPrefix(resource)), links.Meant(name)))
	w.Lost = true
}
