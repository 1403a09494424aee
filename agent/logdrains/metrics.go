package logdrains

import "github.com/prometheus/client_golang/prometheus"

var (
	linesDesc = prometheus.NewDesc(
		"slipway_drain_lines_total", "Log lines of a log drain, by result: sent or dropped.", []string{"drain", "result"}, nil)
	waitingDesc = prometheus.NewDesc(
		"slipway_drain_waiting_bytes", "Size of the log lines that a log drain has not sent yet, in bytes.", []string{"drain"}, nil)
	failingDesc = prometheus.NewDesc(
		"slipway_drain_failing", "1 while the target of a log drain does not accept log lines.", []string{"drain"}, nil)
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
