// Package imagevolumes decides which VOLUME instructions of an image stand for data. Many do not: Java images declare
// /tmp, and others declare their code so that a second container can read it.
package imagevolumes

import (
	"path"
	"slices"
	"strings"

	"slipway/api/pattern"
)

var (
	// scratch matches the directories for temporary files, logs and caches, and those of the kernel.
	scratch = pattern.New(`(?i)^/(tmp|run|dev|proc|sys|var/(tmp|run|log|cache|lock))(/|$)|` +
		`/(te?mp|logs?|\.?cache|node_modules)$`)
	// data matches the directories that hold data even if the image copies something there, such as an empty directory
	// with the right owner, or a first database.
	data = pattern.New(`(?i)^/var/lib/|/([^/]*data[^/]*|db|state|storage|uploads?)$`)
	// code matches the directories of a source tree that each build must replace.
	code = pattern.New(`(?i)/(public|static|staticfiles|assets|dist|build|src|vendor|www|html)$`)
	// plain matches the paths that a volume can have.
	plain = pattern.New(`^(/[^/:\x00-\x1f\x7f]+)+$`)
)

// OwnLabel is the label in which a build records the paths that its own Dockerfile declares, separated by colons.
const OwnLabel = "slipway.volumes"

// IsOwn reports whether the labels of an image say that the app's own Dockerfile has declared a path.
func IsOwn(labels map[string]string, dir string) bool {
	paths := strings.Split(labels[OwnLabel], ":")
	return slices.ContainsFunc(paths, func(own string) bool { return path.Clean(own) == dir })
}

// pathMax limits the bytes of a path.
const pathMax = 300

// Kept returns the declared paths whose files must be kept, cleaned and sorted. history has the instructions that built
// the image. A directory with the image's code is left out, because a volume would hide the code of later builds.
func Kept(declared, history []string) (kept []string) {
	copied := copyTargets(history)
	for _, dir := range declared {
		dir = path.Clean("/" + dir)
		hasCode := func(target string) bool {
			return within(target, dir) && !data.MatchString(dir) || within(dir, target) && code.MatchString(dir)
		}
		if len(dir) <= pathMax && plain.MatchString(dir) && !scratch.MatchString(dir) &&
			!slices.ContainsFunc(copied, hasCode) {
			kept = append(kept, dir)
		}
	}
	slices.Sort(kept)
	return slices.Compact(kept)
}

// copyTargets returns where COPY and ADD have put files, as BuildKit and the classic builder record them.
func copyTargets(history []string) (targets []string) {
	workdir := "/"
	for _, line := range history {
		words := strings.Fields(strings.TrimSuffix(strings.TrimPrefix(line, "/bin/sh -c #(nop)"), "# buildkit"))
		if len(words) < 2 {
			continue
		}
		target := words[len(words)-1]
		if !path.IsAbs(target) {
			target = workdir + "/" + target
		}
		switch words[0] {
		case "WORKDIR":
			workdir = path.Clean(target)
		case "COPY", "ADD":
			targets = append(targets, path.Clean(target))
		}
	}
	return targets
}

// within reports whether p is dir or below it. Nothing is below "/", where each image gets its base system.
func within(p, dir string) bool { return strings.HasPrefix(p+"/", dir+"/") }
