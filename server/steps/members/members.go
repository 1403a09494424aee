// Package members decides whether a server may leave the rack, and which files the servers lack or have lost.
//
// The rack never removes a server by itself. A removal cannot be undone, and silence does not show whether a machine is
// gone or only being repaired.
package members

import (
	"slices"

	"slipway/api"
	"slipway/internal/quorum"
)

// Lacks names the files that the rack needs and one server does not have.
type Lacks struct {
	Images  []string `json:"images,omitzero"`
	Sources []string `json:"sources,omitzero"`
	Backups []string `json:"backups,omitzero"`
}

// Count returns the number of files of each kind.
func (l Lacks) Count() api.FileCounts {
	return api.FileCounts{Images: len(l.Images), Sources: len(l.Sources), Backups: len(l.Backups)}
}

// keep returns the files that are also in other, or with shared set to false, those that are not.
func (l Lacks) keep(other Lacks, shared bool) Lacks {
	filter := func(names, others []string) []string {
		others = slices.Sorted(slices.Values(others))
		return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			_, found := slices.BinarySearch(others, name)
			return found != shared
		})
	}
	return Lacks{filter(l.Images, other.Images), filter(l.Sources, other.Sources), filter(l.Backups, other.Backups)}
}

// Rack is what the leader knows about the servers. Lacks has an entry for each server that has reported its files.
type Rack struct {
	Servers []api.Server
	Lacks   map[string]Lacks
}

// MayLeave returns an error if removing a server would cost the rack its majority, or the last copy of a file. With
// force, only the last voter must stay.
func (r Rack) MayLeave(id string, force bool) error {
	i := slices.IndexFunc(r.Servers, func(s api.Server) bool { return s.ID == id })
	if i < 0 {
		return api.Errorf(api.CodeNotFound, "server %q is no member of the rack; see: slipway rack servers", id)
	}
	leaving := &r.Servers[i]
	rest := slices.Delete(slices.Clone(r.Servers), i, i+1)
	if !slices.ContainsFunc(rest, func(s api.Server) bool { return s.Voter }) {
		return api.Errorf(api.CodeConflict,
			"server %s is the only one with a vote: without it the rack could decide nothing", leaving.Called())
	}
	if force {
		return nil
	}
	if err := quorum.MayRemove(r.Servers, leaving); err != nil {
		return err
	}
	return r.keepsFiles(leaving, rest)
}

// keepsFiles counts only the servers that have reported. A file that the leaving server lacks too is already lost.
func (r Rack) keepsFiles(leaving *api.Server, rest []api.Server) error {
	nowhere, reports := r.lackedByAll(rest)
	force := "slipway rack servers remove " + leaving.Called() + " --force"
	own, responds := r.Lacks[leaving.ID]
	switch lost := nowhere.keep(own, false).Count(); {
	case reports == 0:
		return api.Errorf(api.CodeConflict, "no other server has reported its files, so server %s may have the only "+
			"copies; check that the others respond and run this version, or accept the risk: %s", leaving.Called(), force)
	case lost == api.FileCounts{}:
		return nil
	case responds:
		return api.Errorf(api.CodeConflict, "only server %s has %s; wait until slipway rack servers shows another "+
			"server as complete, or give up those files: %s", leaving.Called(), lost, force)
	default:
		return api.Errorf(api.CodeConflict, "the other servers lack %s, which server %s may have; start it and let them "+
			"catch up, or give up those files: %s", lost, leaving.Called(), force)
	}
}
