package wal

import (
	"bytes"
	"encoding/binary"
	"io"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// logFile writes a binary log with checksums.
type logFile struct{ bytes.Buffer }

func newLogFile() *logFile {
	f := &logFile{}
	f.WriteString(binlogMagic)
	f.event(0, eventDescription, "4\x01")
	return f
}

// event adds one, and returns where it ends.
func (f *logFile) event(second uint32, kind byte, body string) lsn {
	head := make([]byte, eventHeader)
	binary.LittleEndian.PutUint32(head, second)
	binary.LittleEndian.PutUint32(head[9:], uint32(eventHeader+len(body)+4))
	head[4] = kind
	f.WriteString(string(head) + body + "CRC!")
	return lsn(f.Len())
}

func (f *logFile) query(second uint32, text string) lsn {
	return f.event(second, eventQuery, "\x00\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x02\x00vvapp\x00"+text)
}

const eventRows = 30

// rows adds a transaction of MariaDB, or of MySQL, that begins a second before it commits.
func (f *logFile) rows(second uint32, maria bool, size int) lsn {
	if maria {
		f.event(second-1, eventMariaGTID, strings.Repeat("\x00", 13))
	} else {
		f.event(second-1, eventAnonymous, "")
		f.query(second-1, "BEGIN")
	}
	f.event(second-1, eventRows, strings.Repeat("r", size))
	return f.event(second, eventCommit, "")
}

func (f *logFile) drop(second uint32, maria bool) lsn {
	if maria {
		f.event(second, eventMariaGTID, strings.Repeat("\x00", 12)+"\x01")
	} else {
		f.event(second, eventAnonymous, "")
	}
	return f.query(second, "DROP TABLE orders")
}

// TestARestoreAppliesWholeTransactions: the first file ends in a crash, and the second has a DROP TABLE.
func TestARestoreAppliesWholeTransactions(t *testing.T) {
	for _, maria := range []bool{false, true} {
		first, second := newLogFile(), newLogFile()
		head := lsn(first.Len())
		dumped := first.rows(10, maria, 1)
		one := first.rows(11, maria, 3*eventKept)
		first.rows(12, maria, 1)
		first.Truncate(first.Len() - 5)
		at := lsn(first.Len())
		two, dropped := at+second.rows(20, maria, 1), at+second.drop(21, maria)
		before := []span{{4, head}, {dumped, one}}
		for name, c := range map[string]struct {
			to     lsn
			before int64
			want   []span
		}{
			"all":              {dropped, 0, append(before[:2:2], span{at + 4, at + head}, span{at + head, dropped})},
			"before the drop":  {dropped, 21, append(before[:2:2], span{at + 4, at + head}, span{at + head, two})},
			"half of the drop": {dropped - 1, 0, append(before[:2:2], span{at + 4, at + head}, span{at + head, two})},
			"before a commit":  {dropped, 20, before},
			"only the dump":    {dropped, 11, nil},
		} {
			cut := cutAt{from: dumped, to: c.to}
			if c.before != 0 {
				cut.before = time.Unix(c.before, 0)
			}
			log := strings.NewReader((first.String() + second.String())[:c.to])
			if got, err := cut.spans(log, path{{2, 0}, {3, at}}); err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s, MariaDB %t: %v, %v; want %v", name, maria, got, err, c.want)
			}
		}
	}
}

func FuzzBinaryLog(f *testing.F) {
	file := newLogFile()
	file.rows(1, true, 10)
	file.drop(2, false)
	f.Add(file.Bytes())
	f.Fuzz(func(t *testing.T, log []byte) {
		spans, err := cutAt{to: lsn(len(log))}.spans(bytes.NewReader(log), path{{2, 0}})
		if err == nil {
			if err := copySpans(io.Discard, bytes.NewReader(log), 0, spans); err != nil {
				t.Errorf("the spans %v are not in the log: %v", spans, err)
			}
		}
	})
}

func TestADumpSaysWhereItWasMade(t *testing.T) {
	for _, line := range []string{
		"-- CHANGE MASTER TO MASTER_LOG_FILE='slipway-log.000012', MASTER_LOG_POS=345;",
		"-- CHANGE REPLICATION SOURCE TO SOURCE_LOG_FILE='binlog.000012', SOURCE_LOG_POS=345;",
	} {
		var s snapshot
		dump := strings.Repeat("x", 1000) + line + "\n" + line + "\n" + strings.ReplaceAll(line, "345", "9") + "\n"
		if _, err := io.Copy(&s, iotest.OneByteReader(strings.NewReader(dump))); err != nil || !s.found || s.file != 12 ||
			s.offset != 345 {
			t.Errorf("%s gives %+v, %v", line, s, err)
		}
	}
}
