package recovery

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/gzip"

	"slipway/api"
	"slipway/raftstore/keyring"
	"slipway/raftstore/state"
	"slipway/server/blobs/bucket"
	"slipway/server/blobs/vault"
	"slipway/server/term"
)

const (
	// saveEvery is how old the state in the bucket may get if nothing changes that matters.
	saveEvery = time.Hour
	// statesKept is how many states a life keeps.
	statesKept = 5
)

// outline has the records of a view whose change matters after a restore. Records never change, so their addresses are
// enough. Whatever users change has an event in the audit log.
type outline struct {
	audit        *api.Event
	apps         []*api.App
	volumes      []*api.VolumeRecord
	backups      []*api.Backup
	certificates []*state.Certificate
	authorities  []*state.Authority
	cloud        *state.Cloud
}

func outlineOf(v *state.View) *outline {
	o := &outline{audit: v.LastAudit(), apps: slices.Collect(v.Apps()), backups: slices.Collect(v.AllBackups()),
		certificates: slices.Collect(v.Certificates()), authorities: slices.Collect(v.Authorities())}
	o.cloud, _ = v.Cloud()
	for _, a := range o.apps {
		o.volumes = append(o.volumes, v.Volumes(a.Name)...)
	}
	return o
}

// equal reports whether nothing that matters differs. o may be nil.
func (o *outline) equal(p *outline) bool {
	return o != nil && o.audit == p.audit && o.cloud == p.cloud && slices.Equal(o.apps, p.apps) &&
		slices.Equal(o.volumes, p.volumes) && slices.Equal(o.backups, p.backups) &&
		slices.Equal(o.certificates, p.certificates) && slices.Equal(o.authorities, p.authorities)
}

// saveAgain has the state stored soon, with its images.
func (s *session) saveAgain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saved, s.unsaved = nil, cmp.Or(s.unsaved, time.Now())
}

// save stores the state if that is due.
func (s *session) save(ctx context.Context) error {
	v, now := s.cfg.Store.View(), time.Now()
	recipient, current := v.Recovery().Recipient, outlineOf(v)
	if recipient == "" || !s.due(current, now) {
		return nil
	}
	images, lost, err := s.images.store(ctx, v)
	if err == nil {
		err = s.listStates(ctx)
	}
	if err != nil || !s.mayBegin(v) {
		return err
	}
	began := time.Now()
	sealed, err := s.seal(ctx, v, images)
	if err != nil {
		return err
	}
	rest := 10 * time.Since(began) // a large rack that never rests must not spend its time on this
	defer term.Sleep(ctx, rest)
	name, sum := stored{v.Index(), now.Truncate(time.Millisecond), api.RecoveryKeyID(recipient)}, sha256.Sum256(sealed)
	if err := s.at.states().Put(ctx, name.String(), bytes.NewReader(sealed), int64(len(sealed))); err != nil {
		return err
	}
	if err := s.readBack(ctx, name, sum); err != nil {
		_ = s.at.states().Remove(ctx, name.String()) // if it stays, a restore takes the one before
		return fmt.Errorf("read the state back from bucket %s: %w", s.at.client.URL(), err)
	}
	for _, old := range s.stored(name, sum, current, lost) {
		if err := s.at.states().Remove(ctx, old.String()); err != nil {
			return bucket.IgnoreDenied(err)
		}
	}
	return s.images.prune(ctx, now)
}

// due reports whether a state has to be stored, and notes since when.
func (s *session) due(current *outline, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.saved.equal(current) {
		s.unsaved = cmp.Or(s.unsaved, now)
	}
	return !s.unsaved.IsZero() || now.Sub(s.known.State) >= saveEvery || state.FromFuture(s.known.State, now)
}

// listStates finds out which states the bucket has.
func (s *session) listStates(ctx context.Context) error {
	all, err := s.at.states().List(ctx)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.states = nil
	for _, o := range all {
		if name, ok := parseStored(o.Name); ok {
			s.states = append(s.states, name)
		}
	}
	return nil
}

// mayBegin reports whether a life has a state, or has all that the rack had when it began. Until then, a restore is
// better off with the life before.
func (s *session) mayBegin(v *state.View) bool {
	s.mu.Lock()
	begun := len(s.states) > 0
	s.mu.Unlock()
	if begun {
		return true
	}
	p := s.mirror.Progress()
	return !lacksDumps(v, s.life) && p.Known && (p.Waiting == 0 || p.Oldest.After(s.life.Began))
}

// lacksDumps reports whether a life waits for a backup from before it began. Without a life before it, a state is
// better than none, so it then waits only until the first error.
func lacksDumps(v *state.View, life state.Life) bool {
	first := len(v.Recovery().Former) == 0
	return slices.ContainsFunc(v.BackupsToStore(), func(b *api.Backup) bool {
		givenUp := b.StoreReason == api.ReasonNoCopyLeft || first && b.StoreProblem != ""
		return b.Created.Before(life.Began) && b.Elsewhere != life.Bucket && !givenUp
	})
}

// seal returns a view with the keyring and the list of its images, compressed and encrypted to the recovery key.
func (s *session) seal(ctx context.Context, v *state.View, images []image) ([]byte, error) {
	//lint:ignore SA1019 released versions read only backups with X25519 keys
	to, err := age.ParseX25519Recipient(v.Recovery().Recipient)
	if err != nil {
		return nil, err
	}
	files, err := imageFiles(images)
	if err == nil {
		files[keyring.File], err = s.cfg.Keyring()
	}
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	sealed, err := age.Encrypt(&out, to)
	if err != nil {
		return nil, err
	}
	packed := gzip.NewWriter(sealed)
	err = cmp.Or(s.cfg.Store.Export(ctx, packed, v, files), packed.Close(), sealed.Close())
	return out.Bytes(), err
}

// readBack compares a state in the bucket with its checksum. The rack cannot decrypt it.
func (s *session) readBack(ctx context.Context, name stored, want [32]byte) error {
	r, err := s.at.states().Get(ctx, name.String())
	if err != nil {
		return err
	}
	defer r.Close()
	sum := sha256.New()
	if _, err = io.Copy(sum, r); err == nil && [32]byte(sum.Sum(nil)) != want {
		return vault.ErrDamaged
	}
	return err
}

// stored records a new state, and returns those that are not needed any more. A key has two states before those of the
// key before it go, so that there is always one to fall back on.
func (s *session) stored(name stored, sum [32]byte, saved *outline, lost []string) (old []stored) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.states, s.sum, s.lost = append(s.states, name), sum, lost
	s.known.State, s.known.StateKey = name.at, name.key
	kept := slices.DeleteFunc(slices.Clone(s.states), func(other stored) bool { return other.key != name.key })
	if len(kept) < 2 {
		s.saved, s.unsaved = nil, name.at
		return nil
	}
	s.saved, s.unsaved = saved, (time.Time{})
	if !s.images.whole() { // a check has just found damage
		s.saved, s.unsaved = nil, name.at
	}
	kept = kept[max(0, len(kept)-statesKept):]
	old = slices.DeleteFunc(s.states, func(other stored) bool { return slices.Contains(kept, other) })
	s.states = kept
	return old
}

// checkState reads the newest state.
func (s *session) checkState(ctx context.Context, _ func(string) bool) ([]string, error) {
	s.mu.Lock()
	i := slices.IndexFunc(s.states, func(one stored) bool { return one.at.Equal(s.known.State) })
	if i < 0 || s.sum == [32]byte{} { // this session is about to store one
		s.mu.Unlock()
		return nil, nil
	}
	name, sum := s.states[i], s.sum
	s.mu.Unlock()
	if err := s.readBack(ctx, name, sum); !spoiled(err) {
		return nil, err
	}
	defer s.saveAgain()
	return []string{"the state of " + stamp(name.at)}, bucket.IgnoreDenied(s.at.states().Remove(ctx, name.String()))
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }
