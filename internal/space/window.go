package space

import (
	"time"

	"slipway/api"
)

// Patience is how long space must be short before anything is deleted that cannot be rebuilt. By then the caches have
// shrunk, and a process that was filling the disk has been stopped.
const Patience = 5 * time.Minute

// Window remembers the recent measurements of one disk. The zero value is ready to use.
type Window struct{ samples []sample }

type sample struct {
	at   time.Time
	free api.Bytes
}

// Observe records a measurement, and returns it with its Peak. Until the measurements span Patience, the disk counts
// as having been empty.
func (w *Window) Observe(d Disk, now time.Time) Disk {
	w.samples = append(w.samples, sample{now, d.Free})
	for len(w.samples) > 1 && now.Sub(w.samples[1].at) >= Patience {
		w.samples = w.samples[1:]
	}
	d.Peak = 0
	for _, s := range w.samples {
		d.Peak = max(d.Peak, s.free)
	}
	if now.Sub(w.samples[0].at) < Patience {
		d.Peak = d.Size
	}
	return d
}
