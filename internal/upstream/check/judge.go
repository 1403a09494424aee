package main

import (
	"cmp"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

type verdict string

const (
	isCurrent   verdict = "ok"
	isKept      verdict = "kept"
	isStale     verdict = "STALE"
	isUnchecked verdict = "unchecked"
)

type finding struct {
	verdict verdict
	detail  string
}

// officialRepository returns the repository of an official image. Those of others, and Go modules, have a slash.
func officialRepository(name string) (string, bool) {
	repository, _, isImage := strings.Cut(name, ":")
	return repository, isImage && !strings.Contains(repository, "/")
}

// judge compares a default with the images of its repository.
func judge(d upstream.Default, listed repository) finding {
	if _, ok := officialRepository(d.Name); !ok {
		detail := "not an official image; review it yourself"
		if d.Reason.Why != "" {
			detail += " (kept because: " + d.Reason.Why + ")"
		}
		return finding{isUnchecked, detail}
	}
	if _, tag, _ := strings.Cut(d.Name, ":"); listed.aliases(tag) == nil {
		return finding{isStale, "Docker does not build this tag"}
	}
	if d.Series == "" {
		return finding{isCurrent, "listed"}
	}
	newest := newestSeries(listed, d.Series)
	switch {
	case newest == "":
		return finding{isStale, "no tag lts or latest tells which series is the newest"}
	case newest == d.Series || upstream.Older(newest, d.Series):
		return finding{isCurrent, "the newest series"}
	case d.Reason.Why == "":
		return finding{isStale, newest + " is out"}
	case !upstream.Older(newest, d.Reason.Until):
		return finding{isStale, newest + " is out, and the reason to stay only covers those before " + d.Reason.Until}
	}
	return finding{isKept, newest + " is out; " + d.Reason.Why}
}

// newestSeries returns the newest long-term series, or the newest one of a repository without those. It has as many
// numbers as like, so that a default such as 1 follows all minor versions. It is "" if the list does not tell.
func newestSeries(listed repository, like string) string {
	tags := listed.aliases("lts")
	if tags == nil {
		tags = listed.aliases("latest")
	}
	if slices.Contains(tags, like) {
		return like
	}
	versions := slices.DeleteFunc(slices.Clone(tags), func(tag string) bool {
		return strings.Trim(tag, "0123456789.") != ""
	})
	same := slices.DeleteFunc(slices.Clone(versions), func(tag string) bool {
		return strings.Count(tag, ".") != strings.Count(like, ".")
	})
	return cmp.Or(append(same, versions...)...)
}
