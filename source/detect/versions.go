package detect

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// A Dockerfile that the rack holds ends with these comments, so that the next build chooses the same versions for the
// same source. Version 0.6 and earlier wrote neither.
const (
	defaultsComment = "# default versions of "
	unheededComment = "# not followed: "
)

// defaultVersions returns the versions for a source that names none. A live app keeps those of its first deployment.
func defaultVersions(liveDockerfile string) upstream.Versions {
	if liveDockerfile == "" {
		return upstream.CurrentVersions()
	}
	return upstream.VersionsOf(find(`(?m)^`+defaultsComment+`(\S+)$`, liveDockerfile))
}

// pgvector returns the image with that extension for a version of Postgres. Without one, a live app keeps its own.
func (l *detector) pgvector(version string) string {
	return upstream.PGVector + cmp.Or(version, find(upstream.PGVector+`(\d+)`, l.LiveManifest), l.usual.PGVector)
}

// recordVersions adds the comments to a Dockerfile that the rack holds.
func (l *detector) recordVersions() {
	if l.WithoutFile && l.Dockerfile != "" {
		l.Dockerfile += "\n" + defaultsComment + l.usual.Date + "\n" + strings.Join(l.unheeded, "")
	}
}

// heeds reports whether to follow a version from a place that Slipway 0.6 did not read. An app that went live on
// another version keeps that one until the place names something else. tool has the names of a language or installer
// and of its image, separated by |.
func (l *detector) heeds(tool, version, from string) bool {
	live := find(`\b(?:`+tool+`)[:@](\d[\d.]*)`, l.LiveDockerfile)
	name, _, _ := strings.Cut(tool, "|")
	comment := unheededComment + name + " " + version + " in " + path.Base(from) + "\n"
	if live == "" || l.own != nil || strings.HasPrefix(version+".", live+".") ||
		strings.Contains(l.LiveDockerfile, defaultsComment) && !strings.Contains(l.LiveDockerfile, comment) {
		return true
	}
	if !slices.Contains(l.unheeded, comment) {
		l.unheeded = append(l.unheeded, comment)
	}
	l.check("%s asks for %s %s, but the app went live with %s and keeps it until you change that version, or run "+
		"slipway init and edit the Dockerfile", from, name, version, live)
	return false
}

// pinnedVersion is pinned, with the other files and forms of asdf and mise.
func (l *detector) pinnedVersion(tool string, names ...string) (from, version string) {
	if from, version = l.pinned(tool, names...); from != "" {
		return from, version
	}
	return l.managedVersion(tool)
}

// managedVersion is writtenVersion, if heeds agrees.
func (l *detector) managedVersion(tool string, names ...string) (from, version string) {
	if from, version = l.writtenVersion(tool, names...); version == "" || !l.heeds(tool, version, from) {
		return "", ""
	}
	return from, version
}

// writtenVersion returns the version that a version manager gives a tool. names are files that have only that version.
// The vendor of a JDK is left out, as in temurin-21.
func (l *detector) writtenVersion(tool string, names ...string) (from, version string) {
	from, line := l.first(names...)
	for _, name := range l.glob(".tool-versions", ".sdkmanrc", "mise.toml", ".mise.toml", "mise/config.toml",
		".mise/config.toml", ".config/mise.toml", ".config/mise/config.toml") {
		if line == "" {
			from, line = name, l.versionIn(name, tool)
		}
	}
	vendor := when(tool == javaTool, `|[\w-]+?-`) // for other languages, a prefix names another implementation
	return from, find(`^(lts[/-][a-z]+)$|^(?:v|go|prefix:`+vendor+`)??(\d+(?:\.\d+)*)`, line)
}

// versionIn returns what the file of a version manager has for a tool. Of several versions, the first one counts.
func (l *detector) versionIn(file, tool string) string {
	if path.Ext(file) != ".toml" {
		return find(`(?m)^[ \t]*(?:`+tool+`)[ \t=]+(\S+)`, l.read(file))
	}
	for _, s := range l.loosely(file).all("tools") {
		if matches(`^(?:\w+:)?(?:`+tool+`)$`, s.key) {
			return cmp.Or(s.peek("version"), cmp.Or(s.texts()...))
		}
	}
	return ""
}

// earlier returns the earlier of two versions.
func earlier(a, b string) string { return cmp.Or(when(older(a, b), a), b) }
