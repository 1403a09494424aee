package volumes

import (
	"context"
	"errors"
	"io"
	"slices"

	"slipway/api"
	"slipway/internal/filetree"
)

// unpack sends an agent the files of a backup, all or those of one path, and waits for its answer.
func (s shelf) unpack(ctx context.Context, d *description, only string, conn *filetree.Conn) error {
	out := filetree.NewWriter(conn)
	if err := s.stream(ctx, d, only, out.Write); err != nil {
		return err
	}
	if err := out.End(); err != nil {
		return err
	}
	return conn.Ask(filetree.Note{})
}

// check reads all chunks of a backup, and compares their hashes.
func (s shelf) check(ctx context.Context, d *description) error {
	var codec filetree.Codec
	return s.stream(ctx, d, "", func(r filetree.Record) (err error) {
		if r.Kind == filetree.Data {
			_, err = codec.Expand(r.Data, r.Hash)
		}
		return err
	})
}

// measure returns the disk space that one path of a backup takes.
func (s shelf) measure(ctx context.Context, d *description, only string) (size api.Bytes, err error) {
	err = s.entries(ctx, d, only, func(e *filetree.Entry) error {
		size += filetree.Space(1, 0)
		for _, c := range e.Chunks {
			size += api.Bytes(c.Length)
		}
		return nil
	})
	return size, err
}

// stream yields the records that make the files of a backup.
func (s shelf) stream(ctx context.Context, d *description, only string, yield func(filetree.Record) error) error {
	packs := &packReader{shelf: s}
	defer packs.close()
	return s.entries(ctx, d, only, func(e *filetree.Entry) error {
		err := yield(filetree.Record{Kind: filetree.Create, Entry: e})
		for i := 0; i < len(e.Chunks) && err == nil; i++ {
			r := filetree.Record{Kind: filetree.Data, Offset: e.Chunks[i].Offset, Hash: e.Chunks[i].Hash}
			if r.Data, err = packs.read(ctx, e.Chunks[i]); err == nil {
				err = yield(r)
			}
		}
		return err
	})
}

// entries yields the list of a backup, or, unless only is "", the part with that path.
func (s shelf) entries(ctx context.Context, d *description, only string, yield func(*filetree.Entry) error) error {
	f, err := s.open(ctx, s.list(d))
	if err != nil {
		return err
	}
	defer f.Close()
	part := &part{path: only, companions: filetree.Companions(only), outside: map[string]*filetree.Entry{}}
	for list := filetree.NewReader(filetree.ExpandList(f)); err == nil; {
		var e *filetree.Entry
		switch e, err = list.Entry(); {
		case err != nil:
		case e == nil && only != "" && !part.found:
			return errNoPath
		case e == nil:
			return nil
		case only == "" || part.takes(e):
			err = yield(e)
		}
	}
	return err
}

var errNoPath = api.Errorf(api.CodeNotFound, "it does not have that path; for others, see: slipway backups")

// part selects one path of a list, with the directories above it.
type part struct {
	path       string
	companions []string
	found      bool
	// outside has the files with several names whose first one was left out.
	outside map[string]*filetree.Entry
}

// takes reports whether an entry belongs to the part. A further name of a file outside becomes that file.
func (p *part) takes(e *filetree.Entry) bool {
	above := e.Is(filetree.Directory) && filetree.Within(p.path, e.Path)
	if !above && !filetree.Within(e.Path, p.path) && !slices.Contains(p.companions, e.Path) {
		if e.Linked && e.First == "" {
			p.outside[e.Path] = e
		}
		return false
	}
	p.found = p.found || e.Path == p.path
	switch first := p.outside[e.First]; {
	case first == nil:
	case first.First != "":
		e.First = first.First
	default:
		path := e.Path
		*e = *first
		e.Path, first.First = path, path
	}
	return true
}

// openMax is how many packs are open at once.
const openMax = 128

// packReader reads chunks. The vault has only streams, but a list mostly names the chunks of each pack in their order.
// So packs stay open, and each is read about once.
type packReader struct {
	shelf
	opened []*openPack // the last one that was used comes last
	last   filetree.Chunk
	data   []byte // of last
}

type openPack struct {
	io.ReadCloser
	id filetree.PackID
	at uint32
}

// read returns a compressed chunk, which is valid until the next call.
func (p *packReader) read(ctx context.Context, c filetree.Chunk) ([]byte, error) {
	c.Offset = 0
	if c == p.last {
		return p.data, nil
	}
	pack, err := p.before(ctx, c)
	if err != nil {
		return nil, err
	}
	p.last, p.data = c, slices.Grow(p.data[:0], int(c.Stored))[:c.Stored]
	if _, err = io.CopyN(io.Discard, pack, int64(c.At-pack.at)); err == nil {
		_, err = io.ReadFull(pack, p.data)
	}
	pack.at = c.At + c.Stored
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = filetree.Damaged("%s is cut off", p.pack(c.Pack))
	}
	return p.data, err
}

// before returns the pack of a chunk, read no further than to it.
func (p *packReader) before(ctx context.Context, c filetree.Chunk) (*openPack, error) {
	best := -1
	for i, o := range p.opened {
		if o.id == c.Pack && o.at <= c.At && (best < 0 || o.at > p.opened[best].at) {
			best = i
		}
	}
	if best >= 0 {
		pack := p.opened[best]
		p.opened = append(slices.Delete(p.opened, best, best+1), pack)
		return pack, nil
	}
	f, err := p.open(ctx, p.pack(c.Pack))
	if err != nil {
		return nil, err
	}
	if len(p.opened) == openMax {
		p.opened[0].Close()
		p.opened = slices.Delete(p.opened, 0, 1)
	}
	p.opened = append(p.opened, &openPack{ReadCloser: f, id: c.Pack})
	return p.opened[len(p.opened)-1], nil
}

func (p *packReader) close() {
	for _, o := range p.opened {
		o.Close()
	}
}
