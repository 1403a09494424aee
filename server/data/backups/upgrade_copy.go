package backups

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"
	"strings"

	"slipway/internal/engines"
	"slipway/internal/engines/engine"
)

// CheckUpgrade returns an error if the new server of an upgrade cannot take the data of the old one, as far as that is
// known without them. The old one may have clients.
func CheckUpgrade(kind string, from, to Shell) error {
	e := engines.Of(kind)
	tools := e.Tools()
	if !e.Upgrade.TriesSchema {
		return nil
	}
	leftOut, err := checkExtensions(e, from, to)
	if err != nil {
		return err
	}
	if err := checkObstacles(e, from); err != nil {
		return err
	}
	if _, err := transfer(from, without(leftOut, tools.Schema), to, tools.Replace, kind); err != nil {
		return fmt.Errorf("the new version does not take its schema: %w", err)
	}
	return nil
}

// checkExtensions returns an error if the new server lacks an extension that the old one uses. Otherwise it returns the
// extensions that it lacks, which only the old image wanted.
func checkExtensions(e *engines.Engine, from, to Shell) (leftOut []string, err error) {
	if !e.Upgrade.HasExtensions {
		return nil, nil
	}
	installed, err := linesOf(from, e.Tools().Extensions)
	if err != nil {
		return nil, fmt.Errorf("list its extensions: %w", err)
	}
	offered, err := linesOf(to, e.Tools().Available)
	if err != nil {
		return nil, fmt.Errorf("list the extensions of the new version: %w", err)
	}
	missing := slices.DeleteFunc(installed, func(line string) bool { return slices.Contains(offered, extensionIn(line)) })
	if len(missing) == 0 {
		return nil, nil
	}
	unused, err := linesOf(from, e.Tools().Unused)
	if err != nil {
		return nil, fmt.Errorf("list its unused extensions: %w", err)
	}
	var needed []string
	for _, line := range missing {
		if !slices.Contains(unused, line) {
			needed = append(needed, line)
		} else if !slices.Contains(leftOut, extensionIn(line)) {
			leftOut = append(leftOut, extensionIn(line))
		}
	}
	if len(needed) > 0 {
		return nil, fmt.Errorf("the new image lacks the extension %s; drop it, or choose an image that has it with --image",
			strings.Join(needed, ", and "))
	}
	return leftOut, nil
}

// extensionIn returns the name in a line of engine.Tools.Extensions.
func extensionIn(line string) string {
	name, _, _ := strings.Cut(line, " in database ")
	return name
}

// without returns a script that dumps all but some extensions.
func without(extensions []string, dump string) string {
	if len(extensions) == 0 {
		return dump
	}
	return engine.Variable("left_out", strings.Join(extensions, " ")) + dump
}

// checkObstacles returns an error if a server has data that a dump leaves out.
func checkObstacles(e *engines.Engine, from Shell) error {
	if !e.Upgrade.TriesSchema {
		return nil
	}
	found, err := linesOf(from, e.Tools().Obstacles)
	if err == nil && len(found) > 0 {
		err = errors.New(strings.Join(found, "; "))
	}
	if err != nil {
		return fmt.Errorf("it cannot be copied whole: %w", err)
	}
	return nil
}

// linesOf returns the lines that a script writes.
func linesOf(sh Shell, script string) ([]string, error) {
	var out strings.Builder
	err := sh(script, nil, &out)
	return strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' }), err
}

// CopyUpgrade copies all data of the old server of an upgrade, which has no clients, and counts them in the new one. It
// returns what it has left out.
func CopyUpgrade(kind string, from, to Shell) (notes string, err error) {
	e := engines.Of(kind)
	tools := e.Tools()
	if err := checkObstacles(e, from); err != nil {
		return "", err
	}
	leftOut, err := checkExtensions(e, from, to) // again, because the app has run since the first check
	if err != nil {
		return "", err
	}
	load := tools.Replace
	if e.Dump.Load == engine.ByReplication { // the two servers cannot reach each other
		load = tools.Import
	}
	had, err := transfer(from, without(leftOut, tools.Backup), to, load, kind)
	if err != nil {
		return "", fmt.Errorf("copy its data: %w", err)
	}
	if had == nil {
		return "", compareKeys(tools.Count, from, to)
	}
	found, err := scanOutput(to, tools.Backup, kind, had.seed)
	if err != nil {
		return "", fmt.Errorf("count the rows in the new version: %w", err)
	}
	for _, name := range leftOut {
		had.notes = append(had.notes, "the unused extension "+name+" is left out, because the new image lacks it")
	}
	return strings.Join(had.notes, "; "), found.lacksRows(had)
}

// lacksRows returns an error for the first table of had that has fewer rows in c. Nothing else is compared, because
// another version may write the same in other words.
func (c *contents) lacksRows(had *contents) error {
	for _, o := range slices.SortedFunc(maps.Keys(had.objects), func(a, b object) int {
		return cmp.Compare(a.String(), b.String())
	}) {
		if want, got := had.objects[o].n, c.objects[o].n; o.kind == kindRows && got < want {
			return fmt.Errorf("%s has %d rows, and %d in the new version", o, want, got)
		}
	}
	return nil
}

// compareKeys returns an error unless two caches have as many keys without an expiry.
func compareKeys(count string, from, to Shell) error {
	var had, found bytes.Buffer
	if err := errors.Join(from(count, nil, &had), to(count, nil, &found)); err != nil {
		return fmt.Errorf("count its keys: %w", err)
	}
	got := parseRows(found.String())
	for db, want := range parseRows(had.String()) {
		if got[db] != want {
			return fmt.Errorf("%s has %d keys, and %d in the new version", db, want, got[db])
		}
	}
	return nil
}

// transfer streams what a script of one server writes into a script of another, and returns its known contents.
func transfer(from Shell, dump string, to Shell, load, kind string) (had *contents, err error) {
	out, w := io.Pipe()
	in, loading := io.Pipe()
	dumped, loaded := make(chan error, 1), make(chan error, 1)
	go func() {
		err := from(dump, nil, w)
		w.CloseWithError(err)
		dumped <- err
	}()
	go func() {
		err := to(load, in, nil)
		in.CloseWithError(cmp.Or(err, io.ErrClosedPipe))
		loaded <- err
	}()
	had, err = scanOf(kind, io.TeeReader(out, loading), maphash.MakeSeed())
	loading.CloseWithError(err) // without an error, this is the end of the dump
	out.CloseWithError(err)
	return had, cmp.Or(err, <-dumped, <-loaded) // the first to fail has given its error to the others
}
