package mounts

import (
	"cmp"
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// Paths tracks the paths that are mounted in one container.
type Paths struct {
	Owner string          // whose they are, for messages: "service web"
	Taken map[string]bool // paths in use
}

// PathsOf returns the paths that the volumes of a service use.
func PathsOf(spec *api.ServiceSpec) Paths {
	in := Paths{"service " + string(spec.Name), map[string]bool{}}
	for _, v := range spec.Volumes {
		in.Taken[v.Path] = true
	}
	for _, m := range spec.Mounts {
		in.Taken[m.Path] = true
	}
	return in
}

// Claim claims a path of a container for the value at n, and reports whether the path was free. written is the path
// as written in the manifest.
func (l *Loader) Claim(in Paths, n *tree.Node, at, written string) bool {
	switch {
	case within(at, []string{"/proc", "/sys", "/dev"}):
		l.Problem(n, "%s: %s can not be mounted over the process's /proc, /sys or /dev", in.Owner,
			tree.Quote(written)).Hint("choose another path")
		return false
	case in.Taken[at]:
		l.Problem(n, "%s: two files or directories are mounted at %s", in.Owner,
			tree.Quote(written)).Hint("remove one of them, or give it another path")
		return false
	}
	in.Taken[at] = true
	return true
}

// InitDirectories reads the volumeOptions of the init container of a service. A directory with the same ID as one of
// the service is shared with it.
func (l *Loader) InitDirectories(spec *api.ServiceSpec, in Paths, service *tree.Node) (out []api.Mount) {
	for _, item := range service.Get("initContainer", "volumeOptions").Elements() {
		if dir := item.Get("emptyDir"); dir != nil {
			if m := directory(dir); l.mountInit(spec, in, dir, m) {
				out = append(out, shareDirectory(spec, m))
			}
		}
		for _, kind := range append([]string{claim}, fileServers...) {
			dir := item.Get(kind)
			if m, ok := l.initStorage(spec, service, kind, dir); ok && l.mountInit(spec, in, dir, m) {
				out = append(out, m)
			}
		}
	}
	return out
}

// initStorage returns the volume or the directory of an NFS server that the entry at n gives an init container.
func (l *Loader) initStorage(spec *api.ServiceSpec, service *tree.Node, kind string, n *tree.Node) (api.Mount, bool) {
	if !asksForVolume(kind, n) {
		return l.share(n, kind, spec.Mounts)
	}
	id := directory(n).ID
	onServer := slices.ContainsFunc(spec.Mounts, func(m api.Mount) bool { return m.ID == id && m.Share != "" })
	if kind != claim && onServer && l.mapped[option{spec.Name, kind, id}] == "" {
		return l.share(n, kind, spec.Mounts)
	}
	return l.initVolume(spec, service, kind, n)
}

// mountInit reports whether the directory at n can be mounted in the init container.
func (l *Loader) mountInit(spec *api.ServiceSpec, in Paths, n *tree.Node, m api.Mount) bool {
	at := n.Get("mountPath")
	return l.checkMount(spec, at.Or(n), m.Path) && l.Claim(in, n, m.Path, tree.Source(at))
}

// shareDirectory gives an empty directory the kind and size of the one with the same ID of the service, or reserves
// its own size.
func shareDirectory(spec *api.ServiceSpec, m api.Mount) api.Mount {
	if i := slices.IndexFunc(spec.Mounts, func(own api.Mount) bool { return own.ID == m.ID }); i >= 0 {
		m.Memory, m.Size = spec.Mounts[i].Memory, spec.Mounts[i].Size
	} else if m.Memory {
		m.Size = cmp.Or(m.Size, memoryDefault)
	} else {
		spec.Scale.Ask.Disk += m.Size
	}
	return m
}

// initDirectories returns the IDs of the directories that are mounted in the init container of a service.
func initDirectories(service *tree.Node) map[string]bool {
	ids := map[string]bool{}
	for _, item := range service.Get("initContainer", "volumeOptions").Elements() {
		if dir := item.Get("emptyDir"); dir != nil {
			ids[directory(dir).ID] = true
		}
	}
	return ids
}
