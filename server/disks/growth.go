package disks

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"slipway/api"
	"slipway/internal/history"
	"slipway/server/panics"
	"slipway/server/steps/reclaim"
	"slipway/server/term"
	"slipway/server/troubles"
)

const (
	availableMetric = "slipway_disk_available_bytes"
	// Each day's figure is the highest of sampleSpan, which leaves out what a build or a proof takes for a while.
	firstSample, sampleEvery, sampleSpan = 10 * time.Minute, time.Hour, 2 * time.Hour
)

func newAvailableGauge() *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: availableMetric,
		Help: "Free space of a disk, plus the caches, old images and old logs on it. The leader measures it hourly.",
	}, []string{"machine", "path"})
}

// past has what was available on each disk today, yesterday and the day before.
type past map[string][3]api.Bytes

func diskKey(machine, path string) string { return machine + ":" + path }

func (p past) add(disk string, daysAgo int, available api.Bytes) {
	days := p[disk]
	days[daysAgo] = max(days[daysAgo], available)
	p[disk] = days
}

// readPast returns what a server recorded while it was the leader.
func readPast(h *history.Store, now time.Time) (past, error) {
	found := past{}
	q := history.Query{Matchers: []history.Matcher{{Name: "__name__", Op: "=", Value: availableMetric}}}
	for daysAgo := range 3 {
		q.To = now.Add(-24 * time.Hour * time.Duration(daysAgo))
		q.From = q.To.Add(-sampleSpan)
		err := h.Read(q, func(all []history.Series) error {
			for _, s := range all {
				names := labels.FromStrings(s.Labels...)
				points, _ := history.Decode(s.Chunk) // a damaged hour is a gap
				for _, p := range points {
					if p.At >= q.From.UnixMilli() && p.At <= q.To.UnixMilli() {
						found.add(diskKey(names.Get("machine"), names.Get("path")), daysAgo, api.Bytes(p.Value))
					}
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}

// watchGrowth measures all disks regularly and predicts which will fill, until ctx ends.
func (m *Manager) watchGrowth(ctx context.Context) {
	for wait := firstSample; term.Sleep(ctx, wait); wait = sampleEvery {
		func() {
			defer panics.Recover(ctx)
			m.predict(ctx, m.measure(ctx, false))
		}()
	}
}

// predict records what is available on each disk, and compares it with the last two days.
func (m *Manager) predict(ctx context.Context, report *api.DiskReport) {
	replies, _ := m.askServers(ctx, Request{Past: true}) // with a gap, there is no forecast
	known := past{}
	for _, r := range replies {
		for disk, days := range r.Past {
			for daysAgo, available := range days {
				known.add(disk, daysAgo, available)
			}
		}
	}
	var growing []troubles.GrowingDisk
	m.available.Reset()
	for _, d := range report.Disks {
		key := diskKey(d.Machine, d.Path)
		available := reclaim.Available(d.DiskUsage)
		m.available.WithLabelValues(d.Machine, d.Path).Set(float64(available))
		known.add(key, 0, available)
		if forecast, soon := reclaim.Predict(d.Size, known[key]); soon {
			growing = append(growing, troubles.GrowingDisk{MachineDisk: d, Forecast: forecast})
		}
	}
	slices.SortStableFunc(growing, func(a, b troubles.GrowingDisk) int { return a.Days - b.Days })
	m.note(func(f *troubles.Disks) { f.Growing = growing })
}
