// Package filetree is the form in which the files of volumes travel between agents and the leader, and in which backups
// list them. It touches no disk.
//
// A stream is a sequence of records, and ends with one of the kind End. A list is a stream of entries alone. Paths
// begin with the name of a volume, and are in the order of Compare: a directory comes right before what is in it. So
// two lists can be compared without having either in memory.
package filetree

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/klauspost/compress/zstd"

	"slipway/api"
)

// The types of files in Entry.Mode, as Linux numbers them.
const (
	TypeMask  = 0o170000
	Directory = 0o040000
	Regular   = 0o100000
	Symlink   = 0o120000
	Pipe      = 0o010000
)

// Entry describes a file, a directory or a link.
type Entry struct {
	Path string
	// Mode has the type and the permissions.
	Mode, UID, GID uint32
	// Seconds and Nanos are the time of the last modification.
	Seconds, Nanos int64
	// Size is the length of a regular file. Device is the number of a device, and Target what a symbolic link says.
	Size   int64
	Device uint64
	Target string
	// Linked means that the file has several names. First is an earlier one of them; such an entry has no chunks.
	Linked bool
	First  string
	Xattrs []Xattr // sorted by name
	// Inode and Changed, the time of its last change in nanoseconds, are the same for as long as the file is. Changed is 0
	// if the file had changed so recently that another change might have got the same time.
	Inode   uint64
	Changed int64
	// Chunks are the contents of a regular file, by offset. What is between them is a hole.
	Chunks []Chunk
}

// Is reports whether the entry has a type.
func (e *Entry) Is(kind uint32) bool { return e.Mode&TypeMask == kind }

// HasContents reports whether the entry is that of a regular file, under its first name.
func (e *Entry) HasContents() bool { return e != nil && e.Is(Regular) && e.First == "" }

// Xattr is an extended attribute.
type Xattr struct{ Name, Value string }

// Hash is the SHA-256 of the contents of a chunk.
type Hash = [sha256.Size]byte

// PackID names a pack: a file of compressed chunks, one after the other.
type PackID uint64

// ChunkMax is the length of the longest chunk.
const ChunkMax = 2 << 20

// Chunk is a part of a file.
type Chunk struct {
	Offset int64
	Length uint32
	Hash   Hash
	// In a backup, the chunk is Stored bytes long, and begins At in Pack.
	Pack       PackID
	At, Stored uint32
}

// Compare orders paths as a walk does that takes the names of each directory in the order of their bytes.
func Compare(a, b string) int {
	for i := range min(len(a), len(b)) {
		switch {
		case a[i] == b[i]:
		case a[i] == '/':
			return -1
		case b[i] == '/':
			return 1
		default:
			return cmp.Compare(a[i], b[i])
		}
	}
	return cmp.Compare(len(a), len(b))
}

// Within reports whether a path is dir or below it.
func Within(path, dir string) bool {
	return strings.HasPrefix(path, dir) && (len(path) == len(dir) || path[len(dir)] == '/')
}

// ValidPath reports whether a path is relative, and has only names that a directory can have.
func ValidPath(path string) bool {
	for name := range strings.SplitSeq(path, "/") {
		if name == "" || name == "." || name == ".." {
			return false
		}
	}
	return strings.IndexByte(path, 0) < 0
}

// Companions returns the files that SQLite keeps beside a database. It would apply those of another moment to it, and
// destroy it, so they are restored or removed with it.
func Companions(path string) []string {
	return []string{path + "-journal", path + "-shm", path + "-wal"}
}

// Codec compresses and expands chunks. It is not safe for concurrent use.
type Codec struct {
	encoder *zstd.Encoder
	decoder *zstd.Decoder
	plain   []byte
}

// Compress appends the compressed contents of a chunk to dst.
func (c *Codec) Compress(dst, contents []byte) []byte {
	if c.encoder == nil { // the options are valid, and it starts no goroutine
		c.encoder, _ = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
			zstd.WithEncoderCRC(false))
	}
	return c.encoder.EncodeAll(contents, dst)
}

// Expand returns the contents of a chunk, if they have its hash. They are valid until the next call.
func (c *Codec) Expand(compressed []byte, hash Hash) (contents []byte, err error) {
	if c.decoder == nil { // as in Compress
		c.decoder, _ = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(4*ChunkMax))
	}
	if c.plain, err = c.decoder.DecodeAll(compressed, c.plain[:0]); err != nil {
		return nil, Damaged("a chunk cannot be unpacked: %v", err)
	}
	if sha256.Sum256(c.plain) != hash {
		return nil, Damaged("a chunk has other contents than its hash says")
	}
	return c.plain, nil
}

// Damaged returns the error for data that are not what they should be. No other error of a stream has its code.
func Damaged(format string, args ...any) error {
	return &api.Error{Code: api.CodeConflict, Message: fmt.Sprintf(format, args...)}
}

// IsDamaged reports whether an error is from Damaged, also at the other end of a Conn.
func IsDamaged(err error) bool { return api.CodeOf(err) == api.CodeConflict }
