package manifest

import (
	"net/url"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// updates reads whether the rack tries new images.
func (l *loader) updates(m *Manifest, n *tree.Node) *api.Updates {
	if !n.Is(tree.Table) && !n.Flag(false) {
		return nil
	}
	page := n.Get("visit")
	u := &api.Updates{Visit: page.String("/")}
	if _, err := url.ParseRequestURI(u.Visit); err != nil || !strings.HasPrefix(u.Visit, "/") {
		l.Problem(page, "%s must be the path of a page, such as /login", page.Path)
	}
	if !slices.ContainsFunc(m.Services, func(s Service) bool { return s.Spec.Build == nil }) {
		l.Warn(n, "updates has no effect, because no service runs an image").Hint("remove it")
		return nil
	}
	return u
}
