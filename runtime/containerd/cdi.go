package containerd

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/containerd/containerd/v2/core/containers"
	"github.com/containerd/containerd/v2/pkg/oci"
	"tags.cncf.io/container-device-interface/pkg/cdi"

	"slipway/api"
	"slipway/runtime"
)

// withCDI adds what the vendors of a process's devices say that these need: libraries, variables, hooks and more
// device nodes. They write that into specifications of the Container Device Interface. These are read for each
// container, because each update of a driver rewrites them. A device without one needs nothing but its node.
func (e *Engine) withCDI(spec *runtime.Spec) oci.SpecOpts {
	return func(_ context.Context, _ oci.Client, _ *containers.Container, s *oci.Spec) error {
		if len(spec.Devices) == 0 {
			return nil
		}
		options := []cdi.Option{cdi.WithAutoRefresh(false)}
		if e.cfg.CDI != nil {
			options = append(options, cdi.WithSpecDirs(e.cfg.CDI...))
		}
		cache, _ := cdi.NewCache(options...) // its errors are those of single files
		for file, problems := range cache.GetErrors() {
			e.cfg.Log.Warn("a specification of CDI is not used", "file", file, "errors", problems)
		}
		names := cdiNames(cache, spec)
		if len(names) == 0 {
			return nil
		}
		if _, err := cache.InjectDevices(s, names...); err != nil {
			return api.Errorf(api.CodeInvalid, "devices %v: %w; write their specification of CDI again", names, err)
		}
		return nil
	}
}

// cdiNames returns, for each device of a process, the device of CDI that has its node and the fewest others. One that
// would bring a withheld device, as the usual "all" does, is never chosen.
func cdiNames(cache *cdi.Cache, spec *runtime.Spec) (names []string) {
	nodes := map[string][]string{}
	all := slices.DeleteFunc(cache.ListDevices(), func(name string) bool {
		d := cache.GetDevice(name)
		var brings []string
		for i, node := range slices.Concat(d.ContainerEdits.DeviceNodes, d.GetSpec().ContainerEdits.DeviceNodes) {
			brings = append(brings, resolved(cmp.Or(node.HostPath, node.Path)))
			if i < len(d.ContainerEdits.DeviceNodes) {
				nodes[name] = brings
			}
		}
		return slices.ContainsFunc(spec.Withheld, func(path string) bool { return slices.Contains(brings, resolved(path)) })
	})
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(len(nodes[a]), len(nodes[b])) })
	for _, path := range spec.Devices {
		has := func(name string) bool { return slices.Contains(nodes[name], resolved(path)) }
		if i := slices.IndexFunc(all, has); i >= 0 && !slices.ContainsFunc(names, has) {
			names = append(names, all[i])
		}
	}
	return names
}

// resolved returns a path without links, if it exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	return path
}
