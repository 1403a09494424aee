package reclaim

import (
	"slipway/api"
	"slipway/internal/space"
)

// warnDays is how long before a disk is nearly full the rack warns.
const warnDays = 7

// Available returns the free space of a disk, plus what the rack can delete without shortening any way to restore data.
// It stays the same while caches grow and shrink, and while releases come and go.
func Available(d api.DiskUsage) api.Bytes {
	available := d.Free
	for _, u := range d.Uses {
		if u.Kind != api.DiskBackups && u.Kind != api.DiskHistory {
			available += u.Reclaimable
		}
	}
	return available
}

// Forecast says that a disk will soon be nearly full.
type Forecast struct {
	Daily api.Bytes // by how much its data grows in a day
	Days  int       // within how many days
}

// Predict gets what was Available today, yesterday and the day before; zero if that is unknown. It goes by the smaller
// of the two daily changes, so a single large build or import is no trend.
func Predict(size api.Bytes, available [3]api.Bytes) (f Forecast, soon bool) {
	f.Daily = min(available[1]-available[0], available[2]-available[1])
	left := available[0] - space.Disk{Size: size}.At(space.NearlyFull)
	if f.Daily <= 0 || left <= 0 {
		return Forecast{}, false
	}
	f.Days = int((left + f.Daily - 1) / f.Daily)
	return f, f.Days <= warnDays
}
