package containers

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/durable"
)

// sinceSuffix is that of a file beside a volume that has replaced another generation. It has a replacement as JSON.
const sinceSuffix = "@since"

// replacement says when a generation last came into use, by the clock of the servers. First tells its app from others
// that had the name.
type replacement struct {
	First string    `json:"first"`
	Since time.Time `json:"since"`
}

// replacementOf reads the file beside a volume; zero if there is none.
func replacementOf(dir string) (r replacement) {
	if text, err := os.ReadFile(dir + sinceSuffix); err != nil || json.Unmarshal(text, &r) != nil {
		return replacement{}
	}
	return r
}

// expectNewest refuses a generation if another one on this node came into use later, and still has data. Servers that
// were restored to an earlier state do not know that one, and the service would go on with old data without a word.
func (c *Engine) expectNewest(a *api.Assignment) error {
	if a.Kind != api.KindService && (a.Run == nil || !a.Spec.LendsVolumes()) {
		return nil // it gets no volumes, or fills new ones
	}
	own := replacement{First: cmp.Or(a.Volumes, string(a.App))}
	if s := a.VolumeState; s != nil {
		own = replacement{s.First, s.Since}
	}
	for _, v := range a.Spec.Volumes {
		if !v.Kept() {
			continue
		}
		dir, newest, since := c.pathOf(a, v), "", own.Since
		if known := replacementOf(dir).Since; known.After(since) {
			since = known
		}
		for _, other := range c.otherGenerations(a, v) {
			if r := replacementOf(other); r.First == own.First && r.Since.After(since) {
				newest, since = other, r.Since
			}
		}
		if newest != "" && hasData(newest) { // without data, somebody has chosen
			return api.Errorf(api.CodeConflict,
				"volume %s has newer data on this node, in use since %s, which the rack has forgotten; to use that data, run this on the node: mkdir -p %[3]s && mv -T %[3]s %[3]s.old && mv -T %[4]s %[3]s",
				v.Name, since.UTC().Format("2006-01-02 15:04 UTC"), dir, newest)
		}
		if err := expectNoSuccessor(v.Name, dir, since); err != nil {
			return err
		}
		if err := own.record(dir); err != nil {
			return api.Errorf(api.CodeInternal, "volume %q of service %s: %w", v.Name, a.Service, err)
		}
	}
	return nil
}

// expectNoSuccessor refuses a volume whose data was replaced on another node after a time, which is the last at which
// a generation on this node came into use.
func expectNoSuccessor(name, dir string, since time.Time) error {
	var next api.Successor
	mark := dir + api.SuccessorSuffix
	if text, err := os.ReadFile(mark); err != nil || json.Unmarshal(text, &next) != nil {
		return nil
	}
	if !exists(dir) || !next.Since.After(since) { // the old data is gone, or is in use again
		return unmark(mark)
	}
	return api.Errorf(api.CodeConflict, "volume %s has newer data on node %s, in use since %s, which the rack has "+
		"forgotten; to use that data, copy volumes/%s/%s from there into the place of %s; to let the service start, "+
		"run this on the node: rm %s", name, next.Node, next.Since.UTC().Format("2006-01-02 15:04 UTC"), next.Directory,
		filepath.Base(dir), dir, mark)
}

// usedLater reports whether a purge is for a generation that came into use later than the servers know. They call it
// replaced or unfinished only because they were restored to an earlier state, and it may have the live data.
func (c *Engine) usedLater(a *api.Assignment) bool {
	if a.Kind != api.KindPurge || a.VolumeState == nil {
		return false
	}
	dir := c.volumeDir(a) // that of a service, or one volume in it
	volumes := []string{dir}
	entries, _ := os.ReadDir(dir) // without it there is nothing to keep
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), sinceSuffix); ok {
			volumes = append(volumes, filepath.Join(dir, name))
		}
	}
	return slices.ContainsFunc(volumes, func(v string) bool {
		return replacementOf(v).Since.After(a.VolumeState.Since) && hasData(v)
	})
}

// record writes the file beside a volume, unless that has a later time already.
func (r replacement) record(dir string) error {
	if !r.Since.After(replacementOf(dir).Since) {
		return nil
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	return durable.WriteFile(dir+sinceSuffix, text)
}

// otherGenerations returns where else than in the generation of the process this node may have a volume: below APP,
// APP.NUMBER and APP@SUFFIX.
func (c *Engine) otherGenerations(a *api.Assignment, v api.Volume) (dirs []string) {
	all, own := filepath.Join(c.Dir, "volumes"), c.pathOf(a, v)
	entries, _ := os.ReadDir(all) // without it there are none
	for _, e := range entries {
		if rest, ok := strings.CutPrefix(e.Name(), string(a.App)); !ok || rest != "" && rest[0] != '.' && rest[0] != '@' {
			continue
		}
		if dir := filepath.Join(all, e.Name(), homeOf(a), filepath.Base(own)); dir != own {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func hasData(dir string) bool {
	empty, err := isEmpty(dir)
	return err == nil && !empty
}

// alsoThere names the other generations that have data, for the message about a missing one.
func alsoThere(dirs []string) string {
	if dirs = slices.DeleteFunc(dirs, func(dir string) bool { return !hasData(dir) }); len(dirs) == 0 {
		return ""
	}
	return "; the data of other generations is in " + strings.Join(dirs, " and ")
}
