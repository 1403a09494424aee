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

// TemplateMax is the largest file that can be a template, in bytes.
const TemplateMax = tree.TextMax

// Config is a named text that services can mount as a file, or a file or a directory of the source.
type Config struct {
	ID    string `json:"id"`
	Name  string `json:"name,omitempty"`
	Value string `json:"-"`
	// File is its path in the source; "" for a text. A Template is a file whose variables are replaced.
	File     string `json:"file,omitempty"`
	Template bool   `json:"template,omitempty"`

	text    *tree.Node // of a value or a template
	mounted bool
}

// SourceFiles returns the configs that are files or directories of the source. They do not depend on the environment,
// so it also works for a manifest that Load refuses without one.
func SourceFiles(text string) (files []Config) {
	root, _ := tree.Parse(text, nil, &tree.Report{})
	for _, item := range root.Get("configs").Elements() {
		if c := configOf(item); c.File != "" {
			files = append(files, c)
		}
	}
	return files
}

func configOf(n *tree.Node) Config {
	c := Config{ID: n.Get("id").String(""), Name: n.Get("name").String(""), Value: n.Get("value").String("")}
	if file := n.Get("file"); file.Is(tree.Scalar) && !file.Vars {
		if _, inside := values.Below(file.Text); inside {
			c.File, c.Template = path.Clean(file.Text), n.Get("template").Flag(false)
		}
	}
	return c
}

func (l *loader) configs(n *tree.Node) []Config {
	var configs []Config
	seen := map[string]bool{}
	for _, item := range n.Elements() {
		c, file, template := configOf(item), item.Child("file"), item.Child("template")
		switch {
		case c.ID == "":
			l.Problem(item, "%s has no id", item.Path).Hint("add id:, the name that configMounts use")
		case seen[c.ID]:
			l.Problem(item, "%s: the id %s is used twice", item.Path, tree.Quote(tree.Source(item.Get("id"))))
		case file != nil && file.Vars || template != nil && template.Vars:
			l.Problem(item, "%s: file and template can not have variables", item.Path).
				Hint("write them as they are: the file is sent before the environment is known")
		case c.File != "" && item.Get("value") != nil:
			l.Problem(item, "%s has both a value and a file", item.Path).Hint("remove one of them")
		}
		c.text = item.Child("value")
		if c.Template {
			c.text = tree.FileNode(file, l.options.Files[c.File].Text)
			l.values.used = append(l.values.used, c.text.Names()...)
		}
		seen[c.ID] = true
		configs = append(configs, c)
	}
	return configs
}

// configFiles reads configMounts.
func (l *loader) configFiles(in mounts.Paths, configs *tree.Node, m *Manifest) (files []api.File) {
	for _, item := range configs.Elements() {
		id, dir, name := item.Get("id"), item.Get("dir"), item.Get("filename")
		i := slices.IndexFunc(m.Configs, func(c Config) bool { return c.ID == id.String("") })
		if id == nil || dir == nil || !values.CleanAbs(dir.Text) || name != nil && !fileName(name.Text) ||
			name == nil && (i < 0 || !l.mayBeDirectory(&m.Configs[i]) || path.Clean(dir.Text) == "/") {
			l.Problem(item, "%s must have an id, an absolute dir and a filename without a slash", item.Path).
				Hint("write it as {id: nginx, dir: /etc/nginx, filename: nginx.conf}")
			continue
		}
		if i < 0 {
			l.Problem(item, "config id: '%s' not found", tree.Short(tree.Source(id))).Hint(m.nearConfig(id))
			continue
		}
		f := l.content(&m.Configs[i], item, m)
		f.Path, f.Writable = path.Join(dir.Text, name.String("")), item.Get("writable").Flag(false)
		f.Executable = f.Executable || f.Image == "" && item.Get("executable").Flag(false)
		if l.mounts.Claim(in, item, f.Path, path.Join(dir.Source, tree.Source(name))) {
			files = append(files, f)
		}
	}
	return files
}

// mayBeDirectory is false for a config that is known to be one file.
func (l *loader) mayBeDirectory(c *Config) bool {
	file, known := l.options.Files[c.File]
	return c.File != "" && !c.Template && (!known || file.Directory)
}

// content returns a file with the content of a config, for the service that is being read. at mounts it.
func (l *loader) content(c *Config, at *tree.Node, m *Manifest) api.File {
	c.mounted = true
	f, file := api.File{Config: c.ID}, l.options.Files[c.File]
	switch {
	case c.Template && l.delivered <= deliveredMax:
		l.fill(c.text)
		f.Executable = file.Executable
	case c.File != "":
		f.Image = file.Image
		return f
	default:
		l.fillFor(l.values.service, c.text)
	}
	text := c.text.String("")
	l.deliver(at, len(text))
	if c.text != nil && l.values.filled[c.text] {
		l.noteRackValues(c, &f, m)
	}
	m.texts = values.With(m.texts, f.Config, text)
	return f
}

// noteRackValues notes what follows from the variables of the rack in a config.
func (l *loader) noteRackValues(c *Config, f *api.File, m *Manifest) {
	for _, name := range c.text.Names() {
		if value, set := l.env[name]; set {
			if l.hasAddress(value) {
				f.Config = c.ID + "@" + l.values.service
			}
			continue
		}
		r, _ := l.partNamed(name)
		if r != nil && r.Service != nil {
			m.leads = "config " + tree.Short(c.ID) + " says how to reach resource " + tree.Short(string(r.Name))
		}
		if name == "SERVICE_URL" || name == "SERVICE_HOST" || r != nil && r.Service == nil {
			f.Config = c.ID + "@" + l.values.service // each service has a text of its own
		}
	}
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

// checkConfigs warns about configs that no service mounts.
func (l *loader) checkConfigs(m *Manifest, configs *tree.Node) {
	for i, item := range configs.Elements() {
		if c := m.Configs[i]; c.ID != "" && !c.mounted {
			l.Warn(item, "%s is mounted by no service", item.Path).Hint("name it under configMounts of a service")
		}
	}
}
