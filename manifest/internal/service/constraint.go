package service

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// predicateScope is what a predicate applies to.
type predicateScope int

const (
	onNodes   predicateScope = iota // attributes of nodes
	onCopies                        // those, and distinct_hosts and distinct_property
	onDevices                       // attributes of devices
)

// operators returns the operators that a predicate can use.
func (a predicateScope) operators() []string {
	if a == onCopies {
		return api.Operators
	}
	return slices.DeleteFunc(slices.Clone(api.Operators), func(op string) bool {
		return op == api.DistinctHosts || op == api.DistinctProperty
	})
}

// example returns an example of an attribute, for messages.
func (a predicateScope) example() string {
	if a == onDevices {
		return "memory"
	}
	return "node.label.zone"
}

// sourceConstraint is a constraint with its position in the manifest.
type sourceConstraint struct {
	api.Constraint
	at *tree.Node
}

// String returns the constraint as written, so that it does not reveal values of the environment.
func (s sourceConstraint) String() string {
	if !s.at.Is(tree.Table) {
		return s.at.Source
	}
	op := tree.Source(s.at.Get("operator"))
	if op == "" {
		op = "="
	}
	return strings.Join(strings.Fields(tree.Source(s.at.Get("attribute"))+" "+op+" "+tree.Source(s.at.Get("value"))), " ")
}

// constraints reads the constraints on where copies can run. Two that contradict each other are refused, because no
// node could ever satisfy them.
func (l *Loader) constraints(spec *api.ServiceSpec, n *tree.Node) {
	var all []sourceConstraint
	for _, item := range n.Get("constraints").Elements() {
		if c, ok := l.predicate(item, spec.Name, onCopies); ok {
			all = append(all, sourceConstraint{c, item})
		}
	}
	for _, f := range n.Get("nodeSelectorLabels").Entries() {
		at := *f.Value
		at.Source = "nodeSelectorLabels." + f.Name + ": " + f.Value.Source
		all = append(all,
			sourceConstraint{api.Constraint{Attribute: "node.label." + f.Name, Operator: "=", Value: f.Value.String("")}, &at})
	}
	l.contradictions(spec, all)
	for _, c := range all {
		spec.Constraints = append(spec.Constraints, c.Constraint)
		if attribute(c.Attribute) == "pool" && c.Operator == "=" && c.Value != string(spec.PoolName()) {
			l.Problem(c.at, "service %s: %s can never hold, the service runs in pool %s", spec.Name,
				tree.Quote(c.String()), spec.PoolName()).
				Hint("write pool: with that name instead")
		}
	}
}

// predicate reads a map, or text such as "node.label.zone = a" or "distinct_hosts".
func (l *Loader) predicate(n *tree.Node, service api.ServiceName, a predicateScope) (c api.Constraint, ok bool) {
	if n.Is(tree.Scalar) {
		words := append(strings.Fields(n.Text), "", "", "")
		c = api.Constraint{Attribute: words[0], Operator: words[1], Value: strings.TrimSpace(strings.Join(words[2:], " "))}
		if words[0] == api.DistinctHosts {
			c = api.Constraint{Operator: words[0], Value: strings.TrimSpace(strings.Join(words[1:], " "))}
		}
	} else {
		c = api.Constraint{Attribute: n.Get("attribute").String(""), Operator: n.Get("operator").String("="),
			Value: n.Get("value").String("")}
	}
	why, hint := a.check(c, n.Vars)
	if why != "" {
		l.Problem(n, "service %s: %s %s", service, n.Path, why).Hint(hint)
	}
	return c, why == ""
}

// check returns what is wrong with a predicate and how to correct it, or "". It does not repeat text that contains
// values of the environment.
func (a predicateScope) check(c api.Constraint, secret bool) (why, hint string) {
	operators := strings.Join(a.operators(), " ")
	switch {
	case c.Operator == "":
		return "has no operator", "write it as " + a.example() + " = value, with one of " + operators
	case !slices.Contains(a.operators(), c.Operator):
		if near := api.Nearest(c.Operator, a.operators()); near != "" && !secret {
			return "has the unknown operator " + tree.Quote(c.Operator),
				fmt.Sprintf("did you mean %q? There are %s", near, operators)
		}
		if secret {
			return "has an unknown operator", "use one of " + operators
		}
		return "has the unknown operator " + tree.Quote(c.Operator), "use one of " + operators
	case c.Operator == api.DistinctHosts:
		if c.Attribute != "" || c.Value != "" {
			return "has distinct_hosts with an attribute or a value",
				"write distinct_hosts alone; for a label use distinct_property"
		}
		return "", ""
	case c.Attribute == "":
		return "has no attribute", "name one such as " + a.example()
	}
	return checkPredicateValue(c)
}

// checkPredicateValue returns what is wrong with the value of a predicate and how to correct it, or "".
func checkPredicateValue(c api.Constraint) (why, hint string) {
	none := c.Value == ""
	switch c.Operator {
	case "is_set", "is_not_set":
		if !none {
			return "has a value, and " + c.Operator + " compares with none", "remove the value"
		}
		return "", ""
	case api.DistinctProperty:
		if n, err := strconv.Atoi(c.Value); !none && (err != nil || n < 1 || n > values.CountMax) {
			return "must bound the copies for each value of the attribute",
				fmt.Sprintf("write a whole number from 1 to %d, or none for 1", values.CountMax)
		}
		return "", ""
	}
	if none {
		return "has no value to compare with", "write one behind the operator " + c.Operator
	}
	switch c.Operator {
	case "<", "<=", ">", ">=":
		if _, ok := finite(c.Value); !ok {
			return "must compare with a number, " + c.Operator + " knows no other order",
				"write a number; versions are compared by the operator version"
		}
	case "version":
		if !versionRule.MatchString(c.Value) {
			return "must compare with a version", "write it as version >= 1.2.3"
		}
	case "regexp":
		if len(c.Value) > api.PatternMax {
			return fmt.Sprintf("has a regular expression of %d bytes, the limit is %d", len(c.Value),
				api.PatternMax), "shorten it, or use contains_any"
		}
		if _, err := regexp.Compile(c.Value); err != nil {
			return "has a regular expression that cannot be read",
				"write it in the syntax of RE2, see https://github.com/google/re2/wiki/Syntax"
		}
	}
	return "", ""
}

var versionRule = pattern.New(`^(>=|<=|>|<|=)?\s*v?[0-9]{1,9}(\.[0-9]{1,9}){0,5}$`)

// finite parses a number that is neither NaN nor infinite.
func finite(s string) (float64, bool) {
	v, err := strconv.ParseFloat(s, 64)
	return v, err == nil && !math.IsNaN(v) && !math.IsInf(v, 0)
}

// attribute returns a name without its optional prefix.
func attribute(name string) string { return strings.TrimPrefix(name, "node.") }

// contradictions reports the first pair of constraints that no node can satisfy.
func (l *Loader) contradictions(spec *api.ServiceSpec, all []sourceConstraint) {
	for i, b := range all {
		for _, a := range all[:i] {
			if attribute(a.Attribute) == attribute(b.Attribute) && a.Attribute != "" && contradict(a.Constraint, b.Constraint) {
				l.Problem(b.at, "service %s: %s and %s contradict each other, no node can satisfy both", spec.Name,
					tree.Quote(a.String()), tree.Quote(b.String())).
					Hint("remove one of them")
				return
			}
		}
	}
}

// contradict reports whether two constraints on the same attribute can never both hold. It detects an equality that
// violates the other constraint, an attribute that must be absent for one and present for the other, and two bounds
// with no number between them. It does not detect every contradiction.
func contradict(a, b api.Constraint) bool {
	for _, pair := range [][2]api.Constraint{{a, b}, {b, a}} {
		x, y := pair[0], pair[1]
		switch {
		case x.Operator == "=" && y.Operator != api.DistinctProperty && !y.Holds(x.Value, true):
			return true
		case x.Operator == "is_not_set" && !y.Holds("", false):
			return true
		case strings.HasPrefix(x.Operator, ">") && strings.HasPrefix(y.Operator, "<"):
			low, _ := finite(x.Value)
			high, _ := finite(y.Value)
			if low > high || low == high && (x.Operator == ">" || y.Operator == "<") {
				return true
			}
		}
	}
	return false
}
