package agent

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"slipway/api"
	"slipway/e2e/virtual"
	"slipway/runtime"
)

// stuck is an engine that never answers.
type stuck struct{}

func (stuck) Stats(ctx context.Context, _ api.ProcessID) (runtime.Stats, error) {
	<-ctx.Done()
	return runtime.Stats{}, context.Cause(ctx)
}

// TestMeasuringGivesUp: if the engine does not answer, there are no loads, and the next measurement starts.
func TestMeasuringGivesUp(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		m := newMeter(stuck{}, func() []meteredProcess { return []meteredProcess{{ID: "p1"}} })
		go m.run(ctx)
		for range 3 {
			if loads := <-m.loads; len(loads) != 0 {
				t.Errorf("loads %v of an engine that says nothing", loads)
			}
		}
		stop()
		synctest.Wait()
	})
}

func TestLoadBetweenMeasurements(t *testing.T) {
	at := time.Now()
	before := runtime.Stats{At: at, CPU: time.Second}
	l, ok := between(before, runtime.Stats{At: at.Add(10 * time.Second), CPU: 3 * time.Second, Memory: 5})
	if !ok || l != (api.Load{CPU: 200, Memory: 5}) {
		t.Errorf("%+v, %t", l, ok)
	}
	if l, ok := between(before, runtime.Stats{At: at.Add(time.Second)}); ok { // the counter was reset
		t.Errorf("%+v", l)
	}
}

// idle is an engine whose processes do nothing.
type idle struct{}

func (idle) Stats(context.Context, api.ProcessID) (runtime.Stats, error) { return runtime.Stats{}, nil }

// TestHealthIsOfCopies: only copies of a service count as healthy or not.
func TestHealthIsOfCopies(t *testing.T) {
	m := newMeter(idle{}, func() []meteredProcess {
		return []meteredProcess{{ID: "p1", Health: api.HealthHealthy}, {ID: "p2", Health: api.HealthUnhealthy}, {ID: "p3", Health: api.HealthUnknown}, {ID: "one-off"}}
	})
	m.measure(t.Context())
	reg := prometheus.NewRegistry()
	reg.MustRegister(m)
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "slipway_process_healthy" {
			continue
		}
		for _, one := range f.GetMetric() {
			got[one.GetLabel()[1].GetValue()] = one.GetGauge().GetValue()
		}
	}
	if want := map[string]float64{"p1": 1, "p2": 0, "p3": 0}; !maps.Equal(got, want) {
		t.Errorf("%v", got)
	}
}
