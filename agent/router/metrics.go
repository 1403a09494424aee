package router

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"slipway/agent/router/accesslog"
	"slipway/api"
)

// counters are the counters in api.RouterStatus.
type counters struct{ requests, errors, retries atomic.Uint64 }

// record counts a finished request.
func (r *Router) record(f *proxyRequest, start time.Time) {
	if f.web != nil {
		f.web.End(accesslog.Entry{At: start, Client: f.client.Addr, Scheme: f.client.Proto,
			Status: f.status, Process: f.process})
	}
	f.route.Metrics.Answered(f.status)
	if !f.admitted {
		f.route.Metrics.Refused.Inc()
		return
	}
	if f.counter != nil {
		f.counter.Count(f.number, f.status, f.broken, time.Since(start))
	}
	if f.head == 0 {
		f.head = time.Since(start)
	}
	// How long a stream, a download or an upgraded connection lasts says nothing about latency.
	if f.status != 101 {
		f.route.Metrics.Duration.Observe(f.head.Seconds())
	}
}

// register adds the collectors whose values are read at each scrape.
func (r *Router) register(reg prometheus.Registerer) error {
	for _, c := range []prometheus.Collector{
		stateCollector{r}, r.balancers, r.logs, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := reg.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// stateCollector collects the current state of the router.
type stateCollector struct{ router *Router }

var (
	processInFlightDesc = prometheus.NewDesc("slipway_router_process_in_flight",
		"Requests and upgraded connections in flight, by process.", []string{"process"}, nil)
	versionDesc = prometheus.NewDesc("slipway_router_table_version", "Version of the current route table.", nil, nil)
	routesDesc  = prometheus.NewDesc("slipway_router_routes", "Routes in the current route table.", nil, nil)
	targetsDesc = prometheus.NewDesc("slipway_router_targets", "Processes in the current route table.", nil, nil)
	clientsDesc = prometheus.NewDesc("slipway_router_client_connections", "Open client connections.", nil, nil)
	ownDesc     = prometheus.NewDesc("slipway_router_own_server_connections",
		"Client connections that the router's own HTTP/1.1 server has taken over from net/http.", nil, nil)
)

// Describe implements prometheus.Collector.
func (stateCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{processInFlightDesc, versionDesc, routesDesc, targetsDesc, clientsDesc, ownDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c stateCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	t := c.router.table.Load()
	gauge(versionDesc, float64(t.Spec.Version))
	gauge(routesDesc, float64(len(t.Spec.Routes)))
	gauge(targetsDesc, float64(len(t.Targets)))
	gauge(clientsDesc, float64(c.router.clients.Open()))
	gauge(ownDesc, float64(c.router.persistent.Open()))
	sums := make(map[api.ProcessID]int)
	for id, tg := range t.Targets {
		sums[id.Process] += tg.InFlight()
	}
	for _, d := range c.router.draining() {
		sums[d.Process] += d.InFlight
	}
	for process, n := range sums {
		gauge(processInFlightDesc, float64(n), string(process))
	}
}
