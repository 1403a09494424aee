package agent

import (
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"slipway/api"
	"slipway/internal/space"
)

// fullest returns the fullest of some file systems; nil for none. before is the level of the last measurement.
func fullest(all []fileSystem, before api.DiskLevel) *api.Disk {
	var worst *api.Disk
	for _, f := range all {
		d := f.describe(before)
		if worst == nil || !worst.Level.AtLeast(d.Level) || d.Level == worst.Level && d.Percent() > worst.Percent() {
			worst = d
		}
	}
	return worst
}

// sameDisk reports whether two paths exist and are on the same file system.
func sameDisk(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}

// fillingPercent is the use from which the rack warns of a disk, however large it is.
const fillingPercent = 80

// leaveFactor is how much more must be free to leave a level than to reach it. So a disk near a limit does not cause
// an event with each measurement.
const leaveFactor = 1.2

// diskLevel returns the level of a disk that had the level before.
func diskLevel(d *api.Disk, before api.DiskLevel) api.DiskLevel {
	f := fileSystem{Disk: space.Disk{Size: d.Size, Free: d.Free}, inodes: d.Inodes, freeInodes: d.FreeInodes}
	reached := func(level api.DiskLevel, free, limit int64) bool {
		if before.AtLeast(level) {
			limit = int64(float64(limit) * leaveFactor)
		}
		return limit > 0 && free <= limit
	}
	switch {
	case reached(api.DiskFull, int64(f.usable()), int64(f.At(space.Full))):
		return api.DiskFull
	case reached(api.DiskNearlyFull, int64(f.usable()), int64(f.At(space.NearlyFull))):
		return api.DiskNearlyFull
	case reached(api.DiskFilling, int64(d.Free), int64(d.Size)*(100-fillingPercent)/100),
		reached(api.DiskFilling, d.FreeInodes, d.Inodes/100*(100-fillingPercent)):
		return api.DiskFilling
	}
	return api.DiskFine
}

// diskMetrics is a collector of the metrics of the disk that it returns, which may be nil.
type diskMetrics func() *api.Disk

var (
	sizeDesc = prometheus.NewDesc("slipway_node_disk_bytes",
		"Size of the fullest file system that the node uses.", nil, nil)
	freeDesc = prometheus.NewDesc("slipway_node_disk_free_bytes", "Free space of that file system.", nil, nil)
	usedDesc = prometheus.NewDesc("slipway_node_disk_used_ratio",
		"Used part of its space or of its inodes, whichever is more, from 0 to 1.", nil, nil)
)

// Describe implements prometheus.Collector.
func (diskMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{sizeDesc, freeDesc, usedDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m diskMetrics) Collect(ch chan<- prometheus.Metric) {
	if d := m(); d != nil {
		ch <- prometheus.MustNewConstMetric(sizeDesc, prometheus.GaugeValue, float64(d.Size))
		ch <- prometheus.MustNewConstMetric(freeDesc, prometheus.GaugeValue, float64(d.Free))
		ch <- prometheus.MustNewConstMetric(usedDesc, prometheus.GaugeValue, float64(d.Percent())/100)
	}
}
