package wal

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"time"
)

// The layout of a binary log of version 4, which MySQL and MariaDB share. A file begins with binlogMagic. Each event
// has a header with its time, its type and its length. The first one describes the others.
const (
	binlogMagic = "\xfebin"
	eventHeader = 19
	// eventKept is how much of an event is looked at.
	eventKept = 64 << 10

	eventQuery       = 2
	eventDescription = 15
	eventCommit      = 16
	eventPrepare     = 38
	// MySQL begins each transaction with one of the first three, and may compress the rest of it into the fourth.
	eventGTID, eventAnonymous, eventTagged, eventPayload = 33, 34, 42, 40
	// MariaDB begins it with the first, whose flags say if it is one statement without a commit. That may be compressed.
	eventMariaGTID, eventMariaCompressed = 162, 165
)

// span is a part of a log.
type span struct{ start, end lsn }

// cutAt says which transactions a restore applies: the whole ones between two positions, up to the first that is not
// before a time. The zero time ends nothing.
type cutAt struct {
	from, to lsn
	before   time.Time
}

// spans returns the events of these transactions, each file with the event that describes it. log begins with the first
// of the files.
func (c cutAt) spans(log io.Reader, files path) (all []span, err error) {
	for i, f := range files {
		end := c.to
		if i+1 < len(files) {
			end = min(end, files[i+1].at)
		}
		if end <= f.at {
			break
		}
		file := io.LimitReader(log, int64(end-f.at))
		found, stopped, err := c.inFile(&events{in: bufio.NewReaderSize(file, eventKept), at: f.at})
		all = append(all, found...)
		if err != nil || stopped {
			return all, err
		}
	}
	return all, nil
}

// inFile is spans for one file. After a crash, that may end in the middle of a transaction, which was not committed.
// stopped means that it has come to the time.
func (c cutAt) inFile(in *events) (found []span, stopped bool, err error) {
	description, err := in.begin()
	for err == nil {
		var t transaction
		switch t, err = in.next(); {
		case err != nil, t.start < c.from:
		case !c.before.IsZero() && !t.at.Before(c.before):
			return found, true, nil
		case found == nil:
			found = []span{description, t.span}
		default:
			found[1].end = t.end
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return found, false, err
}

// events reads a file of a binary log. Its methods return io.EOF if that ends too early.
type events struct {
	in *bufio.Reader
	at lsn
	// checksum is how many bytes of one each event ends with.
	checksum int
}

type event struct {
	span
	kind byte
	at   time.Time
	body []byte // nil if it is too long to matter
}

// transaction is a whole one, with the latest time of its events.
type transaction struct {
	span
	at time.Time
}

// begin reads up to the end of the first event.
func (r *events) begin() (span, error) {
	magic, err := r.in.Peek(len(binlogMagic))
	if err != nil {
		return span{}, err
	}
	if string(magic) != binlogMagic {
		return span{}, invalid("the archive has no binary log at %d", uint64(r.at))
	}
	_, _ = r.in.Discard(len(magic)) // they are in the buffer
	r.at += lsn(len(magic))
	e, err := r.event()
	if err == nil && (e.kind != eventDescription || len(e.body) < 5) {
		return span{}, invalid("the binary log at %d does not describe its events", uint64(e.start))
	}
	if err == nil && e.body[len(e.body)-5] == 1 {
		r.checksum = 4
	}
	return e.span, err
}

func (r *events) event() (e event, err error) {
	head, err := r.in.Peek(eventHeader)
	if err != nil {
		return e, err
	}
	length := int(binary.LittleEndian.Uint32(head[9:]))
	if length < eventHeader+r.checksum {
		return e, invalid("the binary log has no event at %d", uint64(r.at))
	}
	written := time.Unix(int64(binary.LittleEndian.Uint32(head)), 0)
	e = event{span: span{r.at, r.at + lsn(length)}, kind: head[4], at: written}
	if length <= eventKept {
		whole, err := r.in.Peek(length)
		if err != nil {
			return e, err
		}
		e.body = whole[eventHeader : length-r.checksum] // valid until the next event
	}
	_, err = r.in.Discard(length)
	r.at = e.end
	return e, err
}

// next returns the next transaction.
func (r *events) next() (t transaction, err error) {
	open, single := false, false // single means that its next statement is all of it
	for {
		e, err := r.event()
		if err != nil {
			return t, err
		}
		ends := false
		switch text := statement(e); e.kind {
		case eventGTID, eventAnonymous, eventTagged, eventMariaGTID:
			t, open, single = transaction{span: e.span}, true, e.kind != eventMariaGTID || len(e.body) > 12 && e.body[12]&1 != 0
		case eventCommit, eventPrepare, eventPayload:
			ends = true
		case eventQuery, eventMariaCompressed:
			single = single && string(text) != "BEGIN" && !bytes.HasPrefix(text, []byte("XA START")) &&
				!bytes.HasSuffix(text, []byte("START TRANSACTION"))
			ends = single || string(text) == "COMMIT" || string(text) == "ROLLBACK"
		}
		t.end, t.at = e.end, later(t.at, e.at)
		if open && ends {
			return t, nil
		}
	}
}

// statement returns the text of an event that is a query; nil for any other.
func statement(e event) []byte {
	const fixed = 13 // the thread, the time taken, the length of the database's name, an error, and that of the variables
	if e.kind != eventQuery || len(e.body) < fixed {
		return nil
	}
	return e.body[min(len(e.body), fixed+int(binary.LittleEndian.Uint16(e.body[11:]))+int(e.body[8])+1):]
}
