// Package annotations reads the Kubernetes annotations of a manifest, and tells which of them restrict access.
package annotations

import (
	"strconv"
	"strings"

	"slipway/manifest/internal/tree"
)

// Annotation is one annotation of a service or a balancer.
type Annotation struct {
	Name, Value string
	Kind        Kind
	// Node is the scalar that holds it, and List the key that it stands under.
	Node, List *tree.Node
}

// Read returns the annotations of an ingress or a load balancer. They are a map, or a list of maps and NAME=VALUE.
func Read(list *tree.Node) (all []Annotation) {
	add := func(name, value string, n *tree.Node) {
		name, value = strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(value)
		all = append(all, Annotation{Name: name, Value: value, Kind: kindOf(name, value), Node: n, List: list})
	}
	for _, item := range append([]*tree.Node{list}, list.Elements()...) {
		for _, f := range item.Entries() {
			add(f.Name, f.Value.Text, f.Value)
		}
		if item != list && item.Is(tree.Scalar) {
			name, value, _ := strings.Cut(item.Text, "=")
			add(name, value, item)
		}
	}
	return all
}

// ReadOfPod returns the annotations of a pod. Any tool can define those, and they restrict access only if they were
// meant for a proxy or a load balancer.
func ReadOfPod(list *tree.Node) []Annotation {
	all := Read(list)
	for i, a := range all {
		if owner, _, _ := strings.Cut(a.Name, "/"); !proxies.MatchString(owner) && !balancers.MatchString(a.Name) {
			all[i].Kind = Harmless
		}
	}
	return all
}

// Items returns the parts of a value that is a list with commas.
func (a Annotation) Items() []string {
	return strings.Fields(strings.ReplaceAll(a.Value, ",", " "))
}

// Shown returns the name for a message. A name that comes from a variable is shown as it was written.
func (a Annotation) Shown() string {
	const most = 100
	name := a.Name
	if !strings.Contains(strings.ToLower(a.Node.Path+a.Node.Source), name) {
		name, _, _ = strings.Cut(a.Node.Source, "=")
	}
	return strconv.Quote(name[:min(len(name), most)])
}
