package recovery

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/blobs/registry"
	"slipway/server/blobs/vault"
)

// Apply changes the state before it is installed.
func (f *Found) Apply(commands ...state.Command) error {
	for _, cmd := range commands {
		res := f.State.Apply(f.State.View().Index()+1, state.Entry{At: time.Now(), Actor: "rack", Command: cmd})
		if res.Err != nil {
			return fmt.Errorf("prepare the restored state: %w", res.Err)
		}
	}
	return nil
}

// Begin makes the state that of a new rack, which reaches the bucket as store says. It has a life of its own in an
// epoch, no nodes, and restores its data when it gets some.
func (f *Found) Begin(ctx context.Context, store state.BackupStore, epoch string, seed uint64, drill bool) error {
	f.interruptVolumes()
	f.interruptBackups()
	f.interruptJobs()
	if err := f.dropMissingDumps(ctx); err != nil {
		return err
	}
	var commands []state.Command
	if drill {
		for _, name := range f.State.View().DrainNames() {
			commands = append(commands, state.RemoveLogDrain{Name: name})
		}
		for a := range f.State.View().AllFloating() { // they belong to the real rack
			commands = append(commands, state.RemoveAddress{Address: a.Addr})
		}
	}
	return f.Apply(append(commands, state.PutBackupStore{Store: store}, state.BeginLife{ID: newLife(seed), Epoch: epoch},
		state.BeginComeback{Drill: drill})...)
}

// interrupted is why something fails that was in progress in the state.
const interrupted = "the rack was lost meanwhile"

// tidy applies commands that the rack can come back without, so a refusal is only noted.
func (f *Found) tidy(commands ...state.Command) {
	if err := f.Apply(commands...); err != nil {
		f.Notes = append(f.Notes, err.Error())
	}
}

// interruptJobs fails the jobs that have not ended. Their tasks may have run since the state was stored, and the bucket
// may lack their images.
func (f *Found) interruptJobs() {
	for j := range f.State.View().JobsOpen() {
		if now, _ := f.State.View().Job(j.ID); now.Active() { // it may have been skipped after another
			f.tidy(state.StopJob{Job: j.ID, Result: api.JobFailed, Cause: interrupted})
		}
	}
}

// interruptVolumes fails the restores, upgrades, moves and switches in progress, which would keep the data from coming
// back. The change of a password goes on when its database is back.
func (f *Found) interruptVolumes() {
	for known := range f.State.View().AllVolumes() {
		r, _ := f.State.View().Volume(known.App, known.ID) // its restore may have failed with that of another
		switch {
		case r.RestoringFiles():
			f.tidy(state.EndFileRestore{App: r.App, Volume: r.ID, Into: r.Restore.Into.Directory, Failure: interrupted})
		case r.Restoring():
			f.tidy(state.EndRestore{App: r.App, Volume: r.ID, Generation: r.Restore.Into.Number, Failure: interrupted})
		case r.Moving():
			f.tidy(state.EndMove{App: r.App, Volume: r.ID, Generation: r.Move.Into.Number, Failure: interrupted})
		}
		if r.Switching() {
			f.tidy(state.AbortSwitch{Database: state.DatabaseOf(r), Reason: interrupted})
		}
	}
}

// interruptBackups ends the backups of databases that are being made or tried.
func (f *Found) interruptBackups() {
	for b := range f.State.View().BackupsOpen() {
		if b.AwaitsProof() { // it is complete, and the restored rack tests it
			continue
		}
		ended := *b
		ended.Status, ended.Message, ended.Ended = api.BackupUntried, interrupted, time.Now()
		if b.Elsewhere == "" { // it must not push out one that is there
			ended.Status = api.BackupFailed
		}
		f.tidy(state.PutBackup{Backup: ended})
	}
}

// dropMissingDumps forgets the backups of databases that the bucket does not have. A part of a backup of an app fails
// instead: it could only go with the other parts, and these may be needed.
func (f *Found) dropMissingDumps(ctx context.Context) error {
	for b := range f.State.View().AllBackups() {
		there, err := f.hasDump(ctx, b)
		if err != nil {
			return err
		}
		if _, still := f.State.View().Backup(state.BackupName(b)); there || !still {
			continue
		}
		if b.Set == nil {
			f.tidy(state.DropBackup{App: b.App, Backup: b.ID})
		} else if b.Status.Kept() {
			tried, failed := *b, *b // only one that runs can get a result
			tried.Status, failed.Status, failed.Message = api.BackupRunning, api.BackupFailed, "the bucket did not have it"
			f.tidy(state.PutBackup{Backup: tried}, state.PutBackup{Backup: failed})
		}
		if b.Elsewhere != "" {
			f.Damage = append(f.Damage,
				fmt.Sprintf("backup %s of %s of app %s is missing in the bucket", b.ID, b.Resource, b.App))
		}
	}
	return nil
}

// hasDump reports whether the bucket has a file for a backup.
func (f *Found) hasDump(ctx context.Context, b *api.Backup) (bool, error) {
	for _, folder := range f.State.View().DumpFolders() {
		if found, err := f.at.client.List(ctx, folder+state.BackupFile(b)); err != nil || len(found) > 0 {
			return err == nil && b.Digest != "", err
		}
	}
	return false, nil
}

// Fill stores the images of the state in a registry, and tells a vault which files the bucket has. These stay there
// until they are needed, so that the apps are back before all the history is.
func (f *Found) Fill(
	ctx context.Context, images *registry.Registry, files *vault.Store, key vault.Key, say func(string),
) error {
	listed, err := listedImages(f.Files)
	if err != nil {
		return err
	}
	for _, i := range activeImages(f.State.View()) {
		if !slices.ContainsFunc(listed, func(l image) bool { return l.Repository == i.Repository && l.Digest == i.Digest }) {
			f.Damage = append(f.Damage, i.String()+" never reached the bucket; deploy the app again")
		}
	}
	for n, i := range listed {
		say(fmt.Sprintf("Reading %s (%d of %d)...", i, n+1, len(listed)))
		err := images.Assemble(ctx, i.Repository, i.Digest, i.MediaType, func(digest string) (io.ReadCloser, error) {
			return openPart(ctx, f.at.images(), key, digest)
		})
		if err == nil && i.Tag != "" {
			err = images.Tag(ctx, i.Repository, i.Tag, i.Digest)
		}
		if err != nil && !spoiled(err) {
			return fmt.Errorf("%s: %w", i, err)
		}
		if err != nil {
			f.Damage = append(f.Damage, fmt.Sprintf("%s has not come back, so build or push it again: %v", i, err))
		}
	}
	return files.Inherit(ctx, f.at.vault())
}
