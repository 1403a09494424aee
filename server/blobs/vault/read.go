package vault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"slipway/api"
)

// source is a place that may have the encrypted content of a file.
type source struct {
	name  string
	local bool
	open  func(ctx context.Context) (io.ReadCloser, error)
}

// sources returns where to look for a file, the cheapest place first.
func (s *Store) sources(i id) []source {
	all := []source{{"this server", true, func(context.Context) (io.ReadCloser, error) { return s.openCopy(i) }}}
	unknown := func(name string, err error) source {
		return source{name: name, open: func(context.Context) (io.ReadCloser, error) { return nil, err }}
	}
	peers, err := s.cfg.Peers()
	if err != nil {
		all = append(all, unknown("the other servers", err))
	}
	for _, p := range peers {
		all = append(all, source{name: "server " + p.Name, open: func(ctx context.Context) (io.ReadCloser, error) {
			return s.download(ctx, p, i)
		}})
	}
	folders, err := s.cfg.Folders()
	if err != nil {
		all = append(all, unknown("the bucket", err))
	}
	for _, f := range folders {
		all = append(all, source{name: "the bucket", open: func(ctx context.Context) (io.ReadCloser, error) {
			return f.Get(ctx, i.String())
		}})
	}
	return all
}

// openCopy opens the copy of a file on this server, also one that has failed a check.
func (s *Store) openCopy(i id) (io.ReadCloser, error) {
	s.mu.Lock() // or it could get its other name in between
	defer s.mu.Unlock()
	e, _ := s.index.Get(i.Name)
	if e.id != i {
		return nil, notFound(i.Name)
	}
	if info, err := os.Stat(s.at(e)); errors.Is(err, fs.ErrNotExist) || err == nil && !e.held && info.Size() == 0 {
		return nil, notFound(i.Name)
	}
	return os.Open(s.at(e))
}

// failures collects why the sources of a file have failed.
type failures struct {
	texts []string
	// open means that a source could not be asked, so it may have the file.
	open bool
}

func (f *failures) add(from source, err error) {
	text := err.Error()
	if api.CodeOf(err) == api.CodeNotFound {
		text = "it is missing"
	} else if !errors.Is(err, ErrDamaged) && !from.local {
		f.open = true
	}
	f.texts = append(f.texts, from.name+": "+text)
}

// err returns the error for a file that no source has delivered. It has ErrDamaged if none ever will.
func (f *failures) err(name string) error {
	if f.open {
		return api.Errorf(api.CodeUnavailable, "%s cannot be read now: %s", name, strings.Join(f.texts, "; "))
	}
	return fmt.Errorf("%s of the vault has no whole copy, %w: %s", name, ErrDamaged, strings.Join(f.texts, "; "))
}

// reader reads the plain text of a file from one source after the other.
type reader struct {
	ctx     context.Context //nolint:containedctx // that of Get
	store   *Store
	id      id
	sources []source // the first is the one that is read
	failed  failures

	sealed io.Closer
	plain  io.Reader
	offset int64
	err    error
}

// next opens the first source that delivers the file up to the offset.
func (r *reader) next() error {
	for len(r.sources) > 0 && r.ctx.Err() == nil {
		sealed, err := r.sources[0].open(r.ctx)
		if err == nil {
			r.sealed = sealed
			r.plain, err = r.store.cfg.Key.Open(r.id.sealedAs(), sealed)
		}
		if err == nil {
			_, err = io.CopyN(io.Discard, r.plain, r.offset)
		}
		if err == nil {
			return nil
		}
		r.drop(err)
	}
	if r.ctx.Err() != nil {
		return context.Cause(r.ctx)
	}
	if now, _ := r.store.lookUp(r.id.Name); now.id != r.id { // it was removed meanwhile
		return notFound(r.id.Name)
	}
	return r.failed.err(r.id.Name)
}

// drop gives up the first source.
func (r *reader) drop(why error) {
	r.closeSource()
	r.failed.add(r.sources[0], why)
	if r.sources[0].local {
		r.store.distrust(r.id, why)
	}
	r.sources = r.sources[1:]
}

func (r *reader) closeSource() {
	if r.sealed != nil {
		r.sealed.Close()
		r.sealed = nil
	}
}

// Read implements io.Reader.
func (r *reader) Read(p []byte) (int, error) {
	for r.err == nil {
		n, err := r.plain.Read(p)
		r.offset += int64(n)
		if err == nil || err == io.EOF {
			return n, err
		}
		r.drop(err)
		r.err = r.next()
		if n > 0 {
			return n, nil
		}
	}
	return 0, r.err
}

// Close implements io.Closer.
func (r *reader) Close() error {
	r.closeSource()
	r.err = fs.ErrClosed
	return nil
}
