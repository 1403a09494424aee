package history

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/tsdb/chunkenc"
)

// Point is one value of a series, with its time in milliseconds since 1970.
type Point struct {
	At    int64
	Value float64
}

// series is one series in the current hour.
type series struct {
	chunk    *chunkenc.XORChunk
	appender chunkenc.Appender
}

func newSeries() *series {
	s := &series{chunk: chunkenc.NewXORChunk()}
	s.appender, _ = s.chunk.Appender() // an empty chunk has nothing that could be wrong
	return s
}

func seriesOf(points []Point) *series {
	s := newSeries()
	s.append(points)
	return s
}

func (s *series) append(points []Point) {
	for _, p := range points {
		s.appender.Append(0, p.At, p.Value)
	}
}

// Decode returns the points of a chunk, or an error if it is damaged.
//
// Up to version 0.2.0, a program that restarted went on at a wrong bit of its chunks. Such a chunk has a good checksum
// and often decodes without an error, to values that were never measured. But these almost never encode to the same
// bytes. The points before the restart cannot be told from the first ones after it, so none is returned.
func Decode(chunk []byte) ([]Point, error) {
	const header = 2 // bytes with the number of points
	if len(chunk) < header {
		return nil, errDamagedSeries(nil)
	}
	var from chunkenc.XORChunk
	from.Reset(chunk)
	points := make([]Point, 0, min(from.NumSamples(), 4*len(chunk))) // a point has at least two bits
	it := from.Iterator(nil)
	for it.Next() != chunkenc.ValNone {
		at, value := it.At()
		points = append(points, Point{at, value})
	}
	elsewhere := func(p Point) bool { return p.hour() != points[0].hour() }
	if it.Err() != nil || slices.ContainsFunc(points, elsewhere) || !encodesTo(points, chunk) {
		return nil, errDamagedSeries(points)
	}
	return points, nil
}

func (p Point) hour() int64 { return p.At / time.Hour.Milliseconds() }

// encodesTo reports whether a chunk is what a store writes for the points.
func encodesTo(points []Point, chunk []byte) bool {
	if bytes.Equal(seriesOf(points).chunk.Bytes(), chunk) {
		return true
	}
	// A restart at the end of a byte did no harm. If the value had not changed yet, all changes are written in 64 bits.
	change := slices.IndexFunc(points, func(p Point) bool {
		return math.Float64bits(p.Value) != math.Float64bits(points[0].Value)
	})
	if change < 0 {
		return false
	}
	s := seriesOf(points[:change])
	var err error
	if s.appender, err = s.chunk.Appender(); err != nil {
		return false
	}
	s.append(points[change:])
	return bytes.Equal(s.chunk.Bytes(), chunk)
}

// errDamagedSeries names the hour by the first point, which a restart cannot have damaged.
func errDamagedSeries(points []Point) error {
	hour := "an hour"
	if len(points) > 0 {
		hour = "the hour from " + time.UnixMilli(points[0].At).UTC().Truncate(time.Hour).Format("2006-01-02 15:04 MST")
	}
	return fmt.Errorf("damaged series are left out of %s; a restart of slipway 0.2.0 or older can cause this", hour)
}
