package detect

import (
	"cmp"
	"slices"
	"strings"

	"slipway/internal/upstream"
)

// rubyBound is one requirement of a Gemfile's ruby line, such as ">= 3.1".
type rubyBound struct{ operator, version string }

// rubyRange is all of them. Bundler refuses to run on a Ruby outside it.
type rubyRange []rubyBound

func rubyRangeOf(gemfile string) (r rubyRange) {
	list := find(`(?m)^\s*ruby[ (\[]+((?:["'][^"'\n]*["'][,\s]*)+)`, gemfile)
	for _, found := range compiled(`["'] *([<>]=?|~>|!?=|) *(\d+(?:\.\d+)*) *["']`).FindAllStringSubmatch(list, -1) {
		r = append(r, rubyBound{found[1], found[2]})
	}
	return r
}

// withPatch returns a version with at least three numbers.
func withPatch(version string) string {
	return version + strings.Repeat(".0", max(2-strings.Count(version, "."), 0))
}

func (b rubyBound) allows(version string) bool {
	switch order := compareVersions(version, withPatch(b.version)); b.operator {
	case "<":
		return order < 0
	case "<=":
		return order <= 0
	case ">":
		return order > 0
	case ">=":
		return order >= 0
	case "!=":
		return order != 0
	case "~>":
		return order >= 0 && strings.HasPrefix(version, cmp.Or(find(`^(.*\.)`, b.version), b.version+"."))
	default:
		return order == 0
	}
}

func (r rubyRange) allows(version string) bool {
	return !slices.ContainsFunc(r, func(b rubyBound) bool { return !b.allows(version) })
}

// nearest returns the tag in the range that is closest to a series, preferring older ones; "" if there is none. The
// tag of a series moves on with each patch release, so it fits only if the range allows a late one.
func (r rubyRange) nearest(series string) (tag string) {
	const latePatch = ".50"
	if r.allows(series + latePatch) {
		return series
	}
	for _, s := range upstream.RubySeries {
		if r.allows(s+latePatch) && (tag == "" || older(s, series)) {
			tag = s
		}
	}
	for _, b := range r {
		exact := withPatch(b.version)
		if r.allows(exact) && (tag == "" || b.operator == "<=" && strings.Count(tag, ".") > 1) {
			tag = exact
		}
	}
	return tag
}
