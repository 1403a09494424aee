package manifest

import (
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// A build knows the app's variables and the addresses of its services. It does not know the parts of resources, which
// are only created, and given their passwords, with the release.

// buildInputs reads what the build of a service gets. It needs the declarations of the service.
func (l *loader) buildInputs(s *Service) {
	if s.Spec.Build == nil || l.delivered > deliveredMax {
		return
	}
	build, in := s.node.Get("build"), &s.Inputs
	if in.Exclusive = !build.Get("appVariables").Flag(true); !in.Exclusive {
		l.inheritAddresses(s)
		l.inheritReferences(s)
	}
	for _, arg := range build.Get("args").Elements() {
		name, value, known := strings.Cut(l.listedInput(arg), "=")
		if !known { // only a name, which passes the app's variable on
			_, known = l.env[name]
			value, l.values.used = l.withAddresses(name, l.env[name]), append(l.values.used, name)
		}
		if known {
			in.Args = values.With(in.Args, name, value)
			delete(in.Unknown, name)
		}
	}
	for _, f := range build.Get("secrets").Entries() {
		if !f.Value.Is(tree.Scalar) && !f.Value.Vars {
			l.Problem(f.Value, "%s has no value", f.Value.Path).Hint("write the variable that has it, as in ${NPM_TOKEN}")
		}
		in.Secrets = values.With(in.Secrets, f.Name, l.listedInput(f.Value))
	}
}

// inheritAddresses gives a build the app's variables that refer to addresses, with those filled in.
func (l *loader) inheritAddresses(s *Service) {
	if s.node.Get("docker") == nil {
		return
	}
	in := &s.Inputs
	for _, name := range sortedKeys(l.env) {
		if !l.hasAddress(l.env[name]) {
			continue
		}
		value, unfilled := l.replaceAddresses(l.env[name])
		l.deliver(s.node, len(value))
		if unfilled != "" {
			in.Unknown = values.With(in.Unknown, name, unfilled)
			continue
		}
		in.Args, in.Secrets = values.With(in.Args, name, value), values.With(in.Secrets, name, value)
	}
}

// inheritReferences gives a build the variables that the manifest puts together for the service. A fixed default such
// as NODE_ENV=production is only for processes, as in Convox. Under variables, where a Compose file's fixed values are
// references too, only what the rack fills in counts.
func (l *loader) inheritReferences(s *Service) {
	written := map[string]*tree.Node{}
	for _, e := range s.Declared {
		if _, set := l.env[e.Name]; !set && !e.Required {
			written[e.Name] = e.node
		}
	}
	for _, name := range sortedKeys(written) {
		if n := written[name]; n.Vars && s.node.Get("variables", name) == nil {
			early := l.beforeBuild(n)
			_, early.text, _ = strings.Cut(early.text, "=")
			early.addTo(&s.Inputs, name)
		}
	}
	for _, f := range s.node.Get("variables").Entries() {
		if !f.Value.Vars {
			continue
		}
		if early := l.beforeBuild(f.Value); early.addressed || early.unknown != "" {
			early.addTo(&s.Inputs, f.Name)
		}
	}
}

// earlyValue is a value of the manifest as far as it is known before a build.
type earlyValue struct {
	text      string
	gaps      []tree.Gap
	addressed bool   // it has the address of a service
	unknown   string // a reference in it that the rack cannot fill in for a build
}

// beforeBuild fills in what is known before a build, for the service that is being read.
func (l *loader) beforeBuild(n *tree.Node) (early earlyValue) {
	type reference struct {
		name  string
		plain bool
	}
	own, seen := *n, map[reference]earlyVariable{}
	l.Refill(&own, func(name string, plain bool) (string, bool) {
		v, known := seen[reference{name, plain}]
		if !known {
			v = l.variableBeforeBuild(name, plain)
			seen[reference{name, plain}] = v
		}
		early.addressed = early.addressed || v.addressed
		if v.late && !known {
			early.unknown = "${" + name + "}"
		}
		return v.value, v.set
	})
	early.text, early.gaps = own.Text, own.Gaps
	return early
}

// earlyVariable is what a build knows of one variable. late means that the rack cannot fill it in for a build.
type earlyVariable struct {
	value                string
	set, addressed, late bool
}

func (l *loader) variableBeforeBuild(name string, plain bool) earlyVariable {
	if value, ok := l.env[name]; ok {
		return earlyVariable{value: l.withAddresses(name, value), set: true, addressed: l.hasAddress(value)}
	}
	if r, _ := l.partNamed(name); r != nil {
		return earlyVariable{late: l.fills(r, plain)}
	}
	service, part := l.addressNamed(name)
	address, ok := l.address(service, part)
	if !ok && plain { // a worker often shares the image of the site
		address, ok = l.addressOrOnly(name)
	}
	return earlyVariable{value: address, set: ok, addressed: ok, late: !ok && plain && part != ""}
}

// addTo makes the value a build argument. One that lacks a variable leaves the argument its default.
func (early earlyValue) addTo(in *api.BuildInputs, name string) {
	switch {
	case early.unknown != "":
		in.Unknown = values.With(in.Unknown, name, early.unknown)
	case len(early.gaps) == 0:
		in.Args = values.With(in.Args, name, early.text)
	}
}

// listedInput returns the text of an argument or a secret under build, and refuses the references that it cannot have.
func (l *loader) listedInput(n *tree.Node) string {
	if !n.Vars {
		return n.Text
	}
	early := l.beforeBuild(n)
	n.Gaps = slices.DeleteFunc(early.gaps, func(gap tree.Gap) bool { // reportOtherGaps reports the rest
		why := l.whyNotBeforeBuild(gap.Name)
		if at := (nodeGap{n, gap.Name}); why != "" && !gap.Required && !l.values.reported[at] {
			l.values.reported[at] = true
			w := l.Warn(n, "%s: a build cannot know ${%s}, because %s", n.Path, gap.Name, why)
			w.Hint("read it when the process starts, or give the build a stand-in: ${" + gap.Name + ":-VALUE}")
			w.Refuse()
		}
		return why != "" && !gap.Required
	})
	return early.text
}

// whyNotBeforeBuild says why the rack has not filled in a variable for a build; "" if it is not one of the rack.
func (l *loader) whyNotBeforeBuild(name string) string {
	if r, _ := l.partNamed(name); r != nil {
		return "only processes get the address and the login of a resource"
	}
	if service, part := l.addressNamed(name); part != "" {
		return "service " + tree.Short(service) + " has no public address"
	}
	return ""
}

// inputs returns the inputs of the services that are built; nil if all of them only get the app's variables.
func (m *Manifest) inputs() (all api.ServiceInputs) {
	for i := range m.Services {
		if s := &m.Services[i]; s.Inputs.Exclusive || len(s.Inputs.Args)+len(s.Inputs.Secrets)+len(s.Inputs.Unknown) > 0 {
			all = values.With(all, s.Spec.Name, s.Inputs)
		}
	}
	return all
}
