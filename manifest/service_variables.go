package manifest

import (
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// variables reads the variables of a service that are written as in Compose. A text is the value, whatever the app
// has under that name; no text passes the app's variable on, if there is one.
func (l *loader) variables(s *Service, n *tree.Node) {
	for _, f := range n.Entries() {
		switch value, ok := l.env[f.Name]; {
		case !values.EnvName(f.Name):
			l.Problem(f.Value, "%s: %s is not the name of a variable", n.Path, tree.Quote(f.Name)).
				Hint("a name has only letters, digits, _, - and ., and does not start with a digit")
		case f.Value.Is(tree.Scalar) || f.Value.Vars:
			s.Env[f.Name] = f.Value.Text
		case ok:
			s.Env[f.Name] = value
		}
	}
}
