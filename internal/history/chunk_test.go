package history

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// TestValuesAfterRestarts: a program reads back what it wrote, at whatever bit of a chunk it restarts.
func TestValuesAfterRestarts(t *testing.T) {
	for before := 1; before <= 16; before++ {
		dir, at := t.TempDir(), noon
		var want []float64
		for _, samples := range []int{before, 10, 3} {
			s := open(t, dir)
			for range samples {
				at = at.Add(10*time.Second + time.Duration(len(want)%3)*time.Millisecond)
				want = append(want, float64(len(want)+1))
				add(t, s, at, want[len(want)-1])
			}
			if got := values(t, s, noon, at); !slices.Equal(got, want) {
				t.Fatalf("a restart after %d samples: %.3g", before, got)
			}
			if err := s.Close(at); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// restartedByRelease returns the series that version 0.2.0 has if it restarts before one of the points.
func restartedByRelease(t testing.TB, points []Point, before int) *series {
	s := &series{chunk: chunkenc.NewXORChunk()}
	s.chunk.Reset(slices.Clone(seriesOf(points[:before]).chunk.Bytes()))
	var err error
	if s.appender, err = s.chunk.Appender(); err != nil {
		t.Fatal(err)
	}
	// The library of that version lost the number of free bits in the last byte, and continued with a new byte.
	free := reflect.ValueOf(s.chunk).Elem().FieldByName("b").FieldByName("count")
	reflect.NewAt(free.Type(), free.Addr().UnsafePointer()).Elem().SetZero()
	s.append(points[before:])
	return s
}

// measured returns the points of a constant, a gauge, a counter or a ratio, with a pause before one of them.
func measured(random *rand.Rand, n, pause int) (points []Point) {
	at, value, kind := noon.UnixMilli(), 45.0, random.IntN(4)
	for i := range n {
		if at += 10_000 + random.Int64N(3); i == pause {
			at += 500 + random.Int64N(60_000)
		}
		if random.IntN(3) == 0 {
			value = []float64{value, float64(random.IntN(100)), value + float64(random.IntN(5000)), random.Float64()}[kind]
		}
		points = append(points, Point{at, value})
	}
	return points
}

// TestChunksOfARelease: each chunk that a restart of a released version left whole is read. Of the damaged ones, less
// than one in a hundred gives a value that was not measured.
func TestChunksOfARelease(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	whole, damaged, silent, missed := 0, 0, 0, 0
	for range 5000 {
		before := 1 + random.IntN(150)
		want := measured(random, before+1+random.IntN(150), before)
		chunk := restartedByRelease(t, want, before).chunk
		var plain []Point
		it := chunk.Iterator(nil)
		for it.Next() != chunkenc.ValNone {
			at, value := it.At()
			plain = append(plain, Point{at, value})
		}
		got, err := Decode(chunk.Bytes())
		if slices.Equal(plain, want) {
			if whole++; !slices.Equal(got, want) {
				t.Fatalf("a whole chunk is refused: %v", err)
			}
			continue
		}
		if damaged++; it.Err() == nil {
			silent++
		}
		if slices.ContainsFunc(got, func(p Point) bool {
			return !slices.ContainsFunc(want, func(w Point) bool { return w.Value == p.Value })
		}) {
			missed++
		}
	}
	t.Logf("%d whole, %d damaged, %d of them without an error, %d missed", whole, damaged, silent, missed)
	if whole == 0 || damaged == 0 || silent < 10*missed || 100*missed > damaged {
		t.Error("too many are missed, or the cases are too kind")
	}
}

// TestDamagedSeriesBeginsAnew: after an upgrade, new samples do not go into a chunk that the old version has damaged.
func TestDamagedSeriesBeginsAnew(t *testing.T) {
	points := measured(rand.New(rand.NewPCG(1, 2)), 20, 5)
	for i := range points {
		points[i].Value = float64(i)
	}
	s := open(t, t.TempDir())
	bad := restartedByRelease(t, points, 5)
	if _, err := Decode(bad.chunk.Bytes()); err == nil {
		t.Fatal("the chunk is whole")
	}
	if err := writeFile(s.path(hourOf(noon)), map[string]*series{
		Key("__name__", "load", "app", "shop"): bad, Key("__name__", "load", "app", "blog"): seriesOf(points),
	}); err != nil {
		t.Fatal(err)
	}
	add(t, s, noon.Add(10*time.Minute), 45)
	if got := values(t, s, noon, noon); !slices.Equal(got, []float64{45}) {
		t.Errorf("the damaged series has %.3g", got)
	}
	if n := s.current[Key("__name__", "load", "app", "blog")].chunk.NumSamples(); n != len(points)+1 {
		t.Errorf("the whole series has %d samples", n)
	}
}

func FuzzDecode(f *testing.F) {
	points := append(measured(rand.New(rand.NewPCG(1, 2)), 20, 5), Point{noon.UnixMilli(), math.NaN()})
	f.Add(seriesOf(points).chunk.Bytes())
	f.Add(restartedByRelease(f, points, 5).chunk.Bytes())
	f.Add([]byte{1})
	f.Add([]byte{255, 255})
	f.Fuzz(func(t *testing.T, chunk []byte) {
		points, err := Decode(chunk)
		if err != nil {
			return
		}
		if again, err := Decode(seriesOf(points).chunk.Bytes()); err != nil || len(again) != len(points) {
			t.Errorf("%d points become %d: %v", len(points), len(again), err)
		}
	})
}
