package agent

import (
	"context"
	"os"

	"slipway/api"
)

// usersOf returns the processes that have a directory as a volume, and have not ended.
func (a *Agent) usersOf(volume string) (users []api.ProcessID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, as := range a.assigned {
		if !a.states[id].State.Ended() && a.engine.Uses(&as, volume) {
			users = append(users, id)
		}
	}
	return users
}

// isStarting reports whether a process does not run yet.
func (a *Agent) isStarting(id api.ProcessID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.states[id].State < api.StateRunning
}

// pull makes sure that an image is on the node.
func (a *Agent) pull(ctx context.Context, image api.Image) error {
	defer a.pins.pin(image.Ref())()
	_, err := a.cfg.Runtime.Pull(ctx, image.Ref(), nil)
	return err
}

// endFileJobs undoes what the jobs of an agent that was killed have left: it thaws the processes, and removes the files
// in the background.
func (a *Agent) endFileJobs() {
	for id := range a.known() {
		if err := a.cfg.Runtime.Thaw(id); err != nil {
			a.log.Warn("process not thawed", "process", id, "err", err)
		}
	}
	dirs, err := a.files.Leftovers()
	if err != nil {
		a.log.Error("interrupted restore of a path not undone", "err", err)
	}
	for _, dir := range dirs {
		a.streams.Go(func() {
			if err := os.RemoveAll(dir); err != nil {
				a.log.Warn("files of an interrupted job not removed", "err", err)
			}
		})
	}
}
