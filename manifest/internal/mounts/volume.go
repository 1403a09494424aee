// Package mounts reads which directories a service gets, and finds two that would be mounted at the same path. They are
// volumes, which the rack keeps, empty directories, which end with their process, and those of NFS servers.
package mounts

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/volumename"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// mountable lists the host directories that can be mounted, read-only. Monitoring agents need them to observe their
// node. Both show the processes of all apps, so they are a privilege.
var mountable = []string{"/proc", "/sys/fs/cgroup"}

// systemDirs lists the host directories that cannot be a source, except for those in mountable. Any other source is the
// name of a directory that the rack manages, so a path in a manifest never refers to that path of the host.
var systemDirs = []string{
	"/bin", "/boot", "/cgroup", "/dev", "/etc", "/lib", "/lib32", "/lib64", "/proc", "/root", "/run", "/sbin", "/sys",
	"/usr", "/var/lib", "/var/log", "/var/run",
}

// Loader reads mounts.
type Loader struct {
	*tree.Report
	CheckHostPaths, AllowPrivileged bool // options of manifest.Load

	// ConvoxV2 means that the manifest is known to be written for Convox v2.
	ConvoxV2 bool
	// FileSystems says where the resources of the type efs are.
	FileSystems map[string]api.Place
	// Deployed is the option of manifest.Load.
	Deployed []*api.Release

	// Notes say what may surprise about valid volumes. Refusals are the warnings that a new build must not have.
	Notes    []string
	Refusals []tree.Finding

	declared  map[string]*tree.Node       // the volumes at the top of the manifest
	parsed    map[*api.Release]*tree.Node // the manifests of Deployed
	mapped    map[option]string           // where services mount the volumes for their volumeOptions
	firstWith map[string]api.ServiceName  // the first service with each of these volumes
	networked map[string]bool             // the volumes that stand for network file systems
}

// Volumes reads `path`, `source:path` and the volumeOptions of v3.
func (l *Loader) Volumes(spec *api.ServiceSpec, n *tree.Node) {
	l.listedVolumes(spec, n)
	shared := initDirectories(n)
	for _, item := range n.Get("volumeOptions").Elements() {
		if dir := item.Get("emptyDir"); dir != nil {
			l.emptyDir(spec, dir, shared)
		}
		l.shares(spec, n, item)
	}
	l.optionVolumes(spec, n, claim)
	if stateful := n.Get("stateful"); stateful.Flag(false) {
		l.perCopy(spec, stateful)
	}
	l.optionVolumes(spec, n, cloudFiles...)
	l.allowOverlap(spec, n)
	l.backups(spec, n.Get("backups"))
	if storage := n.Get("storage"); storage != nil {
		l.storage(spec, storage)
	}
}

// listedVolumes reads the key volumes of a service.
func (l *Loader) listedVolumes(spec *api.ServiceSpec, n *tree.Node) {
	for _, item := range n.Get("volumes").Elements() {
		if v, ok := l.volume(spec, item); ok && !l.fileSystem(spec, n, item, v) {
			l.addVolume(spec, item, v)
		}
	}
}

// note adds a note, up to the limit for warnings.
func (l *Loader) note(text string) {
	if len(l.Notes) < tree.ReportMax {
		l.Notes = append(l.Notes, text)
	}
}

// storage gives each volume that is kept a size.
func (l *Loader) storage(spec *api.ServiceSpec, n *tree.Node) {
	kept := false
	for i := range spec.Volumes {
		if v := &spec.Volumes[i]; v.Kept() {
			v.Size, kept = api.Bytes(n.Number(0))*api.GiB, true
		}
	}
	if !kept {
		l.Warn(n, "service %s has storage and no volumes", spec.Name).Hint("name some under volumes")
	}
}

// backups reads how many backups of the volumes are kept.
func (l *Loader) backups(spec *api.ServiceSpec, n *tree.Node) {
	kept := slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Kept() })
	switch count := n.Number(-1); {
	case count < 0:
	case count > 0 && !kept:
		l.Warn(n, "service %s: backups has no effect, because only volumes are backed up", spec.Name)
	case kept:
		spec.Backups = cmp.Or(count, -1)
	}
}

// perCopy gives each copy its own volumes.
func (l *Loader) perCopy(spec *api.ServiceSpec, n *tree.Node) {
	for i := range spec.Volumes {
		spec.Volumes[i].PerCopy = spec.Volumes[i].Kept() && !spec.Agent // an agent has one copy per node anyway
	}
	if !spec.Stateful() && !spec.Agent {
		l.Warn(n, "service %s is stateful and has no volumes", spec.Name).Hint("name some under volumes")
	}
}

// emptyDir reads a directory that is deleted with the process. A directory in memory is a volume, for compatibility,
// unless the init container shares it.
func (l *Loader) emptyDir(spec *api.ServiceSpec, n *tree.Node, shared map[string]bool) {
	m := directory(n)
	if !l.checkMount(spec, n.Get("mountPath").Or(n), m.Path) {
		return
	}
	switch {
	case m.Memory && !shared[m.ID]:
		l.addVolume(spec, n, api.Volume{Path: m.Path, Memory: true, Size: cmp.Or(m.Size, memoryDefault)})
		return
	case m.Memory:
		m.Size = cmp.Or(m.Size, memoryDefault)
	default:
		spec.Scale.Ask.Disk += m.Size
	}
	if l.free(spec, n, m.Path) {
		spec.Mounts = append(spec.Mounts, m)
	}
}

// memoryDefault is the default size of a directory in memory.
const memoryDefault = 64 * api.MiB

// directory reads an emptyDir.
func directory(n *tree.Node) api.Mount {
	at := n.Get("mountPath").String("")
	if len(at) > 1 {
		at = strings.TrimSuffix(at, "/")
	}
	size, _ := values.ParseSize(n.Get("sizeLimit").String(""))
	return api.Mount{ID: volumename.OfPath(n.Get("id").String(at)), Path: at,
		Memory: n.Get("medium").String("") == "Memory", Size: size}
}

func (l *Loader) volume(spec *api.ServiceSpec, n *tree.Node) (api.Volume, bool) {
	parts := strings.Split(n.String(""), ":")
	from, to, mode := parts[0], parts[0], ""
	if len(parts) > 1 {
		to = parts[1]
	}
	if len(parts) > 2 {
		mode = parts[2]
	}
	if len(parts) > 3 || !slices.Contains([]string{"", "ro", "rw"}, mode) {
		l.Problem(n, "service %s: volume %s must be path, source:path or source:path:ro", spec.Name, tree.Quote(n.Source))
		return api.Volume{}, false
	}
	if !l.checkMount(spec, n, to) {
		return api.Volume{}, false
	}
	if len(parts) == 1 || !strings.HasPrefix(from, "/") {
		return l.namedVolume(spec, n, from, path.Clean(to), mode)
	}
	return l.sourceVolume(spec, n, from, path.Clean(to), mode)
}

// namedVolume returns a directory that the rack manages, identified by a name or by its own path.
func (l *Loader) namedVolume(spec *api.ServiceSpec, n *tree.Node, name, to, mode string) (api.Volume, bool) {
	if v, ok := l.sharedVolume(spec, n, name); ok {
		v.Path, v.ReadOnly = to, mode == "ro"
		return v, true
	}
	if strings.HasPrefix(name, "/") {
		name = volumename.OfPath(name)
	} else if !volumename.Valid(name) {
		l.Problem(n, "service %s: volume %s must have an absolute path or a name as its source", spec.Name, tree.Quote(n.Source))
		return api.Volume{}, false
	}
	return api.Volume{Name: name, Path: to, ReadOnly: mode == "ro"}, true
}

// sourceVolume returns one of the mountable host directories, or a directory that the rack manages under the name of
// the source, as in Convox v2.
func (l *Loader) sourceVolume(spec *api.ServiceSpec, n *tree.Node, from, to, mode string) (api.Volume, bool) {
	host := path.Clean(from)
	switch {
	case !values.CleanAbs(from):
		l.Problem(n, "service %s: volume source in %s must be an absolute path without . or ..", spec.Name, tree.Quote(n.Source))
		return api.Volume{}, false
	case within(host, mountable):
		if mode == "rw" {
			l.Problem(n, "service %s: volume %s: the node's %s can only be mounted read-only", spec.Name, tree.Quote(n.Source), host)
			return api.Volume{}, false
		}
		return api.Volume{Host: host, Path: to, ReadOnly: true}, l.checkHostPath(spec, n, host)
	case host == "/" || within(host, systemDirs) || strings.HasSuffix(host, ".sock"):
		l.Problem(n, "service %s: volume %s would mount a part of the node; only %s can be mounted, read-only",
			spec.Name, tree.Quote(n.Source), strings.Join(mountable, " and "))
		return api.Volume{}, false
	}
	l.Warn(n, "service %s: the source of volume %s is a directory kept by the rack, not one of the node",
		spec.Name, tree.Quote(n.Source))
	return api.Volume{Name: volumename.OfPath(host), Path: to, ReadOnly: mode == "ro"}, true
}

// checkHostPath reports whether the rack gives a service a directory of its node.
func (l *Loader) checkHostPath(spec *api.ServiceSpec, n *tree.Node, host string) bool {
	switch {
	case !l.CheckHostPaths:
		return true
	case !l.AllowPrivileged:
		l.Problem(n, "service %s: volume %s would show the processes of all apps on its node, which this rack does not allow",
			spec.Name, tree.Quote(n.Source)).Hint("remove it, or start the servers and agents with --allow-privileged")
	case !slices.Contains(mountable, host):
		l.Problem(n, "service %s: volume %s: nodes mount only the whole of %s", spec.Name, tree.Quote(n.Source),
			strings.Join(mountable, " or ")).Hint("mount that instead")
	default:
		return true
	}
	return false
}

// checkMount reports whether a volume can be mounted at a path of the process.
func (l *Loader) checkMount(spec *api.ServiceSpec, n *tree.Node, to string) bool {
	switch {
	case !values.CleanAbs(to) || path.Clean(to) == "/":
		l.Problem(n, "service %s: volume %s must be mounted at an absolute path without . or .., and not at /",
			spec.Name, tree.Quote(n.Source))
	case within(path.Clean(to), []string{"/proc", "/sys", "/dev"}) && path.Clean(to) != "/dev/shm":
		l.Problem(n, "service %s: volume %s can not be mounted over the process's /proc, /sys or /dev",
			spec.Name, tree.Quote(n.Source))
	default:
		return true
	}
	return false
}

func (l *Loader) addVolume(spec *api.ServiceSpec, n *tree.Node, v api.Volume) {
	if l.free(spec, n, v.Path) {
		spec.Volumes = append(spec.Volumes, v)
	}
}

// free reports whether nothing is mounted at a path yet, and reports a problem otherwise.
func (l *Loader) free(spec *api.ServiceSpec, n *tree.Node, path string) bool {
	if slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return v.Path == path }) ||
		slices.ContainsFunc(spec.Mounts, func(m api.Mount) bool { return m.Path == path }) {
		l.Problem(n, "service %s: two volumes are mounted at %s", spec.Name, tree.Quote(path))
		return false
	}
	return true
}

// within reports whether p is one of dirs, or below one.
func within(p string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") })
}
