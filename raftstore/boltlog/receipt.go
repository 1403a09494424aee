package boltlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"

	"slipway/internal/damage"
	"slipway/internal/durable"
)

// receiptFile is appended to the name of the tree file.
const receiptFile = ".receipt"

// keyReceipt is in the journal bucket once the log has a receipt.
var keyReceipt = []byte("receipt")

// receipt says what the other files are known to contain. By itself, a journal that has lost its end looks like one
// that ends there.
//
// The receipt is written only after what it describes has been synced. So it may lag behind after a power cut, but is
// never ahead, and need not be synced with each append. It is synced when a journal file is begun or has grown.
type receipt struct {
	Salt       uint64
	Number     uint64   // of the last frame
	Generation uint64   // of the values
	Sizes      [2]int64 // of the journal files; 0 for one that was not used since the log was opened
}

// readReceipt returns the zero value if there is no valid receipt.
func readReceipt(path string) (r receipt, err error) {
	b, err := os.ReadFile(path + receiptFile)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return r, err
	}
	size := binary.Size(r)
	if len(b) < size+4 || binary.BigEndian.Uint32(b[size:]) != crc32.Checksum(b[:size], castagnoli) {
		return r, nil
	}
	_, err = binary.Decode(b, binary.BigEndian, &r)
	return r, err
}

func (r receipt) write(to io.WriterAt) error {
	b := make([]byte, 0, 64)
	for _, n := range []uint64{r.Salt, r.Number, r.Generation, uint64(r.Sizes[0]), uint64(r.Sizes[1])} {
		b = binary.BigEndian.AppendUint64(b, n)
	}
	_, err := to.WriteAt(binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)), 0)
	return err
}

// beginReceipt writes the first receipt after the log was opened. A server must start on a full disk, if need be
// without a receipt.
func (l *Log) beginReceipt(path string) (err error) {
	l.receiptFile, err = os.OpenFile(path+receiptFile, os.O_RDWR|os.O_CREATE, 0o600)
	if err == nil {
		err = errors.Join(durable.SyncDir(filepath.Dir(path)), l.writeReceipt(true))
	}
	if err == nil && !l.hasReceipt {
		err = l.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(bucketJournal).Put(keyReceipt, key(1)) })
	}
	if full(err) {
		return nil
	}
	return err
}

// writeReceipt records what is on the disk now. After an error the older receipt stays, which is still true.
func (l *Log) writeReceipt(sync bool) error {
	if l.receiptFile == nil {
		return nil
	}
	l.receipt.Salt, l.receipt.Number = l.journal.salt, l.journal.number
	_, l.receipt.Generation = l.values.present()
	if err := l.receipt.write(l.receiptFile); err != nil || !sync {
		return err
	}
	return syncData(l.receiptFile)
}

// noteFrame updates the receipt after a frame was synced.
func (l *Log) noteFrame(frame []byte) {
	s, size := &l.journal.seg[l.journal.active], &l.receipt.Sizes[l.journal.active]
	grown := s.off > *size
	if grown {
		*size, _ = s.file.Size() // 0 promises nothing
	}
	_ = l.writeReceipt(grown || s.off == int64(len(frame))) // see there
}

// checkReceipt returns an error if the files that have just been read lack something that they had.
func (l *Log) checkReceipt(path string) error {
	r, err := readReceipt(path)
	if err != nil {
		return err
	}
	if r.Salt != l.journal.salt {
		if l.hasReceipt && !l.values.found {
			return damage.Errorf(path+valuesFile, "it is missing or invalid, and so is %s", path+receiptFile)
		}
		if l.hasReceipt {
			l.rebuilt = append(l.rebuilt, path+receiptFile)
		}
		return nil
	}
	for i, s := range l.journal.seg {
		if s.size >= r.Sizes[i]-r.Sizes[i]%sector {
			continue
		}
		if r.Number > l.flushedTo {
			return damage.Errorf(journalPath(path, i), "it has shrunk from %d to %d bytes", r.Sizes[i], s.size)
		}
		l.rebuilt = append(l.rebuilt, journalPath(path, i))
	}
	if r.Number > l.journal.number {
		return damage.Errorf(path, "it and its journal end at append %d, but had %d", l.journal.number, r.Number)
	}
	if r.Generation > l.values.generation {
		return damage.Errorf(path+valuesFile, "it has lost the server's term and vote")
	}
	return nil
}

// Rebuilt lists the files that were damaged when the log was opened, but held nothing that it still needed.
func (l *Log) Rebuilt() []string { return l.rebuilt }

func journalPath(path string, i int) string { return fmt.Sprintf("%s.%d", path, i) }

// checkTree returns an error if bbolt would crash on the tree, or would take it for a new one.
func checkTree(path string) error {
	_, noValues := os.Stat(path + valuesFile) // which is created after the tree's first transaction
	if info, err := os.Stat(path); err == nil && info.Size() == 0 && noValues == nil {
		return damage.Errorf(path, "it is empty")
	}
	return damage.CheckBolt(path)
}
