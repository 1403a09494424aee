package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/textfile"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/term"
)

// Add receives a whole dump, and loads it into a database that keeps serving its clients. It returns the command
// that brings back the data from before.
func (r *Runner) Add(ctx context.Context, record *api.VolumeRecord, author string, dump io.Reader) (string, error) {
	u, _, err := r.receive(textfile.NewReader(dump))
	if err != nil {
		return "", fmt.Errorf("%w; nothing was imported", err)
	}
	defer u.file.Close()
	if _, busy := r.adding.LoadOrStore(record.ID, true); busy { // the scripts use fixed names for what they stage
		return "", api.Errorf(api.CodeConflict, "another dump is being imported into %s; try again when that has ended",
			record.Name()).Because(api.ReasonBusy)
	}
	defer r.adding.Delete(record.ID)

	undo, err := r.wayBack(ctx, record, author)
	if err != nil {
		return "", fmt.Errorf("%w; nothing was imported", err)
	}
	return undo, r.add(ctx, record, u, undo)
}

// add runs the script that loads a dump into the live database.
func (r *Runner) add(ctx context.Context, record *api.VolumeRecord, u *upload, undo string) error {
	e := engines.Of(record.Resource)
	p, err := r.awaitImportable(ctx, record)
	if err != nil {
		return fmt.Errorf("%w; nothing was imported", err)
	}
	if !e.Dump.InTransaction { // a client that goes away must not leave half of the dump behind
		ctx = context.WithoutCancel(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	err = helper.While(ctx, r.cfg.Store, []*api.Process{p}, func(ctx context.Context) error {
		return u.read(func(in io.Reader) error { return r.shell(ctx, p, e.Tools().AddingImport(undo), in, nil) })
	})
	return addError(record, undo, err)
}

// addError explains the result of the script that adds a dump.
func addError(record *api.VolumeRecord, undo string, err error) error {
	if err == nil {
		return nil
	}
	if exit, ok := errors.AsType[*helper.ExitError](err); ok && exit.Code != killed { // it says what it has left
		return api.Errorf(api.CodeInvalid, "the import into %s failed: %s", record.Name(), exit)
	}
	return api.Errorf(api.CodeConflict, "the import into %s was interrupted: %v; check its data, and to go back to "+
		"the data from before the import, run: %s", record.Name(), err, undo).Because(api.ReasonInterrupted)
}

// awaitImportable waits while a database restarts, and returns its primary if a dump may be added to it now.
func (r *Runner) awaitImportable(ctx context.Context, record *api.VolumeRecord) (*api.Process, error) {
	v, err := term.Await(ctx, r.cfg.Store, func(v *state.View) bool {
		now, ok := v.Volume(record.App, record.ID)
		return !ok || v.Blocker(api.OpBackup, now) == nil
	})
	if err != nil {
		return nil, err
	}
	now, ok := v.Volume(record.App, record.ID)
	if !ok {
		return nil, api.Errorf(api.CodeConflict, "%s of app %s was deleted or renamed during the upload", record.Name(),
			record.App)
	}
	if err := v.NoImport(now, false); err != nil {
		return nil, err
	}
	return running(v, now.Key())
}

// wayBack returns the command that restores the data which a database has now. It makes a backup only if the archive
// cannot restore this moment.
func (r *Runner) wayBack(ctx context.Context, record *api.VolumeRecord, author string) (string, error) {
	if _, err := r.awaitImportable(ctx, record); err != nil {
		return "", err
	}
	restore := fmt.Sprintf("slipway backups restore %s -a %s ", record.Name(), record.App)
	if r.archiveKeepsUp(ctx, record, r.cfg.Now()) {
		at := r.cfg.Now().Truncate(time.Second).Add(time.Second) // a binary log is restored to the start of a second
		if !term.Sleep(ctx, at.Sub(r.cfg.Now())) {
			return "", ctx.Err()
		}
		return restore + fmt.Sprintf("--at %q", api.FormatMoment(at)), nil
	}
	id, err := r.backUpForImport(ctx, record, author)
	if err != nil {
		return "", api.Errorf(api.CodeConflict, "%s could not be backed up first: %v", record.Name(), err)
	}
	return restore + string(id), nil
}

// archiveLagMax is how far an archive may be behind while it works. A binary log is read every few seconds.
const archiveLagMax = 10 * time.Second

// archiveKeepsUp reports whether the archive of a database can restore its current data, and is about to reach a time.
func (r *Runner) archiveKeepsUp(ctx context.Context, record *api.VolumeRecord, at time.Time) bool {
	if spec, ok := r.cfg.Store.View().SpecFor(record.Key()); !ok || spec.HistoryDays() == 0 {
		return false
	}
	latest, err := r.cfg.Archives.Find(ctx, record, api.When{})
	return err == nil && latest.Short == "" && at.Sub(latest.At) < archiveLagMax
}

// backUpForImport makes a backup, and waits for its proof.
func (r *Runner) backUpForImport(ctx context.Context, record *api.VolumeRecord, author string) (api.BackupID, error) {
	v, err := r.awaitBackups(ctx, record)
	if err != nil {
		return "", err
	}
	b := api.Backup{
		ID: api.NewIDs(r.cfg.Rand()).Backup(), App: record.App, Resource: record.Service.Resource(),
		Status: api.BackupRunning, Author: author, Created: r.cfg.Now(), Type: record.Resource, Before: api.BeforeImport,
	}
	if p := v.Primary(record.Key()); p != nil {
		b.Image = v.VersionOf(p).Image
	}
	if err := r.put(ctx, b); err != nil {
		return "", err
	}
	if v, err = r.awaitBackups(ctx, record); err != nil {
		return "", err
	}
	switch made, ok := v.Backup(state.BackupName(&b)); {
	case !ok:
		return "", api.NotFound("backup", string(b.ID), nil)
	case !made.Status.Kept():
		return "", fmt.Errorf("backup %s %s: %s", b.ID, made.Status, made.Message)
	}
	return b.ID, nil
}
