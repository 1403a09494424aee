package logs

import (
	"slices"
	"time"

	"slipway/api"
)

// keepEnded is how long the log of an ended process is kept after its last line, if its app says nothing else.
const keepEnded = 7 * 24 * time.Hour

// sizeDefault is how much a node keeps of an app that says nothing else.
const sizeDefault = api.GiB

// firstTaskMax is how much of that the first task of a job may take.
const firstTaskMax = sizeDefault / 2

// segment is a file with lines of one process.
type segment struct {
	app  api.AppName
	path string
	size int64
	last time.Time // when its last line was written
	// newest is set for the last segment of each log.
	newest bool
	// current segments are those that a running process writes to. They always stay.
	current bool
	// needed segments have lines that a log drain has not sent yet. They stay until space is short.
	needed bool
}

// excess returns the segments to remove: those that are older than their app wants, then the oldest of apps with more
// than they want. It is pure.
func excess(all []segment, policies map[api.AppName]api.LogPolicy, now time.Time) []segment {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b segment) int { return a.last.Compare(b.last) })
	sizes := map[api.AppName]int64{}
	for i := range all {
		sizes[all[i].app] += all[i].size
	}
	var gone []segment
	for _, s := range all {
		p, own := policies[s.app]
		if !own {
			p.Size = sizeDefault
		}
		tooOld := p.Days > 0 && now.Sub(s.last) > time.Duration(p.Days)*24*time.Hour
		tooMuch := p.Size > 0 && sizes[s.app] > int64(p.Size)
		if !s.current && !s.needed && (tooOld || tooMuch) {
			sizes[s.app] -= s.size
			gone = append(gone, s)
		}
	}
	return gone
}

// keepFor returns how long the log of an ended process is kept after its last line; 0 means for ever.
func keepFor(policies map[api.AppName]api.LogPolicy, app api.AppName, needed bool) time.Duration {
	p, own := policies[app]
	switch keep := time.Duration(p.Days) * 24 * time.Hour; {
	case !own:
		return keepEnded
	case needed && keep > 0:
		return max(keep, keepEnded)
	default:
		return keep
	}
}
