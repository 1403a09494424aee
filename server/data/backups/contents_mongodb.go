package backups

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"io"
	"slices"
)

// An archive of mongodump begins with archiveMagic. Then come blocks of documents in BSON, each ended by a terminator.
// The first block describes the collections. Each other one begins with a document that names its collection; the last
// block of a collection has nothing else.
const (
	archiveMagic      = 0x8199e26d
	archiveTerminator = 0xffffffff
	documentMax       = 17 << 20 // MongoDB allows 16 MiB, and a little more for the oplog
)

// serverDatabases belong to a MongoDB. The oplog has the database "".
var serverDatabases = []string{"", "admin", "config", "local"}

var errNoArchive = errors.New("the dump is not an archive of mongodump")

// scanArchive reads the documents in an archive of mongodump, without the oplog.
func scanArchive(dump io.Reader, seed maphash.Seed) (*contents, error) {
	c := &contents{seed: seed, objects: map[object]tally{}, whole: true}
	in := &documents{r: bufio.NewReader(dump)}
	if magic, err := in.number(); err != nil || magic != archiveMagic {
		return c, archiveError(err, errNoArchive)
	}
	var of *object            // the collection of the block; nil before its first document
	open := map[object]bool{} // collections whose last block has not come
	for described := false; ; {
		doc, err := in.next()
		switch {
		case errors.Is(err, io.EOF):
			c.ended = described && of == nil && len(open) == 0
			return c, nil
		case err != nil:
			return c, archiveError(err, nil)
		case doc == nil:
			described, of = true, nil
		case !described:
			if o, named := collectionIn(doc); named && !slices.Contains(serverDatabases, o.database) {
				c.add(object{o.database, "collection", o.name}, 1, 0)
			}
		case of == nil:
			o, _ := collectionIn(doc)
			of, open[o] = &o, true
			if bytes.Equal(fieldOf(doc, "EOF"), []byte{1}) {
				delete(open, o)
			}
		case !slices.Contains(serverDatabases, of.database):
			c.add(*of, 1, maphash.Bytes(seed, doc))
		}
	}
}

// archiveError blames the dump for an error, unless its reader has failed. otherwise is for no error.
func archiveError(err, otherwise error) error {
	switch {
	case err == nil:
		return damagedError{otherwise}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return damagedError{errors.New("the dump is not whole: its end is missing")}
	case errors.Is(err, errNoArchive):
		return damagedError{err}
	}
	return err
}

// documents reads documents of BSON, each of which begins with its length.
type documents struct {
	r   *bufio.Reader
	doc []byte
}

func (d *documents) number() (uint32, error) {
	var b [4]byte
	_, err := io.ReadFull(d.r, b[:])
	return binary.LittleEndian.Uint32(b[:]), err
}

// next returns the fields of a document, which are valid until the next call; nil for a terminator.
func (d *documents) next() ([]byte, error) {
	size, err := d.number()
	switch {
	case err != nil || size == archiveTerminator:
		return nil, err
	case size < 5 || size > documentMax:
		return nil, errNoArchive
	}
	d.doc = slices.Grow(d.doc[:0], int(size-4))[:size-4]
	if _, err = io.ReadFull(d.r, d.doc); errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return d.doc, err
}

// collectionIn returns the collection that a document of the archive itself names.
func collectionIn(doc []byte) (o object, named bool) {
	name := fieldOf(doc, "collection")
	return object{string(fieldOf(doc, "db")), kindRows, string(name)}, name != nil
}

// fieldOf returns the value of a field that has only texts, flags and numbers before it; nil if there is none.
func fieldOf(doc []byte, name string) []byte {
	const text = 2
	sizes := map[byte]int{text: 4, 8: 1, 16: 4, 18: 8}
	for len(doc) > 0 {
		key, rest, _ := bytes.Cut(doc[1:], []byte{0})
		from, to := 0, sizes[doc[0]]
		if to == 0 || len(rest) < to {
			return nil
		}
		end := to
		if doc[0] == text { // its length, its bytes and a zero
			end += int(min(binary.LittleEndian.Uint32(rest), documentMax))
			from, to = 4, end-1
		}
		if end > len(rest) || to < from {
			return nil
		}
		if string(key) == name {
			return rest[from:to]
		}
		doc = rest[end:]
	}
	return nil
}
