package source

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"
)

const (
	// indexFrom is how many batches of a source are always packed. A small source leaves nothing on the disk.
	indexFrom = 8
	// indexedMax is the largest batch that is kept, compressed. Large files are read about as fast as their frames.
	indexedMax = 8 << 20
	// settleTime is how old the last change of a file must be. A newer one could be followed by another within the same
	// tick of the file system's clock.
	settleTime = 2 * time.Second
	// indexKeep is how long the index of a source stays after its last use.
	indexKeep = 14 * 24 * time.Hour
)

// index keeps the frames of the batches that were packed last, so that files are read only if they have changed. Like
// git, it knows that from their inodes. No program can set the time of the last change there, so it also shows an edit
// that keeps the size and the modification time. A batch that cannot be kept or read is packed again.
type index struct {
	dir  string // has a file for each batch, named by its key
	now  func() time.Time
	used sync.Map // keys
}

// indexed is a batch in the index. Its file ends with a checksum.
type indexed struct {
	Frames       []byte
	Files        int
	Size         int64
	Setuid, CRLF []string
}

// openIndex returns the index of a directory and a manifest; nil if the user has no place for it. Another build of this
// program may pack in another way, and gets another index.
func openIndex(env map[string]string, dir, manifest string) *index {
	cache := env["XDG_CACHE_HOME"]
	if cache == "" {
		cache = filepath.Join(env["HOME"], ".cache")
	}
	dir, err := filepath.Abs(dir)
	if err != nil || !filepath.IsAbs(cache) {
		return nil
	}
	program, _ := debug.ReadBuildInfo()
	name := sha256.Sum256(fmt.Append(nil, dir, "\x00", manifest, "\x00", program))
	return &index{dir: filepath.Join(cache, "slipway", "sources", fmt.Sprintf("%.16x", name)), now: time.Now}
}

// keyOf returns what names the frames of some entries; "" if one has just changed, or the system does not say.
func (x *index) keyOf(entries []entry, infos []fs.FileInfo) string {
	var text []byte
	settled := x.now().Add(-settleTime)
	for i, info := range infos {
		text = append(append(text, entries[i].rel...), 0)
		text = binary.BigEndian.AppendUint32(text, uint32(info.Mode()))
		if info.IsDir() {
			continue
		}
		inode, changed, ok := inodeOf(info)
		if !ok || changed.After(settled) {
			return ""
		}
		for _, n := range []int64{info.Size(), info.ModTime().UnixNano(), changed.UnixNano(), int64(inode)} {
			text = binary.BigEndian.AppendUint64(text, uint64(n))
		}
	}
	key := fmt.Sprintf("%x", sha256.Sum256(text))
	x.used.Store(key, true)
	return key
}

func (x *index) get(key string) (b indexed, ok bool) {
	file, err := os.ReadFile(filepath.Join(x.dir, key))
	end := len(file) - crc32.Size
	if err != nil || end < 0 || crc32.ChecksumIEEE(file[:end]) != binary.BigEndian.Uint32(file[end:]) {
		return b, false
	}
	err = gob.NewDecoder(bytes.NewReader(file)).Decode(&b)
	return b, err == nil
}

// put keeps a batch, for the user alone. The checksum shows a file that is only half written.
func (x *index) put(key string, b indexed) {
	var file bytes.Buffer
	if gob.NewEncoder(&file).Encode(b) == nil && os.MkdirAll(x.dir, 0o700) == nil {
		sum := crc32.ChecksumIEEE(file.Bytes())
		_ = os.WriteFile(filepath.Join(x.dir, key), binary.BigEndian.AppendUint32(file.Bytes(), sum), 0o600)
	}
}

// prune removes the batches that the source no longer has, and the indexes that are not used any more.
func (x *index) prune() {
	batches, _ := os.ReadDir(x.dir)
	for _, b := range batches {
		if _, used := x.used.Load(b.Name()); !used {
			_ = os.Remove(filepath.Join(x.dir, b.Name()))
		}
	}
	_ = os.Chtimes(x.dir, x.now(), x.now())
	all := filepath.Dir(x.dir)
	others, _ := os.ReadDir(all)
	for _, other := range others {
		if info, err := other.Info(); err == nil && x.now().Sub(info.ModTime()) > indexKeep {
			_ = os.RemoveAll(filepath.Join(all, other.Name()))
		}
	}
}
