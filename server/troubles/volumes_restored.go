package troubles

import (
	"fmt"

	"slipway/api"
	"slipway/server/steps/backups"
)

// announceRestore adds to the trouble of lost data whether the rack is going to restore it.
func (s *search) announceRestore(t *api.Trouble, r *api.VolumeRecord) {
	if !s.v.NodeLost(r) || r.Restoring() {
		return
	}
	switch plan := backups.PlanRestore(s.v, r, t.Since); {
	case plan.Backup != "":
		t.Advice = fmt.Sprintf("When the node has been gone for %s, the rack restores backup %s on another node. "+
			"You need these commands only to restore sooner.", plan.After, plan.Backup)
	case plan.WhyNot != "":
		t.Evidence = append(t.Evidence, "the rack does not restore it automatically, because "+plan.WhyNot)
	}
}

// returnedData finds the data that an automatic restore has replaced, once its node is back.
func (s *search) returnedData(r *api.VolumeRecord) {
	for _, g := range r.Older {
		n, ok := s.v.Node(g.Node)
		if !g.Retained || !ok || n.Status != api.NodeReady {
			continue
		}
		name := s.v.VolumeName(r)
		s.add(api.Trouble{
			Kind: api.TroubleVolume, App: r.App, Object: fmt.Sprintf("%s/%d", name, g.Number), State: "returned",
			Since:   n.Since,
			Summary: fmt.Sprintf("node %s is back with old data for %s", n.Name, r.Name()),
			Evidence: []string{
				fmt.Sprintf("the rack restored a backup at %s, while the node was down", stamp(g.Left())),
				fmt.Sprintf("generation %d may have writes that were not in that backup", g.Number),
			},
			Advice: "The old data stays until you delete it with the command below. To use it instead, and set aside " +
				"what was written since the restore, run: " + api.RevertCommand(r.App, name, g.Number),
			Next: []string{command(r.App, "volumes", "prune", name, "--generation", fmt.Sprint(g.Number))},
		})
	}
}

// unsavedData finds the data that a restore has replaced, and whose backup has not passed its test.
func (s *search) unsavedData(r *api.VolumeRecord) {
	for _, g := range r.Older {
		if g.Unproved == "" || g.Unfinished {
			continue
		}
		name := s.v.VolumeName(r)
		t := api.Trouble{
			Kind: api.TroubleVolume, App: r.App, Object: fmt.Sprintf("%s/%d", name, g.Number), State: "unsaved",
			Since:    g.Left(),
			Summary:  fmt.Sprintf("the data that a restore replaced in %s has no proved backup", r.Name()),
			Evidence: []string{fmt.Sprintf("backup %s was deleted", g.Unproved)},
			Advice: fmt.Sprintf("The replaced data stays on node %s until you delete it with the command below. "+
				"To go back to it, run: %s", g.NodeName, api.RevertCommand(r.App, name, g.Number)),
			Next: []string{command(r.App, "volumes", "prune", name, "--generation", fmt.Sprint(g.Number))},
		}
		if b, ok := s.v.Backup(fmt.Sprintf("%s/%s", r.Key(), g.Unproved)); ok {
			if b.Status == api.BackupRunning || b.AwaitsProof() {
				continue
			}
			t.Evidence = []string{fmt.Sprintf("backup %s %s%s", b.ID, backupResult(b.Status), AfterColon(b.Message))}
		}
		s.add(t)
	}
}
