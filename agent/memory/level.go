package memory

import (
	"errors"
	"io/fs"
	"strconv"
	"strings"

	"slipway/api"
)

// Level is how much memory a machine has left.
type Level struct {
	Total api.Bytes
	// Available includes cached files.
	Available api.Bytes
	FreeSwap  api.Bytes
}

// floor is the available memory below which processes are killed. It leaves room for the code of running programs.
func (l Level) floor() api.Bytes { return min(l.Total/20, 256*api.MiB) }

// Measure reads the level from the kernel's files below root. If the machine is itself a container, the limit of its
// cgroup counts too.
func Measure(root fs.FS) (Level, error) {
	info := read(root, "proc/meminfo")
	if !strings.Contains(info, "MemAvailable:") {
		return Level{}, errors.New("/proc/meminfo does not say how much memory is available")
	}
	l := Level{
		Total:     value(info, "MemTotal:") * api.KiB,
		Available: value(info, "MemAvailable:") * api.KiB,
		FreeSwap:  value(info, "SwapFree:") * api.KiB,
	}
	// ZFS gives up its cache on demand, but the kernel does not count it as available.
	arc := read(root, "proc/spl/kstat/zfs/arcstats")
	l.Available += max(0, value(arc, "size ")-value(arc, "c_min "))
	for _, v := range cgroupVersions {
		limit := value(read(root, v.dir+v.limit), "")
		if limit == 0 || limit > l.Total {
			continue
		}
		left := limit - value(read(root, v.dir+v.usage), "")
		stat := read(root, v.dir+"memory.stat")
		for _, name := range v.caches {
			left += value(stat, name+" ")
		}
		l.Total = limit
		l.Available = max(0, min(l.Available, left))
	}
	return l, nil
}

// cgroupVersions has the files of the root cgroup in versions 2 and 1.
var cgroupVersions = []struct {
	dir, limit, usage string
	caches            []string
}{
	{"sys/fs/cgroup/", "memory.max", "memory.current", []string{"active_file", "inactive_file", "slab_reclaimable"}},
	{"sys/fs/cgroup/memory/", "memory.limit_in_bytes", "memory.usage_in_bytes",
		[]string{"total_active_file", "total_inactive_file"}},
}

// OfCgroup returns the memory of a cgroup and its children, without cached files; 0 if it does not exist.
func OfCgroup(dir fs.FS) api.Bytes {
	stat := read(dir, "memory.stat")
	return max(value(stat, "anon ")+value(stat, "shmem "), value(stat, "total_rss ")+value(stat, "total_shmem "))
}

func read(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, name) // most machines have only some of the files
	return string(text)
}

// value returns the last number in the first line with a prefix; 0 if there is none.
func value(text, prefix string) (last api.Bytes) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			for word := range strings.FieldsSeq(rest) {
				if n, err := strconv.ParseInt(word, 10, 64); err == nil {
					last = api.Bytes(n)
				}
			}
			break
		}
	}
	return last
}
