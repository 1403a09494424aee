package disks

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"slipway/api"
	"slipway/internal/history"
	"slipway/internal/space"
	"slipway/raftstore/state"
	"slipway/server/blobs/objects"
	"slipway/server/blobs/registry"
	"slipway/server/steps/reclaim"
	"slipway/server/term"
)

// UploadGrace is how long an unused source is kept. A client creates its build sooner than that after the upload.
const UploadGrace = time.Hour

// Stores are the stores that each server measures and collects for itself.
type Stores struct {
	// Dir is the data directory. RackDirs are the directories with the rack's state and metrics.
	Dir      string
	RackDirs []string
	Measure  func(dir string) (space.Disk, error)
	Views    term.Views
	Registry *registry.Registry
	Objects  *objects.Store
	History  *history.Store
	// ImagesInUse and ObjectsInUse return the digests that must stay.
	ImagesInUse  func(v *state.View, repo string) map[string]bool
	ObjectsInUse func(v *state.View) map[string]bool
}

// Request is what the leader asks of a server. An empty one asks only for the free space, which is cheap.
type Request struct {
	// Index is that of the leader's state. With an older state, a server would take new data for garbage.
	Index   uint64 `json:"index,omitempty"`
	Collect bool   `json:"collect,omitempty"`
	Uses    bool   `json:"uses,omitempty"`
	Past    bool   `json:"past,omitempty"`
}

// Reply answers a Request.
type Reply struct {
	Path string        `json:"path"`
	Disk space.Disk    `json:"disk"`
	Uses []api.DiskUse `json:"uses,omitempty"`
	Past past          `json:"past,omitempty"`
}

// Answer carries out a request of the leader.
func (s *Stores) Answer(ctx context.Context, r Request) (reply Reply, err error) {
	if _, err := term.Await(ctx, s.Views, func(v *state.View) bool { return v.Index() >= r.Index }); err != nil {
		return reply, api.Errorf(api.CodeUnavailable, "it has not caught up with the leader: %w", err)
	}
	if r.Collect {
		err = s.collect(ctx)
	}
	if r.Uses && err == nil {
		_, reply.Uses, err = s.survey(ctx)
	}
	if r.Past && err == nil {
		reply.Past, err = readPast(s.History, time.Now())
	}
	if err == nil {
		reply.Path = s.Dir
		reply.Disk, err = s.Measure(s.Dir)
	}
	return reply, err
}

// collect deletes all garbage that no work in progress can be about to use.
func (s *Stores) collect(ctx context.Context) error {
	list, failed := s.Objects.List()
	for _, o := range s.garbageAmong(list) {
		failed = errors.Join(failed, s.Objects.DeleteUntouched(o))
	}
	_, err := s.Registry.GCNow(ctx, func(repo string) map[string]bool {
		return s.ImagesInUse(s.Views.View(), repo)
	}, pushingSince(s.Views.View()))
	return errors.Join(failed, err)
}

// survey measures the stores.
func (s *Stores) survey(ctx context.Context) (reclaim.Stock, []api.DiskUse, error) {
	list, err := s.Objects.List()
	if err != nil {
		return nil, nil, err
	}
	v := s.Views.View()
	images, err := s.Registry.Inventory(ctx,
		func(repo string) map[string]bool { return s.ImagesInUse(v, repo) }, pushingSince(v))
	if err != nil {
		return nil, nil, err
	}
	size, collectable := images.Size, images.Collectable
	used := s.ObjectsInUse(v)
	files := map[string][]reclaim.File{}
	for _, o := range list {
		size += o.Size
		if used[o.Digest] {
			files[o.Digest] = []reclaim.File{{Name: "objects/" + o.Digest, Size: o.Size}}
		}
	}
	for _, o := range s.garbageAmong(list) {
		collectable += o.Size
	}
	stock := contents{images: images.Images, objects: files}.stock(v, time.Now())
	rack := api.DiskUse{Kind: api.DiskRack, Size: sizeOf(s.RackDirs)}
	return stock, append(withGarbage(stock.Uses(), size, collectable), rack), nil
}

// withGarbage adds to the uses of a store whatever is missing to its size.
func withGarbage(uses []api.DiskUse, size, collectable api.Bytes) []api.DiskUse {
	for _, u := range uses {
		size -= u.Size
	}
	return append(uses, api.DiskUse{Kind: api.DiskGarbage, Size: size, Reclaimable: min(size, collectable)})
}

// pushingSince returns when the oldest work began whose images are not in the state yet; now if there is none.
func pushingSince(v *state.View) time.Time {
	times := []time.Time{time.Now()}
	for b := range v.BuildsOpen() {
		if p, ok := v.Process(b.Process); ok && p.Node != "" { // a build that waits for space has pushed nothing
			times = append(times, cmp.Or(p.Observed.Started, p.Created))
		}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// garbageAmong returns the objects that can be deleted now. It reads the state after they were listed.
func (s *Stores) garbageAmong(list []objects.Object) (garbage []objects.Object) {
	v := s.Views.View()
	used := s.ObjectsInUse(v)
	for _, o := range list {
		if used[o.Digest] {
			continue
		}
		if time.Since(o.Stored) >= UploadGrace || wasBuilt(v, o) || s.isDump(o) && !dumpAwaited(v, o) {
			garbage = append(garbage, o)
		}
	}
	return garbage
}

// wasBuilt reports whether a build was made from a source since a client last uploaded it or asked for it.
func wasBuilt(v *state.View, o objects.Object) bool {
	if time.Since(o.Stored) < time.Minute { // a second client may have uploaded the same source
		return false
	}
	for a := range v.Apps() {
		for b := range v.Builds(a.Name) {
			if b.Source == o.Digest && b.Created.After(o.Stored) {
				return true
			}
		}
	}
	return false
}

// dumpAwaited reports whether a dump may belong to a running backup, or was just fetched from the bucket to be read.
func dumpAwaited(v *state.View, o objects.Object) bool {
	for b := range v.AllBackups() {
		running := b.Status == api.BackupRunning && b.Digest == "" && b.Created.Sub(o.Stored) < time.Minute
		if running || b.Digest == o.Digest && time.Since(o.Stored).Abs() < time.Minute {
			return true
		}
	}
	return false
}

// isDump tells dumps from uploads, which no record can do once it is deleted. Only dumps are encrypted.
func (s *Stores) isDump(o objects.Object) bool {
	const header = "age-encryption.org/"
	f, err := s.Objects.Open(o.Digest)
	if err != nil {
		return false
	}
	defer f.Close()
	start := make([]byte, len(header))
	_, err = io.ReadFull(f, start)
	return err == nil && string(start) == header
}

// sizeOf returns the size of the files in some directories. Files that vanish meanwhile are left out.
func sizeOf(dirs []string) (size api.Bytes) {
	for _, dir := range dirs {
		_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().IsRegular() {
				size += api.Bytes(info.Size())
			}
			return nil
		})
	}
	return size
}
