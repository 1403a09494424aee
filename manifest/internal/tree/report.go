package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"slipway/api"
	"slipway/manifest/values"
)

// ReportMax is the most problems, and the most warnings, that are reported for one manifest.
const ReportMax = 100

// Report collects what is wrong with a manifest, what its author may not expect, and what has no effect.
type Report struct {
	problems, warnings []Finding
	refusals           []Finding         // kept apart, so that no number of warnings can displace them
	more               int               // problems beyond the most
	without            []string          // paths of attributes without an effect yet, in order of the text
	platforms          map[string]string // by path, the only platform that an attribute is for
	instead            map[string]string // by path, what to write instead of an attribute, or what happens anyway
}

// Finding is a problem or a warning, about the value at a line and path.
type Finding struct {
	Line                  int
	Path, Message, Advice string
	// Lost means that a part of the manifest has no effect.
	Lost bool
	// Slip means that it is about a mistake such as a typo, for which new builds are refused.
	Slip bool
	// Exposes means that the manifest asks for a protection that a release would not have. Variable is set if a value
	// for that variable would cure it.
	Exposes  bool
	Variable string
}

// Hint says what to do about it.
func (f *Finding) Hint(next string) { f.Advice = next }

// Refuse makes a warning refuse new builds. Releases that already have the mistake still load, and report it.
func (f *Finding) Refuse() { f.Lost, f.Slip = true, true }

// Problem records that the value at n makes the manifest invalid. Callers can add a hint to the result.
func (r *Report) Problem(n *Node, format string, args ...any) *Finding {
	if len(r.problems) >= ReportMax {
		r.more++
		return &Finding{}
	}
	return add(&r.problems, n, format, args)
}

// Warn records a warning about the value at n.
func (r *Report) Warn(n *Node, format string, args ...any) *Finding {
	if len(r.warnings) >= ReportMax {
		return &Finding{}
	}
	return add(&r.warnings, n, format, args)
}

// Refusal records a mistake for which new builds are refused. Releases that already have it still load.
func (r *Report) Refusal(n *Node, format string, args ...any) *Finding {
	if len(r.refusals) >= ReportMax {
		return &Finding{}
	}
	f := add(&r.refusals, n, format, args)
	f.Refuse()
	return f
}

// Exposure records a Refusal about a protection that a release would not have.
func (r *Report) Exposure(n *Node, format string, args ...any) *Finding {
	f := r.Refusal(n, format, args...)
	f.Exposes = true
	return f
}

func add(all *[]Finding, n *Node, format string, args []any) *Finding {
	line, path := n.at()
	*all = append(*all, Finding{Line: line, Path: path, Message: fmt.Sprintf(format, args...)})
	return &(*all)[len(*all)-1]
}

// Full reports whether further warnings are dropped.
func (r *Report) Full() bool { return len(r.warnings) >= ReportMax }

// NotActing records that the attribute at path is valid but has no effect yet.
func (r *Report) NotActing(path string) {
	if !slices.Contains(r.without, path) && len(r.without) < ReportMax {
		r.without = append(r.without, path)
	}
}

// Acting takes back NotActing for the attribute at path.
func (r *Report) Acting(path string) {
	r.without = slices.DeleteFunc(r.without, func(p string) bool { return p == path })
}

// OnlyFor records the only platform that the attribute at path is for.
func (r *Report) OnlyFor(platform, path string) {
	r.platforms = values.With(r.platforms, path, platform)
}

// Instead records what to write instead of the attribute at path, or what happens anyway.
func (r *Report) Instead(path, advice string) { r.instead = values.With(r.instead, path, advice) }

// Found returns the problems and warnings in order of the lines, and how many more problems there are.
func (r *Report) Found() (problems, warnings []Finding, more int) {
	nonfatal := slices.Concat(r.refusals, r.warnings)
	for _, all := range [][]Finding{r.problems, nonfatal} {
		slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(a.Line, b.Line) })
	}
	return r.problems, slices.Compact(nonfatal), r.more
}

// Ineffective returns the paths of the attributes without an effect, without those below others. For some, it returns
// the platform that they are for, or what to write instead.
func (r *Report) Ineffective() (paths []string, platforms, instead map[string]string) {
	for _, p := range r.without {
		if !slices.ContainsFunc(r.without, func(above string) bool {
			return strings.HasPrefix(p, above+".") || strings.HasPrefix(p, above+"[")
		}) {
			paths = append(paths, p)
		}
	}
	return paths, r.platforms, r.instead
}

// Got returns the end of a message, with the value that was found instead.
func Got(n *Node) string {
	switch {
	case len(n.Gaps) > 0:
		return ", got " + Quote(n.Source) + " where " + Quote(n.Gaps[0].Name) + " has no value"
	case n.Vars:
		return ", got " + Quote(n.Source) + " with the values of the environment"
	}
	return ", got " + Quote(n.Source)
}

// Quote returns s in quotes for a message, shortened when it is long.
func Quote(s string) string {
	const most = 64
	if len(s) > most {
		return fmt.Sprintf("%q…", strings.ToValidUTF8(s[:most], ""))
	}
	return fmt.Sprintf("%q", s)
}

// Short returns a name for messages of Convox, which have no quotes. It escapes letters outside of ASCII, because some
// look like others.
func Short(s string) string {
	switch {
	case len(s) > api.NameMax || values.HasControl(s) || s == "":
		return Quote(s)
	case strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII }):
		return strconv.QuoteToASCII(s)
	}
	return s
}
