package manifest

import (
	"path"
	"slices"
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
	configs, secrets := n.Get("configMounts"), n.Get("secrets")
	if l.lacks.files {
		l.MarkNotActing(configs, secrets)
		return
	}
	in := mounts.PathsOf(&s.Spec)
	s.Spec.Files = l.configFiles(in, configs, m)
	for _, item := range secrets.Elements() {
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

// configFiles reads configMounts.
func (l *loader) configFiles(in mounts.Paths, configs *tree.Node, m *Manifest) (files []api.File) {
	for _, item := range configs.Elements() {
		id, dir, name := item.Get("id"), item.Get("dir"), item.Get("filename")
		if id == nil || dir == nil || !values.CleanAbs(dir.Text) || name == nil || !fileName(name.Text) {
			l.Problem(item, "%s must have an id, an absolute dir and a filename without a slash", item.Path).
				Hint("write it as {id: nginx, dir: /etc/nginx, filename: nginx.conf}")
			continue
		}
		i := slices.IndexFunc(m.Configs, func(c Config) bool { return c.ID == id.Text })
		if i < 0 {
			l.Problem(item, "config id: '%s' not found", tree.Short(tree.Source(id))).Hint(m.nearConfig(id))
			continue
		}
		l.deliver(item, len(m.Configs[i].Value))
		if f := (api.File{Path: path.Join(dir.Text, name.Text), Config: id.Text}); l.mounts.Claim(in, item, f.Path,
			path.Join(dir.Source, name.Source)) {
			files = append(files, f)
		}
	}
	return files
}

func fileName(s string) bool {
	return s != "" && s != "." && s != ".." && len(s) < 256 && !strings.Contains(s, "/") && !values.HasControl(s)
}

// nearConfig suggests the config that the ID at n may mean.
func (m *Manifest) nearConfig(n *tree.Node) string {
	known := make([]string, 0, len(m.Configs))
	for _, c := range m.Configs {
		known = append(known, c.ID)
	}
	return near(n, n.Text, known, "configs, at the top of the manifest")
}

// mountedConfigs returns the values of the configs that services mount, by ID.
func (m *Manifest) mountedConfigs() map[string]string {
	all, texts := map[string]string{}, map[string]string{}
	for _, c := range m.Configs {
		all[c.ID] = c.Value
	}
	for s := range m.all() {
		files := s.Spec.Files
		if init := s.Spec.InitContainer; init != nil {
			files = slices.Concat(files, init.Files)
		}
		for _, f := range files {
			if text, ok := all[f.Config]; ok {
				texts[f.Config] = text
			}
		}
	}
	if len(texts) == 0 {
		return nil
	}
	return texts
}

// checkConfigs warns about configs that no service mounts.
func (l *loader) checkConfigs(m *Manifest, configs *tree.Node) {
	if l.lacks.files {
		return
	}
	mounted := m.mountedConfigs()
	for _, item := range configs.Elements() {
		if id := item.Get("id"); id != nil {
			if _, ok := mounted[id.Text]; !ok {
				l.Warn(item, "%s is mounted by no service", item.Path).Hint("name it under configMounts of a service")
			}
		}
	}
}
