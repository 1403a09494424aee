package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/api/pattern"
	"slipway/source/draft"
)

var bindOption = pattern.New(`(^|,) *r?bind *(,|$)`)

// inheritVolumes replaces volumes_from by the mounts that it stands for, and a named volume that is a path by that.
func (c *converter) inheritVolumes() {
	for i := range c.services {
		s := &c.services[i]
		s.Volumes = c.volumesOf(*s)
		for j, v := range s.Volumes {
			options := c.project.Volumes[v.Source].DriverOpts
			if v.Type == types.VolumeTypeVolume && bindOption.MatchString(options["o"]) {
				s.Volumes[j].Type, s.Volumes[j].Source = types.VolumeTypeBind, absolute(c.dir, options["device"])
			}
			if s.Volumes[j].Type == types.VolumeTypeBind { // one path has one name
				s.Volumes[j].Source = filepath.Clean(s.Volumes[j].Source)
			}
		}
	}
}

// volumesOf returns the mounts of a service with those that it has from others. The library has refused circles.
func (c *converter) volumesOf(s types.ServiceConfig) []types.ServiceVolumeConfig {
	all := slices.Clone(s.Volumes)
	for i, v := range all {
		if v.Type == types.VolumeTypeVolume && v.Source == "" { // a name, so that it can be shared
			all[i].Source = s.Name + ":" + v.Target
		}
	}
	for _, from := range s.VolumesFrom {
		name, mode, _ := strings.Cut(from, ":")
		if !hasKey(c.project.Services, name) {
			c.refuse(s.Name, []string{"volumes_from"}, "volumes_from "+from, "it is no service of this app")
			continue
		}
		for _, v := range c.volumesOf(c.project.Services[name]) {
			if !mountsAt(all, v.Target) {
				v.ReadOnly = v.ReadOnly || mode == "ro"
				all = append(all, v)
			}
		}
	}
	return all
}

func mountsAt(mounts []types.ServiceVolumeConfig, target string) bool {
	return slices.ContainsFunc(mounts, func(v types.ServiceVolumeConfig) bool { return v.Target == target })
}

// writeMounts writes the volumes, files and directories in memory of a service.
func (c *converter) writeMounts(t *draft.Table, s types.ServiceConfig) {
	for _, v := range s.Volumes {
		switch p := c.paths[v.Source]; {
		case v.Type == types.VolumeTypeVolume:
			c.mountNamed(t, v)
		case v.Type == types.VolumeTypeTmpfs:
			mountMemory(t, v.Target, cmp.Or(v.Tmpfs, &types.ServiceVolumeTmpfs{}).Size)
		case v.Type != types.VolumeTypeBind:
			c.refuse(s.Name, []string{"volumes", v.Target}, "a mount of the type "+v.Type, "a rack has volumes and files")
		case isNull(v.Source):
			c.mountEmpty(t, v)
		case p == nil, p.rel == "" && p.volume == "": // reported
		case p.volume != "":
			c.mountVolume(t, p.volume, v)
			c.writeSource(p.volume)
		default:
			c.mountFiles(t, s, p.rel, v)
		}
	}
	for _, entry := range s.Tmpfs {
		target, options, _ := strings.Cut(entry, ":")
		mountMemory(t, target, c.sizeOption(options))
	}
	if s.ShmSize > 0 && !mountsAt(s.Volumes, "/dev/shm") {
		mountMemory(t, "/dev/shm", s.ShmSize)
	}
	c.mountConfigs(t, s)
	c.mountSecrets(t, s)
}

// mountEmpty mounts an empty file in the place of /dev/null.
func (c *converter) mountEmpty(t *draft.Table, v types.ServiceVolumeConfig) {
	if mount := mountConfig(t, c.config("empty", "value", ""), v.Target); !v.ReadOnly {
		mount.Flag("writable", true)
	}
}

func (c *converter) mountSecrets(t *draft.Table, s types.ServiceConfig) {
	for _, use := range s.Secrets {
		mountConfig(t, c.config("secret-"+use.Source, "value", c.vars.text(c.secrets[use.Source])), secretPath(use))
	}
}

func secretPath(use types.ServiceSecretConfig) string {
	if path.IsAbs(use.Target) {
		return use.Target
	}
	return path.Join("/run/secrets", cmp.Or(use.Target, use.Source))
}

// sizeOption returns the size in the options of a tmpfs, or 0.
func (c *converter) sizeOption(options string) (size types.UnitBytes) {
	for option := range strings.SplitSeq(options, ",") {
		text, isSize := strings.CutPrefix(option, "size=")
		if option != "" && option != "rw" && (!isSize || size.DecodeMapstructure(text) != nil) {
			c.note(place{}, "no effect: the options of tmpfs, but for its size")
		}
	}
	return size
}

// mountMemory mounts a directory in memory. Docker's have half of the machine's memory by default.
func mountMemory(t *draft.Table, target string, size types.UnitBytes) {
	dir := t.Row("volumeOptions").Table("emptyDir")
	dir.Text("mountPath", path.Clean(target))
	dir.Text("medium", "Memory")
	dir.Text("sizeLimit", fmt.Sprintf("%dMi", cmp.Or(megabytes(size), 1024)))
}

// mountNamed mounts a volume that has a name, or is a service's own.
func (c *converter) mountNamed(t *draft.Table, v types.ServiceVolumeConfig) {
	declared, at := c.project.Volumes[v.Source], c.at("volumes", v.Source)
	switch options := declared.DriverOpts; {
	case options["type"] == "tmpfs":
		mountMemory(t, v.Target, c.sizeOption(options["o"]))
		c.note(at, "volume %s is in memory, so each process has its own", v.Source)
		return
	case len(options) > 0 || declared.Driver != "" && declared.Driver != "local":
		c.problem(at, "volume %s: a rack has no drivers for volumes; remove driver and driver_opts. For NFS, write "+
			"volumeOptions under %s of the service", v.Source, extension)
	case c.memory.Volumes[v.Source] == "":
		c.memory.Volumes[v.Source] = c.freeVolume(strings.Replace(v.Source, ":/", "/", 1))
		if declared.External {
			c.note(at, "volume %s is external in Compose; here it is the app's own, and starts empty", v.Source)
		}
	}
	c.renameVolume(v.Source)
	volume := c.memory.Volumes[v.Source]
	if v.Volume != nil && v.Volume.Subpath != "" {
		volume += "/" + path.Clean(v.Volume.Subpath)
	}
	c.mountVolume(t, volume, v)
}

// mountVolume mounts a volume, or a directory in one. All are declared as shared, so that they stay the same when
// another service mounts them.
func (c *converter) mountVolume(t *draft.Table, volume string, v types.ServiceVolumeConfig) {
	name, _, _ := strings.Cut(volume, "/")
	c.top.Table("volumes").Table(name)
	entry := volume + ":" + v.Target
	if v.ReadOnly {
		entry += ":ro"
	}
	t.Add("volumes", draft.Scalar(entry))
}

// mountConfigs mounts what a service has under configs.
func (c *converter) mountConfigs(t *draft.Table, s types.ServiceConfig) {
	for _, use := range s.Configs {
		config, at := c.project.Configs[use.Source], c.at("configs", use.Source)
		key, value := "value", config.Content
		switch {
		case bool(config.External):
			value = c.required(at, "the external config "+use.Source, draft.Variable(use.Source))
		case config.Environment != "":
			value = c.required(at, "config "+use.Source, config.Environment)
		case config.File != "" && !isNull(config.File):
			rel, err := c.inside(config.File)
			if err != nil {
				c.problem(at, "config %s: %v", use.Source, err)
			} else if !exists(config.File) {
				c.problem(at, "config %s: %s does not exist; create it", use.Source, rel)
			}
			key, value = "file", rel
		}
		id := c.config(use.Source, key, c.vars.text(value, "config", use.Source))
		mount := mountConfig(t, id, path.Join("/", cmp.Or(use.Target, use.Source)))
		if key == "value" && use.Mode != nil { // Compose copies such a file into the container
			mount.Flag("executable", *use.Mode&0o111 != 0)
			mount.Flag("writable", *use.Mode&0o222 != 0)
		}
	}
}

// config returns the ID of a config with a file or a value. It adds the config if it is new.
func (c *converter) config(name, key, value string) string {
	if id, ok := c.configs[key+":"+value]; ok {
		return id
	}
	id := draft.Name(name)
	for n := 2; slices.Contains(slices.Collect(maps.Values(c.configs)), id); n++ {
		id = draft.Name(fmt.Sprintf("%.50s-%d", name, n))
	}
	c.configs[key+":"+value] = id
	row := c.top.Row("configs")
	row.Text("id", id)
	row.Text(key, value)
	return id
}

func mountConfig(t *draft.Table, id, target string) *draft.Table {
	row := t.Row("configMounts")
	row.Text("id", id)
	row.Text("dir", path.Dir(target))
	row.Text("filename", path.Base(target))
	return row
}
