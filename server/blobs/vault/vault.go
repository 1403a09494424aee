package vault

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"filippo.io/age"
	"github.com/tidwall/btree"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
	"slipway/server/blobs/bucket"
)

// File describes a file of the vault.
type File struct {
	Name string
	// Size is the disk space that it takes.
	Size api.Bytes
	// InBucket means that the bucket of the rack has it too. Only the leader knows that, a moment after its election.
	InBucket bool
	// Deferred means that it was stored with PutDeferred, and waits for a call of Substitute.
	Deferred bool
	// Evicted means that the servers have only its name, and Gone that the bucket lacks it or cannot be listed.
	Evicted, Gone bool
	// Lost means that every server and the bucket have answered, and none has an intact copy.
	Lost bool
}

// Config configures a Store. With only Dir, it is the vault of a single server without a bucket.
type Config struct {
	Dir string
	Key Key
	// Term returns the newest term of Raft that this server knows, and whether it leads in it.
	Term func() (term uint64, leads bool)
	// Peers returns the other servers, and Client calls their Handler.
	Peers  func() ([]Peer, error)
	Client *http.Client
	// Folders returns where the bucket may have files; none if the rack has no bucket.
	Folders func() ([]bucket.Folder, error)
	Log     *slog.Logger
	// Measure measures the disk; nil means statfs.Measure.
	Measure func(dir string) (space.Disk, error)
}

// Store is the vault of a server. It is safe for concurrent use.
type Store struct {
	cfg      Config
	life     context.Context //nolint:containedctx // of calls that outlast their caller; it ends with Run
	end      context.CancelFunc
	learning chan struct{} // is held while the store learns what the other servers know
	learned  uint64        // the term in which it has done so as the leader; guarded by learning
	woken    chan struct{} // has a value if there may be something to fetch

	mu      sync.Mutex
	index   btree.Map[string, entry]
	sums    [shards]uint64
	putting map[string]bool
	lost    map[id]time.Time // when it was found that no copy is whole
	stamp   int64            // of the last change that this server began
	fence   uint64           // the newest term in which a server has asked for the index
	mirror  *Mirror          // nil unless one runs
}

// Open opens a vault in a directory, without other servers and without a secret key. It is for tests.
func Open(dir string) (*Store, error) { return New(Config{Dir: dir}) }

// New opens a vault, and creates its directory if necessary. Only one process may use it.
func New(cfg Config) (*Store, error) {
	cfg.Dir = filepath.Clean(cfg.Dir)
	if cfg.Term == nil {
		cfg.Term = func() (uint64, bool) { return 1, true }
	}
	if cfg.Peers == nil {
		cfg.Peers = func() ([]Peer, error) { return nil, nil }
	}
	if cfg.Folders == nil {
		cfg.Folders = func() ([]bucket.Folder, error) { return nil, nil }
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Measure == nil {
		cfg.Measure = statfs.Measure
	}
	s := &Store{cfg: cfg, learning: make(chan struct{}, 1), woken: make(chan struct{}, 1), putting: map[string]bool{},
		lost: map[id]time.Time{}}
	s.life, s.end = context.WithCancel(context.Background())
	err := durable.Clear(filepath.Join(cfg.Dir, tmpDir))
	if err == nil {
		err = s.load()
	}
	if err != nil {
		return nil, fmt.Errorf("open the vault in %s: %w", cfg.Dir, err)
	}
	return s, nil
}

// Put stores everything from r on a majority of the servers. It does not compress. If the name is taken, the error has
// the code conflict. A file is never there in part. But after an error with the code unavailable or not_leader, the
// whole file may appear later.
func (s *Store) Put(ctx context.Context, name string, r io.Reader) (File, error) {
	return s.put(ctx, name, r, 0)
}

func (s *Store) put(ctx context.Context, name string, r io.Reader, delay time.Duration) (File, error) {
	if err := checkName(name); err != nil {
		return File{}, err
	}
	term, err := s.lead(ctx)
	if err != nil {
		return File{}, err
	}
	i, err := s.claim(term, name)
	if err != nil {
		return File{}, err
	}
	defer s.release(name)
	d, err := s.newDraft(ctx, func(w io.Writer) error {
		sealed, err := age.Encrypt(w, lock{s.cfg.Key, i.sealedAs()})
		if err == nil {
			_, err = io.Copy(sealed, r)
		}
		if err != nil {
			return err
		}
		return sealed.Close()
	})
	if err != nil {
		return File{}, err
	}
	defer d.discard()
	i.Size = d.size
	if err = s.spreadFile(ctx, term, i, d.file.Name()); err == nil {
		s.deferUpload(i, delay)
		err = s.record(term, change{entry{id: i, held: true}, d.file.Name()})
	}
	if err != nil {
		return File{}, fmt.Errorf("store %s: %w", name, err)
	}
	return File{Name: name, Size: api.Bytes(i.Size)}, nil
}

// claim reserves a free name until release, and gives it a version.
func (s *Store) claim(term uint64, name string) (id, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, had := s.index.Get(name)
	if had && !old.Removed || s.putting[name] {
		return id{}, api.Errorf(api.CodeConflict, "the vault has %s already", name)
	}
	s.putting[name] = true
	return id{Name: name, Version: s.after(term, old.Version)}, nil
}

func (s *Store) release(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.putting, name)
}

// after returns a new version above another one, which may be from a rack that this one was restored from. The caller
// has the lock.
func (s *Store) after(term uint64, old version) version {
	s.stamp = max(time.Now().UnixNano(), s.stamp+1)
	if next := (version{term, s.stamp}); next.compare(old) > 0 {
		return next
	}
	return version{old.Term, max(s.stamp, old.Stamp+1)}
}

// Get reads a file. If there is none, the error has the code not_found. The reader returns only authentic bytes. Where
// a copy is damaged, it goes on with that of another server or of the bucket, and fails if none is left.
func (s *Store) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	e, ok := s.lookUp(name)
	if !ok {
		return nil, notFound(name)
	}
	r := &reader{ctx: ctx, store: s, id: e.id, sources: s.sources(e.id)}
	if err := r.next(); err != nil {
		return nil, err
	}
	return r, nil
}

func notFound(name string) error {
	return api.Errorf(api.CodeNotFound, "the vault does not have %s", name)
}

// List returns the files below a folder, sorted by name.
func (s *Store) List(ctx context.Context, folder string) (all []File, err error) {
	if err := s.catchUp(ctx); err != nil {
		return nil, err
	}
	defer func() { s.markGone(all) }() // after the lock is released
	prefix := strings.TrimPrefix(path.Clean(folder)+"/", "./")
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index.Ascend(prefix, func(name string, e entry) bool {
		below := strings.HasPrefix(name, prefix)
		if below && !e.Removed {
			all = append(all, s.fileOf(e))
		}
		return below
	})
	return all, nil
}

// Remove removes files. It is no error if one does not exist. After an error, some may be gone.
func (s *Store) Remove(ctx context.Context, names ...string) error {
	term, err := s.lead(ctx)
	if err != nil {
		return err
	}
	var removals []entry
	s.mu.Lock()
	for _, name := range names {
		if old, ok := s.index.Get(name); ok && old.Removed {
			removals = append(removals, old) // it may not have reached a majority
		} else if ok {
			removals = append(removals, entry{id: id{Name: name, Version: s.after(term, old.Version)}, Removed: true})
		}
	}
	s.mu.Unlock()
	if len(removals) == 0 {
		return nil
	}
	if err = s.spreadRemovals(ctx, term, removals); err == nil {
		err = s.record(term, changesOf(removals)...)
	}
	if err != nil {
		return fmt.Errorf("remove from the vault: %w", err)
	}
	return nil
}

// changesOf returns the changes for entries whose contents are not here.
func changesOf(entries []entry) []change {
	all := make([]change, len(entries))
	for n, e := range entries {
		all[n].entry = entry{id: e.id, Removed: e.Removed, Evicted: e.Evicted}
	}
	return all
}

// Inherit adds the files in a folder of the bucket to the vault, without their contents. These are read from the
// folders of the Config when they are needed, and Run fetches them all.
func (s *Store) Inherit(ctx context.Context, from bucket.Folder) error {
	objects, err := from.List(ctx)
	if err != nil {
		return err
	}
	var all []change
	for _, o := range objects {
		if i, ok := parseID(o.Name); ok {
			all = append(all, change{entry: entry{id: i}})
		}
	}
	defer s.wake()
	return s.record(anyTerm, all...)
}
