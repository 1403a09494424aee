package damage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"
)

// The file format of bbolt. A page begins with its ID (8 bytes), type (2), number of elements (2) and number of
// overflow pages (4). Pages 0 and 1 are meta pages, and the valid one with the higher transaction ID is current.
const (
	boltMagic    = 0xED0CDAED
	pageHead     = 16
	elementSize  = 16
	bucketHead   = 16
	metaSize     = 64
	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
	bucketFlag   = 0x01
)

var native = binary.NativeEndian

// CheckBolt returns an *Error if the structure of a bbolt database is broken. A file that is missing or empty passes,
// because bbolt creates it. So does one that a process has open for writing, because it changes while it is read.
//
// bbolt's own check cannot do this: it maps the file and follows its pointers in another goroutine, so damage ends the
// program with SIGBUS or a panic.
func CheckBolt(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if !lockShared(f) {
		return nil
	}
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	b := &boltFile{file: f, size: uint64(info.Size()), seen: map[uint64]bool{}}
	if err := b.readMeta(); err != nil {
		return err
	}
	if err := b.checkTree(b.root, nil, nil); err != nil {
		return err
	}
	return b.checkFreelist()
}

// CheckIndexes checks the bbolt databases that together describe what is in a directory. Once the directory has
// entries, a database that is missing or empty is damaged too.
func CheckIndexes(dir string, databases ...string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, path := range databases {
		info, err := os.Stat(path)
		if len(entries) > 0 && (errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0) {
			return Errorf(path, "it is missing or empty")
		}
		if err := CheckBolt(path); err != nil {
			return err
		}
	}
	return nil
}

// InUse reports whether a process has a bbolt database open for writing.
func InUse(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	return !lockShared(f)
}

func lockShared(f *os.File) bool {
	return syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB) == nil
}

// boltFile is a database that is being checked.
type boltFile struct {
	file *os.File
	size uint64
	seen map[uint64]bool // the pages that are accounted for

	pageSize, root, freelist, pages, transaction uint64 // from the current meta page
}

func (b *boltFile) invalid(page uint64) error {
	return Errorf(b.file.Name(), "page %d is invalid", page)
}

// readMeta finds the current meta page. The other one may be invalid after a power cut.
func (b *boltFile) readMeta() error {
	second := uint64(os.Getpagesize())
	for id := range uint64(2) {
		meta := make([]byte, metaSize)
		if _, err := b.file.ReadAt(meta, int64(id*second)+pageHead); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		sum := fnv.New64a()
		sum.Write(meta[:56])
		transaction := native.Uint64(meta[48:])
		if native.Uint32(meta) != boltMagic || native.Uint64(meta[56:]) != sum.Sum64() || transaction < b.transaction {
			continue
		}
		b.pageSize = uint64(native.Uint32(meta[8:]))
		b.root = native.Uint64(meta[16:])
		b.freelist = native.Uint64(meta[32:])
		b.pages = native.Uint64(meta[40:])
		b.transaction = transaction
		second = b.pageSize
	}
	if b.pageSize < pageHead+metaSize {
		return Errorf(b.file.Name(), "it has no valid header")
	}
	return nil
}

// claim reports whether a page exists and has no other use.
func (b *boltFile) claim(id uint64) bool {
	unused := id >= 2 && id < b.pages && !b.seen[id]
	b.seen[id] = true
	return unused
}

// readPage returns a page with its overflow pages.
func (b *boltFile) readPage(id uint64) ([]byte, error) {
	page, err := b.read(id, 1)
	if err != nil {
		return nil, err
	}
	if native.Uint64(page) != id {
		return nil, b.invalid(id)
	}
	overflow, err := b.read(id+1, uint64(native.Uint32(page[12:])))
	return append(page, overflow...), err
}

func (b *boltFile) read(first, count uint64) ([]byte, error) {
	for i := range count {
		if !b.claim(first + i) {
			return nil, b.invalid(first)
		}
	}
	if (first+count)*b.pageSize > b.size {
		return nil, Errorf(b.file.Name(), "it has been truncated to %d bytes", b.size)
	}
	pages := make([]byte, count*b.pageSize)
	_, err := b.file.ReadAt(pages, int64(first*b.pageSize))
	return pages, err
}

// checkTree checks a page and all below it. Its keys must be at least low, and less than high unless that is nil.
func (b *boltFile) checkTree(id uint64, low, high []byte) error {
	page, err := b.readPage(id)
	if err != nil {
		return err
	}
	return b.checkPage(id, page, low, high)
}

func (b *boltFile) checkPage(id uint64, page, low, high []byte) error {
	all, ok := elementsOf(page)
	if !ok {
		return b.invalid(id)
	}
	for i, e := range all {
		next := high
		if i+1 < len(all) {
			next = all[i+1].key
		}
		var err error
		switch {
		case bytes.Compare(e.key, low) < 0, next != nil && bytes.Compare(e.key, next) >= 0:
			err = b.invalid(id)
		case native.Uint16(page[8:]) == branchPage:
			err = b.checkTree(e.child, e.key, next)
		case e.bucket == nil:
		case len(e.bucket) < bucketHead:
			err = b.invalid(id)
		case native.Uint64(e.bucket) == 0: // a small bucket has its page inline
			err = b.checkPage(id, e.bucket[bucketHead:], nil, nil)
		default:
			err = b.checkTree(native.Uint64(e.bucket), nil, nil)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// element is an entry of a branch or a leaf.
type element struct {
	key    []byte
	child  uint64 // in a branch
	bucket []byte // in a leaf: the value, if it is a bucket
}

// elementsOf parses a page. An element of a branch is offset (4), key size (4) and child (8). An element of a leaf is
// flags (4), offset (4), key size (4) and value size (4).
func elementsOf(page []byte) (all []element, ok bool) {
	if len(page) < pageHead {
		return nil, false
	}
	kind, count := native.Uint16(page[8:]), int(native.Uint16(page[10:]))
	if kind != leafPage && (kind != branchPage || count == 0) || pageHead+count*elementSize > len(page) {
		return nil, false
	}
	for i := range count {
		rest := page[pageHead+i*elementSize:]
		field := func(n int) uint64 { return uint64(native.Uint32(rest[4*n:])) }
		start, keySize, valueSize := field(0), field(1), uint64(0)
		if kind == leafPage {
			start, keySize, valueSize = field(1), field(2), field(3)
		}
		if keySize == 0 || start+keySize+valueSize > uint64(len(rest)) {
			return nil, false
		}
		e := element{key: rest[start:][:keySize], child: native.Uint64(rest[8:])}
		if kind == leafPage && field(0)&bucketFlag != 0 {
			e.bucket = rest[start+keySize:][:valueSize]
		}
		all = append(all, e)
	}
	return all, true
}

// checkFreelist checks that no page in use is listed as free.
func (b *boltFile) checkFreelist() error {
	if b.freelist == math.MaxUint64 { // the list is not stored
		return nil
	}
	page, err := b.readPage(b.freelist)
	if err != nil {
		return err
	}
	count, ids := uint64(native.Uint16(page[10:])), page[pageHead:]
	if count == math.MaxUint16 {
		count, ids = native.Uint64(ids), ids[8:]
	}
	if native.Uint16(page[8:]) != freelistPage || count > uint64(len(ids)/8) {
		return b.invalid(b.freelist)
	}
	for i := range count {
		if !b.claim(native.Uint64(ids[8*i:])) {
			return b.invalid(b.freelist)
		}
	}
	return nil
}
