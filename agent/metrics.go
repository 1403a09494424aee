package agent

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/agent/health"
	"slipway/api"
)

// metrics are the agent's own metrics. docs/reference/metrics.md describes them.
type metrics struct {
	actions  *prometheus.HistogramVec
	failures *prometheus.CounterVec
	probes   *prometheus.CounterVec
	sessions prometheus.Counter
	attached prometheus.Gauge
}

func newMetrics() *metrics {
	return &metrics{
		actions: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "slipway_agent_action_seconds", Help: "Duration of successful actions, by action.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300},
		}, []string{"action"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "slipway_agent_action_failures_total", Help: "Actions that failed, by action.",
		}, []string{"action"}),
		probes: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "slipway_agent_probes_total", Help: "Health checks, by kind and result: passed or failed.",
		}, []string{"kind", "result"}),
		sessions: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "slipway_agent_sessions_total", Help: "Sessions started with a server.",
		}),
		attached: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "slipway_agent_attached", Help: "1 while a session with a server is open.",
		}),
	}
}

// register registers the agent's metrics, with 0 for what has not happened yet.
func (a *Agent) register(reg prometheus.Registerer) error {
	m := a.metrics
	for act := ActPull; act < ActForget; act++ {
		m.actions.WithLabelValues(act.String())
		m.failures.WithLabelValues(act.String())
	}
	for _, kind := range []string{health.KindHealth, health.KindLiveness, health.KindStartup} {
		m.probes.WithLabelValues(kind, "passed")
		m.probes.WithLabelValues(kind, "failed")
	}
	logBytes := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "slipway_agent_log_bytes", Help: "Size of the logs on the node, in bytes.",
	}, func() float64 {
		if a.cfg.LogBytes == nil {
			return 0
		}
		return a.cfg.LogBytes()
	})
	room := a.cfg.Node.Available()
	cpus := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "slipway_node_cpus", Help: "CPUs of the node that processes can reserve.",
	})
	cpus.Set(float64(room.CPU) / 1000)
	memory := prometheus.NewGauge(prometheus.GaugeOpts{
		Name: "slipway_node_memory_bytes", Help: "Memory of the node that processes can reserve.",
	})
	memory.Set(float64(room.Memory))
	for _, c := range []prometheus.Collector{cpus, memory, m.actions, m.failures, m.probes, m.sessions, m.attached,
		processCounts{a}, logBytes, a.meter, diskMetrics(a.lastDisk)} {
		if err := reg.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// running returns the processes whose load is measured.
func (a *Agent) running() (out []meteredProcess) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, status := range a.states {
		if status.State != api.StateRunning {
			continue
		}
		p := a.assigned[id]
		one := meteredProcess{ID: id, App: p.App, Service: p.Service, Ask: p.Ask, Sleeps: p.Spec.Scale.Idle > 0}
		if p.Kind == api.KindService {
			one.Health = cmp.Or(status.Health, api.HealthUnknown)
		}
		out = append(out, one)
	}
	return out
}

// recordAction records the result of an action.
func (m *metrics) recordAction(act Action, took time.Duration, err error) {
	if errors.Is(err, context.Canceled) {
		return // cancelled, because it was no longer needed
	}
	if err != nil {
		m.failures.WithLabelValues(act.String()).Inc()
		return
	}
	m.actions.WithLabelValues(act.String()).Observe(took.Seconds())
}

// recordProbe records the result of a probe.
func (m *metrics) recordProbe(r api.ProbeResult) {
	result := "passed"
	if r.Error != "" {
		result = "failed"
	}
	m.probes.WithLabelValues(r.Kind, result).Inc()
}

// processCounts counts the processes of the node by state at each scrape.
type processCounts struct{ agent *Agent }

var processesDesc = prometheus.NewDesc("slipway_agent_processes", "Processes of the node, by state.", []string{"state"},
	nil)

// Describe implements prometheus.Collector.
func (processCounts) Describe(ch chan<- *prometheus.Desc) { ch <- processesDesc }

// Collect implements prometheus.Collector.
func (c processCounts) Collect(ch chan<- prometheus.Metric) {
	var counts [api.StateLost + 1]int
	c.agent.mu.Lock()
	for _, s := range c.agent.states {
		counts[s.State]++
	}
	c.agent.mu.Unlock()
	for s := api.StateAssigned; s < api.StateLost; s++ { // only servers set the others
		ch <- prometheus.MustNewConstMetric(processesDesc, prometheus.GaugeValue, float64(counts[s]), s.String())
	}
}
