package api

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// AttributeInstance is the attribute with the ID of a machine at EC2.
const AttributeInstance = "ec2.instance"

// Attribute returns the value of an attribute of the node: "node.label.zone", "node.pool", "node.name", "node.id" or
// any of its Attributes. The prefix "node." may be left out.
func (n *Node) Attribute(name string) (value string, ok bool) {
	name = strings.TrimPrefix(name, "node.")
	switch name {
	case "name":
		return n.Name, true
	case "id":
		return string(n.ID), true
	case "pool":
		return string(n.Pool), true
	}
	if label, isLabel := strings.CutPrefix(name, "label."); isLabel {
		value, ok = n.Labels[label]
		return value, ok
	}
	value, ok = n.Attributes[name]
	return value, ok
}

// The operators of constraints that apply to the copies of a service and not to a node.
const (
	DistinctHosts    = "distinct_hosts"
	DistinctProperty = "distinct_property"
)

// Operators are all operators of constraints. Affinities have the same ones, except for those that apply to copies.
var Operators = []string{
	"=", "!=", "<", "<=", ">", ">=", "regexp", "version", "contains", "contains_any", "is_set", "is_not_set",
	DistinctHosts, DistinctProperty,
}

// PatternMax is the longest regular expression in bytes.
const PatternMax = 1000

// Holds evaluates the constraint for the value of an attribute; ok is false if the node does not have the attribute. A
// missing attribute fails every operator except "!=" and "is_not_set". An unknown operator always fails. Operators
// that apply to copies hold on every node that has the attribute.
func (c Constraint) Holds(value string, ok bool) bool {
	switch c.Operator {
	case "is_set", DistinctProperty:
		return ok
	case "is_not_set":
		return !ok
	case DistinctHosts:
		return true
	case "!=":
		return !ok || value != c.Value
	}
	if !ok {
		return false
	}
	switch c.Operator {
	case "=", "==":
		return value == c.Value
	case "<", "<=", ">", ">=":
		return ordered(c.Operator, compareNumbers(value, c.Value))
	case "version":
		op, version := splitVersion(c.Value)
		return ordered(op, compareVersions(value, version))
	case "contains":
		have := set(value)
		return !slices.ContainsFunc(set(c.Value), func(want string) bool { return !slices.Contains(have, want) })
	case "contains_any":
		have := set(value)
		return slices.ContainsFunc(set(c.Value), func(want string) bool { return slices.Contains(have, want) })
	case "regexp":
		if len(c.Value) > PatternMax {
			return false
		}
		re, err := regexp.Compile(c.Value)
		return err == nil && re.MatchString(value)
	}
	return false
}

// String returns the constraint as a user would write it.
func (c Constraint) String() string {
	return strings.TrimRight(c.Attribute+" "+c.Operator+" "+c.Value, " ")
}

// Suits reports whether the node's pool and attributes satisfy the service. It does not check capacity or whether the
// node accepts processes now.
func (s *ServiceSpec) Suits(n *Node) bool {
	if n.Pool != s.PoolName() {
		return false
	}
	for _, c := range s.Constraints {
		if value, ok := n.Attribute(c.Attribute); !c.Holds(value, ok) {
			return false
		}
	}
	return true
}

// DefaultPool is the pool of nodes and services that do not name one.
const DefaultPool PoolName = "default"

// PoolName returns the pool that the service runs in.
func (s *ServiceSpec) PoolName() PoolName { return cmp.Or(s.Pool, DefaultPool) }

// set splits a comma-separated list of values.
func set(list string) []string {
	all := strings.Split(list, ",")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// ordered reports whether an operator allows the result of a comparison.
func ordered(op string, result int) bool {
	return strings.Contains(op, []string{"<", "=", ">"}[result+1])
}

// compareNumbers compares as numbers if both values are numbers, and as text otherwise.
func compareNumbers(a, b string) int {
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	if errX != nil || errY != nil || math.IsNaN(x) || math.IsNaN(y) {
		return strings.Compare(a, b)
	}
	return cmp.Compare(x, y)
}

// splitVersion splits ">= 1.2" into operator and version; without an operator it means equality.
func splitVersion(s string) (op, version string) {
	s = strings.TrimSpace(s)
	for _, op := range []string{">=", "<=", ">", "<", "="} {
		if rest, ok := strings.CutPrefix(s, op); ok {
			return op, strings.TrimSpace(rest)
		}
	}
	return "=", s
}

// compareVersions compares dotted numbers part by part; a missing part is zero.
func compareVersions(a, b string) int {
	as, bs := strings.Split(strings.TrimPrefix(a, "v"), "."), strings.Split(strings.TrimPrefix(b, "v"), ".")
	for i := range max(len(as), len(bs)) {
		x, y := "0", "0"
		if i < len(as) {
			x = as[i]
		}
		if i < len(bs) {
			y = bs[i]
		}
		if c := compareNumbers(x, y); c != 0 {
			return c
		}
	}
	return 0
}
