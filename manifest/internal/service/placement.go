package service

import (
	"slipway/api"
	"slipway/manifest/internal/tree"
)

// placement reads where copies must, should and should not run. The node labels of Convox v3 become constraints and
// affinities on "node.label.…".
func (l *Loader) placement(spec *api.ServiceSpec, n *tree.Node) {
	l.constraints(spec, n)
	for _, item := range n.Get("affinities").Elements() {
		if !item.Is(tree.Table) {
			continue // already reported
		}
		if c, ok := l.predicate(item, spec.Name, onNodes); ok {
			spec.Affinities = append(spec.Affinities, api.Affinity{
				Attribute: c.Attribute, Operator: c.Operator, Value: c.Value, Weight: item.Get("weight").Number(50),
			})
		}
	}
	for _, item := range n.Get("nodeAffinityLabels").Elements() {
		spec.Affinities = append(spec.Affinities, api.Affinity{
			Attribute: "node.label." + item.Get("label").String(""), Operator: "=",
			Value: item.Get("value").String(""), Weight: item.Get("weight").Number(1),
		})
	}
	for _, item := range n.Get("spread").Elements() {
		l.spread(spec, item)
	}
	if n.Get("spreadAcrossZones").Flag(false) {
		for _, zone := range []string{"node.label.zone", "node.ec2.zone"} { // as in api.Node.Zone
			spec.Spreads = append(spec.Spreads, api.Spread{Attribute: zone, Weight: 50})
		}
	}
}

func (l *Loader) spread(spec *api.ServiceSpec, n *tree.Node) {
	spread := api.Spread{Attribute: n.Get("attribute").String(n.String("")), Weight: n.Get("weight").Number(50)}
	sum := 0
	for _, f := range n.Get("targets").Entries() {
		if spread.Targets == nil {
			spread.Targets = map[string]int{}
		}
		spread.Targets[f.Name] = f.Value.Number(0)
		sum += spread.Targets[f.Name]
	}
	switch {
	case spread.Attribute == "":
		l.Problem(n, "service %s: %s has no attribute such as node.label.zone", spec.Name, n.Path)
	case sum > 100:
		l.Problem(n, "service %s: the targets of %s add up to %d percent", spec.Name, n.Path, sum)
	default:
		spec.Spreads = append(spec.Spreads, spread)
	}
}
