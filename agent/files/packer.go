package files

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/restic/chunker"

	"slipway/api"
	"slipway/internal/filetree"
)

const (
	// Files are cut where their contents say, so that an insertion changes one chunk. A chunk is about chunkMin and
	// 2^chunkBits long. Other numbers would only make one backup larger.
	chunkMin               = 128 << 10
	chunkBits              = 19
	polynomial chunker.Pol = 0x3DA3358B4DC173
	// packSize is the size at which a pack is full.
	packSize = 8 << 20
	// A chunk of at least knownMin bytes is stored once, also if another file has it, for as long as it has one of
	// knownSlots places. To fetch a smaller one from elsewhere would slow down restores.
	knownMin, knownSlots = 32 << 10, 1 << 17
	// wasteMin is how much of any pack may be of no use to a backup that names it.
	wasteMin = 64 * api.KiB
)

// packer is the visitor of a backup. It sends the chunks that the vault does not have.
type packer struct {
	conn      *filetree.Conn
	work      string
	codec     filetree.Codec
	cancelled func() error
	buffer    []byte

	usable map[filetree.PackID]bool // that the backup may name
	named  map[filetree.PackID]bool // by the pass
	known  []filetree.Chunk         // by hash

	id   filetree.PackID
	pack []byte
	// hold means that full packs wait on the disk, as held.
	hold bool
	held []filetree.PackID
}

func newPacker(conn *filetree.Conn, work string) *packer {
	return &packer{
		conn: conn, work: work, buffer: make([]byte, filetree.ChunkMax), known: make([]filetree.Chunk, knownSlots),
		usable: map[filetree.PackID]bool{}, named: map[filetree.PackID]bool{},
	}
}

// learn reads the last list, and decides which of the packs in the vault to go on with. The chunks in one that is
// mostly of no use any more are sent again, so that it can be removed with the last backup that names it.
func (p *packer) learn(list *filetree.Reader, packs map[filetree.PackID]api.Bytes) error {
	live := map[filetree.PackID]api.Bytes{}
	for {
		e, err := list.Entry()
		if err != nil {
			return err
		}
		if e == nil {
			break
		}
		for _, c := range e.Chunks {
			live[c.Pack] += api.Bytes(c.Stored)
			p.remember(c)
		}
	}
	for id, size := range packs {
		p.usable[id] = size-live[id] <= max(live[id], wasteMin)
	}
	return nil
}

func (p *packer) slot(hash filetree.Hash) *filetree.Chunk {
	return &p.known[binary.LittleEndian.Uint32(hash[:])%knownSlots]
}

func (p *packer) remember(c filetree.Chunk) {
	if c.Length >= knownMin {
		*p.slot(c.Hash) = c
	}
}

func (p *packer) other(_, _ *filetree.Entry) error { return nil }
func (p *packer) gone(*filetree.Entry) error       { return nil }

func (p *packer) keeps(old *filetree.Entry) bool {
	for i := range old.Chunks {
		if !p.usable[old.Chunks[i].Pack] {
			return false
		}
	}
	for i := range old.Chunks {
		p.named[old.Chunks[i].Pack] = true
	}
	return true
}

func (p *packer) contents(f *source, e, old *filetree.Entry) error {
	had := map[filetree.Hash]*filetree.Chunk{}
	if old != nil {
		for i := range old.Chunks {
			had[old.Chunks[i].Hash] = &old.Chunks[i]
		}
	}
	return f.parts(func(offset, end int64) (int64, error) {
		if err := p.cancelled(); err != nil {
			return 0, err
		}
		contents, hash, err := p.cut(f, offset, end, chunkAt(old, offset))
		if err != nil {
			return 0, err
		}
		c, err := p.store(contents, hash, had[hash])
		c.Offset, p.named[c.Pack] = offset, true
		e.Chunks = append(e.Chunks, c)
		return offset + int64(len(contents)), err
	})
}

// cut returns the chunk that begins at an offset. It first tries the one that began there before, which may be nil: to
// hash is several times as fast as to search for the end.
func (p *packer) cut(f *source, offset, end int64, was *filetree.Chunk) (b []byte, hash filetree.Hash, err error) {
	rest := int(min(end-offset, filetree.ChunkMax))
	if was != nil && rest > chunkMin && was.Length >= chunkMin && int(was.Length) <= rest {
		b = p.buffer[:was.Length]
		if err := f.fill(b, offset); err != nil || sha256.Sum256(b) == was.Hash {
			return b, was.Hash, err
		}
	}
	var cutter *chunker.BaseChunker
	if rest > chunkMin {
		cutter = chunker.NewBase(polynomial, chunker.WithBaseBoundaries(chunkMin, filetree.ChunkMax),
			chunker.WithBaseAverageBits(chunkBits))
	}
	for b = p.buffer[:0]; len(b) < rest; {
		n := len(b)
		b = b[:min(n+chunkMin, rest)]
		if err := f.fill(b[n:], offset+int64(n)); err != nil {
			return nil, hash, err
		}
		if cutter == nil {
			break
		}
		if at := cutter.NextSplitPoint(b[n:]); at >= 0 {
			b = b[:n+at]
			break
		}
	}
	return b, sha256.Sum256(b), nil
}

// store returns where a chunk is, and adds it to the pack if it is nowhere yet. had is where the file had it before, or
// nil.
func (p *packer) store(contents []byte, hash filetree.Hash, had *filetree.Chunk) (filetree.Chunk, error) {
	for _, c := range []*filetree.Chunk{had, p.slot(hash)} {
		if c != nil && c.Hash == hash && p.usable[c.Pack] {
			return *c, nil
		}
	}
	for p.id == 0 {
		var random [8]byte
		rand.Read(random[:]) // never fails
		p.id = filetree.PackID(binary.LittleEndian.Uint64(random[:]))
		p.usable[p.id] = p.id != 0
	}
	at := len(p.pack)
	p.pack = p.codec.Compress(p.pack, contents)
	c := filetree.Chunk{Length: uint32(len(contents)), Hash: hash, Pack: p.id, At: uint32(at),
		Stored: uint32(len(p.pack) - at)}
	p.remember(c)
	if len(p.pack) < packSize {
		return c, nil
	}
	return c, p.finish()
}

// finish ends the pack, if one was begun.
func (p *packer) finish() error {
	id, pack := p.id, p.pack
	p.id, p.pack = 0, p.pack[:0]
	switch {
	case id == 0:
		return nil
	case p.hold:
		p.held = append(p.held, id)
		return os.WriteFile(p.fileOf(id), pack, 0o600)
	}
	return p.send(id, func() error { _, err := p.conn.Write(pack); return err })
}

func (p *packer) fileOf(id filetree.PackID) string {
	return filepath.Join(p.work, fmt.Sprint("pack-", id))
}

func (p *packer) send(id filetree.PackID, write func() error) error {
	if err := p.conn.Say(filetree.Note{Pack: id}); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	return p.conn.Say(filetree.Note{})
}

// release sends the packs that were held, and holds no more.
func (p *packer) release() error {
	for _, id := range p.held {
		f, err := os.Open(p.fileOf(id))
		if err != nil {
			return err
		}
		err = p.send(id, func() error { _, err := io.Copy(p.conn, f); return err })
		f.Close()
		if err != nil {
			return err
		}
		if err := os.Remove(f.Name()); err != nil {
			return err
		}
	}
	p.hold, p.held = false, nil
	return nil
}
