package mounts

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// FileSystemVolume returns the name of the shared volume that stands for a resource of the type efs in the rack.
func FileSystemVolume(resource string) string { return "efs-" + strings.ReplaceAll(resource, "_", "-") }

// MountsFileSystem reports whether a service of the manifest at root gets an efs resource by listing it under volumes.
func (l *Loader) MountsFileSystem(root *tree.Node, resource string) bool {
	names := func(item *tree.Node) bool { return strings.HasPrefix(item.String(""), resource+":") }
	mounts := func(f tree.Field) bool {
		return slices.ContainsFunc(f.Value.Get("volumes").Elements(), names) &&
			!l.deployedAs(api.ServiceName(f.Name), f.Value).hasVolume(resource, false)
	}
	return root.Get("volumes").Child(resource) == nil && slices.ContainsFunc(root.Get("services").Entries(), mounts)
}

// KeepsFileSystem reports whether the release in force has a volume in the rack for an efs resource that a service
// lists under volumes.
func (l *Loader) KeepsFileSystem(resource string) bool {
	return len(l.Deployed) > 0 && slices.ContainsFunc(l.Deployed[0].Services, func(s api.ServiceSpec) bool {
		return slices.ContainsFunc(s.Volumes, func(v api.Volume) bool {
			return v.AnyUser && v.Name == FileSystemVolume(resource)
		})
	})
}

// fileSystem mounts the efs resource that the item at n of a service's volumes names, as in Convox v2. v is what the
// item means otherwise. It returns false if the service gets v instead.
func (l *Loader) fileSystem(spec *api.ServiceSpec, service, n *tree.Node, v api.Volume) bool {
	place := l.FileSystems[v.Name]
	if place == "" || !strings.HasPrefix(n.String(""), v.Name+":") {
		return false
	}
	before := l.deployedAs(spec.Name, service)
	had := before.hasVolume(v.Name, v.Shared)
	if o := l.fileSystemObstacle(spec, service, v, had); o.why != "" {
		o.why = fmt.Sprintf("service %s does not mount resource %s, because %s", spec.Name, tree.Short(v.Name), o.why)
		l.report(n, o, had && before.root.Get("resources", v.Name) != nil)
		return false
	}
	if !l.free(spec, n, v.Path) {
		return true
	}
	if place == api.PlaceAWS {
		spec.Mounts = append(spec.Mounts, api.Mount{ID: v.Name, Path: v.Path, ReadOnly: v.ReadOnly, Share: v.Name + ":/"})
		return true
	}
	v.Name, v.Shared, v.AnyUser = FileSystemVolume(v.Name), true, true
	l.addFileSystem(spec, v)
	return true
}

// fileSystemObstacle says why a service gets the volume v, and not the efs resource of the same name; it is empty if
// there is no reason. had means that the service was deployed with v.
func (l *Loader) fileSystemObstacle(spec *api.ServiceSpec, service *tree.Node, v api.Volume, had bool) obstacle {
	switch {
	case v.Shared:
		return obstacle{"the top of the manifest declares a volume of the same name", "remove the resource"}
	case had:
		return obstacle{"it already keeps these files in a volume of its own, which other services do not see",
			fmt.Sprintf("to share that volume, remove the resource and declare %s under volumes at the top of "+
				"the manifest; to use the resource, mount it under volumeOptions as "+
				"{nfs: {server: %[1]s, path: /, mountPath: PATH}}, and copy the files there", tree.Short(v.Name))}
	case l.FileSystems[v.Name] == api.PlaceRack && (spec.Agent || service.Get("stateful").Flag(false)):
		return obstacle{"the copies of a stateful service or an agent cannot share a volume of the rack",
			"remove stateful or agent, or mount a directory of an NFS server under volumeOptions"}
	}
	return obstacle{}
}
