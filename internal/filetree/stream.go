package filetree

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/klauspost/compress/zstd"
)

// Kind is the kind of a record.
type Kind byte

// The kinds of records. Their numbers are in backups.
const (
	Create Kind = 'C' // Entry replaces what has its path
	Update Kind = 'U' // Entry is a file or directory that exists, and keeps the contents that no record replaces
	Data   Kind = 'D' // Data are the compressed contents at Offset of the last entry, and have Hash
	Hole   Kind = 'H' // the last entry has a hole of Length at Offset
	Remove Kind = 'R' // Entry.Path is gone, with all that was in it
	End    Kind = 'E'
)

// Record is one part of a stream. Its kind says which fields it has.
type Record struct {
	Kind           Kind
	Entry          *Entry
	Offset, Length int64
	Hash           Hash
	Data           []byte
}

const (
	// recordMax limits a record. An entry of this length describes a file of several terabytes.
	recordMax  = 1 << 30
	bufferSize = 256 << 10
)

// Writer writes a stream. After an error it writes no more.
type Writer struct {
	w    *bufio.Writer
	body []byte
}

// NewWriter returns a Writer.
func NewWriter(w io.Writer) *Writer { return &Writer{w: bufio.NewWriterSize(w, bufferSize)} }

// Write writes a record.
func (w *Writer) Write(r Record) error {
	b := w.body[:0]
	switch r.Kind {
	case Create, Update:
		b = appendEntry(b, r.Entry)
	case Data:
		b = append(append(appendNumbers(b, uint64(r.Offset)), r.Hash[:]...), r.Data...)
	case Hole:
		b = appendNumbers(b, uint64(r.Offset), uint64(r.Length))
	case Remove:
		b = appendText(b, r.Entry.Path)
	}
	w.body = b
	_, _ = w.w.Write(binary.AppendUvarint(append(w.w.AvailableBuffer(), byte(r.Kind)), uint64(len(b)))) // it fails again
	_, err := w.w.Write(b)
	return err
}

// Add writes an entry of a list.
func (w *Writer) Add(e *Entry) error { return w.Write(Record{Kind: Create, Entry: e}) }

// End ends the stream.
func (w *Writer) End() error {
	if err := w.Write(Record{Kind: End}); err != nil {
		return err
	}
	return w.w.Flush()
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

func appendEntry(b []byte, e *Entry) []byte {
	var flags uint64
	if e.Linked {
		flags = 1
	}
	b = appendText(appendText(appendText(b, e.Path), e.Target), e.First)
	b = appendNumbers(b, flags, uint64(e.Mode), uint64(e.UID), uint64(e.GID), uint64(e.Seconds), uint64(e.Nanos),
		uint64(e.Size), e.Device, e.Inode, uint64(e.Changed), uint64(len(e.Xattrs)))
	for _, x := range e.Xattrs {
		b = appendText(appendText(b, x.Name), x.Value)
	}
	b = appendNumbers(b, uint64(len(e.Chunks)))
	for i := range e.Chunks {
		c := &e.Chunks[i]
		b = appendNumbers(b, uint64(c.Offset), uint64(c.Length), uint64(c.Pack), uint64(c.At), uint64(c.Stored))
		b = append(b, c.Hash[:]...)
	}
	return b
}

// Reader reads a stream.
type Reader struct {
	r    *bufio.Reader
	body bytes.Buffer
}

// NewReader returns a Reader. It may read beyond the end of the stream.
func NewReader(r io.Reader) *Reader { return &Reader{r: bufio.NewReaderSize(r, bufferSize)} }

// Next returns the next record. Its Data are valid until the next call. A stream without an end is damaged, and so is
// one with a path that leads out of its tree.
func (r *Reader) Next() (Record, error) {
	kind, body, err := r.frame()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return Record{}, Damaged("the list of files is cut off")
	} else if err != nil {
		return Record{}, err
	}
	rec, f := Record{Kind: kind}, fields{b: body}
	switch kind {
	case Create, Update:
		rec.Entry = f.entry()
	case Data:
		rec.Offset, rec.Hash = f.size(), f.hash()
		rec.Data, f.b = f.b, nil
	case Hole:
		rec.Offset, rec.Length = f.size(), f.size()
	case Remove:
		rec.Entry = &Entry{Path: f.text()}
	default:
		f.bad = kind != End
	}
	if e := rec.Entry; f.bad || len(f.b) > 0 || e != nil && (!ValidPath(e.Path) || e.First != "" && !ValidPath(e.First)) {
		return Record{}, Damaged("the list of files has a record that cannot be read")
	}
	return rec, nil
}

// frame returns the kind and the body of the next record.
func (r *Reader) frame() (Kind, []byte, error) {
	kind, err := r.r.ReadByte()
	if err != nil {
		return 0, nil, err
	}
	n, err := binary.ReadUvarint(r.r)
	switch {
	case err != nil:
		return 0, nil, err
	case n > recordMax:
		return 0, nil, Damaged("the list of files has a record of %d bytes", n)
	case n <= bufferSize:
		body, err := r.r.Peek(int(n))
		_, _ = r.r.Discard(len(body)) // they are there
		return Kind(kind), body, err
	}
	r.body.Reset()
	_, err = io.CopyN(&r.body, r.r, int64(n)) // which takes memory only for what arrives
	return Kind(kind), r.body.Bytes(), err
}

// Entry returns the next entry of a list; nil at its end.
func (r *Reader) Entry() (*Entry, error) {
	rec, err := r.Next()
	if err == nil && rec.Kind != Create && rec.Kind != End {
		return nil, Damaged("the list of files has a record of the kind %q", rune(rec.Kind))
	}
	return rec.Entry, err
}

// fields reads the body of a record. What is missing is zero, and makes it bad.
type fields struct {
	b   []byte
	bad bool
}

func (f *fields) number() uint64 {
	n, length := binary.Uvarint(f.b)
	if length <= 0 {
		f.b, f.bad = nil, true
		return 0
	}
	f.b = f.b[length:]
	return n
}

// upTo returns a number that has a limit.
func (f *fields) upTo(most uint64) uint64 {
	n := f.number()
	if n > most {
		f.bad = true
		return 0
	}
	return n
}

func (f *fields) size() int64   { return int64(f.upTo(1 << 62)) }
func (f *fields) small() uint32 { return uint32(f.upTo(1<<32 - 1)) }

func (f *fields) take(n uint64) (b []byte) {
	if n > uint64(len(f.b)) {
		f.b, f.bad = nil, true
		return nil
	}
	b, f.b = f.b[:n], f.b[n:]
	return b
}

func (f *fields) text() string { return string(f.take(f.number())) }

func (f *fields) hash() (h Hash) {
	copy(h[:], f.take(uint64(len(h))))
	return h
}

func (f *fields) entry() *Entry {
	e := &Entry{
		Path: f.text(), Target: f.text(), First: f.text(), Linked: f.upTo(1) == 1, Mode: f.small(), UID: f.small(),
		GID: f.small(), Seconds: int64(f.number()), Nanos: int64(f.upTo(1e9 - 1)), Size: f.size(), Device: f.number(),
		Inode: f.number(), Changed: int64(f.number()),
	}
	for n := f.number(); n > 0 && !f.bad; n-- {
		e.Xattrs = append(e.Xattrs, Xattr{f.text(), f.text()})
	}
	for n := f.number(); n > 0 && !f.bad; n-- {
		e.Chunks = append(e.Chunks, Chunk{
			Offset: f.size(), Length: uint32(f.upTo(ChunkMax)), Pack: PackID(f.number()), At: f.small(),
			Stored: uint32(f.upTo(2 * ChunkMax)), Hash: f.hash(),
		})
	}
	return e
}

// listWindow is how far back the compression of a list looks.
const listWindow = 1 << 20

// CompressList writes a list in the form that backups have.
func CompressList(w io.Writer, list io.Reader) error {
	z, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(listWindow))
	if err != nil {
		return err
	}
	if _, err := io.Copy(z, list); err != nil {
		return err
	}
	return z.Close()
}

// ExpandList reads what CompressList has written.
func ExpandList(r io.Reader) io.Reader {
	source := &watched{r: r}
	z, _ := zstd.NewReader(source, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(listWindow)) // as in Codec
	return &expander{z, source}
}

// watched records why a reader has failed.
type watched struct {
	r   io.Reader
	err error
}

// Read implements io.Reader.
func (w *watched) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

// expander tells a damaged list from a source that fails.
type expander struct {
	z      io.Reader
	source *watched
}

// Read implements io.Reader.
func (e *expander) Read(p []byte) (int, error) {
	n, err := e.z.Read(p)
	switch {
	case err == nil || err == io.EOF:
		return n, err
	case e.source.err != nil:
		return n, e.source.err
	}
	return n, Damaged("the list of files cannot be unpacked: %v", err)
}
