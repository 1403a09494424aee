package wal

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"
)

// The layout of the WAL on little-endian machines, which has been the same since Postgres 9.5.
const (
	pageSize       = 8192
	pageHeader     = 24
	longPageHeader = 40 // that of the first page of a segment
	recordHeader   = 24

	pageContinues = 0x1 // the page begins with the rest of a record
	pageLong      = 0x2
	pageAborts    = 0x8 // that rest was lost in a crash, and the record does not count

	managerLog, kindSwitch = 0, 0x40
	managerTransaction     = 1
	kindCommit             = 0x00
	kindPrepare            = 0x10
	kindCommitPrepared     = 0x30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// postgresEpoch is the time from which Postgres counts, in microseconds of Unix time.
const postgresEpoch = 946_684_800_000_000

// record is what a restore needs to know about a record of the WAL.
type record struct {
	start, end lsn
	// commit is when it has committed or prepared a transaction; zero if it does something else.
	commit time.Time
}

// records reads the records of WAL that begins with a segment, and checks their checksums.
type records struct {
	in      *bufio.Reader
	at      lsn
	segment lsn
	// begun is set after the first page header; switched after a record that leaves the rest of its segment empty.
	begun, switched bool
}

func newRecords(in io.Reader, start, segment lsn) *records {
	return &records{in: bufio.NewReaderSize(in, 8*pageSize), at: start, segment: segment}
}

// invalidError is the error of WAL that is not as Postgres writes it.
type invalidError struct{ error }

func invalid(format string, args ...any) error { return &invalidError{fmt.Errorf(format, args...)} }

// errAborted means that the record being read does not count, and that the next one begins here.
var errAborted = errors.New("the record was aborted")

// next returns the next record. The error is io.EOF if the WAL ends before the record does.
func (r *records) next() (record, error) {
	for {
		if rec, err := r.read(); !errors.Is(err, errAborted) {
			return rec, err
		}
	}
}

func (r *records) read() (rec record, err error) {
	if err := r.seek(); err != nil {
		return rec, err
	}
	rec.start = r.at
	head := make([]byte, 0, recordHeader+48) // enough for the time of a commit
	if err := r.payload(recordHeader, func(b []byte) { head = append(head, b...) }); err != nil {
		return rec, err
	}
	length, sum := binary.LittleEndian.Uint32(head), uint32(0)
	if length < recordHeader {
		return rec, invalid("the WAL has no record at %s", rec.start)
	}
	if err := r.payload(int(length-recordHeader), func(b []byte) {
		sum = crc32.Update(sum, castagnoli, b)
		head = append(head, b[:min(len(b), cap(head)-len(head))]...)
	}); err != nil {
		return rec, err
	}
	if crc32.Update(sum, castagnoli, head[:20]) != binary.LittleEndian.Uint32(head[20:]) {
		return rec, invalid("the record of the WAL at %s has a wrong checksum", rec.start)
	}
	kind, manager := head[16]&0xF0, head[17]
	r.switched = manager == managerLog && kind == kindSwitch
	rec.end = (r.at + 7) &^ 7
	if manager == managerTransaction {
		rec.commit = commitTime(kind&0x70, head[recordHeader:])
	}
	return rec, nil
}

// seek moves to where the next record begins.
func (r *records) seek() error {
	unit := lsn(8)
	if r.switched {
		unit, r.switched = r.segment, false
	}
	if _, err := r.take(int((unit-r.at%unit)%unit), false); err != nil || r.at%pageSize != 0 {
		return err
	}
	first := !r.begun
	flags, rest, err := r.page()
	if err != nil || !first || flags&pageContinues == 0 {
		return err
	}
	if err := r.payload(rest, func([]byte) {}); err != nil { // of a record that began before the WAL
		return err
	}
	return r.seek()
}

// payload passes so many bytes of a record to use, without the headers of the pages between them.
func (r *records) payload(n int, use func([]byte)) error {
	for n > 0 {
		if r.at%pageSize == 0 {
			flags, _, err := r.page()
			if err != nil {
				return err
			}
			if flags&pageAborts != 0 {
				return errAborted
			}
		}
		b, err := r.take(min(n, int(pageSize-r.at%pageSize)), true)
		if err != nil {
			return err
		}
		use(b)
		n -= len(b)
	}
	return nil
}

// page reads the header of a page. rest is how much is left of the record that it continues.
func (r *records) page() (flags uint16, rest int, err error) {
	start := r.at
	b, err := r.take(pageHeader, true)
	if err != nil {
		return 0, 0, err
	}
	r.begun = true
	if at := lsn(binary.LittleEndian.Uint64(b[8:])); at != start {
		return 0, 0, invalid("the page of the WAL at %s says that it is at %s", start, at)
	}
	flags, rest = binary.LittleEndian.Uint16(b[2:]), int(binary.LittleEndian.Uint32(b[16:]))
	if flags&pageLong != 0 {
		_, err = r.take(longPageHeader-pageHeader, false)
	}
	return flags, rest, err
}

// take moves on by n bytes. If they are wanted, they must fit a page, and are valid until the next call.
func (r *records) take(n int, wanted bool) (b []byte, err error) {
	if wanted {
		if b, err = r.in.Peek(n); err != nil {
			return nil, err
		}
	}
	n, err = r.in.Discard(n)
	r.at += lsn(n)
	return b, err
}

// commitTime returns the time in the beginning of a record about a transaction; zero if it does not commit or prepare.
func commitTime(kind byte, b []byte) time.Time {
	if kind != kindCommit && kind != kindCommitPrepared && kind != kindPrepare {
		return time.Time{}
	}
	// Headers say which transaction is its parent, where it was replicated from, and how long its data are.
	const parent, origin, long, short = 252, 253, 254, 255
	for data := false; !data; {
		if len(b) < 5 || b[0] < parent {
			return time.Time{}
		}
		data = b[0] == long || b[0] == short
		b = b[[...]int{parent: 5, origin: 3, long: 5, short: 2}[b[0]]:]
	}
	if kind == kindPrepare {
		b = b[min(len(b), 16):]
	}
	if len(b) < 8 {
		return time.Time{}
	}
	return time.UnixMicro(postgresEpoch + int64(binary.LittleEndian.Uint64(b))).UTC()
}
