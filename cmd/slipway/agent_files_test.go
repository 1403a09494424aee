package main

import (
	"context"

	"slipway/api"
	"slipway/raftstore/state"
)

// copyFiles takes the next step of each backup, restore and move of volumes, as the leader would, but copies nothing.
// Nothing can be copied from or to a node that has the label broken.
func (a *fakeAgent) copyFiles(ctx context.Context, v *state.View) {
	failure := func(id api.NodeID) string {
		if n, ok := v.Node(id); ok && n.Labels["broken"] != "" {
			return "node " + n.Name + ": its disk is full"
		}
		return ""
	}
	for r := range v.BusyVolumes() {
		if open := r.BackingUp(); open != nil {
			b := *open
			b.Status, b.Files, b.Volumes, b.Paths = api.BackupProved, 3, r.Current.Used, make([]string, len(r.Current.Used))
			if b.Paths[0], b.Message = "/data", failure(r.Current.Node); b.Message != "" {
				b.Status = api.BackupFailed
			}
			a.propose(ctx, state.EndVolumeBackup{App: r.App, Volume: r.ID, Backup: b})
		}
		if r.RestoringFiles() && v.Loads(r) {
			into := r.Restore.Into
			if node, _ := v.RestoreNode(r); !r.Restore.Files.Started.IsZero() {
				a.propose(ctx, state.EndFileRestore{App: r.App, Volume: r.ID, Into: into.Directory, Failure: failure(into.Node)})
			} else if node != "" {
				a.propose(ctx, state.StartFileRestore{App: r.App, Volume: r.ID, Into: into.Directory, Node: node})
			}
		}
		switch m := r.Move; {
		case !r.Moving():
		case m.Status == api.MoveRequested:
			a.propose(ctx, state.StartMove{App: r.App, Volume: r.ID, Generation: m.Into.Number})
		case m.Status == api.MoveCopying && failure(m.Into.Node) == "":
			a.propose(ctx, state.PauseMove{App: r.App, Volume: r.ID, Generation: m.Into.Number})
		case len(v.UsersOf(r)) == 0 || failure(m.Into.Node) != "":
			a.propose(ctx, state.EndMove{App: r.App, Volume: r.ID, Generation: m.Into.Number, Failure: failure(m.Into.Node)})
		}
	}
}
