package logdrains

import (
	"fmt"

	"slipway/runtime/logfmt"
)

// queue has the lines that were read and not sent yet.
type queue struct {
	lines []logLine
	items []item
	text  []byte // of the lines
}

// item is what the drain must know about a line of its queue.
type item struct {
	source *source
	from   uint64 // the line stands for all entries from here to its own number
	lost   uint64 // lines that were deleted before they were sent
	fresh  bool   // it is a line that was never sent before
}

// Limits of a batch. Datadog accepts 1000 lines, and 5 MB as JSON, where a byte can become six.
const (
	linesMax = 1000
	bytesMax = 800 << 10
)

func (q *queue) full() bool { return len(q.lines) >= linesMax || len(q.text) >= bytesMax }

// add adds an entry, unless there is nothing to send.
func (q *queue) add(s *source, e *logfmt.Entry) {
	line := logLine{logSource: &s.logSource, Seq: e.Seq, At: e.Time, Rank: s.rank(e), Stream: e.Stream.String()}
	i := item{source: s, from: e.Seq, fresh: e.Seq >= s.counted && e.Stream != logfmt.Dropped}
	text := e.Text
	if s.System {
		line.Stream = "system"
	}
	if e.Stream == logfmt.Dropped {
		if i.from = max(e.Seq+1-e.Missing, s.counted); i.from > e.Seq {
			return // these were sent before they were deleted
		}
		i.lost, line.Stream = e.Seq+1-i.from, "system"
		text = fmt.Appendf(nil, "%d lines are missing here", i.lost)
	}
	if q.text == nil {
		q.text = make([]byte, 0, bytesMax+logfmt.TextMax)
	}
	start := len(q.text)
	q.text = append(q.text, text...)
	line.Text = q.text[start:]
	q.lines, q.items = append(q.lines, line), append(q.items, i)
	s.waits++
}

// reset empties the queue.
func (q *queue) reset() { q.lines, q.items, q.text = q.lines[:0], q.items[:0], q.text[:0] }

// places returns the first entry in the queue of each log.
func (q *queue) places() map[*source]uint64 {
	first := map[*source]uint64{}
	for _, i := range q.items {
		if at, ok := first[i.source]; !ok || i.from < at {
			first[i.source] = i.from
		}
	}
	return first
}
