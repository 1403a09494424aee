package agent

import (
	"context"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"slipway/api"
)

// takeInventory sends the node's inventory now and whenever it has changed, until ctx ends. It runs beside the session,
// so that a disk that hangs does not hold up heartbeats.
func (a *Agent) takeInventory(ctx context.Context, to chan *api.Inventory) {
	var sent *api.Inventory
	for {
		repairs, added := a.cfg.Repairs.List()
		now := &api.Inventory{Repairs: repairs, Volumes: volumeDirectories(filepath.Join(a.cfg.Dir, "volumes"))}
		if !reflect.DeepEqual(now, sent) {
			sent = now
			keepNewest(to, now)
		}
		select {
		case <-ctx.Done():
			return
		case <-added:
		case <-time.After(collectEvery):
		}
	}
}

// volumeDirectories lists the directories of services that have a volume, without the agent's own work directories.
func volumeDirectories(root string) (all []string) {
	files := os.DirFS(root)
	volumes, _ := fs.Glob(files, "[^@.]*/*/*") // the pattern is well formed
	for _, volume := range volumes {
		if info, err := fs.Stat(files, volume); err == nil && info.IsDir() && !strings.HasPrefix(volume, "lost+found/") {
			all = append(all, path.Dir(volume))
		}
	}
	return slices.Compact(all)
}
