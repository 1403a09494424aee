package backups

import (
	"context"
	"errors"
	"fmt"
	"io"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/raftstore/state"
)

// errUploadLost is the failure of an import whose dump was sent to an earlier leader.
var errUploadLost = errors.New(api.LeaderChanged)

// importDump fills the new generation of an import that replaces the data. It returns the notes of carryOver.
func (r *Runner) importDump(ctx context.Context, record *api.VolumeRecord) (notes string, err error) {
	dump := r.uploads.take(state.RestoreID(record))
	if dump == nil {
		return "", errUploadLost
	}
	defer dump.file.Close()
	ctx, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	h, err := r.filler(record, &api.Backup{ID: api.NoBackup, Dump: record.Restore.Import.Size})
	if err != nil {
		return "", err
	}
	err = r.fillWith(ctx, h, func(ctx context.Context, p *api.Process) (err error) {
		if err := r.prepare(ctx, record, p); err != nil {
			return fmt.Errorf("start a database to load the dump into: %w", err)
		}
		if err = LoadImport(record.Resource, dump.read, r.shellOf(ctx, p)); err == nil {
			notes, err = r.carryOver(ctx, record, p)
		}
		return err
	})
	return notes, err
}

// LoadImport loads a dump into a server that is thrown away after a failure. It then checks that the rack can still log
// in and dump the schema, because the server could not be backed up otherwise.
func LoadImport(kind string, dump Source, sh Shell) error {
	e := engines.Of(kind)
	if err := dump(func(in io.Reader) error { return sh(e.Tools().ReplacingImport(), in, nil) }); err != nil {
		return err
	}
	if err := dumpSchema(e, sh); err != nil {
		return fmt.Errorf("the database could not be backed up with this dump, because %w", err)
	}
	return nil
}

// dumpSchema returns an error if a server has a schema that cannot be dumped.
func dumpSchema(e *engines.Engine, sh Shell) error {
	if !e.Upgrade.TriesSchema {
		return nil
	}
	if err := sh(e.Tools().Schema, nil, nil); err != nil {
		return fmt.Errorf("its schema cannot be dumped: %w", err)
	}
	return nil
}
