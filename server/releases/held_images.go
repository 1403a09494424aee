package releases

import (
	"context"
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/internal/upstream"
	"slipway/raftstore/state"
)

// heldImages returns the names of the images that were pushed to the rack.
func (mk *Maker) heldImages() (names []string, err error) {
	if mk.cfg.SharedImages == nil {
		return nil, nil
	}
	all, err := mk.cfg.SharedImages(context.Background()) // it reads directories of this server
	for _, image := range all {
		names = append(names, image.Name)
	}
	return names, err
}

// defaultTags returns manifest.Options.DefaultTag. A rack for development prefers the images that it holds, so that it
// needs no registry.
func (mk *Maker) defaultTags() func(repository string) string {
	if !mk.cfg.Development {
		return nil
	}
	held := sync.OnceValue(func() []string {
		names, err := mk.heldImages()
		if err != nil {
			mk.cfg.Log.Warn("images of the rack not listed", "err", err)
		}
		return names
	})
	return func(repository string) string { return heldTag(held(), repository) }
}

// heldTag returns the tag of a repository's newest image among those that a rack holds. It returns "" if the rack holds
// the default image, or none.
func heldTag(held []string, repository string) string {
	var tags []string
	for _, image := range held {
		if tag, ok := strings.CutPrefix(image, repository+":"); ok {
			if upstream.DefaultOf(image) != "" && image == upstream.DefaultImage(repository) {
				return ""
			}
			tags = append(tags, tag)
		}
	}
	return upstream.NewestTag(tags)
}

// updatePoolers removes from kept the poolers that can get the default image. They have no data, so they need not keep
// theirs.
func (mk *Maker) updatePoolers(v *state.View, kept imageNames) error {
	held := sync.OnceValues(mk.heldImages)
	for service, image := range kept {
		if upstream.RepositoryOf(image) != upstream.Pooler || image == upstream.DefaultImage(upstream.Pooler) {
			continue
		}
		names, err := held()
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "list the images of the rack: %w", err)
		}
		if canUpdatePooler(image, names, mirrorsDockerHub(v)) {
			delete(kept, service)
		}
	}
	return nil
}

// canUpdatePooler reports whether a build that can get the image of a pooler can also get the default one. Every build
// asks for the pooler's tag, so it already needs Docker Hub, unless the image was pushed to the rack or comes from a
// mirror. Somebody may fill that mirror by hand.
func canUpdatePooler(image string, held []string, mirrored bool) bool {
	return slices.Contains(held, upstream.DefaultImage(upstream.Pooler)) || !mirrored && !slices.Contains(held, image)
}

func mirrorsDockerHub(v *state.View) bool { return v.Settings().RegistryMirrors["docker.io"] != "" }
