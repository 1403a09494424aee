package nomad

import (
	"cmp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/values"
)

// nodeAttributes are the attributes of a node, by their names in Nomad.
var nodeAttributes = map[string]string{
	"attr.kernel.name": "node.os", "attr.kernel.version": "node.kernel", "attr.cpu.arch": "node.arch",
	"attr.cpu.numcores": "node.cpus", "attr.unique.hostname": "node.name", "node.unique.name": "node.name",
	"node.pool": "node.pool", "node.class": "node.label.class", "node.datacenter": "node.label.datacenter",
}

// operators are those of a manifest, by their names in Nomad where these differ.
var operators = map[string]string{
	"==": "=", "is": "=", "not": "!=", "semver": "version", "set_contains": "contains", "set_contains_all": "contains",
	"set_contains_any": "contains_any",
}

const seeQueues = "it does not hold for jobs; a queue has a priority, and a limit for each node"

func (t *task) writePlacement() {
	if pool := t.job.get("node_pool"); t.peek(pool) == "all" {
		pool.leave("a service runs in one pool")
	} else if t.peek(pool) == string(api.DefaultPool) {
		pool.ignore("it is the default")
	} else if pool != nil {
		t.copy(pool, t.out, "pool", values.PoolName)
	}
	if t.isBatch() && t.peek(t.job.get("priority")) == "50" {
		t.job.get("priority").ignore("it is the default")
	} else if t.isBatch() {
		t.job.get("priority").leave(seeQueues)
	} else if priority := t.number(t.job.get("priority"), 1, 100, 50); priority != 50 {
		t.out.Number("priority", priority)
	}
	levels := []*node{t.job, t.group.node}
	for _, other := range t.group.tasks { // they would have shared a node
		levels = append(levels, other.node)
	}
	for _, level := range levels {
		for _, n := range level.all("constraint") {
			t.writeCondition(n, "constraints")
		}
		for _, n := range level.all("affinity") {
			t.writeCondition(n, "affinities")
		}
		for _, n := range level.all("spread") {
			t.writeSpread(n)
		}
	}
}

// attribute returns the attribute of a node that a scalar names; "" if a rack has none like it.
func (t *task) attribute(n *node) string {
	name := strings.TrimSuffix(strings.TrimPrefix(t.text(n), "${"), "}")
	attribute := nodeAttributes[name]
	if label, ok := strings.CutPrefix(name, "meta."); ok && values.Word(label) {
		attribute = "node.label." + label
	}
	if label, ok := strings.CutPrefix(attribute, "node.label."); ok {
		n.change("your nodes need the label %s", label)
	}
	return attribute
}

// writeCondition writes a constraint or an affinity.
func (t *task) writeCondition(n *node, key string) {
	attribute, value, operator := n.get("attribute"), n.get("value"), cmp.Or(t.text(n.get("operator")), "=")
	for _, short := range []string{"regexp", "version", "semver", "set_contains", "set_contains_any", api.DistinctHosts} {
		if n.get(short) != nil {
			operator, value = short, n.get(short)
		}
	}
	if n.get(api.DistinctProperty) != nil {
		operator, attribute = api.DistinctProperty, n.get(api.DistinctProperty)
	}
	operator = cmp.Or(operators[operator], operator)
	name, wanted := t.attribute(attribute), []string{t.text(value)}
	if operator == "version" {
		wanted = strings.Split(wanted[0], ",")
	}
	switch {
	case operator == api.DistinctHosts && wanted[0] == "false":
		n.ignore("it is switched off")
		return
	case t.isBatch() && (operator == api.DistinctHosts || operator == api.DistinctProperty):
		n.leave(seeQueues)
		return
	case operator == api.DistinctHosts:
		value.change("no two copies of a release share a node")
		wanted[0] = ""
	case name == "" && strings.Contains(t.peek(attribute), "consul.version"),
		name == "" && strings.Contains(t.peek(attribute), "attr.nomad."):
		n.ignore("a rack needs neither Consul nor Nomad")
		return
	case name == "":
		n.leave("a node has no such attribute; give your nodes a label, and write it under %s", key)
		return
	case !slices.Contains(api.Operators, operator) || strings.Contains(t.peek(value), "${") ||
		strings.Contains(t.peek(value), "~>"):
		n.leave("a manifest cannot compare like this")
		return
	}
	for _, text := range wanted {
		row := t.out.Row(key)
		for _, part := range [][2]string{{"attribute", name}, {"operator", operator}, {"value", strings.TrimSpace(text)}} {
			if part[1] != "" {
				row.Text(part[0], part[1])
			}
		}
		if key == "affinities" {
			row.Number("weight", t.number(n.get("weight"), -100, 100, 50))
		}
	}
}

func (t *task) writeSpread(n *node) {
	if t.isBatch() {
		n.leave(seeQueues)
		return
	}
	name := t.attribute(n.get("attribute"))
	if name == "" {
		n.leave("a node has no such attribute; give your nodes a label, and write it under spread")
		return
	}
	row := t.out.Row("spread")
	row.Text("attribute", name)
	row.Number("weight", t.number(n.get("weight"), 1, 100, 50))
	for _, target := range n.all("target") {
		row.Table("targets").Number(target.label, t.number(target.get("percent"), 0, 100, 0))
	}
}
