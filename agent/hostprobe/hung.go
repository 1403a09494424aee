package hostprobe

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// CPUTimes is how the machine's CPUs have spent their time since it booted, in ticks. It is zero if that is unknown.
type CPUTimes struct{ total, idle, ioWait, cores int64 }

// ReadCPUTimes returns the current CPUTimes.
func ReadCPUTimes() CPUTimes {
	text, _ := os.ReadFile("/proc/stat") // without it, the machine counts as busy
	return parseCPUTimes(string(text))
}

func parseCPUTimes(stat string) CPUTimes {
	var user, nice, system, idle, ioWait, irq, softIRQ, steal int64
	const line = "cpu %d %d %d %d %d %d %d %d"
	_, err := fmt.Sscanf(stat, line, &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal)
	if err != nil {
		return CPUTimes{}
	}
	total := user + nice + system + idle + ioWait + irq + softIRQ + steal
	return CPUTimes{total: total, idle: idle, ioWait: ioWait, cores: int64(strings.Count(stat, "\ncpu"))}
}

// Hung reports whether a run has timed out although the machine had time for it: its CPUs were idle at least half of
// the time, and it waited for disks less than a tenth of the time.
func Hung(err error, before, after CPUTimes) bool {
	total := after.total - before.total
	return errors.Is(err, ErrTimeout) && before.total > 0 && total > 0 &&
		2*(after.idle-before.idle) >= total && 10*(after.ioWait-before.ioWait)*after.cores < total
}
