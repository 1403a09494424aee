package members

import (
	"time"

	"slipway/api"
)

// Survey is what the leader has learned from the servers' reports about their files. The zero value knows nothing.
type Survey struct {
	// Lost has the backup files that no server has.
	Lost []string
	// Behind has the servers, by ID, that lack files which another server has.
	Behind map[string]Backlog
}

// Backlog is a set of files of which a server has received none since a time.
type Backlog struct {
	Files Lacks
	Since time.Time
}

// Next returns the survey after a new round of reports. A file counts as lost only if every server has said that it
// lacks the file. It then stays lost until a server has it, even while some servers do not report.
func (s Survey) Next(r Rack, now time.Time) Survey {
	nowhere, reports := r.lackedByAll(r.Servers)
	next := Survey{Behind: map[string]Backlog{}}
	switch reports {
	case 0:
		return s
	case len(r.Servers):
		next.Lost = nowhere.Backups
	default:
		next.Lost = nowhere.keep(Lacks{Backups: s.Lost}, true).Backups
	}
	for _, one := range r.Servers {
		if backlog := s.Behind[one.ID].next(r.Lacks[one.ID].keep(nowhere, false), now); !backlog.Files.none() {
			next.Behind[one.ID] = backlog
		}
	}
	return next
}

// next follows the oldest files until all have arrived. Newer files come and go, and would hide one that never does.
func (b Backlog) next(lacks Lacks, now time.Time) Backlog {
	switch left := b.Files.keep(lacks, true); {
	case left.none():
		return Backlog{lacks, now}
	case left.Count() != b.Files.Count():
		return Backlog{left, now}
	}
	return b
}

func (l Lacks) none() bool { return l.Count() == api.FileCounts{} }

// lackedByAll returns the files that none of some servers has, counting only those that have reported, and how many
// have.
func (r Rack) lackedByAll(servers []api.Server) (nowhere Lacks, reports int) {
	for _, s := range servers {
		lacks, reported := r.Lacks[s.ID]
		if !reported {
			continue
		}
		if reports > 0 {
			lacks = lacks.keep(nowhere, true)
		}
		nowhere = lacks
		reports++
	}
	return nowhere, reports
}
