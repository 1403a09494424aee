package grammar

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"slipway/manifest/internal/tree"
)

// unknownKey is a key of the table parent that is not among the known ones.
type unknownKey struct {
	parent *tree.Node
	tree.Field
	known Keys
}

// IsSlipways reports whether a manifest was written for Slipway rather than for Convox. Its name tells that, or else
// its keys do. One without a name is read as a stored manifest is: for Convox.
func (e Evidence) IsSlipways(file string) bool {
	name := strings.ToLower(path.Base(strings.ReplaceAll(file, `\`, "/")))
	return strings.Contains(name, "slipway") ||
		name != "." && !strings.Contains(name, "convox") && len(e.Slipway) > 0
}

// holdsAnchors reports whether a value is a YAML anchor, or a collection of nothing else.
func holdsAnchors(n *tree.Node) bool {
	below := slices.Clone(n.Items)
	for _, f := range n.Fields {
		below = append(below, f.Value)
	}
	return n.Anchor || len(below) > 0 && !slices.ContainsFunc(below, func(n *tree.Node) bool { return !holdsAnchors(n) })
}

// reportUnknown reports the unknown keys. If strict is set, each refuses a new build. Otherwise they are ignored, as
// Convox ignores them, unless they were meant to protect a service or to keep data.
func (c *checker) reportUnknown(strict bool) {
	refused := 0
	for _, u := range c.unknown {
		where := "unknown key " + tree.Quote(u.Name)
		if u.parent.Path != "" {
			where += " in " + u.parent.Path
		}
		meant := purposeOf(u.Field)
		switch {
		case meant == nil && !strict:
			if !c.Full() {
				c.Warn(u.Value, "%s", joinHints(where+" is ignored", u.advice())).Lost = true
			}
			continue
		case refused >= tree.ReportMax:
			return
		case meant == nil:
			c.Refusal(u.Value, "%s; %s", where, cmp.Or(u.advice(), "remove it, or begin its name with x-"))
		case meant.protects:
			c.Exposure(u.Value, "%s would protect nothing; %s", where, cmp.Or(u.spelling(), meant.write))
		default:
			c.Refusal(u.Value, "%s would keep nothing; %s", where, cmp.Or(u.spelling(), meant.write))
		}
		refused++
	}
}
