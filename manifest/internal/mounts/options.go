package mounts

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
	"slipway/internal/volumename"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// The volumeOptions for which Convox v3 asks its cloud for storage become volumes of the rack:
//
//	awsEfs, azureFiles                a volume of the service, which all its copies share
//	the same, with volumeHandle: /DIR a directory in one volume that the services of the app share
//	persistentVolumeClaim             a volume of the service; with stateful, one for each copy

const claim = "persistentVolumeClaim"

var cloudFiles = []string{"awsEfs", "azureFiles"}

// option identifies an entry of the volumeOptions of a service.
type option struct {
	service  api.ServiceName
	kind, id string
}

// asksForVolume reports whether an entry of volumeOptions leaves it to the rack to provide the storage.
func asksForVolume(kind string, n *tree.Node) bool {
	return n != nil && kind != "nfs" &&
		(kind == claim || !strings.Contains(n.Get("volumeHandle").String(""), ":/"))
}

// optionVolumes adds a volume for each entry of some kinds in the volumeOptions of a service.
func (l *Loader) optionVolumes(spec *api.ServiceSpec, service *tree.Node, kinds ...string) {
	for _, item := range service.Get("volumeOptions").Elements() {
		for _, kind := range kinds {
			if n := item.Get(kind); asksForVolume(kind, n) {
				l.optionVolume(spec, service, kind, n)
			}
		}
	}
}

// optionVolume adds the volume for the entry at n, or reports why it cannot.
func (l *Loader) optionVolume(spec *api.ServiceSpec, service *tree.Node, kind string, n *tree.Node) {
	v := volumeFor(spec.Name, kind, n)
	before := l.deployedAs(spec.Name, service)
	unmounted := lists(before.node, kind, n) && !before.hasVolume(v.Name, v.Shared)
	o := l.optionObstacle(spec, kind, n, v)
	if o.why == "" && unmounted {
		o = before.obstacleTo(v, kind == claim && service.Get("stateful").Flag(false))
	}
	if o.why != "" {
		o.why = n.Path + " is not mounted, because " + o.why
		l.report(n, o, unmounted)
		return
	}
	l.mapped = values.With(l.mapped, option{spec.Name, kind, directory(n).ID}, v.Path)
	if kind == claim {
		v.Size = l.claimSize(n.Get("size"))
		spec.Volumes = append(spec.Volumes, v)
		return
	}
	l.addFileSystem(spec, v)
	l.noteCloudFiles(spec.Name, n, v)
}

// claimSize reads the size of a claim; 0 means no limit.
func (l *Loader) claimSize(n *tree.Node) api.Bytes {
	size, ok := values.ParseSize(n.String(""))
	if n != nil && !ok {
		l.Warn(n, "%s is not a size that the rack can use%s, so the volume has no limit", n.Path, tree.Got(n)).
			Hint("write a size such as 10Gi, or write storage in the service")
	}
	return size
}

// volumeFor returns the volume that an entry of volumeOptions asks for.
func volumeFor(service api.ServiceName, kind string, n *tree.Node) api.Volume {
	prefix := strings.ToLower(kind)
	if kind == claim {
		prefix = "claim"
	}
	v := api.Volume{
		Name:     prefix + "-" + n.Get("id").String(directory(n).ID),
		Path:     directory(n).Path,
		ReadOnly: kind != claim && n.Get("accessMode").String("") == "ReadOnlyMany",
		AnyUser:  true,
	}
	if !volumename.Valid(v.Name) {
		v.Name = volumename.OfPath(v.Name)
	}
	if handle := n.Get("volumeHandle").String(""); handle != "" && kind != claim {
		// The volume belongs to one app, and must keep its directories in a clone and after a rename.
		handle = strings.NewReplacer("[APP]", "app", "[SERVICE]", string(service)).Replace(handle)
		v.Name, v.Shared, v.Sub = prefix, true, path.Clean("/" + handle)[1:]
	}
	return v
}

// optionObstacle says why no app can get the volume v for the entry at n; it is empty if there is no reason.
func (l *Loader) optionObstacle(spec *api.ServiceSpec, kind string, n *tree.Node, v api.Volume) obstacle {
	handle := n.Get("volumeHandle").String("/")
	switch {
	case !canMountAt(v.Path):
		return noMountPath
	case PathsOf(spec).Taken[v.Path]:
		return obstacle{"the service has another volume at the same path", "remove one of the two"}
	case kind != claim && handle != "" && (!values.CleanAbs(handle) || strings.Contains(handle, ":")):
		return obstacle{"its volumeHandle names storage outside of the rack, and no NFS server", nameTheServer}
	case kind != claim && (spec.Stateful() || spec.Agent):
		return obstacle{"the copies of a stateful service or an agent cannot share a volume of the rack", useNFS}
	}
	return obstacle{}
}

var noMountPath = obstacle{"it has no valid mountPath", "write an absolute path, such as mountPath: /data"}

const (
	useNFS        = "to mount a directory of an NFS server, write volumeHandle: SERVER:/DIRECTORY"
	nameTheServer = "to mount it, write volumeHandle: SERVER:/DIRECTORY with a full host name, such as " +
		"fs-0123.efs.eu-west-1.amazonaws.com:/; for a new, empty volume, remove volumeHandle"
)

// addFileSystem adds a volume that stands for a network file system.
func (l *Loader) addFileSystem(spec *api.ServiceSpec, v api.Volume) {
	l.networked = values.With(l.networked, v.Name, true)
	spec.Volumes = append(spec.Volumes, v)
}

// allowOverlap lets old and new copies run side by side, as in Convox, if each volume that they write to stands for a
// network file system, and the manifest does not say otherwise.
func (l *Loader) allowOverlap(spec *api.ServiceSpec, service *tree.Node) {
	guarded := func(v api.Volume) bool { return v.Kept() && !v.ReadOnly && !l.networked[v.Name] }
	if spec.WritesSharedVolume() && !slices.ContainsFunc(spec.Volumes, guarded) && !spec.Singleton &&
		!service.Get("stateful").Flag(false) {
		spec.Overlap = service.Get("deployment", "overlap").Flag(true)
	}
}

// noteCloudFiles says where the files of an awsEfs or azureFiles entry are, and who sees them.
func (l *Loader) noteCloudFiles(service api.ServiceName, n *tree.Node, v api.Volume) {
	note := fmt.Sprintf("%s is a volume in the rack, so all copies of service %s run on one node", n.Path, service)
	switch first := l.firstWith[v.Name]; {
	case v.Shared:
		note += "; other apps do not see its files"
	case first == "":
		l.firstWith = values.With(l.firstWith, v.Name, service)
	case first != service:
		note += fmt.Sprintf("; as in Convox, service %s has other files under the same id; to share them, "+
			"give both the same volumeHandle, such as /shared", first)
	}
	l.note(note)
}

// initVolume returns how the init container of a service mounts the volume for the entry at n. As in Convox, that is
// the volume of the service with the same ID.
func (l *Loader) initVolume(spec *api.ServiceSpec, service *tree.Node, kind string, n *tree.Node) (api.Mount, bool) {
	m := directory(n)
	m.ReadOnly = kind != claim && n.Get("accessMode").String("") == "ReadOnlyMany"
	m.Volume = l.mapped[option{spec.Name, kind, m.ID}]
	var o obstacle
	switch {
	case m.Volume == "":
		o = obstacle{"its service mounts no " + kind + " with the same id",
			"add that to the volumeOptions of the service"}
	case !canMountAt(m.Path):
		o = noMountPath
	default:
		return m, true
	}
	before := l.deployedAs(spec.Name, service)
	o.why = n.Path + " is not mounted, because " + o.why
	l.report(n, o, lists(before.node.Get("initContainer"), kind, n) && !before.initHasVolumeAt(m.Path))
	return m, false
}

// canMountAt reports whether a container can have a directory at a path.
func canMountAt(at string) bool {
	return values.CleanAbs(at) && at != "/" && !within(at, []string{"/proc", "/sys", "/dev"})
}
