package server

import (
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"slipway/api"
	"slipway/raftstore"
	"slipway/raftstore/state"
	"slipway/server/calls"
)

// metrics are the counters and histograms of the server. docs/reference/metrics.md describes them.
type metrics struct {
	commits  prometheus.Histogram
	passes   prometheus.Histogram
	commands *prometheus.CounterVec
	plans    *prometheus.HistogramVec
	lacking  *prometheus.GaugeVec
}

func newMetrics() *metrics {
	return &metrics{
		commits: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "slipway_raft_commit_seconds", Help: "Time from proposing a change until it is applied, on the leader.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 14),
		}),
		passes: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "slipway_loop_pass_seconds", Help: "Duration of one pass of the leader, including its proposals.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 4, 10),
		}),
		commands: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "slipway_loop_commands_total", Help: "Commands that the leader proposed, by type.",
		}, []string{"command"}),
		plans: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "slipway_plan_processes",
			Help:    "Processes in one plan of the scheduler, by what happens to them: place or stop.",
			Buckets: []float64{1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000},
		}, []string{"move"}),
		lacking: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "slipway_content_missing",
			Help: "Images and sources that this server still has to copy from the others, by kind: image or source.",
		}, []string{"kind"}),
	}
}

// processRegistry returns a registry with the metrics of this process and of Go's runtime.
func processRegistry() *prometheus.Registry {
	reg := prometheus.NewRegistry()
	reg.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return reg
}

// register registers the server's metrics.
func (m *metrics) register(reg prometheus.Registerer, store *raftstore.Store) error {
	gauge := func(name, help string, f func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, f)
	}
	for _, c := range []prometheus.Collector{
		m.commits, m.passes, m.commands, m.plans, m.lacking, rackCollector{Store: store},
		gauge("slipway_raft_applied_index", "Index of the newest applied entry.", func() float64 {
			return float64(store.View().Index())
		}),
		gauge("slipway_leader", "1 while this server leads the rack.", func() float64 {
			if store.IsLeader() {
				return 1
			}
			return 0
		}),
	} {
		if err := reg.Register(c); err != nil {
			return err
		}
	}
	return nil
}

// missing returns a function that sets how much content of a kind is missing on this server.
func (m *metrics) missing(kind string) func(int) {
	g := m.lacking.WithLabelValues(kind)
	return func(n int) { g.Set(float64(n)) }
}

// committed records the time to commit an entry of Raft.
func (m *metrics) committed(took time.Duration) { m.commits.Observe(took.Seconds()) }

// passed records how long a pass of the leader took.
func (m *metrics) passed(took time.Duration) { m.passes.Observe(took.Seconds()) }

// proposed counts the decisions of a pass.
func (m *metrics) proposed(decided []state.Entry) {
	for _, e := range decided {
		m.commands.WithLabelValues(e.Command.Type()).Inc()
		plan, ok := e.Command.(state.ApplyPlan)
		if !ok {
			continue
		}
		for move, n := range map[string]int{"place": (&api.Plan{Place: plan.Place, Assign: plan.Assign}).Placed(),
			"stop": len(plan.Stop)} {
			if n > 0 {
				m.plans.WithLabelValues(move).Observe(float64(n))
			}
		}
	}
}

// authorizeMetrics restricts access to the metrics to this machine, and to tokens that can read every app.
func (s *Server) authorizeMetrics(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.mayReadMetrics(r) {
			w.Header().Set("WWW-Authenticate", `Bearer realm="slipway"`)
			http.Error(w, "metrics are for this machine and for tokens that may read every app; send one as a bearer token",
				http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Server) mayReadMetrics(r *http.Request) bool {
	if secret, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok {
		who, err := s.guard.Identify(strings.TrimSpace(secret))
		return err == nil && who.Can(calls.Read) && !who.For(calls.Read).Limited()
	}
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	ip := net.ParseIP(host)
	return err == nil && ip != nil && ip.IsLoopback()
}
