package compose

import (
	"cmp"
	"math"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"

	"slipway/manifest"
	"slipway/source/draft"
)

// In Compose a service reserves nothing and has no limit, unless it says so. Here it reserves little, so that ten fit
// on a small machine, and its limit is more than a machine has.
const (
	cpuReserved    = manifest.ComposeCPU
	memoryReserved = manifest.ComposeMemory
	memoryLimit    = manifest.ComposeNoLimit
)

// amounts are what a service reserves and may use. 0 means that it does not say.
type amounts struct{ cpu, cpuLimit, memory, memoryLimit int64 }

func amountsOf(s types.ServiceConfig) amounts {
	limits, reserved := &types.Resource{}, &types.Resource{}
	if s.Deploy != nil {
		limits, reserved = cmp.Or(s.Deploy.Resources.Limits, limits), cmp.Or(s.Deploy.Resources.Reservations, reserved)
	}
	milli := func(cores float32) int64 { return max(0, int64(math.Round(float64(cores)*1000))) }
	return amounts{
		cpu: milli(reserved.NanoCPUs.Value()), cpuLimit: milli(cmp.Or(s.CPUS, limits.NanoCPUs.Value())),
		memory:      megabytes(cmp.Or(s.MemReservation, reserved.MemoryBytes)),
		memoryLimit: megabytes(cmp.Or(s.MemLimit, limits.MemoryBytes)),
	}
}

// limit returns the memory limit of a service whose default memory is given. The rack recognizes default sizes by
// memoryLimit, so a service that asks for exactly such a size gets a slightly different limit.
func (a amounts) limit(defaultMemory int64) int64 {
	if a.cpu == cpuReserved || a.memory == defaultMemory {
		return cmp.Or(a.memoryLimit, memoryLimit-1)
	}
	return cmp.Or(a.memoryLimit, memoryLimit)
}

func megabytes(size types.UnitBytes) int64 { return max(0, (int64(size)+1<<20-1)>>20) }

// writeScale writes the number of copies and what each gets.
func (c *converter) writeScale(service *draft.Table, s types.ServiceConfig) {
	if isGlobal(s) {
		service.Flag("agent", true)
	}
	t, a := service.Table("scale"), amountsOf(s)
	if s.GetScale() != 1 {
		t.Number("count", int64(s.GetScale()))
	}
	limit := a.limit(memoryReserved)
	t.Number("cpu", min(cmp.Or(a.cpu, cpuReserved), cmp.Or(a.cpuLimit, math.MaxInt32)))
	t.Number("memory", min(cmp.Or(a.memory, memoryReserved), limit))
	t.Table("limit").Number("memory", limit)
	if a.cpuLimit > 0 {
		t.Table("limit").Number("cpu", a.cpuLimit)
	}
	for _, d := range devicesOf(s) {
		if d.Driver != "nvidia" && !slices.Contains(d.Capabilities, "gpu") && len(s.Gpus) == 0 {
			c.refuse(s.Name, []string{"deploy", "resources", "reservations", "devices"}, "a device that is no GPU", ofTheHost)
		}
		t.Number("gpu", max(1, int64(d.Count), int64(len(d.IDs))))
		if d.Count < 1 {
			c.note(c.in(s.Name), "service %s gets GPUs of its own that the rack chooses: %d", s.Name, max(1, len(d.IDs)))
		}
	}
}

func devicesOf(s types.ServiceConfig) []types.DeviceRequest {
	if s.Deploy == nil || s.Deploy.Resources.Reservations == nil {
		return s.Gpus
	}
	return slices.Concat(s.Gpus, s.Deploy.Resources.Reservations.Devices)
}
