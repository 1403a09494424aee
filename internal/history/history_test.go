package history

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func open(t *testing.T, dir string) *Store {
	t.Helper()
	s, err := Open(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func add(t *testing.T, s *Store, at time.Time, value float64) {
	t.Helper()
	if err := s.Add(at, []Sample{{Key("__name__", "load", "app", "shop"), value}, {Key("__name__", "load", "app", "blog"), -value}}); err != nil {
		t.Fatal(err)
	}
}

// values returns what a store has for the app shop, in the order in which it comes.
func values(t *testing.T, s *Store, from, to time.Time) (out []float64) {
	t.Helper()
	q := Query{From: from, To: to, Matchers: []Matcher{{"__name__", "=", "load"}, {"app", "=~", "sh.*"}, {"node", "=", ""}}}
	err := s.Read(q, func(all []Series) error {
		for _, one := range all {
			if !slices.Equal(one.Labels, []string{"__name__", "load", "app", "shop"}) {
				t.Errorf("series %q", one.Labels)
			}
			points, err := Decode(one.Chunk)
			if err != nil {
				return err
			}
			for _, p := range points {
				out = append(out, p.Value)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// TestHoursAreKept: samples survive a restart, also one in the middle of an hour, and a week later they are gone.
func TestHoursAreKept(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	add(t, s, noon, 1)
	add(t, s, noon.Add(time.Hour), 2)
	if err := s.Close(noon.Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	s = open(t, dir)
	if got := values(t, s, noon, noon.Add(2*time.Hour)); !slices.Equal(got, []float64{1, 2}) {
		t.Errorf("after a restart: %v", got)
	}
	add(t, s, noon.Add(time.Hour+time.Minute), 3)
	if got := values(t, s, noon.Add(time.Hour), noon.Add(2*time.Hour)); !slices.Equal(got, []float64{2, 3}) {
		t.Errorf("the hour goes on as %v", got)
	}
	add(t, s, noon.Add(ageMax+2*time.Hour), 4)
	if err := s.Close(noon.Add(ageMax + 2*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if got := values(t, s, noon, noon.Add(ageMax+2*time.Hour)); !slices.Equal(got, []float64{4}) {
		t.Errorf("a week later: %v", got)
	}
}

// TestClockSetBack: a clock that was a day ahead for a moment costs nothing but the samples of that moment.
func TestClockSetBack(t *testing.T) {
	s := open(t, t.TempDir())
	add(t, s, noon, 1)
	add(t, s, noon.Add(24*time.Hour), 2)
	add(t, s, noon.Add(time.Minute), 3)
	add(t, s, noon.Add(30*time.Second), 4)
	if got := values(t, s, noon, noon.Add(time.Hour)); !slices.Equal(got, []float64{1, 3, 4}) {
		t.Errorf("%v", got)
	}
	if err := s.Close(noon.Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if hours, err := s.hours(); err != nil || len(hours) != 1 {
		t.Errorf("hours %v, %v", hours, err)
	}
}

// TestDamagedHour: each damaged file costs its hour, and nothing else.
func TestDamagedHour(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"empty":       func([]byte) []byte { return nil },
		"cut":         func(b []byte) []byte { return b[:len(b)/2] },
		"one bit":     func(b []byte) []byte { b[len(b)/2] ^= 1; return b },
		"other bytes": func([]byte) []byte { return []byte(strings.Repeat("x", 100)) },
	} {
		dir := t.TempDir()
		s := open(t, dir)
		add(t, s, noon, 1)
		add(t, s, noon.Add(time.Hour), 2)
		if err := s.Close(noon.Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		path := s.path(hourOf(noon))
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, damage(b), 0o600); err != nil {
			t.Fatal(err)
		}
		s = open(t, dir)
		if got := values(t, s, noon, noon.Add(2*time.Hour)); !slices.Equal(got, []float64{2}) {
			t.Errorf("%s: %v", name, got)
		}
		add(t, s, noon.Add(time.Minute), 3)
		if got := values(t, s, noon, noon.Add(time.Minute)); !slices.Equal(got, []float64{3}) {
			t.Errorf("%s: the hour goes on as %v", name, got)
		}
	}
}

// TestTooManySeries: an app that makes a new series each time cannot fill the memory.
func TestTooManySeries(t *testing.T) {
	s := open(t, t.TempDir())
	var samples []Sample
	for i := range seriesMax + 10 {
		samples = append(samples, Sample{Key("__name__", "load", "id", strings.Repeat("i", 1+i%7)+time.Duration(i).String()), 1})
	}
	if err := s.Add(noon, samples); err != nil {
		t.Fatal(err)
	}
	if len(s.current) != seriesMax || !s.full {
		t.Errorf("%d series", len(s.current))
	}
}

// TestNamesOfMetrics: the history has the names that Prometheus gives to the same metrics.
func TestNamesOfMetrics(t *testing.T) {
	reg := prometheus.NewRegistry()
	h := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "wait_seconds", Buckets: []float64{0.5, 1}})
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "calls_total"})
	reg.MustRegister(h, c, prometheus.NewGauge(prometheus.GaugeOpts{Name: "go_threads"}))
	h.Observe(0.7)
	c.Inc()
	var got []string
	for _, s := range (Job{"agent", Own(reg)}).samples(t.Context(), "n1") {
		got = append(got, strings.ReplaceAll(s.Labels, separator, " "))
	}
	want := []string{
		"__name__ up job agent instance n1",
		"__name__ calls_total job agent instance n1",
		"__name__ wait_seconds_bucket job agent instance n1 le 0.5",
		"__name__ wait_seconds_bucket job agent instance n1 le 1",
		"__name__ wait_seconds_bucket job agent instance n1 le +Inf",
		"__name__ wait_seconds_sum job agent instance n1",
		"__name__ wait_seconds_count job agent instance n1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func FuzzReadFile(f *testing.F) {
	s, err := Open(f.TempDir(), slog.New(slog.DiscardHandler))
	if err != nil {
		f.Fatal(err)
	}
	if err := s.Add(noon, []Sample{{Key("__name__", "load"), 1}}); err != nil {
		f.Fatal(err)
	}
	if err := s.Close(noon); err != nil {
		f.Fatal(err)
	}
	good, err := os.ReadFile(s.path(hourOf(noon)))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	f.Fuzz(func(t *testing.T, b []byte) {
		path := filepath.Join(t.TempDir(), "1"+suffix)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
		_ = readFile(path, func(string, []byte) error { return nil }) // must not panic
	})
}
