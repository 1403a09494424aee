package manifest

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pattern"
	"slipway/internal/engines"
	"slipway/manifest/internal/tree"
	"slipway/manifest/links"
	"slipway/manifest/values"
)

// The tree has the values of the app's variables. Those that the rack knows, the parts of resources and the addresses
// of services, are filled in here: for one service at a time, and only where a value is stored encrypted.

// variables is what the loader knows about ${NAME}.
type variables struct {
	m       *Manifest
	root    *tree.Node
	service string // the one that is being read; "" for none

	filled   map[*tree.Node]bool // their gaps are reported
	reported map[nodeGap]bool
	urls     map[string]string // of services; "" for those without one
	missing  []EnvEntry        // of ${NAME:?why}
	used     []string          // by templates

	unaddressed map[string]Problem // the variables with an address that is not filled in
}

type nodeGap struct {
	n    *tree.Node
	name string
}

func newVariables(m *Manifest, root *tree.Node) variables {
	return variables{
		m: m, root: root, filled: map[*tree.Node]bool{}, reported: map[nodeGap]bool{}, urls: map[string]string{},
	}
}

// rackName matches the names that the rack may have a value for.
var rackName = pattern.New(`^(?:SERVICE_(URL|HOST)(?:_(\w+))?|(\w+)_(URL|USER|PASS|HOST|PORT|NAME))$`)

// fillFor makes a service the one that is being read, and fills the values at or below n for it.
func (l *loader) fillFor(service string, n *tree.Node) {
	l.values.service = service
	n.WithVariables(func(n *tree.Node) {
		if n.Encrypted && l.delivered <= deliveredMax && l.asksRack(n) {
			l.fill(n)
		}
	})
}

// asksRack reports whether a value has a variable that the app lacks and the rack may have.
func (l *loader) asksRack(n *tree.Node) bool {
	return slices.ContainsFunc(n.Names(), func(name string) bool {
		value, set := l.env[name]
		return !set && rackName.MatchString(name) || l.hasAddress(value)
	})
}

func (l *loader) fill(n *tree.Node) {
	l.Refill(n, l.lookup)
	l.deliver(n, len(n.Source)+len(n.Text))
	l.values.filled[n] = true
	l.reportGaps(n)
}

// appEntries returns the declarations of the whole app, for the service that is being read.
func (l *loader) appEntries(m *Manifest) []EnvEntry {
	entries := slices.Clone(m.Environment)
	for i, e := range entries {
		if e.node.Vars && !e.Required && l.delivered <= deliveredMax {
			l.deliver(e.node, len(e.node.Source))
			l.fillFor(l.values.service, e.node)
			_, entries[i].Default, _ = strings.Cut(e.node.Text, "=")
		}
	}
	return entries
}

// lookup is a tree.Lookup. A variable of the app wins over those of the rack.
func (l *loader) lookup(name string, plain bool) (string, bool) {
	if value, ok := l.env[name]; ok {
		return l.withAddresses(name, value), true
	}
	if r, part := l.partNamed(name); r != nil {
		if !l.fills(r, plain) {
			return "", false
		}
		return l.part(r, part), true
	}
	return l.address(l.addressNamed(name))
}

// fills reports whether a reference to a part of a resource is filled in for the service that is being read. Who has
// aliases says how to reach the resource, and has defaults of their own.
func (l *loader) fills(r *Resource, plain bool) bool {
	return l.offers(r) && (plain || len(r.node.Get("aliases").Elements()) == 0)
}

// address returns the URL or the HOST of a service, and whether it has one.
func (l *loader) address(service, part string) (string, bool) {
	address := l.urlOf(service)
	if u, err := url.Parse(address); err == nil && part == "HOST" {
		address = u.Hostname()
	}
	return address, address != ""
}

// partNamed returns the resource and its part that a variable names; nil if it names none.
func (l *loader) partNamed(name string) (r *Resource, part string) {
	at := strings.LastIndexByte(name, '_')
	if at < 0 || !slices.Contains(links.Parts(), name[at+1:]) {
		return nil, ""
	}
	for i := range l.values.m.Resources {
		if r := &l.values.m.Resources[i]; len(r.Name) == at && envPrefix(string(r.Name)) == name[:at] {
			return r, name[at+1:]
		}
	}
	return nil, ""
}

// offers reports whether the service that is being read gets the parts of a resource. One outside of the rack must be
// among its resources: then the service waits for it, and a rehearsal knows that it cannot be copied.
func (l *loader) offers(r *Resource) bool {
	return r.Service != nil || (r.URL != "" || r.Managed != "") && slices.ContainsFunc(
		l.values.root.Get("services", l.values.service, "resources").Strings(), func(link string) bool {
			name, _, _ := strings.Cut(link, ":")
			return name == string(r.Name)
		})
}

// part returns a part of a resource.
func (l *loader) part(r *Resource, part string) string {
	if r.Hidden {
		r = &Resource{Name: r.Name, Type: r.Type, URL: l.env[r.Variable()]}
	}
	unknown := r.Managed != "" || managed.IsReference(r.URL)
	alternates := part == "USER" && len(r.login) == 0 && slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool {
		return e.NewPassword.Alternate != "" && strings.HasPrefix(r.URL, e.Scheme)
	})
	_, own := r.login["password"]
	switch {
	case l.options.Placeholders && (unknown || alternates):
		l.values.m.placeholders = true
		return links.Placeholder(string(r.Name), part, r.URL)
	case unknown, part == "PASS" && r.Service != nil && r.Type != api.TypeMailbox && !own &&
		l.options.Passwords[r.StoredName()] == "":
		return "unknown" // the manifest is only checked
	}
	return links.Split(r.URL)[part]
}

// addressNamed returns the service whose URL or HOST a variable names; "" if it names none.
func (l *loader) addressNamed(name string) (service, part string) {
	m := rackName.FindStringSubmatch(name)
	switch {
	case m == nil || m[1] == "":
		return "", ""
	case m[2] == "":
		return l.values.service, m[1]
	}
	service = strings.ToLower(strings.ReplaceAll(m[2], "_", "-"))
	if envPrefix(service) != m[2] || l.values.root.Get("services", service) == nil {
		return "", ""
	}
	return service, m[1]
}

// urlOf returns the public URL of a service, which may not have been read yet; "" if it has none.
func (l *loader) urlOf(service string) string {
	if known, ok := l.values.urls[service]; ok || service == "" {
		return known
	}
	ahead, address := *l.services, ""
	ahead.Report = &tree.Report{}
	spec := ahead.Read(tree.Field{Name: service, Value: l.values.root.Get("services", service).Or(&tree.Node{})})
	if spec.Routed() {
		address = l.publicURL(&spec)
	}
	l.values.urls[service] = address
	return address
}

// publicURL returns the URL of a service that gets requests.
func (l *loader) publicURL(spec *api.ServiceSpec) string {
	if l.options.URL == nil {
		return "https://" + string(spec.Name) + ".app.rack.example"
	}
	return l.options.URL(spec)
}

// reportOtherGaps reports the gaps of all values that were not filled here. Those of anchors under x- count where they
// are used.
func (l *loader) reportOtherGaps(root *tree.Node) {
	l.values.service = ""
	for _, f := range root.Entries() {
		if strings.HasPrefix(f.Name, "x-") {
			continue
		}
		f.Value.WithVariables(func(n *tree.Node) {
			if !l.values.filled[n] {
				l.reportGaps(n)
			}
		})
	}
}

// reportGaps reports the variables of a value that have none.
func (l *loader) reportGaps(n *tree.Node) {
	for _, gap := range n.Gaps {
		switch at := (nodeGap{n, gap.Name}); {
		case gap.Required:
			l.values.missing = append(l.values.missing, EnvEntry{Name: gap.Name, Required: true, node: n, why: gap.Why})
		case l.Full() || l.values.reported[at]:
		case !values.EnvName(gap.Name):
			l.values.reported[at] = true
			w := l.Warn(n, "%s: %s is neither a name nor one with :-, -, :?, ?, :+ or +", n.Path,
				tree.Quote("${"+gap.Name+"}"))
			w.Hint("to leave it to a shell or to the program, begin it with $${")
			w.Slip = true
		default:
			l.values.reported[at] = true
			why := l.whyEmpty(n, gap.Name)
			l.Warn(n, "%s: ${%s} is empty, %s", n.Path, gap.Name, cmp.Or(why, "the environment has no "+gap.Name)).
				Lost = why != ""
		}
	}
}

// whyEmpty says why the rack has not filled a variable; "" if it is not one of the rack.
func (l *loader) whyEmpty(n *tree.Node, name string) string {
	r, _ := l.partNamed(name)
	service, part := l.addressNamed(name)
	switch {
	case r == nil && part == "":
		return ""
	case !l.values.filled[n]:
		return "the rack fills it only in the variables and commands of services, and in configs that are mounted"
	case r != nil && r.URL == "" && r.Managed == "":
		return "the rack does not run " + tree.Short(string(r.Name))
	case r != nil:
		return "the service must have " + tree.Short(string(r.Name)) + " among its resources"
	case service == "":
		return "it is for services"
	}
	return "service " + tree.Short(service) + " has no public address"
}

// composeEscape matches $$NAME.
var composeEscape = pattern.New(`\$\$([A-Za-z_]\w{0,63})`)

var (
	variableName = pattern.New(`^[A-Z][A-Z0-9_]{2,}$`)
	closingQuote = pattern.New(`\$\$(?:[^\w{(]|$)`) // as in SQL: DO $$BEGIN ... END$$
)

// checkDollars reports $$NAME in the commands of a service. A name in capitals refuses new builds, because it was meant
// as a variable. Other text may be part of a password or of SQL, and a converted Compose file is unescaped already.
func (l *loader) checkDollars(service *tree.Node) {
	for _, command := range []*tree.Node{
		service.Get("command"), service.Get("entrypoint"), service.Get("health", "command"),
		service.Get("hooks", string(api.HookBefore)), service.Get("hooks", string(api.HookAfter)),
	} {
		if m := composeEscape.FindStringSubmatch(tree.Written(command)); m != nil {
			w := l.Warn(command, "%s: %s stays as it is, and a shell reads $$ as the number of its process", command.Path, m[0])
			w.Hint("write $" + m[1] + "; only Compose needs two")
			w.Lost, w.Slip = true, variableName.MatchString(m[1]) && service.Get("docker") == nil &&
				!closingQuote.MatchString(tree.Written(command))
		}
	}
}
