package mounts

import (
	"slices"

	"slipway/api"
	"slipway/manifest/internal/tree"
)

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

// obstacle says why storage is not what the manifest asks for, and how to change that.
type obstacle struct{ why, fix string }

// report warns of an obstacle at n. Unless the app was deployed with it, it also keeps a new build from starting.
func (l *Loader) report(n *tree.Node, o obstacle, wasDeployed bool) {
	l.Warn(n, "%s", o.why).Hint(o.fix)
	if !wasDeployed && len(l.Refusals) < tree.ReportMax {
		l.Refusals = append(l.Refusals, tree.Finding{Line: n.Line, Path: n.Path, Message: o.why, Advice: o.fix})
	}
}
