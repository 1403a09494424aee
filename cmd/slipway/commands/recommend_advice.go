package commands

import (
	"fmt"
	"math"
	"slices"
	"time"

	"slipway/api"
)

const (
	// historyMin is how long a service must have been measured before there is advice.
	historyMin = 3 * 24 * time.Hour
	// margin is added to what a service was measured to need, and oomMargin to a limit that was too low.
	margin, oomMargin = 1.15, 1.2
	// cpuShare is the share of the time in which a copy has enough CPU. More is lent by the other processes of the node,
	// while more memory than reserved ends a copy.
	cpuShare = 0.95
	// cpuStep and memoryStep round advice up.
	cpuStep, memoryStep = 10, 16 * api.MiB
	// full is the share of its memory that a copy uses nearly always if it sizes itself by its limit.
	full = 0.9
)

// usage is what the busiest copy of a service has used, by time.
type usage struct{ cpu, memory []api.MetricsPoint }

// advice says what a copy of a service should reserve.
type advice struct {
	App     api.AppName     `json:"app"`
	Service api.ServiceName `json:"service"`
	Copies  int             `json:"copies"`
	Now     api.Amount      `json:"now"`
	// Used is what the busiest copy has used: the CPU nearly always, and the most memory.
	Used api.Amount `json:"used"`
	// Advice is what to reserve; nil if the rack cannot tell.
	Advice *api.Amount `json:"advice,omitempty"`
	Note   string      `json:"note,omitempty"`
}

// advise compares what a service reserves with what it has used. oom is the highest memory limit that was too low.
func advise(app api.AppName, s api.ServiceInfo, u usage, oom api.Bytes) advice {
	a := advice{App: app, Service: s.Name, Copies: s.Count, Now: api.Amount{CPU: s.CPU, Memory: s.Memory}}
	known := min(span(u.cpu), span(u.memory))
	if known > 0 {
		a.Used.CPU = api.MilliCPU(math.Ceil(1000 * quantile(u.cpu, cpuShare)))
		a.Used.Memory = api.Bytes(quantile(u.memory, 1))
	}
	if known < historyMin {
		a.Note = fmt.Sprintf("measured for %s, needs %s", days(known), days(historyMin))
		return a
	}
	need := max(margin*float64(a.Used.Memory), oomMargin*float64(oom))
	a.Advice = &api.Amount{
		CPU:    roundUp(margin*float64(a.Used.CPU), api.MilliCPU(cpuStep)),
		Memory: roundUp(need, memoryStep),
	}
	switch {
	case oom > 0:
		a.Note = fmt.Sprintf("was ended at %s of memory", oom)
	case quantile(u.memory, 0.1) >= full*float64(s.Memory):
		a.Note = "always uses nearly all of its memory; check if it sizes itself by its limit"
	}
	return a
}

// span returns the time from the first to the last value.
func span(points []api.MetricsPoint) time.Duration {
	if len(points) == 0 {
		return 0
	}
	return points[len(points)-1].At.Sub(points[0].At)
}

// quantile returns the lowest value that a share of the values does not exceed.
func quantile(points []api.MetricsPoint, share float64) float64 {
	var values []float64
	for _, p := range points {
		if !math.IsNaN(p.Value) && !math.IsInf(p.Value, 0) {
			values = append(values, p.Value)
		}
	}
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[max(0, int(math.Ceil(share*float64(len(values))))-1)]
}

// roundUp returns the next multiple of step, at least one.
func roundUp[N ~int64](value float64, step N) N {
	return max(1, N(math.Ceil(value/float64(step)))) * step
}

func days(d time.Duration) string {
	if d < 24*time.Hour {
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.3g days", d.Hours()/24)
}

// saved adds up what all services would reserve less. Parts below zero are what they would reserve more.
func saved(all []advice) (sum api.Amount) {
	for _, a := range all {
		if a.Advice != nil {
			less := a.Now.Sub(*a.Advice)
			sum.CPU += less.CPU * api.MilliCPU(a.Copies)
			sum.Memory += less.Memory * api.Bytes(a.Copies)
		}
	}
	return sum
}
