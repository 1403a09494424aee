package counts

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/troubles"
)

// Troubles exports the list of slipway status. Only the leader has it.
type Troubles struct {
	Store *raftstore.Store
	// Find returns the troubles of an app, or all for "".
	Find func(*state.View, api.AppName) ([]api.Trouble, error)
}

var (
	troublesDesc = prometheus.NewDesc("slipway_troubles", "Troubles that slipway status lists. Only the leader has it.",
		nil, nil)
	troubleDesc = prometheus.NewDesc("slipway_trouble", "1 for each trouble that slipway status lists, on the leader.",
		[]string{"kind", "app", "object", "state"}, nil)
	expiryDesc = prometheus.NewDesc("slipway_certificate_expiry_timestamp_seconds",
		"End of the certificate of a domain. The app is empty for names below the domain of the rack.",
		[]string{"app", "host"}, nil)
)

// Describe implements prometheus.Collector.
func (Troubles) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{troublesDesc, troubleDesc, expiryDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c Troubles) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, n int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	v := c.Store.View()
	for _, e := range troubles.Expiries(v, time.Now()) {
		gauge(expiryDesc, e.Until.Unix(), string(e.App), e.Host)
	}
	if !c.Store.IsLeader() {
		return
	}
	list, err := c.Find(v, "")
	if err != nil {
		ch <- prometheus.NewInvalidMetric(troublesDesc, err)
		return
	}
	gauge(troublesDesc, int64(len(list)))
	for _, t := range list {
		gauge(troubleDesc, 1, string(t.Kind), string(t.App), t.Object, t.State)
	}
}
