package manifest

import (
	"cmp"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/upstream"
	"slipway/manifest/internal/tree"
)

// defaultImage returns the image of a resource or pooler for which the manifest names none. tag is the current
// default.
func (l *loader) defaultImage(service api.ServiceName, repository, tag string) string {
	if kept := l.options.KeptDefaults[service]; upstream.RepositoryOf(kept) == repository {
		return kept
	}
	return repository + ":" + tag
}

// defaultTag returns the tag of a new resource. The client programs for one at AWS must match the version there.
func (l *loader) defaultTag(r *Resource, e *engines.Engine) string {
	if l.options.DefaultTag == nil || r.Managed != "" {
		return e.Version
	}
	return cmp.Or(l.options.DefaultTag(e.Image), e.Version)
}

// LeavesImages reports for which resources and poolers a manifest names neither an image nor a version. Their services
// have the names that they would have in an app that never renamed a resource.
func LeavesImages(text string) map[api.ServiceName]bool {
	root, _ := tree.Parse(text, nil, &tree.Report{})
	left := map[api.ServiceName]bool{}
	for _, f := range root.Get("resources").Entries() {
		service := api.ResourceName(f.Name).Service()
		left[service] = f.Value.Get("image") == nil && f.Value.Get("options", "version") == nil
		left[service.Pooler()] = f.Value.Get("options", "poolerImage") == nil
	}
	return left
}
