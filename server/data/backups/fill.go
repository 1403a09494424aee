package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
	"slipway/server/data/passwords"
	"slipway/server/panics"
	"slipway/server/term"
)

// restoreMax limits a restore.
const restoreMax = 12 * time.Hour

// killed is the exit code of a process that SIGKILL has ended.
const killed = 137

// restores returns the databases whose restore or upgrade is to be loaded, by the directory that it fills.
func restores(v *state.View) map[string]*api.VolumeRecord {
	all := map[string]*api.VolumeRecord{}
	for record := range v.Restores() {
		if !record.RestoringFiles() && v.Loads(record) {
			all[record.Restore.Into.Directory] = record
		}
	}
	return all
}

// runRestore fills the new generation of a volume, and records the result. It does not continue what an earlier leader
// began, because nobody knows how much of the dump has arrived.
func (r *Runner) runRestore(ctx context.Context, record *api.VolumeRecord) error {
	if record.Restore.Patch() != nil {
		return r.runPatch(ctx, record)
	}
	into := record.Restore.Into
	end := state.EndRestore{App: record.App, Volume: record.ID, Generation: into.Number}
	err := r.keepsNewest(record)
	switch begun := record.Restore.Process != ""; {
	case begun && state.MayRetry(record):
		return term.Do(ctx, r.cfg.Store, r.cfg.Now, state.RetryRestore{
			App: record.App, Volume: record.ID, Into: into.Directory, Suffix: api.NewIDs(r.cfg.Rand()).Suffix(),
		})
	case begun:
		err, end.Reason = errors.New(api.LeaderChanged), api.ReasonInterrupted
	case err != nil:
	case record.Restore.Upgrade != nil:
		end.Notes, err = r.upgrade(ctx, record)
	case record.Restore.Import != nil:
		if end.Notes, err = r.importDump(ctx, record); errors.Is(err, errUploadLost) {
			end.Reason = api.ReasonInterrupted
		}
	default:
		err = panics.Catch(ctx, func() (err error) {
			end.Notes, err = r.fill(ctx, record)
			return err
		})
	}
	if err = cmp.Or(err, r.keepsNewest(record)); err != nil {
		end.Failure = err.Error()
	}
	return term.Unrefused(term.Do(ctx, r.cfg.Store, r.cfg.Now, end)) // a refusal means that it has ended already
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
// database, so the app cannot reach it. It returns the notes of carryOver.
func (r *Runner) fill(ctx context.Context, record *api.VolumeRecord) (notes string, err error) {
	ctx, cancel := context.WithTimeout(ctx, restoreMax)
	defer cancel()
	if record.Restore.Point != nil {
		return r.fillFromArchive(ctx, record)
	}
	b := backupOf(r.cfg.Store.View(), record)
	if b == nil {
		return "", api.NotFound("backup", string(record.Restore.Backup), nil)
	}
	h, err := r.filler(record, b)
	if err != nil {
		return "", err
	}
	err = r.fillWith(ctx, h, func(ctx context.Context, p *api.Process) error {
		err := r.prepare(ctx, record, p)
		if err == nil {
			err = r.replace(ctx, b, p)
		}
		if err != nil {
			return fmt.Errorf("load backup %s: %w", b.ID, err)
		}
		notes, err = r.carryOver(ctx, record, p)
		return err
	})
	return notes, err
}

// fillWith starts the helper that fills a volume, calls load, and shuts the helper down. One that was killed may not
// have written all that it has accepted. If anything fails, the state stops the helper of a restore.
func (r *Runner) fillWith(ctx context.Context, h helper.Helper, load func(context.Context, *api.Process) error) error {
	if err := r.loadIn(ctx, h, load); err != nil {
		return err
	}
	switch p, err := r.helpers.ShutDown(ctx, h.ID, "the data has been loaded", restoreMax); {
	case err != nil:
		return fmt.Errorf("process %s, which loaded the data, did not stop: %w", h.ID, err)
	case p.Observed.State != api.StateExited || p.Observed.OOM || p.Observed.ExitCode == killed ||
		p.Desired == api.DesiredRun:
		return fmt.Errorf("process %s, which loaded the data, did not shut down: %s", h.ID, lastWords(p))
	}
	return nil
}

// prepare waits until a new database accepts connections, and gives it the present logins of its resource.
func (r *Runner) prepare(ctx context.Context, record *api.VolumeRecord, p *api.Process) error {
	err := r.shell(ctx, p, engines.Of(record.Resource).Tools().Ready, nil, nil)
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

// filler returns the helper that loads a backup into the new generation of a record.
func (r *Runner) filler(record *api.VolumeRecord, b *api.Backup) (helper.Helper, error) {
	p, spec, err := r.newHelper(record.Key(), nil)
	if err != nil {
		return helper.Helper{}, err
	}
	p.Ask = fillingAsk(r.cfg.Store.View(), record.Key(), spec, roomFor(b))
	p.Cause, p.Run.Restore = "restores backup "+string(b.ID), b.ID
	if up := record.Restore.Upgrade; up != nil {
		p.Cause = "takes the data for " + up.To.Image
	}
	if record.Restore.Import != nil {
		p.Cause = "imports a dump"
	}
	return fills(record, p), nil
}

// fills returns a process as the helper that fills the new generation of a record.
func fills(record *api.VolumeRecord, p api.Process) helper.Helper {
	return helper.Helper{ID: p.ID,
		Create: state.FillVolume{Volume: record.ID, Generation: record.Restore.Into.Number, Process: p}}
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
		if !n.Eligible() && !v.Returns(k, n.ID, api.KindRun) || !spec.Suits(n) {
			continue
		}
		free := v.RoomOn(n)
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
