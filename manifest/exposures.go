package manifest

import (
	"slices"

	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Exposure is a protection that a manifest asks for, and that a release would not have.
type Exposure struct {
	Problem
	// Variable is set if a value for this variable would bring the protection into effect.
	Variable string
}

// Same reports whether two manifests have the same exposure, even if on different lines.
func (e Exposure) Same(other Exposure) bool {
	return e.Path == other.Path && e.Variable == other.Variable
}

// Exposures lists the protections that the manifest asks for in vain. Load only warns of them, so that existing
// releases keep running. CheckSlips refuses those that do not depend on the environment.
func (m *Manifest) Exposures() []Exposure { return slices.Clone(m.exposures) }

// Refuse returns a *Problems that lists some exposures; nil if there are none.
func Refuse(exposures []Exposure) error {
	if len(exposures) == 0 {
		return nil
	}
	refused := &Problems{}
	for _, e := range exposures {
		refused.List = append(refused.List, e.Problem)
	}
	return refused
}

func exposuresOf(findings []tree.Finding) (all []Exposure) {
	for _, f := range findings {
		if f.Exposes {
			all = append(all, Exposure{problemOf(f), f.Variable})
		}
	}
	return all
}

// needsValue records a protection that lacks the value of a variable. Only the rack knows the app's variables, so
// CheckSlips lets it pass.
func (l *loader) needsValue(n *tree.Node, variable, format string, args ...any) *tree.Finding {
	f := l.Exposure(n, format, args...)
	f.Slip, f.Variable = false, variable
	f.Hint("set a value: slipway env set " + tree.Short(variable) + "=VALUE")
	return f
}

// checkProtectiveVariables reports the variables without a value in the keys that restrict access.
func (l *loader) checkProtectiveVariables(root *tree.Node) {
	for _, n := range annotationsThatRestrict(root) {
		n.Protects = true
	}
	root.WithVariables(func(n *tree.Node) {
		if !n.Protects {
			return
		}
		for _, name := range n.Unfilled(l.env) {
			if at := (nodeGap{n, name}); values.EnvName(name) && !l.values.reported[at] {
				l.values.reported[at] = true
				f := l.needsValue(n, name, "%s restricts access, and ${%s} has no value", n.Path, tree.Short(name))
				f.Hint(f.Advice + ", or write ${" + tree.Short(name) + ":-} if it may be empty")
			}
		}
	})
}

// stated reports whether the manifest gives a key a value, even one that depends on a variable without a value.
func stated(n *tree.Node) bool {
	return n != nil && (n.Vars || n.Text != "" || len(n.Items)+len(n.Fields) > 0)
}
