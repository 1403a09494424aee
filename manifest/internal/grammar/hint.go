package grammar

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/others"
)

// unknownKey warns about an unknown key and suggests the most similar known one. Keys that begin with "x-" are
// allowed, as a place for anchors.
func (c *checker) unknownKey(n *tree.Node, f tree.Field, known Keys) {
	if strings.HasPrefix(f.Name, "x-") || c.Full() {
		return
	}
	near := ""
	if len(f.Name) <= api.NameMax {
		near = api.Nearest(f.Name, slices.Sorted(maps.Keys(known)))
	}
	where := "unknown key " + tree.Quote(f.Name)
	if n.Path != "" {
		where += " in " + n.Path
	}
	var parents []string
	for _, name := range slices.Sorted(maps.Keys(known)) {
		if _, ok := known[name].Keys[f.Name]; ok {
			parents = append(parents, name)
		}
	}
	advice, slip := "", api.Slip(f.Name, slices.Sorted(maps.Keys(known)))
	switch hint := foreign(n, f); {
	case hint != "":
		advice = "; " + hint
	case len(parents) > 0:
		advice, slip = "; it belongs under "+strings.Join(parents, " or "), ""
	case near != "" || slip != "":
		advice = fmt.Sprintf("; did you mean %q?", cmp.Or(slip, near))
	}
	found := c.Warn(f.Value, "%s is ignored%s", where, advice)
	found.Lost, found.Slip = true, slip != "" && !known[slip].Inactive
}

// foreign returns what to write instead of a key of another tool, or "".
func foreign(n *tree.Node, f tree.Field) string {
	if n.Path == "" && others.Top[f.Name] == "" &&
		slices.ContainsFunc(f.Value.Entries(), func(below tree.Field) bool {
			return slices.Contains([]string{"build", "image", "port"}, below.Name)
		}) {
		return "write services under services, with more indentation"
	}
	return others.Instead(n.Path, f.Name)
}

// asPair returns the hint for "NAME: value" where NAME=value is expected.
func asPair(n *tree.Node, r Rule) string {
	if n.Kind != tree.Table || len(n.Fields) == 0 || n.Fields[0].Value.Kind == tree.List ||
		n.Fields[0].Value.Kind == tree.Table || !strings.Contains(r.What, "KEY=") {
		return ""
	}
	pair := tree.Short(n.Fields[0].Name + "=" + tree.Source(n.Fields[0].Value))
	if len(n.Fields) > 1 {
		return "write each as an item, such as - " + pair
	}
	return "write " + pair
}

// joinHints joins two hints.
func joinHints(first, second string) string {
	if second == "" {
		return first
	}
	return first + "; " + second
}
