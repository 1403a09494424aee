package logdrains

import "github.com/prometheus/client_golang/prometheus"

var (
	linesDesc = prometheus.NewDesc(
		"slipway_drain_lines_total", "Lines of a drain, by result: sent or dropped.", []string{"drain", "result"}, nil)
	waitingDesc = prometheus.NewDesc(
		"slipway_drain_waiting_bytes", "Size of the lines that a drain has not sent yet, in bytes.", []string{"drain"}, nil)
	failingDesc = prometheus.NewDesc(
		"slipway_drain_failing", "1 while the target of a drain does not take lines.", []string{"drain"}, nil)
)

// Describe implements prometheus.Collector.
func (d *Drains) Describe(ch chan<- *prometheus.Desc) {
	ch <- linesDesc
	ch <- waitingDesc
	ch <- failingDesc
}

// Collect implements prometheus.Collector.
func (d *Drains) Collect(ch chan<- prometheus.Metric) {
	for name, c := range d.Status() {
		failing := 0.0
		if c.Problem != "" {
			failing = 1
		}
		ch <- prometheus.MustNewConstMetric(linesDesc, prometheus.CounterValue, float64(c.Sent), name, "sent")
		ch <- prometheus.MustNewConstMetric(linesDesc, prometheus.CounterValue, float64(c.Dropped), name, "dropped")
		ch <- prometheus.MustNewConstMetric(waitingDesc, prometheus.GaugeValue, float64(c.Waiting), name)
		ch <- prometheus.MustNewConstMetric(failingDesc, prometheus.GaugeValue, failing, name)
	}
}
