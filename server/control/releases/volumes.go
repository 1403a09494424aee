package releases

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"slipway/api"
)

// unkeptMax limits the paths of one image in a note.
const unkeptMax = 10

// unkeptVolumes lists the paths that the image of a service declares with VOLUME, and that its manifest says nothing
// about. The author of the image expects them to outlive the process. An image that this server does not have gives no
// note: that of an old release may be gone.
func (s Releases) unkeptVolumes(r *api.Release) (notes []string) {
	b, ok := s.Cfg.Store.View().Build(r.Build)
	if !ok || s.Cfg.ImageVolumes == nil {
		return nil
	}
	for i := range r.Services {
		spec := &r.Services[i]
		if spec.Resource != "" {
			continue // the rack knows where its data are
		}
		paths, err := s.Cfg.ImageVolumes(context.Background(), b.Images[spec.Name]) // it reads two small files
		if err != nil {
			s.Cfg.Log.Debug("volumes of an image not read", "app", r.App, "service", spec.Name, "err", err)
		}
		paths = slices.DeleteFunc(paths, func(p string) bool { return mounted(spec, path.Clean("/"+p)) })
		for _, p := range paths[:min(len(paths), unkeptMax)] {
			notes = append(notes, fmt.Sprintf(
				"service %s: its image has VOLUME %.200q, which is not kept: files there are lost with each process; add the path under volumes, or an emptyDir under volumeOptions if they may be lost",
				spec.Name, path.Clean("/"+p)))
		}
	}
	return notes
}

// mounted reports whether the manifest mounts something at a path, or above it.
func mounted(spec *api.ServiceSpec, p string) bool {
	covers := func(dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }
	return slices.ContainsFunc(spec.Volumes, func(v api.Volume) bool { return covers(v.Path) }) ||
		slices.ContainsFunc(spec.Mounts, func(m api.Mount) bool { return covers(m.Path) })
}
