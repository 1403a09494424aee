package boltlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"

	"slipway/internal/damage"
)

// The journal is two files that are written alternately, each from its beginning. A frame holds the entries of one
// append: magic (4) number (8) length of the body (4) CRC-32C of salt, number, length and body (4) body, and zeros up
// to the next sector. The body is, for each entry, index (8) length (4) and the entry in the encoding of the tree.
// Frames are numbered without gaps, across both files and for the whole life of the log. The tree records the number
// of the last frame that it has.
//
// A frame begins at a sector, so a torn one cannot damage the one before it. It is only written when the one before it
// is on the disk. So only the last frame can be invalid, and its append was never acknowledged. If a valid frame
// follows an invalid one, the disk has lost data.
const (
	segmentSize = 4 << 20
	growStep    = 1 << 20 // zeros are written ahead in this step: overwriting is cheaper than growing
	sector      = 512
	frameHead   = 4 + 8 + 4 + 4
	frameMagic  = 0x534c4a31 // "SLJ1"
)

// sizes are the numbers of bytes that a log takes in advance. A property test uses smaller ones.
type sizes struct {
	segment int64 // a file of the journal
	grow    int64 // the step in which zeros are written ahead
	reserve int64 // see reserve
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// errNoRoom means that a frame does not fit into the journal now.
var errNoRoom = errors.New("no room in the journal")

// journal appends frames. Its owner serialises the calls.
type journal struct {
	sizes  sizes
	salt   uint64 // of this log; frames with another salt are invalid
	seg    [2]segment
	active int
	number uint64 // of the last frame, in the journal or the tree
	stale  bool   // the next number may be in the files, whole or in parts, so no frame may have it
	buf    []byte
}

type segment struct {
	file File
	off  int64  // where the next frame goes
	size int64  // of the file; all its blocks are allocated
	last uint64 // number of the last frame in this file
}

// encode builds the next frame in buf.
func (j *journal) encode(entries []*raft.Log) []byte {
	b := append(j.buf[:0], make([]byte, frameHead)...)
	for _, e := range entries {
		b = binary.BigEndian.AppendUint64(b, e.Index)
		b = binary.BigEndian.AppendUint32(b, uint32(entryHead+len(e.Data)+len(e.Extensions)))
		b = appendEntry(b, e)
	}
	binary.BigEndian.PutUint32(b, frameMagic)
	binary.BigEndian.PutUint64(b[4:], j.number+1)
	binary.BigEndian.PutUint32(b[12:], uint32(len(b)-frameHead))
	binary.BigEndian.PutUint32(b[16:], j.sum(b))
	for len(b)%sector != 0 {
		b = append(b, 0)
	}
	j.buf = b
	return b
}

// sum is the checksum of a frame without its padding.
func (j *journal) sum(frame []byte) uint32 { return saltedSum(j.salt, frame) }

// saltedSum is the CRC-32C of a block: magic number (4), header (12), checksum (4) and body. It leaves out the magic
// number and the checksum. The salt makes blocks of another log invalid.
func saltedSum(salt uint64, b []byte) uint32 {
	c := crc32.Update(0, castagnoli, key(salt))
	c = crc32.Update(c, castagnoli, b[4:16])
	return crc32.Update(c, castagnoli, b[20:])
}

// write writes a frame durably to the active file. errNoRoom means that nothing valid was written. After any other
// error it is unknown what is on the disk.
func (j *journal) write(frame []byte) error {
	s := &j.seg[j.active]
	end := s.off + int64(len(frame))
	if end > j.sizes.segment || j.stale {
		return errNoRoom
	}
	if end > s.size {
		size := min(j.sizes.segment, (end+j.sizes.grow-1)/j.sizes.grow*j.sizes.grow)
		if err := s.grow(end, size); err != nil {
			return refused(err)
		}
	}
	if _, err := s.file.WriteAt(frame, s.off); err != nil {
		j.stale = true
		return refused(err)
	}
	if err := s.file.Sync(); err != nil {
		return fmt.Errorf("sync journal: %w", err)
	}
	j.number++
	s.off, s.last = end, j.number
	if int64(cap(j.buf)) > j.sizes.grow {
		j.buf = nil
	}
	return nil
}

// grow writes zeros from at to size.
func (s *segment) grow(at, size int64) error {
	if _, err := s.file.WriteAt(make([]byte, size-at), at); err != nil {
		return err
	}
	s.size = size
	return nil
}

// refused returns errNoRoom for the error of a full disk, which leaves the journal as it was.
func refused(err error) error {
	if full(err) {
		return fmt.Errorf("%w: %w", errNoRoom, err)
	}
	return fmt.Errorf("write journal: %w", err)
}

// mustRotate reports whether a frame only fits into the other file.
func (j *journal) mustRotate(frame []byte) bool {
	size := int64(len(frame))
	return j.seg[j.active].off+size > j.sizes.segment && size <= j.sizes.segment && !j.stale
}

// rotate switches to the other file. All frames in it must be in the tree.
func (j *journal) rotate() {
	j.active = 1 - j.active
	j.seg[j.active].off = 0
}

// restart starts the active file again from its beginning. The tree must have everything up to number.
func (j *journal) restart(number uint64) {
	j.number, j.stale = number, false
	j.seg[j.active].off = 0
}

// frame is a decoded frame.
type frame struct {
	number  uint64
	entries []raft.Log
}

// read returns the frames after number, in order. A missing frame is an error.
func (j *journal) read(path string, number uint64) ([]frame, error) {
	found := map[uint64]frame{}
	for i := range j.seg {
		if err := j.scan(&j.seg[i], number, found); err != nil {
			return nil, err
		}
	}
	var out []frame
	for n := number + 1; len(out) < len(found); n++ {
		f, ok := found[n]
		if !ok {
			return nil, damage.Errorf(path, "its journal is damaged: append %d is missing and later ones are there", n)
		}
		out = append(out, f)
	}
	return out, nil
}

// scan collects the frames of a file that come after number.
func (j *journal) scan(s *segment, number uint64, found map[uint64]frame) error {
	b := make([]byte, s.size)
	if _, err := s.file.ReadAt(b, 0); err != nil && s.size > 0 {
		return fmt.Errorf("read journal: %w", err)
	}
	return j.collect(b, number, found)
}

// collect is scan for the content of a file.
func (j *journal) collect(b []byte, number uint64, found map[uint64]frame) error {
	for at := 0; at+frameHead <= len(b); {
		f, ok := j.whole(b[at:])
		if !ok {
			// A crash may have torn this append. The next one may begin alike and be torn elsewhere, and both together
			// would be a valid frame with this number.
			j.stale = j.stale || binary.BigEndian.Uint32(b[at:]) == frameMagic && binary.BigEndian.Uint64(b[at+4:]) > number
			at += sector
			continue
		}
		if n := binary.BigEndian.Uint64(f[4:]); n > number {
			entries, err := decodeBody(f[frameHead:])
			if err != nil {
				return err
			}
			found[n] = frame{n, entries}
		}
		at += (len(f) + sector - 1) / sector * sector
	}
	return nil
}

// whole returns the valid frame at the start of b, without padding.
func (j *journal) whole(b []byte) ([]byte, bool) {
	if binary.BigEndian.Uint32(b) != frameMagic {
		return nil, false
	}
	n := int(binary.BigEndian.Uint32(b[12:]))
	if n > len(b)-frameHead {
		return nil, false
	}
	f := b[:frameHead+n]
	return f, binary.BigEndian.Uint32(f[16:]) == j.sum(f)
}

func decodeBody(b []byte) ([]raft.Log, error) {
	var out []raft.Log
	for len(b) > 0 {
		if len(b) < 12 || int(binary.BigEndian.Uint32(b[8:])) > len(b)-12 {
			return nil, errors.New("read journal: a frame ends within an entry")
		}
		index, n := binary.BigEndian.Uint64(b), int(binary.BigEndian.Uint32(b[8:]))
		var e raft.Log
		if err := decode(index, b[12:12+n], &e); err != nil {
			return nil, err
		}
		out, b = append(out, e), b[12+n:]
	}
	return out, nil
}
