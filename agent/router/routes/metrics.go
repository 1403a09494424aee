package routes

import (
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/agent/router/stats"
	"slipway/api"
)

// Metrics are the router's Prometheus metrics, by app and service.
type Metrics struct {
	requests *prometheus.CounterVec
	duration *prometheus.HistogramVec
	retries  *prometheus.CounterVec
	cut      *prometheus.CounterVec
	errors   *prometheus.CounterVec
	upstream *prometheus.CounterVec
	refused  *prometheus.CounterVec
	shed     *prometheus.CounterVec
	calls    *prometheus.CounterVec
	inFlight *prometheus.GaugeVec

	mu sync.Mutex

	routes map[api.ServiceKey]*ServiceMetrics
}

// ServiceMetrics are the metrics of one service, looked up once.
type ServiceMetrics struct {
	requests *prometheus.CounterVec // of this service, by code
	upstream *prometheus.CounterVec // of this service, by reason
	calls    *prometheus.CounterVec // of this service, by status of gRPC
	Refused  prometheus.Counter
	Shed     prometheus.Counter
	Duration prometheus.Observer
	Retries  prometheus.Counter
	Cut      prometheus.Counter
	Errors   prometheus.Counter
	InFlight prometheus.Gauge
	ByRoute  stats.Service
	// codes caches the counters by status, so that a request does not have to look them up by label.
	codes [500]atomic.Pointer[prometheus.Counter] // index 0 is status 100
	// statuses does the same for calls.
	statuses [len(grpcStatuses)]atomic.Pointer[prometheus.Counter]
}

// Answered counts a response by its status.
func (rm *ServiceMetrics) Answered(status int) {
	i := status - 100
	if i < 0 || i >= len(rm.codes) {
		return
	}
	c := rm.codes[i].Load()
	if c == nil {
		made := rm.requests.WithLabelValues(strconv.Itoa(status))
		c = &made
		rm.codes[i].Store(c)
	}
	(*c).Inc()
}

// Failed counts an attempt that failed because of the process.
func (rm *ServiceMetrics) Failed(reason string) { rm.upstream.WithLabelValues(reason).Inc() }

// NewMetrics registers the metrics.
func NewMetrics(reg prometheus.Registerer) (*Metrics, error) {
	labels := []string{"app", "service"}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "slipway_router_" + name, Help: help}, labels)
	}
	m := &Metrics{
		requests: counter("requests_total",
			"Requests answered, by status. A gRPC call has the one that means the same.", "app", "service", "code"),
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "slipway_router_request_seconds",
			Help:    "Time from the head of a request to the head of its response, without refused requests.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60},
		}, labels),
		retries: counter("retries_total", "Requests sent again after a failure.", labels...),
		cut:     counter("responses_cut_total", "Responses that ended before their body was complete.", labels...),
		errors:  counter("errors_total", "Requests that the router itself answered with 502, 503 or 504.", labels...),
		upstream: counter("upstream_errors_total",
			"Attempts without a complete response, by reason: connect, timeout or broken.",
			"app", "service", "reason"),
		refused: counter("refused_total",
			"Requests that were not meant for a process: the router redirected them, or refused them by a rule or a pause.",
			labels...),
		shed: counter("shed_total", "Requests answered with 503 because the service was overloaded.", labels...),
		calls: counter("grpc_calls_total", "Calls that a process has ended, by their status of gRPC.",
			"app", "service", "status"),
		inFlight: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "slipway_router_in_flight",
			Help: "Requests and upgraded connections in flight.",
		}, labels),
		routes: make(map[api.ServiceKey]*ServiceMetrics),
	}
	for _, c := range []prometheus.Collector{
		m.requests, m.duration, m.retries, m.cut, m.errors, m.upstream, m.refused, m.shed, m.calls, m.inFlight,
	} {
		if err := reg.Register(c); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// Of returns the metrics of a service.
func (m *Metrics) Of(key api.ServiceKey) *ServiceMetrics {
	m.mu.Lock()
	defer m.mu.Unlock()
	if rm := m.routes[key]; rm != nil {
		return rm
	}
	app, service := string(key.App), string(key.Service)
	labels := prometheus.Labels{"app": app, "service": service}
	rm := &ServiceMetrics{
		requests: m.requests.MustCurryWith(labels),
		upstream: m.upstream.MustCurryWith(labels),
		calls:    m.calls.MustCurryWith(labels),
		Refused:  m.refused.WithLabelValues(app, service),
		Shed:     m.shed.WithLabelValues(app, service),
		Duration: m.duration.WithLabelValues(app, service),
		Retries:  m.retries.WithLabelValues(app, service),
		Cut:      m.cut.WithLabelValues(app, service),
		Errors:   m.errors.WithLabelValues(app, service),
		InFlight: m.inFlight.WithLabelValues(app, service),
	}
	m.routes[key] = rm
	return rm
}

// Keep deletes the metrics of services that are not in the table.
func (m *Metrics) Keep(spec api.RouteTable) {
	named := make(map[api.ServiceKey]bool, len(spec.Routes))
	for _, rs := range spec.Routes {
		named[rs.Key] = true
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for key := range m.routes {
		if named[key] {
			continue
		}
		delete(m.routes, key)
		labels := prometheus.Labels{"app": string(key.App), "service": string(key.Service)}
		m.requests.DeletePartialMatch(labels)
		m.duration.DeletePartialMatch(labels)
		m.retries.DeletePartialMatch(labels)
		m.cut.DeletePartialMatch(labels)
		m.errors.DeletePartialMatch(labels)
		m.upstream.DeletePartialMatch(labels)
		m.refused.DeletePartialMatch(labels)
		m.shed.DeletePartialMatch(labels)
		m.calls.DeletePartialMatch(labels)
		m.inFlight.DeletePartialMatch(labels)
	}
}
