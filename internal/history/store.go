package history

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// ageMax is how long samples are kept, unless they need more than sizeMax bytes.
	ageMax  = 7 * 24 * time.Hour
	sizeMax = 256 << 20
	// seriesMax limits how many series an hour can have. An app that puts request IDs into its labels must not fill the
	// memory of the node.
	seriesMax = 20_000
	saveEvery = 5 * time.Minute
	suffix    = ".metrics"
)

// Store is the history of one program. It may be used by several goroutines.
type Store struct {
	dir string
	log *slog.Logger

	mu      sync.Mutex
	hour    int64 // of the samples in memory, since 1970
	current map[string]*series
	saved   time.Time
	full    bool // the limit of series was reached in this hour
	// owned counts the series that each owner has added in this hour. dropped has the last note for each app.
	owned   map[string]int
	dropped map[string]time.Time
}

// Sample is one value of a series.
type Sample struct {
	Labels string // see Key
	Value  float64
}

// Open opens the history in a directory, and creates it if there is none.
func Open(dir string, log *slog.Logger) (*Store, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("history of metrics: %w", err)
	}
	return &Store{dir: dir, log: log, hour: -1}, nil
}

func hourOf(at time.Time) int64 { return at.Unix() / 3600 }

func (s *Store) path(hour int64) string {
	return filepath.Join(s.dir, strconv.FormatInt(hour, 10)+suffix)
}

// Add adds samples that were taken at a time.
func (s *Store) Add(at time.Time, samples []Sample) error { return s.AddWithin(at, Share{}, samples) }

// AddWithin adds samples, but no more new series than a share allows.
func (s *Store) AddWithin(at time.Time, share Share, samples []Sample) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enter(at)
	for _, sample := range samples {
		one := s.current[sample.Labels]
		if one == nil {
			if !s.admits(share) {
				s.noteDropped(at, sample.Labels)
				continue
			}
			one = newSeries()
			s.current[sample.Labels] = one
		}
		one.appender.Append(0, at.UnixMilli(), sample.Value)
	}
	if at.Sub(s.saved) < saveEvery {
		return nil
	}
	return s.save(at)
}

// enter makes the hour of at the current one. If the clock was set back, the hour may have a file already.
func (s *Store) enter(at time.Time) {
	hour := hourOf(at)
	if hour == s.hour {
		return
	}
	if s.hour >= 0 {
		if err := s.save(at); err != nil {
			s.log.Warn("the last minutes of an hour are not in the history", "err", err)
		}
	}
	s.hour, s.current, s.full, s.saved = hour, map[string]*series{}, false, at
	s.owned, s.dropped = map[string]int{}, map[string]time.Time{}
	damaged := 0
	err := readFile(s.path(hour), func(labels string, chunk []byte) error {
		// The bytes of a chunk do not say at which bit it ends, so nothing can be appended to them.
		if points, err := Decode(chunk); err == nil {
			s.current[labels] = seriesOf(points)
		} else {
			damaged++
		}
		return nil
	})
	if damaged > 0 {
		s.log.Warn("damaged series of this hour begin anew", "series", damaged)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("metrics of this hour begin anew", "err", err)
		clear(s.current)
	}
}

// save writes the current hour, and removes what is too old.
func (s *Store) save(now time.Time) error {
	s.saved = now // a full disk is not asked again with each sample
	if len(s.current) == 0 {
		return nil
	}
	if err := writeFile(s.path(s.hour), s.current); err != nil {
		return fmt.Errorf("history of metrics: %w", err)
	}
	return s.expire(now)
}

// Close writes what is only in memory.
func (s *Store) Close(now time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.save(now)
}

// expire removes the files that are too old, and the oldest ones if all together are too large. A file from the future
// is one of a clock that was wrong.
func (s *Store) expire(now time.Time) error {
	hours, err := s.hours()
	if err != nil {
		return err
	}
	size := int64(0)
	for _, hour := range slices.Backward(hours) {
		info, err := os.Stat(s.path(hour))
		if err != nil {
			return fmt.Errorf("history of metrics: %w", err)
		}
		size += info.Size()
		old := hour < hourOf(now.Add(-ageMax)) || hour > hourOf(now)+1 || size > sizeMax && hour != s.hour
		if !old {
			continue
		}
		if err := os.Remove(s.path(hour)); err != nil {
			return fmt.Errorf("history of metrics: %w", err)
		}
	}
	return nil
}

// hours returns the hours that have a file, the oldest first.
func (s *Store) hours() ([]int64, error) {
	list, err := os.ReadDir(s.dir)
	if err != nil {
		return nil, fmt.Errorf("history of metrics: %w", err)
	}
	var hours []int64
	for _, f := range list {
		name, ours := strings.CutSuffix(f.Name(), suffix)
		if hour, err := strconv.ParseInt(name, 10, 64); ours && err == nil {
			hours = append(hours, hour)
		}
	}
	slices.Sort(hours)
	return hours, nil
}
