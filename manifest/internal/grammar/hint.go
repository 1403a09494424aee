package grammar

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
	"slipway/manifest/others"
)

// advice says what an unknown key was probably meant to be; "" if nothing is known.
func (u unknownKey) advice() string {
	if hint := foreign(u.parent, u.Field); hint != "" {
		return hint
	}
	names := slices.Sorted(maps.Keys(u.known))
	var parents []string
	for _, name := range names {
		if _, ok := u.known[name].Keys[u.Name]; ok {
			parents = append(parents, name)
		}
	}
	if len(parents) > 0 {
		return "it belongs under " + strings.Join(parents, " or ")
	}
	if spelling := u.spelling(); spelling != "" || len(u.Name) > api.NameMax {
		return spelling
	}
	if near := api.Nearest(u.Name, names); near != "" {
		return fmt.Sprintf("did you mean %q?", near)
	}
	return ""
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

// spelling suggests the known key of which an unknown one is a misspelling; "" if there is none.
func (u unknownKey) spelling() string {
	if meant := api.Slip(u.Name, slices.Sorted(maps.Keys(u.known))); meant != "" {
		return fmt.Sprintf("did you mean %q?", meant)
	}
	return ""
}
