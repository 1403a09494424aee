package logs

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"slices"
	"time"

	"slipway/api"
)

// openFor is how long after its last line the newest segment of any log is spared. The router and the rack's programs
// are not among the node's processes, and may still have that file open.
const openFor = 5 * time.Minute

// reclaimable reports whether a segment may be deleted for lack of space, even if a log drain has not sent it yet.
func (s *segment) reclaimable(now time.Time) bool {
	return !s.current && (!s.newest || now.Sub(s.last) > openFor)
}

// DiskUse returns the size of each app's logs. known are the processes that the node still has.
func (s *Store) DiskUse(known map[api.ProcessID]bool, now time.Time) []api.DiskUse {
	uses := map[api.AppName]api.DiskUse{}
	for _, x := range s.segments(known) {
		use := uses[x.app]
		use.Kind = api.DiskLogs
		use.App = x.app
		use.Size += api.Bytes(x.size)
		if x.reclaimable(now) {
			use.Reclaimable += api.Bytes(x.size)
			use.OnlyCopy = true
		}
		uses[use.App] = use
	}
	return slices.Collect(maps.Values(uses))
}

// Trim deletes an app's oldest lines until so many bytes are freed.
func (s *Store) Trim(known map[api.ProcessID]bool, now time.Time, app api.AppName, bytes api.Bytes) (err error) {
	for _, x := range oldest(s.segments(known), now, app, int64(bytes)) {
		err = errors.Join(err, os.RemoveAll(x.path)) // its writer may have removed it already
	}
	return err
}

// oldest returns the oldest reclaimable segments of an app that together have so many bytes.
func oldest(all []segment, now time.Time, app api.AppName, bytes int64) (gone []segment) {
	byAge := func(a, b segment) int { return cmp.Or(a.last.Compare(b.last), cmp.Compare(a.path, b.path)) }
	for _, s := range slices.SortedFunc(slices.Values(all), byAge) {
		if bytes > 0 && s.app == app && s.reclaimable(now) {
			gone = append(gone, s)
			bytes -= s.size
		}
	}
	return gone
}
