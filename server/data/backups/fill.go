package backups

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/data/passwords"
)

// restoreMax limits a restore.
const restoreMax = 12 * time.Hour

// killed is the exit code of a process that SIGKILL has ended.
const killed = 137

// runRestores carries out the restores that the state asks for, until ctx ends.
func (r *Runner) runRestores(ctx context.Context) {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	begun := map[string]bool{} // by the directory that they fill
	for v := r.cfg.Store.View(); ; {
		open := map[string]bool{}
		for record := range v.Restores() {
			if record.RestoringFiles() {
				continue // package volumes does that
			}
			dir := record.Restore.Into.Directory
			if open[dir] = true; !begun[dir] {
				tasks.Go(func() { r.runRestore(ctx, record) })
			}
		}
		begun = open
		var err error
		if v, err = r.cfg.Store.Next(ctx, v.Index()); err != nil {
			return // Run gets the same error
		}
	}
}

// runRestore fills the new generation of a volume, and records the result. It does not continue what an earlier leader
// began, because nobody knows how much of the dump has arrived.
func (r *Runner) runRestore(ctx context.Context, record *api.VolumeRecord) {
	end := state.EndRestore{App: record.App, Volume: record.ID, Generation: record.Restore.Into.Number}
	if record.Restore.Process != "" {
		end.Failure = state.RestoreInterrupted
		if b := backupOf(r.cfg.Store.View(), record); b != nil && b.Status != api.BackupRunning {
			r.stopStale(ctx, b) // the source that a cache copies from
		}
	} else if err := r.keepsNewest(record); err != nil {
		end.Failure = err.Error()
	} else if record.Restore.Upgrade != nil {
		var err error
		if end.Notes, err = r.upgrade(ctx, record); err != nil {
			end.Failure = err.Error()
		}
	} else if err := r.fill(ctx, record); err != nil {
		end.Failure = err.Error()
	}
	for ctx.Err() == nil {
		if err := r.keepsNewest(record); err != nil && end.Failure == "" {
			end.Failure = err.Error()
		}
		if _, err := r.propose(ctx, end); err == nil { // a refusal means that it has ended already
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(putAgain):
		}
	}
}

// keepsNewest returns why a restore must not replace the data: a standby has newer ones than the servers knew, or it
// was found out since the restore began that some copy may have. begun is the record of that time.
func (r *Runner) keepsNewest(begun *api.VolumeRecord) error {
	v := r.cfg.Store.View()
	now, ok := v.Volume(begun.App, begun.ID)
	if !ok {
		return nil
	}
	if f := v.ForgottenOf(now); f != nil && f.Newest == nil && v.ForgottenOf(begun) == nil {
		return api.Errorf(api.CodeConflict, "%s; see: slipway status -a %s", f.Cause, now.App)
	}
	return v.KeepsNewest(now)
}

// fill starts a database on the new generation, loads the backup into it, and shuts it down. No name leads to that
// database, so the app cannot reach it.
func (r *Runner) fill(ctx context.Context, record *api.VolumeRecord) error {
	ctx, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	if record.Restore.Point != nil {
		return r.fillFromArchive(ctx, record)
	}
	b := backupOf(r.cfg.Store.View(), record)
	if b == nil {
		return api.NotFound("backup", string(record.Restore.Backup), nil)
	}
	p, err := r.startFilling(ctx, record, b)
	if err != nil {
		return fmt.Errorf("start a database to load the backup into: %w", err)
	}
	ctx, ended := r.whileLive(ctx, p.ID)
	defer ended()
	err = r.prepare(ctx, record, p)
	if err == nil {
		err = r.replace(ctx, b, p)
	}
	if now, ok := r.cfg.Store.View().Process(p.ID); err != nil && ok && !now.Live() {
		return fmt.Errorf("process %s, which loaded the backup, ended: %s", p.ID, now.Observed.Message)
	}
	if err != nil {
		return fmt.Errorf("load backup %s: %w", b.ID, err)
	}
	return r.shutDown(ctx, p.ID)
}

// prepare waits until a new database accepts connections, and gives it the present logins of its resource.
func (r *Runner) prepare(ctx context.Context, record *api.VolumeRecord, p *api.Process) error {
	err := r.shell(ctx, p, manifest.ToolsOf(record.Resource).Ready, nil, nil)
	if err != nil || record.Password == nil || record.Password.Number == 1 && record.Password.Phase == api.PasswordFailed {
		return err
	}
	logins, err := r.cfg.Secrets.Logins(record)
	if err != nil {
		return err
	}
	return passwords.Tell(ctx, r.cfg.Agents, record, p, &logins)
}

// backupOf returns the backup that is being restored; nil if it is gone.
func backupOf(v *state.View, record *api.VolumeRecord) *api.Backup {
	for _, b := range v.Backups(cmp.Or(record.Restore.From, record.App), "") {
		if b.ID == record.Restore.Backup {
			return b
		}
	}
	return nil
}

// startFilling starts the database that fills a generation, and waits until its process runs.
func (r *Runner) startFilling(ctx context.Context, record *api.VolumeRecord, b *api.Backup) (*api.Process, error) {
	v := r.cfg.Store.View()
	release, spec := releaseOf(v, record.Key())
	if spec == nil {
		return nil, api.NotFound("resource", record.Name(), nil)
	}
	secrets, err := r.cfg.Secrets.Release(release)
	if err != nil {
		return nil, err
	}
	disk := 3 * b.Dump // the dump, and the data loaded from it
	p := api.Process{
		ID: api.NewIDs(r.cfg.Rand()).Process(), App: record.App, Service: spec.Name, Kind: api.KindRun,
		Release: release.ID, Ask: fillingAsk(v, record.Key(), spec, disk),
		Cause: "restores backup " + string(b.ID), Run: &api.RunSpec{Timeout: restoreMax, Author: "rack", Restore: b.ID},
	}
	if up := record.Restore.Upgrade; up != nil {
		p.Cause = "takes the data for " + up.To.Image
	}
	if err := r.cfg.Secrets.SealCommand(&p, secrets.Services[spec.Name].Command); err != nil {
		return nil, err
	}
	res, err := r.propose(ctx, state.FillVolume{Volume: record.ID, Generation: record.Restore.Into.Number, Process: p})
	if err != nil {
		return nil, err
	}
	if res.Err != nil {
		return nil, res.Err
	}
	return r.awaitStart(ctx, p.ID)
}

// fillingAsk returns what the database that fills a generation reserves. Its node must have room for the real one
// afterwards. If no node has, and the real one can stay where it is, it asks only for what it writes. The scheduler
// then keeps it on that node.
func fillingAsk(v *state.View, k api.ServiceKey, spec *api.ServiceSpec, writes api.Bytes) api.Amount {
	whole := spec.Scale.Ask
	if s, ok := v.Service(k); ok {
		whole = s.Scaled(spec.Scale).Ask
	}
	least := whole
	least.Disk = writes
	whole.Disk = max(whole.Disk, least.Disk)
	stays := false
	for n := range v.Nodes() {
		if !n.Eligible() || !spec.Suits(n) {
			continue
		}
		free := n.Available().Sub(v.Used(n.ID).Amount)
		fits := free.Disk >= whole.Disk && free.Memory >= whole.Memory && free.CPU >= whole.CPU
		if fits && !n.DiskAtLeast(api.DiskNearlyFull) {
			return whole
		}
		if records := v.VolumesOf(k); len(records) > 0 && records[0].Current.Node == n.ID {
			stays = free.Disk >= whole.Disk || hasCopyOn(v, k, n.ID)
		}
	}
	if stays {
		return least
	}
	return whole
}

// hasCopyOn reports whether a copy of a service holds its reservation on a node, whether it is ready or not.
func hasCopyOn(v *state.View, k api.ServiceKey, node api.NodeID) bool {
	for p := range v.LiveOf(k) {
		if p.Kind == api.KindService && p.Node == node {
			return true
		}
	}
	return false
}

// whileLive returns a context that ends with a process.
func (r *Runner) whileLive(ctx context.Context, id api.ProcessID) (context.Context, func()) {
	return helper.WhileLive(ctx, r.cfg.Store, id)
}

// shutDown stops the database that has loaded a backup, and waits for its end, which ends ctx. One that was killed may
// not have written all that it has accepted.
func (r *Runner) shutDown(ctx context.Context, id api.ProcessID) error {
	res, err := r.propose(ctx, state.StopProcess{Process: id, Reason: "the backup has been loaded"})
	if err == nil && res.Err != nil {
		return res.Err
	}
	if err == nil || ctx.Err() != nil {
		<-ctx.Done()
	}
	switch p, ok := r.cfg.Store.View().Process(id); {
	case !ok || p.Live():
		return fmt.Errorf("process %s, which loaded the backup, did not stop: %w", id, cmp.Or(err, ctx.Err()))
	case p.Observed.State != api.StateExited || p.Observed.OOM || p.Observed.ExitCode == killed:
		return fmt.Errorf("process %s, which loaded the backup, did not shut down: %s", id, p.Observed.Message)
	}
	return nil
}
