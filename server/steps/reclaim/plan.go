package reclaim

import (
	"slices"

	"slipway/api"
	"slipway/internal/space"
)

// Server is the disk of a server, and what the server stores on it.
type Server struct {
	Disk space.Disk
	Uses []api.DiskUse
}

// Losses returns the cuts that lose data. It gets the servers that have answered, and the number of all servers.
//
// Every server stores the same, so the one that needs the most decides. But backups are deleted only if no majority has
// room for new ones: one machine that something else has filled must not cost the rack its backups.
func Losses(measured []Server, servers int) (losses []space.Cut) {
	ofBackups := func(c space.Cut) bool { return c.Kind == api.DiskBackups }
	withRoom := servers
	for _, s := range measured {
		cuts := s.losses()
		if slices.ContainsFunc(cuts, ofBackups) {
			withRoom--
		}
		if total(cuts) > total(losses) {
			losses = cuts
		}
	}
	if 2*withRoom > servers {
		return slices.DeleteFunc(losses, ofBackups)
	}
	return losses
}

// losses counts garbage as freed even if it cannot be deleted yet. Otherwise each plan would ask for the same space
// again while an upload delays the collection.
func (s Server) losses() []space.Cut {
	uses := slices.Clone(s.Uses)
	for i, u := range uses {
		if u.Kind == api.DiskGarbage {
			uses[i].Reclaimable = u.Size
		}
	}
	return slices.DeleteFunc(space.Plan(s.Disk, uses), func(c space.Cut) bool { return c.Kind.Disposable() })
}

func total(cuts []space.Cut) (sum api.Bytes) {
	for _, c := range cuts {
		sum += c.Bytes
	}
	return sum
}
