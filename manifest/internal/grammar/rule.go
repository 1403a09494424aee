// Package grammar defines which keys a manifest can have, what values they accept, which dialect of Convox has them,
// and whether they have an effect. Check compares a manifest with these tables. It reports unknown keys and invalid
// values, so that no reader has to.
package grammar

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// Rule defines the valid values of one attribute. An attribute can have several forms: a scalar, a list, a table with
// known keys, or a table whose keys the user chooses. Rules are built with the functions below and read like the
// manifest that they describe.
type Rule struct {
	What string // expected value, for messages: "a whole number from 1 to 65535"
	// Scalar checks a scalar and returns what is wrong with it, or "". If it is nil, scalars are not accepted.
	Scalar func(n *tree.Node) string
	Items  *Rule // of a list; nil: no list
	Keys   Keys  // of a table; nil: none with known keys
	Named  *Rule // values of a table whose keys the user chooses; nil: none

	In       Dialect   // the only dialect that has it; "" for both
	Inactive bool      // it has no effect yet
	Platform string    // the only platform that it is for, so that it never has an effect; "" for most
	Instead  string    // what to write instead of one without an effect, or what happens anyway
	text     bool      // a scalar is text, which YAML 1.1 may read differently
	secret   bool      // it is stored encrypted
	public   bool      // text that is not secret: a name, or visible to users of the service
	Free     bool      // accepts any value
	Ignored  tree.Kind // a kind to ignore with a warning, as the other dialect does
	blank    bool      // 0 means not set, as in Convox
	words    []string  // all that a scalar can be, if they are few
	protects bool      // it restricts who can reach a service
	mask     bool      // the text itself is a secret and never shown
	// legacy is the name in Convox's message "unknown type for %s: %s". Attributes with such a name distinguish text
	// from numbers and booleans.
	legacy string
}

// Keys are the known keys of a table.
type Keys map[string]Rule

func text() Rule {
	return Rule{What: "text", text: true, Scalar: func(*tree.Node) string { return "" }}
}

// name is text that names something, so it is not secret.
func name() Rule {
	r := text()
	r.public = true
	return r
}

// matching is text that check accepts.
func matching(what string, check func(s string) bool) Rule {
	return Rule{What: what, text: true, public: true, Scalar: func(n *tree.Node) string {
		if check(n.Text) {
			return ""
		}
		return "must be " + what + tree.Got(n)
	}}
}

// matchingReason is text that check accepts, with a reason if it does not. The reason must not repeat the text, which
// may be a value of the environment.
func matchingReason(what string, check func(s string) (why string, ok bool)) Rule {
	return Rule{What: what, text: true, public: true, Scalar: func(n *tree.Node) string {
		why, ok := check(n.Text)
		switch {
		case ok:
			return ""
		case why == "":
			return "must be " + what + tree.Got(n)
		}
		return "must be " + what + tree.Got(n) + ": " + why
	}}
}

func flag() Rule {
	const what = "true or false"
	return Rule{What: what, Scalar: func(n *tree.Node) string {
		if _, ok := values.ParseFlag(n.Text); !ok {
			return "must be " + what + tree.Got(n)
		}
		return ""
	}}
}

func whole(low, high int) Rule { return amount("", low, high) }

// seconds also accepts 30s and 5m, which Convox ignores for some attributes and refuses for others.
func seconds(low, high int) Rule {
	r := amount(" of seconds", low, high)
	number := r.Scalar
	r.Scalar = func(n *tree.Node) string {
		if d, err := api.ParseDuration(n.Text); err == nil && d%time.Second == 0 {
			n.Text = strconv.Itoa(int(d / time.Second))
		}
		return number(n)
	}
	return r
}

// megabytes also accepts a unit, as in 1GB or 512Mi.
func megabytes(low, high int) Rule {
	r := amount(" of MB", low, high)
	number := r.Scalar
	r.Scalar = func(n *tree.Node) string {
		if size, err := api.ParseSize(n.Text, 0); err == nil && size%api.MiB == 0 {
			n.Text = strconv.Itoa(int(size / api.MiB))
		}
		return number(n)
	}
	return r
}

// thousandths also accepts cores, as in 0.5, and 500m.
func thousandths(low, high int) Rule {
	r := amount(" of thousandths of a core", low, high)
	number := r.Scalar
	r.Scalar = func(n *tree.Node) string {
		if cpu, err := api.ParseCPU(n.Text); err == nil && int(cpu) <= high && !percentRule.MatchString(n.Text) {
			return ""
		}
		return number(n)
	}
	return r
}

func amount(unit string, low, high int) Rule {
	what := fmt.Sprintf("a whole number%s from %d to %d", unit, low, high)
	return Rule{What: what, Scalar: func(n *tree.Node) string {
		v, err := strconv.Atoi(n.Text)
		switch {
		case err != nil || v < low || v > high:
			return "must be " + what + tree.Got(n)
		case len(n.Text) > 1 && n.Text[0] == '0':
			return "must be " + what + " without a leading zero: YAML 1.1 reads " + tree.Quote(n.Source) + " as octal"
		}
		return ""
	}}
}

func oneOf(words ...string) Rule {
	what := strings.Replace("one of "+strings.Join(words, ", "), " ,", ` "",`, 1)
	return Rule{What: what, text: true, public: true, words: words, Scalar: func(n *tree.Node) string {
		if slices.Contains(words, n.Text) {
			return ""
		}
		return "must be " + what + tree.Got(n)
	}}
}

func listOf(items Rule) Rule               { return Rule{What: "a list", Items: &items} }
func tableOf(known Keys) Rule              { return Rule{What: "a map", Keys: known} }
func mapOf(value Rule) Rule                { return Rule{What: "a map of names", Named: &value} }
func anything() Rule                       { return Rule{What: "a value", Free: true} }
func (r Rule) v2() Rule                    { r.In = V2; return r }
func (r Rule) v3() Rule                    { r.In = V3; return r }
func (r Rule) slipwayOnly() Rule           { r.In = Slipway; return r }
func (r Rule) noEffect() Rule              { r.Inactive = true; return r }
func (r Rule) instead(advice string) Rule  { r.Inactive, r.Instead = true, advice; return r }
func (r Rule) only(p string) Rule          { r.Inactive, r.Platform = true, p; return r }
func (r Rule) masked() Rule                { r.mask = true; return r }
func (r Rule) protective() Rule            { r.protects = true; return r }
func (r Rule) encrypted() Rule             { r.secret = true; return r }
func (r Rule) ignoreKind(k tree.Kind) Rule { r.Ignored = k; return r }
func (r Rule) private() Rule               { r.public = false; return r }
func (r Rule) orZero() Rule                { r.blank = true; return r }

// called sets the name in Convox's message about a wrong type.
func (r Rule) called(name string) Rule { r.legacy = name; return r }

// or also accepts the forms of another rule.
func (r Rule) or(o Rule) Rule {
	r.What += " or " + o.What
	if o.Scalar != nil {
		r.Scalar, r.text, r.public, r.words = o.Scalar, o.text, o.public, o.words
	}
	if o.Items != nil {
		r.Items = o.Items
	}
	if o.Keys != nil {
		r.Keys = o.Keys
	}
	if o.Named != nil {
		r.Named = o.Named
	}
	return r
}

// checker holds the state of one call of check.
type checker struct {
	*tree.Report
	evidence Evidence
	unknown  []unknownKey
}

// Check compares a manifest with the grammar. It returns the dialect whose defaults apply, and the reason. file is the
// name of the manifest, which decides what an unknown key means.
func Check(root *tree.Node, file string, r *tree.Report) (Dialect, Evidence) {
	c := &checker{Report: r}
	c.check(root, TopLevel())
	c.reportUnknown(c.evidence.IsSlipways(file))
	return c.dialect(), c.evidence
}

// check compares the tree with the rule. It reports invalid values, and collects the unknown keys, the
// dialects in use and the attributes without an effect.
func (c *checker) check(n *tree.Node, r Rule) {
	n.Encrypted = r.secret
	if r.protects {
		n.WithVariables(func(n *tree.Node) { n.Protects = true })
	}
	if n.Kind == tree.Nothing {
		return
	}
	switch {
	case r.Ignored != tree.Nothing && n.Kind == r.Ignored:
		c.Warn(n, "%s is ignored: for %s it is %s, and not %s; the other generation of Convox does not know it",
			n.Path, r.In, r.What, n.Kind)
		return
	case r.blank && n.Kind == tree.Scalar && n.Text == "0":
		n.Kind = tree.Nothing
		return
	}
	c.note(n, r)
	n.Hidden = n.Hidden || r.mask
	n.Public = r.isPublic(n)
	switch {
	case r.Free:
	case n.Kind == tree.Scalar && r.Scalar != nil:
		c.checkScalar(n, r)
	case n.Kind == tree.List && r.Items != nil:
		for _, item := range n.Items {
			c.check(item, *r.Items)
		}
	case n.Kind == tree.Table && r.Keys != nil:
		c.checkKeys(n, r.Keys)
	case n.Kind == tree.Table && r.Named != nil:
		for _, f := range n.Fields {
			c.check(f.Value, *r.Named)
		}
	case r.legacy != "":
		c.Problem(n, "unknown type for %s: %s", r.legacy, tree.GoType(n)).Hint(joinHints("it must be "+r.What, asPair(n, r)))
	case n.Kind == tree.Scalar:
		c.Problem(n, "%s must be %s%s", n.Path, r.What, tree.Got(n))
	default:
		c.Problem(n, "%s must be %s, got %s", n.Path, r.What, n.Kind).Hint(asPair(n, r))
	}
}

// secretOption matches the paths of a resource's options that can hold a password.
var secretOption = pattern.New(`(?i)^resources\..*\.options\..*(password|secret|token|url)$`)

// isPublic reports whether the value of a scalar is public by its use: a name, a number, or a word of a fixed set. Any
// other is sealed in a release if it has a variable, and so is everything that no rule describes.
func (r Rule) isPublic(n *tree.Node) bool {
	return r.Scalar != nil && (r.public || !r.text) && !r.secret && !r.mask && !secretOption.MatchString(n.Path)
}

func (c *checker) checkScalar(n *tree.Node, r Rule) {
	if t := tree.GoType(n); r.legacy != "" && r.text && t != "string" {
		c.Problem(n, "unknown type for %s: %s", r.legacy, t).Hint("write it in quotes")
		return
	}
	if why := r.Scalar(n); why != "" {
		c.Problem(n, "%s %s", n.Path, why)
		return
	}
	if other, differs := tree.YAML11(n); r.text && differs {
		c.Warn(n, "%s is read as the text %s; YAML 1.1, and so Convox, reads %s: write it in quotes", n.Path,
			tree.Quote(n.Text), tree.Quote(other))
	}
}

func (c *checker) checkKeys(n *tree.Node, known Keys) {
	for _, f := range n.Fields {
		r, ok := known[f.Name]
		if ok {
			c.check(f.Value, r)
		} else if !strings.HasPrefix(f.Name, "x-") && (n.Path != "" || !holdsAnchors(f.Value)) {
			c.unknown = append(c.unknown, unknownKey{n, f, known})
		}
	}
}

// note records the dialect of an attribute, and whether it has an effect.
func (c *checker) note(n *tree.Node, r Rule) {
	switch r.In {
	case V2:
		c.evidence.V2 = appendNew(c.evidence.V2, n.Path)
	case V3:
		c.evidence.V3 = appendNew(c.evidence.V3, n.Path)
	case Slipway:
		c.evidence.Slipway = appendNew(c.evidence.Slipway, n.Path)
	}
	if r.Inactive {
		c.NotActing(n.Path)
	}
	if r.Platform != "" {
		c.OnlyFor(r.Platform, n.Path)
	}
	if r.Instead != "" {
		c.Instead(n.Path, r.Instead)
	}
}

func appendNew(paths []string, path string) []string {
	if len(paths) >= tree.ReportMax || slices.Contains(paths, path) {
		return paths
	}
	return append(paths, path)
}

// Extra returns the attributes of a service that have no effect yet, as written, by their path below it.
func Extra(n *tree.Node) map[string]any { return extra(n, service().Keys) }

func extra(n *tree.Node, known Keys) map[string]any {
	out := map[string]any{}
	for _, f := range n.Entries() {
		switch r := known[f.Name]; {
		case f.Value.Kind == tree.Nothing:
		case r.Inactive:
			out[f.Name] = f.Value.Raw()
		case r.Items != nil && f.Value.Is(tree.List) &&
			slices.ContainsFunc(f.Value.Items, func(item *tree.Node) bool { return len(extra(item, r.Items.Keys)) > 0 }):
			out[f.Name] = f.Value.Raw()
		case r.Keys != nil:
			for name, value := range extra(f.Value, r.Keys) {
				out[f.Name+"."+name] = value
			}
		}
	}
	return out
}
