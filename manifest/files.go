package manifest

import (
	"path"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// secretsDir is the directory of secrets in a container.
const secretsDir = "/run/secrets"

// files reads the files that a service gets: configs and secrets. The environment must be resolved before.
func (l *loader) files(s *Service, n *tree.Node, m *Manifest) {
	in := mounts.PathsOf(&s.Spec)
	s.Spec.Files = l.configFiles(in, n.Get("configMounts"), m)
	for _, item := range n.Get("secrets").Elements() {
		name := item.String("")
		switch {
		case !values.EnvName(name): // already reported
			continue
		case item.Vars:
			l.Problem(item, "%s must name a variable as it is, got %s", item.Path, tree.Quote(item.Source))
			continue
		}
		value, ok := s.Env[name]
		if !ok {
			value, ok = l.env[name]
		}
		if !ok {
			s.missing = append(s.missing, EnvEntry{Name: name, Required: true, node: item})
		}
		if strings.HasSuffix(value, "\n") {
			l.Warn(item,
				"%s: the value of %s ends with a newline, and so does the file; many programs read it as part of the secret",
				in.Owner, name).
				Hint("set it without: slipway env set " + name + "=VALUE")
		}
		l.deliver(item, len(value))
		if f := (api.File{Path: path.Join(secretsDir, name), Secret: name}); l.mounts.Claim(in, item, f.Path, f.Path) {
			s.Spec.Files = append(s.Spec.Files, f)
		}
	}
}
