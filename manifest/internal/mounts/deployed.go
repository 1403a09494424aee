package mounts

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

// Up to version 0.5, some storage keys were accepted and not mounted. An app that was deployed like that keeps its
// files where they are, so the same manifest can give it other volumes than it gives a new app.

// deployed is a service as it was last deployed. Its fields are nil for a new service.
type deployed struct {
	spec *api.ServiceSpec
	root *tree.Node // the manifest of its release
	node *tree.Node // its part of that manifest
}

// deployedAs finds the service at n in the deployed releases, under its name or its former one.
func (l *Loader) deployedAs(name api.ServiceName, n *tree.Node) deployed {
	former := api.ServiceName(n.Get("renamedFrom").String(""))
	for _, r := range l.Deployed {
		for _, wanted := range []api.ServiceName{name, former} {
			i := slices.IndexFunc(r.Services, func(s api.ServiceSpec) bool { return s.Name == wanted })
			if i >= 0 {
				root := l.manifestOf(r)
				return deployed{spec: &r.Services[i], root: root, node: root.Get("services", string(wanted))}
			}
		}
	}
	return deployed{}
}

// manifestOf parses the manifest of a release once, without its environment.
func (l *Loader) manifestOf(r *api.Release) *tree.Node {
	root, known := l.parsed[r]
	if !known {
		root, _ = tree.Parse(r.Manifest, nil, &tree.Report{})
		if l.parsed == nil {
			l.parsed = map[*api.Release]*tree.Node{}
		}
		l.parsed[r] = root
	}
	return root
}

// hasVolume reports whether the service had a volume of a name, as a shared one or as its own.
func (d deployed) hasVolume(name string, shared bool) bool {
	return d.spec != nil && slices.ContainsFunc(d.spec.Volumes, func(v api.Volume) bool {
		return v.Kept() && v.Shared == shared && v.ManifestName() == name
	})
}

// lists reports whether the service at holder has an entry of a kind in its volumeOptions that is written like n.
func lists(holder *tree.Node, kind string, n *tree.Node) bool {
	return slices.ContainsFunc(holder.Get("volumeOptions").Elements(), func(item *tree.Node) bool {
		old := item.Get(kind)
		same := func(key string) bool { return tree.Source(old.Get(key)) == tree.Source(n.Get(key)) }
		return old != nil && same("mountPath") && same("volumeHandle")
	})
}

// keeperOf returns the path of the volume or the NFS directory in which the service kept the files at a path; "" if
// there was none.
func (d deployed) keeperOf(at string) string {
	for _, v := range d.spec.Volumes {
		if v.Kept() && within(at, []string{v.Path}) {
			return v.Path
		}
	}
	for _, m := range d.spec.Mounts {
		if m.Share != "" && within(at, []string{m.Path}) {
			return m.Path
		}
	}
	return ""
}

// obstacle says why storage is not what the manifest asks for, and how to change that.
type obstacle struct{ why, fix string }

// report warns of an obstacle at n. Unless the app was deployed with it, it also keeps a new build from starting.
func (l *Loader) report(n *tree.Node, o obstacle, wasDeployed bool) {
	l.Warn(n, "%s", o.why).Hint(o.fix)
	if !wasDeployed && len(l.Refusals) < tree.ReportMax {
		l.Refusals = append(l.Refusals, tree.Finding{Line: n.Line, Path: n.Path, Message: o.why, Advice: o.fix})
	}
}
