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

// RepositoryOf returns the repository of an image that differs from a default only in its tag; "" for any other image.
func RepositoryOf(image string) string {
	repository, tag, _ := strings.Cut(image, ":")
	if defaultTags[repository] == nil || tag == "" || strings.Contains(tag, "@") {
		return ""
	}
	return repository
}

// NewestTag returns the tag of the newest version among the tags of a repository; "" if none begins with a number. It
// prefers 15 to 15.14, because the short tag stays true after a patch release.
func NewestTag(tags []string) (newest string) {
	for _, tag := range slices.Sorted(slices.Values(tags)) {
		if len(numbers(tag)) > 0 && (newest == "" || Older(newest, tag)) {
			newest = tag
		}
	}
	for _, tag := range tags {
		if strings.HasPrefix(newest, tag+".") {
			newest = tag
		}
	}
	return newest
}

// End describes images that get no more security fixes.
type End struct {
	Repository string
	// Series is a tag such as 13. Unless Exact is set, it includes longer tags such as 13.4 and 13-alpine. A star
	// at its start stands for any number.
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
		if end.Repository == repository && end.includes(tag) {
			return end, true
		}
	}
	return End{}, false
}

func (e End) includes(tag string) bool {
	series, anyNumber := strings.CutPrefix(e.Series, "*")
	if anyNumber {
		tag = strings.TrimLeft(tag, "0123456789")
	}
	rest, found := strings.CutPrefix(tag, series)
	return found && (rest == "" || !e.Exact && (rest[0] == '.' || rest[0] == '-'))
}
