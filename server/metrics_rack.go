package server

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/steps/backups"
	"slipway/server/troubles"
)

// rackCollector counts the processes, nodes and apps of the rack when the metrics are read.
type rackCollector struct{ Store *raftstore.Store }

var (
	processesDesc = prometheus.NewDesc("slipway_processes", "Live processes of the rack, by state.", []string{"state"},
		nil)
	nodesDesc  = prometheus.NewDesc("slipway_nodes", "Nodes of the rack, by status.", []string{"status"}, nil)
	appsDesc   = prometheus.NewDesc("slipway_apps", "Apps of the rack.", nil, nil)
	provedDesc = prometheus.NewDesc("slipway_backup_proved_timestamp_seconds",
		"Start time of the newest proved backup of a database. Before the first backup, the creation time of the database.",
		[]string{"app", "resource"}, nil)
	disksDesc = prometheus.NewDesc("slipway_node_disks", "Ready nodes that have reported their disk, by its level.",
		[]string{"level"}, nil)
	waitingDesc = prometheus.NewDesc("slipway_services_waiting", "Services with copies that fit on no node.", nil, nil)
)

// Describe implements prometheus.Collector.
func (rackCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{processesDesc, nodesDesc, appsDesc, waitingDesc, provedDesc, disksDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c rackCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, n int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	v := c.Store.View()
	var states [api.StateLost + 1]int
	for p := range v.LiveProcesses() {
		states[p.Observed.State]++
	}
	for s := api.StatePending; s < api.StateExited; s++ {
		gauge(processesDesc, states[s], s.String())
	}
	nodes := map[api.NodeStatus]int{api.NodeReady: 0, api.NodeUnreachable: 0, api.NodeDown: 0}
	disks := map[api.DiskLevel]int{api.DiskFine: 0, api.DiskFilling: 0, api.DiskNearlyFull: 0, api.DiskFull: 0}
	for n := range v.Nodes() {
		nodes[n.Status]++
		if n.Disk != nil && n.Status == api.NodeReady {
			disks[n.Disk.Level]++
		}
	}
	for level, n := range disks {
		gauge(disksDesc, n, string(level))
	}
	for status, n := range nodes {
		gauge(nodesDesc, n, string(status))
	}
	apps, waiting := 0, 0
	for range v.Apps() {
		apps++
	}
	for s := range v.AllServices() {
		if s.Waiting != "" {
			waiting++
		}
	}
	for k, at := range backups.LastVerified(v) {
		gauge(provedDesc, int(at.Unix()), string(k.App), string(k.Service.Resource()))
	}
	gauge(appsDesc, apps)
	gauge(waitingDesc, waiting)
}

// troublesCollector exports the list of slipway status. Only the leader has it.
type troublesCollector struct {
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
func (troublesCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{troublesDesc, troubleDesc, expiryDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c troublesCollector) Collect(ch chan<- prometheus.Metric) {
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
	series := map[[4]string]bool{} // the failing routes of a service have the same labels
	for _, t := range list {
		series[[4]string{string(t.Kind), string(t.App), t.Object, t.State}] = true
	}
	for labels := range series {
		gauge(troubleDesc, 1, labels[:]...)
	}
}
