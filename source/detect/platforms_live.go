package detect

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"slices"
)

// Versions before 0.7 did not apply all that files such as Procfile say. An app that went live with one of them keeps
// that earlier reading of a file until the file changes. Otherwise the same source would suddenly run other commands,
// or a cron job that its user has already added by hand. This cannot be a migration, because it needs the source.
//
// The rack stores the decisions of each derivation, and they record which reading an app has. Their texts in this file
// are therefore stored data, and must not change.

// CurrentReading is stored with the decisions of every derivation since version 0.7.
var CurrentReading = Decision{"new and changed files of other platforms apply in full", "Slipway 0.7"}

// earlierReading returns the decision that a file keeps its earlier reading for as long as it has its present text.
func (d *directory) earlierReading(file string) Decision {
	return Decision{fmt.Sprintf("%s (%.4x) is read as before Slipway 0.7", file, sha256.Sum256([]byte(d.read(file)))),
		"the live app"}
}

// withUnchangedFiles adds the files of a live app that keep their earlier reading to the options.
func withUnchangedFiles(files fs.FS, o Options) Options {
	l := newDetector(files, o)
	isFirst := !slices.Contains(o.LiveDecisions, CurrentReading)
	names := []string{"Procfile"}
	for _, p := range platformFiles {
		names = append(names, p.file)
	}
	for _, name := range l.glob(names...) {
		if isFirst || slices.Contains(o.LiveDecisions, l.earlierReading(name)) {
			o.earlier = append(o.earlier, name)
		}
	}
	if isFirst && len(o.LiveDecisions) > 0 && l.has("Procfile") {
		if p, err := look(files, o); err == nil && hasNewProcess(p, o.LiveDecisions) {
			o.earlier = o.earlier[1:]
		}
	}
	return o
}

// hasNewProcess reports whether a Procfile has a process or a command that version 0.6 has not seen.
func hasNewProcess(p *Proposal, live []Decision) bool {
	return slices.ContainsFunc(p.Decisions, func(d Decision) bool {
		return matches(`\bProcfile\b`, d.From) && matches(`^(?:[\w-]+: |the server of the image, not |no service )`, d.What) &&
			!slices.Contains(live, d)
	})
}

// lookAtLive proposes files for a live app. The earlier reading is kept only if it makes a difference.
func lookAtLive(files fs.FS, o Options) (*Proposal, error) {
	current, err := lookKeepingDatabases(files, o)
	if o = withUnchangedFiles(files, o); len(o.earlier) == 0 {
		return current, err
	}
	p, earlierErr := lookKeepingDatabases(files, o)
	if earlierErr != nil {
		return nil, earlierErr
	}
	if err == nil && p.Manifest() == current.Manifest() && maps.Equal(p.Files(), current.Files()) {
		return current, nil
	}
	d := newDetector(files, o)
	for _, name := range o.earlier {
		p.Decisions = append(p.Decisions, d.earlierReading(name))
		p.Checks = append(p.Checks, fmt.Sprintf("the app keeps running as it did before Slipway 0.7, which may leave "+
			"out parts of %s: to apply all of that file, make any change to it", name))
	}
	return p, nil
}

// wasLeftOut reports whether the earlier reading takes a process for a development tool.
func wasLeftOut(t processType) bool {
	return t.name != "web" && matches(`dev-server|vite dev|[ :-]watch\b`, t.command)
}

// liveWeb returns the service web of the live app; nil if it has none that runs.
func (l *detector) liveWeb() *setting {
	value, _ := decode(".yaml", l.LiveManifest) // a text that is not YAML has no services
	if web := settingOf("", "", value).at("services", "web"); web.peek("scale", "count") != "0" {
		return web
	}
	return nil
}

// hadWebCommand reports whether the live app got the command of web from a file.
func (l *detector) hadWebCommand(file string) bool {
	return slices.ContainsFunc(l.LiveDecisions, func(d Decision) bool {
		return d.From == file && matches(`^web: `, d.What)
	})
}
