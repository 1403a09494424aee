package releases

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// recentBuilds is for how many of an app's newest builds the rack remembers the pulls and keeps the base images.
	recentBuilds = 3
	// sharedPullsMax limits how many pulls of other apps are sent to a build.
	sharedPullsMax = 200
)

// PullOptions returns what a build needs to know to avoid needless requests to registries.
func PullOptions(v *state.View, b *api.Build) api.PullOptions {
	o := api.PullOptions{
		Kept:    WithKeptImages(v, b, nil),
		Known:   append(RecentPulls(v, b.App), publicPulls(v, b.App)...),
		Mirrors: v.Settings().RegistryMirrors,
		Report:  true,
	}
	if running := runningBuild(v, b.App); running != nil && b.Options.KeepImages {
		o.KeptBases = running.Pulls
	}
	return o
}

// WithKeptImages returns a copy of images in which each service whose tag the build must not follow has its current
// image. Databases keep their images, and with KeepImages so do all services whose image name is unchanged. A build
// for an upgrade, an update or a job follows every tag.
func WithKeptImages(v *state.View, b *api.Build, images map[api.ServiceName]api.Image) map[api.ServiceName]api.Image {
	all := map[api.ServiceName]api.Image{}
	maps.Copy(all, images)
	if b.Options.OnlyImages() && b.Options.Completes == "" {
		return all
	}
	if running := runningBuild(v, b.App); running != nil && b.Options.KeepImages {
		for i := range b.Services {
			if image := imageNamedLike(running, &b.Services[i]); image.Digest != "" {
				all[b.Services[i].Name] = image
			}
		}
	}
	return PinResourceImages(v, b, all)
}

// imageNamedLike returns the image that a build has for the image name of spec, preferably that of the same service.
func imageNamedLike(b *api.Build, spec *api.ServiceSpec) (image api.Image) {
	if spec.Build != nil || spec.Image == api.BoxImage {
		return image
	}
	for i := range b.Services {
		s := &b.Services[i]
		if s.Build == nil && s.Image == spec.Image && (image.Digest == "" || s.Name == spec.Name) {
			image = b.Images[s.Name]
		}
	}
	return image
}

// runningBuild returns the build that an app runs or is deploying; nil if there is none.
func runningBuild(v *state.View, app api.AppName) *api.Build {
	a, ok := v.App(app)
	if !ok {
		return nil
	}
	r, ok := Target(v, a)
	if !ok {
		return nil
	}
	b, _ := v.Build(r.Build)
	return b
}

// RecentPulls returns the pulls of an app's running build, followed by those of its newest builds.
func RecentPulls(v *state.View, app api.AppName) []api.Pull {
	return distinctPulls(pullingBuilds(v, app))
}

// pullingBuilds returns the builds of RecentPulls.
func pullingBuilds(v *state.View, app api.AppName) (builds []*api.Build) {
	for b := range v.Builds(app) {
		if len(b.Pulls) > 0 {
			builds = append(builds, b)
		}
		if len(builds) == recentBuilds {
			break
		}
	}
	if running := runningBuild(v, app); running != nil {
		builds = slices.Insert(builds, 0, running)
	}
	return builds
}

// publicPulls returns the recent pulls of all other apps that needed no login, newest first.
func publicPulls(v *state.View, except api.AppName) []api.Pull {
	var builds []*api.Build
	for a := range v.Apps() {
		if a.Name != except {
			builds = append(builds, pullingBuilds(v, a.Name)...)
		}
	}
	slices.SortStableFunc(builds, func(a, b *api.Build) int { return b.Created.Compare(a.Created) })
	pulls := slices.DeleteFunc(distinctPulls(builds), func(p api.Pull) bool { return !p.Public })
	return pulls[:min(len(pulls), sharedPullsMax)]
}

// distinctPulls returns the pulls of some builds in order, without repetitions.
func distinctPulls(builds []*api.Build) (pulls []api.Pull) {
	seen := map[api.Pull]bool{}
	for _, b := range builds {
		for _, p := range b.Pulls {
			p.Image.Repository = ""
			if !seen[p] {
				seen[p] = true
				p.Image.Repository = string(b.App) // the app may have been renamed since
				pulls = append(pulls, p)
			}
		}
	}
	return pulls
}
