package upstream

import (
	"slices"
	"strings"
)

// DefaultTag returns the tag that a new resource gets. The repository must be in the list.
func DefaultTag(repository string) string {
	tags := defaultTags[repository]
	return tags[len(tags)-1]
}

// DefaultImage is DefaultTag with the repository.
func DefaultImage(repository string) string { return repository + ":" + DefaultTag(repository) }

// FirstDefault returns the image that was the default up to version 0.5; "" if the repository has no default.
func FirstDefault(repository string) string {
	if tags := defaultTags[repository]; len(tags) > 0 {
		return repository + ":" + tags[0]
	}
	return ""
}

// DefaultOf returns the repository of an image that is or once was a default; "" for any other image.
func DefaultOf(image string) string {
	repository, tag, _ := strings.Cut(image, ":")
	if slices.Contains(defaultTags[repository], tag) {
		return repository
	}
	return ""
}

// End describes images that get no more security fixes.
type End struct {
	Repository string
	// Series is a tag such as 13. Unless Exact is set, it includes longer tags such as 13.4 and 13-alpine.
	Series string
	Exact  bool
	// Since is the month in which the fixes ended.
	Since string
}

// EndOf reports whether an image of Docker Hub is known to get no more security fixes. An image of another registry may
// be anybody's build, so nothing is known about it.
func EndOf(image string) (End, bool) {
	image, _, _ = strings.Cut(image, "@")
	image = strings.TrimPrefix(strings.TrimPrefix(image, "docker.io/"), "library/")
	repository, tag, _ := strings.Cut(image, ":")
	for _, end := range ended {
		rest, found := strings.CutPrefix(tag, end.Series)
		if end.Repository == repository && found && (rest == "" || !end.Exact && (rest[0] == '.' || rest[0] == '-')) {
			return end, true
		}
	}
	return End{}, false
}
