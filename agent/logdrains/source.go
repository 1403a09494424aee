package logdrains

import (
	"errors"
	"io"
	"log/slog"
	"math"
	"sync"
	"time"

	"slipway/runtime/logfmt"
)

const (
	// pollMin and pollMax limit the time between two polls of a log that has nothing new. It doubles each time.
	pollMin = 20 * time.Millisecond
	pollMax = 500 * time.Millisecond
)

// source is one log that a drain sends. All numbers are those of entries.
type source struct {
	logSource
	dir    string
	reader *logfmt.Reader
	begin  uint64 // where the reader started
	read   uint64 // the next entry to put into the queue
	// head is that entry, if peeked is set. Its text belongs to the reader.
	head   logfmt.Entry
	peeked bool
	// tied is the first entry that has the time tiedAt, which is that of the last entry in the queue. It is zero until
	// there is one.
	tied   uint64
	tiedAt time.Time
	stored uint64 // the stored place, or unstored
	// counted is the first entry that was never sent. Entries before it are sent again, and not counted again.
	counted uint64
	waits   int // lines in the queue
	// flying is how many lines were sent and may not have arrived. None of them is before the entry safe.
	flying int
	safe   uint64
	ended  bool
	wait   time.Duration
	due    time.Time // when to look for new lines
	alone  time.Time // since when the process has no other open log

	mu       sync.Mutex
	position logfmt.Position // for other goroutines
}

// unstored is the place of a source whose log has no file for it yet.
const unstored = math.MaxUint64

// openSource continues a log where the drain stopped, or else at the first line after a time. It returns nil if
// everything was sent.
func openSource(l logSource, dir, reader string, created time.Time) (*source, error) {
	s := &source{logSource: l, dir: dir, reader: logfmt.NewReader(dir)}
	place, known := logfmt.ReadPlace(dir, reader)
	if known && place == logfmt.Finished {
		return nil, nil
	}
	var err error
	if known {
		err = s.reader.SeekSeq(place)
	} else {
		err = s.reader.SeekTime(created)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		_ = s.reader.Close()
		return nil, err
	}
	s.begin, s.stored, s.ended = place, place, s.reader.Ended()
	if !known {
		s.begin, s.stored = s.reader.Seq(), unstored
	}
	s.read, s.counted = s.begin, s.begin
	s.setPosition()
	return s, nil
}

func (s *source) setPosition() {
	s.mu.Lock()
	s.position = s.reader.Position()
	s.mu.Unlock()
}

// waiting returns the size of what the drain has not read yet, in bytes.
func (s *source) waiting() int64 {
	s.mu.Lock()
	p := s.position
	s.mu.Unlock()
	return logfmt.SizeAfter(s.dir, p)
}

// peek reports whether the log has a next entry, and makes it the head. After a poll without one, it does not poll
// again for a while.
func (s *source) peek(now time.Time) (bool, error) {
	if s.peeked || s.due.After(now) {
		return s.peeked, nil
	}
	var err error
	switch s.head, err = s.reader.Next(); {
	case errors.Is(err, io.EOF):
		s.ended = s.reader.Ended()
		s.due = now.Add(s.wait)
		s.wait = min(max(2*s.wait, pollMin), pollMax)
		return false, nil
	case err != nil:
		s.due = now.Add(pollMax)
		return false, err
	case s.head.Stream == logfmt.Dropped:
		// The note about deleted entries belongs before those that follow, however old they are.
		if at := logfmt.SegmentTime(s.dir, s.head.Seq+1); at.Before(s.head.Time) {
			s.head.Time = at
		}
	}
	s.peeked, s.ended, s.wait = true, false, 0
	return true, nil
}

// take moves the head into a queue.
func (s *source) take(q *queue) {
	q.add(s, &s.head)
	s.read, s.peeked = s.head.Seq+1, false
}

// rank returns how many entries before e have the same time. It is the same when e is sent again, also after a restart.
func (s *source) rank(e *logfmt.Entry) int {
	if e.Stream == logfmt.Dropped {
		return 0
	}
	switch {
	case s.tied == 0:
		s.tied, s.tiedAt = s.firstAt(e), e.Time
	case !e.Time.Equal(s.tiedAt):
		s.tied, s.tiedAt = e.Seq, e.Time
	}
	return int(e.Seq - s.tied)
}

// firstAt returns the first entry in the files that has the time of e.
func (s *source) firstAt(e *logfmt.Entry) uint64 {
	r := logfmt.NewReader(s.dir)
	defer r.Close()
	if e.Seq == 1 || r.SeekTime(e.Time.Add(-time.Nanosecond)) != nil { // a segment may begin among equal times
		return e.Seq
	}
	for {
		first, err := r.Next()
		switch {
		case err != nil || first.Seq >= e.Seq || first.Time.After(e.Time):
			return e.Seq
		case first.Time.Equal(e.Time):
			return first.Seq
		}
	}
}

// absentMax is how long a drain waits for a log that does not exist, after the other log of the process has ended.
const absentMax = time.Minute

// complete reports whether nothing more has to be sent. alone means that the other log of the process is complete.
func (s *source) complete(alone bool, now time.Time) bool {
	if alone && s.reader.Seq() == 0 {
		if s.alone.IsZero() {
			s.alone = now
		}
		return now.Sub(s.alone) > absentMax
	}
	return s.ended && s.waits == 0 && s.flying == 0
}

// sent records that the entries from one to another were sent.
func (s *source) sent(from, seq uint64) {
	s.counted = max(s.counted, seq+1)
	if s.flying == 0 {
		s.safe = from
	}
	s.flying++
}

// arrived records that the oldest lines that were sent have arrived, up to an entry.
func (s *source) arrived(last uint64, lines int) {
	s.flying -= lines
	s.safe = last + 1
}

// place returns the first entry that is not known to have arrived. queued has the first one in the queue of each log.
func (s *source) place(queued map[*source]uint64) uint64 {
	place, ok := queued[s]
	if !ok {
		place = s.read
	}
	if s.flying > 0 {
		place = min(place, s.safe)
	}
	return place
}

// rewind goes back to an entry.
func (s *source) rewind(to uint64) error {
	s.flying, s.waits = 0, 0
	if to >= s.read {
		return nil
	}
	s.read, s.wait, s.due, s.ended, s.peeked, s.tied = to, 0, time.Time{}, false, false, 0
	return s.reader.SeekSeq(to)
}

// store writes the place where the drain goes on after a restart.
func (s *source) store(reader string, place uint64, log *slog.Logger) {
	if place == s.stored {
		return
	}
	if err := logfmt.WritePlace(s.dir, reader, place); err != nil {
		log.Debug("position of log drain not stored", "process", s.Process, "err", err) // log deleted, or disk full
		return
	}
	s.stored = place
}
