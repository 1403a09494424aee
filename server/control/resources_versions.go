package control

import (
	"context"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// checkVersions refuses to deploy services that would start a database on data that it cannot use. images are theirs,
// or nil before they are built: then only their tags tell.
func (s *Server) checkVersions(
	ctx context.Context, v *state.View, app api.AppName, services []api.ServiceSpec, images map[api.ServiceName]api.Image,
) error {
	for i := range services {
		spec := &services[i]
		if len(spec.Volumes) == 0 || spec.Resource == "" {
			continue
		}
		before, then := lastDeployed(v, app, spec.Name)
		if then == nil || len(v.VolumesOf(api.ServiceKey{App: app, Service: spec.Name})) == 0 {
			continue
		}
		var nextEnv, beforeEnv []string
		if is, was := images[spec.Name], releaseImages(v, before)[spec.Name]; is.Digest != "" && is.Digest != was.Digest {
			nextEnv, beforeEnv = s.imageEnv(ctx, is), s.imageEnv(ctx, was)
		}
		if why := manifest.Misfit(spec, then, nextEnv, beforeEnv); why != "" {
			return api.Errorf(api.CodeConflict,
				"%s has data of %s, which %s cannot use: %s; nothing was deployed: keep the version, or add a resource with another name and copy the data there: slipway resources copy",
				spec.Name, then.Image, spec.Image, why)
		}
	}
	return nil
}

// releaseImages returns the images of a release; nil if its build is gone.
func releaseImages(v *state.View, r *api.Release) map[api.ServiceName]api.Image {
	if b, ok := v.Build(r.Build); ok {
		return b.Images
	}
	return nil
}

// imageEnv returns the variables of an image, or nil if they cannot be read.
func (s *Server) imageEnv(ctx context.Context, image api.Image) []string {
	if s.cfg.ImageEnv == nil || image.Digest == "" {
		return nil
	}
	env, err := s.cfg.ImageEnv(ctx, image.Repository, image.Digest)
	if err != nil {
		s.cfg.Log.Warn("version of a database taken from its tag", "image", image.Ref(), "err", err)
	}
	return env
}
