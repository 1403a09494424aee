package manifest

import (
	"slices"

	"slipway/manifest/internal/mounts"
	"slipway/manifest/internal/tree"
)

// sharedVolumes checks the volumes that are declared at the top. It needs all services.
func (l *loader) sharedVolumes(m *Manifest, declared *tree.Node) {
	users := make([]mounts.User, len(m.Services))
	for i := range m.Services {
		users[i] = mounts.User{Spec: &m.Services[i].Spec, Node: m.Services[i].node}
	}
	l.mounts.Share(users)
	if l.lacks.order && !unshare(m) {
		l.needsUpgrade(declared)
	}
	for _, f := range declared.Entries() {
		if config := f.Value.Get("config"); config != nil {
			l.seed(m, f.Name, config)
		}
	}
}

// seed lets a volume start with the files of a config.
func (l *loader) seed(m *Manifest, volume string, id *tree.Node) {
	i := slices.IndexFunc(m.Configs, func(c Config) bool { return c.ID == id.String("") })
	switch {
	case l.lacks.docker:
		l.Problem(id, "this rack does not know %s yet", id.Path).Hint("finish its upgrade: slipway rack upgrade --finish")
		return
	case i < 0:
		l.Problem(id, "config id: '%s' not found", tree.Short(tree.Source(id))).Hint(m.nearConfig(id))
		return
	case !l.mayBeDirectory(&m.Configs[i]):
		l.Problem(id, "volume %s cannot start with config %s, which is one file", tree.Short(volume), tree.Short(id.Text)).
			Hint("name a config whose file is a directory")
	}
	m.Configs[i].mounted = true
	for _, s := range m.Services {
		for j := range s.Spec.Volumes {
			if v := &s.Spec.Volumes[j]; v.Shared && v.Name == volume {
				v.Seed = l.options.Files[m.Configs[i].File].Image
			}
		}
	}
}

// unshare makes the declared volumes those of their service, and reports whether that changes nothing for them. Racks
// that know no shared volumes have ignored the declaration.
func unshare(m *Manifest) (same bool) {
	same, owners := true, map[string]int{}
	for i := range m.Services {
		for j := range m.Services[i].Spec.Volumes {
			if v := &m.Services[i].Spec.Volumes[j]; v.Shared {
				owner, known := owners[v.Name]
				same = same && v.Sub == "" && (!known || owner == i)
				owners[v.Name], v.Shared = i, false
			}
		}
	}
	return same
}
