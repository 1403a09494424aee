package backups

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/tools"
)

// Shell runs a script in the process of a database. in and out may be nil. If the script fails, the error has its
// words, and a method ExitCode.
type Shell func(script string, in io.Reader, out io.Writer) error

// Source passes the dump of a backup to a function, each time that it is called.
type Source func(use func(dump io.Reader) error) error

// Prove loads a backup into a new database, and sets its status. The backup is damaged only if the fault is its own.
func Prove(b *api.Backup, source Source, sh Shell) {
	b.Tables, b.Rows, b.Message = 0, 0, ""
	prove := proveSQL
	switch {
	case manifest.ToolsOf(b.Type).Snapshot != "":
		prove = proveDocuments
	case dialectOf(b.Type) == nil:
		prove = proveKeys
	}
	err := prove(b, source, sh)
	if err == nil {
		b.Status = api.BackupProved
		return
	}
	b.Status, b.Message = api.BackupUntried, err.Error()
	if _, own := errors.AsType[damagedError](err); own {
		b.Status = api.BackupDamaged
	}
}

// exitError is the error of a script that has ended.
type exitError interface {
	error
	ExitCode() int
}

// rehearse loads a backup as a restore would.
func rehearse(b *api.Backup, source Source, sh Shell, out io.Writer) error {
	return loadWith(manifest.ToolsOf(b.Type).Rehearse, source, sh, out)
}

// loadWith gives a backup to a script that loads it.
func loadWith(script string, source Source, sh Shell, out io.Writer) error {
	err := source(func(dump io.Reader) error { return sh(script, dump, out) })
	switch exit, ended := errors.AsType[exitError](err); {
	case !ended:
		return err
	case exit.ExitCode() == tools.ExitRefused:
		return damagedError{fmt.Errorf("it cannot be loaded: %w", err)}
	}
	return fmt.Errorf("it was not loaded to its end, which may not be its fault: %w", err)
}

// proveSQL dumps the loaded database again, and compares the two dumps. So the measure is the backup's own snapshot,
// whatever the app has written since.
func proveSQL(b *api.Backup, source Source, sh Shell) error {
	seed := maphash.MakeSeed()
	had, err := scanWhole(b, source, seed)
	if err != nil {
		return err
	}
	if err := rehearse(b, source, sh, nil); err != nil {
		return err
	}
	script := manifest.ToolsOf(b.Type).Backup
	if !had.whole {
		script = manifest.ToolsOf(b.Type).Export
		had.notes = append(had.notes, api.BackupPartial)
	}
	return compare(b, had, sh, script)
}

// proveDocuments is proveSQL for a backup that ends with the changes made while it was written. Its documents are
// compared without these. Then it is loaded again, with the changes and the indexes.
func proveDocuments(b *api.Backup, source Source, sh Shell) error {
	tools := manifest.ToolsOf(b.Type)
	had, err := scanWhole(b, source, maphash.MakeSeed())
	if err == nil {
		err = loadWith(tools.Snapshot, source, sh, nil)
	}
	if err == nil {
		err = compare(b, had, sh, tools.Backup)
	}
	if err == nil {
		err = rehearse(b, source, sh, nil)
	}
	return err
}

// scanWhole returns the contents of a backup, if it has its end.
func scanWhole(b *api.Backup, source Source, seed maphash.Seed) (had *contents, err error) {
	err = source(func(dump io.Reader) (err error) {
		had, err = scanOf(b.Type, dump, seed)
		return err
	})
	if err == nil && !had.ended {
		err = damagedError{errors.New("the dump is not whole: its end is missing")}
	}
	return had, err
}

// compare dumps a loaded backup again by a script. If all that it had is there, it records in b how much that is.
func compare(b *api.Backup, had *contents, sh Shell, script string) error {
	found, err := scanOutput(sh, script, b.Type, had.seed)
	if err != nil {
		return fmt.Errorf("it was loaded, but nothing was compared: %w", err)
	}
	if lack := found.lacks(had); lack != "" {
		return damagedError{errors.New(lack)}
	}
	b.Tables, b.Rows = had.size()
	b.Message = strings.Join(had.notes, "; ")
	return nil
}

// scanOutput returns the contents of the dump that a script writes.
func scanOutput(sh Shell, script, kind string, seed maphash.Seed) (*contents, error) {
	dump, w := io.Pipe()
	defer dump.Close()
	go func() { w.CloseWithError(sh(script, nil, w)) }() // it ends when dump is read or closed
	c, err := scanOf(kind, dump, seed)
	if _, own := errors.AsType[damagedError](err); own { // which says nothing about the backup
		return nil, errors.New("its second dump cannot be read: " + err.Error())
	}
	if err == nil && !c.ended {
		err = errors.New("its second dump has no end")
	}
	return c, err
}

// proveKeys compares the number of keys in a dump of Redis with that in a server that has loaded it. The dump has a
// checksum of its own.
func proveKeys(b *api.Backup, source Source, sh Shell) error {
	var out bytes.Buffer
	if err := rehearse(b, source, sh, &out); err != nil {
		return err
	}
	found := parseRows(out.String())
	had, counted := found["dump"]
	if !counted {
		return errors.New("it was loaded, but nothing was compared: the keys in the dump cannot be counted")
	}
	delete(found, "dump")
	var keys int64
	for _, n := range found {
		keys += n
	}
	if keys != had {
		return damagedError{fmt.Errorf("it has %d keys, and %d are there after it was loaded", had, keys)}
	}
	b.Tables, b.Rows = len(found), keys
	return nil
}
