package agent

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"slipway/api"
)

// fullest measures the file systems of some directories, and returns the fullest. Directories that do not exist are
// left out. before is the level of the last measurement.
func fullest(dirs []string, before api.DiskLevel) (*api.Disk, error) {
	var worst *api.Disk
	for _, dir := range dirs {
		var st unix.Statfs_t
		if err := unix.Statfs(dir, &st); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return nil, fmt.Errorf("free space of %s: %w", dir, err)
		}
		block := api.Bytes(st.Bsize)
		d := &api.Disk{Path: dir, Size: api.Bytes(st.Blocks-st.Bfree+st.Bavail) * block, Free: api.Bytes(st.Bavail) * block,
			Inodes: int64(st.Files), FreeInodes: int64(st.Ffree)}
		d.Level = diskLevel(d, before)
		if worst == nil || !worst.Level.AtLeast(d.Level) || d.Level == worst.Level && d.Percent() > worst.Percent() {
			worst = d
		}
	}
	return worst, nil
}

// sameDisk reports whether two paths exist and are on the same file system.
func sameDisk(a, b string) bool {
	var x, y unix.Stat_t
	return unix.Stat(a, &x) == nil && unix.Stat(b, &y) == nil && x.Dev == y.Dev
}

// limits are the levels, the fullest first. A disk has a level if at most its percent are free, and at most its bytes
// or inodes: a large disk with a tenth free still has room for many images.
var limits = []struct {
	level         api.DiskLevel
	percent       float64
	bytes, inodes float64 // 0 for no limit
}{
	{api.DiskFull, 1, float64(512 * api.MiB), 10_000},
	{api.DiskNearlyFull, 10, float64(5 * api.GiB), 200_000},
	{api.DiskFilling, 20, 0, 0},
}

// leaveFactor is how much more must be free to leave a level than to reach it. So a disk near a limit does not cause
// an event with each measurement.
const leaveFactor = 1.2

// diskLevel returns the level of a disk that had the level before.
func diskLevel(d *api.Disk, before api.DiskLevel) api.DiskLevel {
	for _, l := range limits {
		short := func(free, all, most float64) bool {
			limit := all * l.percent / 100
			if most > 0 {
				limit = min(limit, most)
			}
			if before.AtLeast(l.level) {
				limit *= leaveFactor
			}
			return all > 0 && free <= limit
		}
		if short(float64(d.Free), float64(d.Size), l.bytes) || short(float64(d.FreeInodes), float64(d.Inodes), l.inodes) {
			return l.level
		}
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
