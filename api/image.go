package api

import (
	"strings"
	"time"

	"slipway/api/pattern"
)

// SharedImage is an image in the rack that belongs to no app. Builds use it with FROM, and services with image.
type SharedImage struct {
	Name   string    `json:"name"` // "golang:1.27"
	Digest string    `json:"digest"`
	Pushed time.Time `json:"pushed"`
}

var (
	sharedRepository = pattern.New(`^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*)+$`)
	imageTag         = pattern.New(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
)

// SharedName returns the repository and tag in the rack's registry for an image name that builds use: golang:1.27 is
// in library/golang, as on Docker Hub, and ghcr.io/org/tool:2 in org/tool. The default tag is latest. Podman adds
// localhost/ to the names of its own images.
func SharedName(name string) (repository, tag string, err error) {
	host, rest, ok := strings.Cut(name, "/")
	foreign := ok && (strings.ContainsAny(host, ".:") || host == "localhost")
	repository = name
	if foreign {
		repository = rest
	}
	if at := strings.LastIndex(repository, ":"); at > strings.LastIndex(repository, "/") {
		repository, tag = repository[:at], repository[at+1:]
	} else {
		tag = "latest"
	}
	hub := !foreign || host == "localhost" || strings.HasSuffix("."+host, "."+dockerHub)
	if hub && !strings.Contains(repository, "/") {
		repository = "library/" + repository
	}
	switch {
	case strings.Contains(name, "@"):
		return "", "", Errorf(CodeInvalid,
			"image %.200q is named by its digest; give it a name with a tag, such as golang:1.27", name)
	case foreign && !hub && !strings.Contains(repository, "/"):
		return "", "", Errorf(CodeInvalid,
			"image %.200q would have the name of an app in the rack; give it one without a registry, such as %.100s:%.100s",
			name, repository, tag)
	case !sharedRepository.MatchString(repository) || len(repository) > 255 ||
		!imageTag.MatchString(tag) || len(tag) > 128:
		return "", "", Errorf(CodeInvalid, "%.200q is no name of an image; write one such as golang:1.27 or org/tool:2", name)
	}
	return repository, tag, nil
}

// SharedImageName returns the short name of an image in the rack's registry.
func SharedImageName(repository, tag string) string {
	return strings.TrimPrefix(repository, "library/") + ":" + tag
}
