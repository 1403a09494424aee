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
	for _, f := range declared.Entries() {
		sync := l.syncPath(f.Value)
		if config := f.Value.Get("config"); config != nil {
			l.seed(m, f.Name, config, sync)
		}
	}
}

// syncPath reads where a volume receives the changes of its config; "" if it does not.
func (l *loader) syncPath(volume *tree.Node) string {
	n := volume.Get("sync")
	switch {
	case n == nil:
	case volume.Get("config") == nil:
		l.Problem(n, "%s needs a config", n.Path).Hint("add config, with the ID of a file or directory of the source")
	case n.Text != "." && (!fileName(n.Text) || n.Text[0] == '.'):
		l.Problem(n, "%s must be a name without a slash or a leading dot", n.Path).Hint("write . for the whole volume")
	}
	return n.String("")
}

// seed gives a volume the files of a config. sync is as in api.Volume.
func (l *loader) seed(m *Manifest, volume string, id *tree.Node, sync string) {
	i := slices.IndexFunc(m.Configs, func(c Config) bool { return c.ID == id.String("") })
	switch {
	case i < 0:
		l.Problem(id, "config id: '%s' not found", tree.Short(tree.Source(id))).Hint(m.nearConfig(id))
		return
	case sync != "" && sync != "." && m.Configs[i].File != "" && !m.Configs[i].Template: // it may be one file
	case !l.mayBeDirectory(&m.Configs[i]):
		l.Problem(id, "volume %s cannot start with config %s, which is one file", tree.Short(volume), tree.Short(id.Text)).
			Hint("name a config whose file is a directory")
	}
	m.Configs[i].mounted = true
	for _, s := range m.Services {
		for j := range s.Spec.Volumes {
			if v := &s.Spec.Volumes[j]; v.Shared && v.Name == volume {
				v.Seed = l.options.Files[m.Configs[i].File].Image
				v.Sync = sync
			}
		}
	}
}
