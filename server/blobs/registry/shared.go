package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/registry/storage/driver"
	"github.com/opencontainers/go-digest"
	imagespec "github.com/opencontainers/image-spec/specs-go/v1"

	"slipway/api"
	"slipway/server/blobs/registry/peers"
)

// tagsInterval is how often the tags of the peers are read if no peer reports a change.
const tagsInterval = 15 * time.Second

// SharedTag is a tag of a shared repository, as servers exchange them.
type SharedTag struct {
	Repository string    `json:"repository"`
	Tag        string    `json:"tag"`
	Digest     string    `json:"digest"`
	Set        time.Time `json:"set"` // by the clock of the server that received it
}

// newer reports whether a tag replaces another one of the same name: the later one wins.
func (t SharedTag) newer(other SharedTag) bool {
	return cmp.Or(t.Set.Compare(other.Set), cmp.Compare(t.Digest, other.Digest)) > 0
}

// newerTags returns the tags of others that this server has to copy, the newest of each name.
func newerTags(here, others []SharedTag) []SharedTag {
	type name struct{ repository, tag string }
	newest, wanted := map[name]SharedTag{}, map[name]SharedTag{}
	for _, t := range here {
		newest[name{t.Repository, t.Tag}] = t
	}
	for _, t := range others {
		if have, ok := newest[name{t.Repository, t.Tag}]; !ok || t.newer(have) {
			newest[name{t.Repository, t.Tag}], wanted[name{t.Repository, t.Tag}] = t, t
		}
	}
	out := slices.Collect(maps.Values(wanted))
	slices.SortFunc(out, func(a, b SharedTag) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Tag, b.Tag))
	})
	return out
}

// followTags copies the content of shared repositories from the peers, and notifies them when clients push here, until
// ctx ends.
func (r *Registry) followTags(ctx context.Context) {
	tick := time.NewTicker(tagsInterval)
	defer tick.Stop()
	for {
		if err := r.syncTags(ctx); err != nil && ctx.Err() == nil {
			r.config.Logger.Warn("shared images not replicated", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-r.nudged:
		case <-r.pushed:
			r.nudge(ctx)
		}
	}
}

// nudge notifies the peers that shared tags have changed here. A peer that misses it notices after tagsInterval.
func (r *Registry) nudge(ctx context.Context) {
	up, _ := r.peers.Order()
	ctx, cancel := context.WithTimeout(ctx, peers.AnswerMax)
	defer cancel()
	r.peers.AskAll(up, func(peer peers.Peer) (peers.Answer, error) {
		return r.peers.Send(ctx, peer, http.MethodPost, PeerPath)
	})
}

// MissingTags returns the names of the tags that one server lacks, or has in an older version than the others.
func MissingTags(here, others []SharedTag) (names []string) {
	for _, t := range newerTags(here, others) {
		names = append(names, t.Repository+":"+t.Tag)
	}
	return names
}

// syncTags reads the tags of the peers once, and copies the newer ones.
func (r *Registry) syncTags(ctx context.Context) error {
	if !r.peers.Any() {
		return nil
	}
	here, err := r.SharedTags(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, t := range newerTags(here, r.tagsOfPeers(ctx)) {
		if err := r.copyTag(ctx, t); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (r *Registry) tagsOfPeers(ctx context.Context) (out []SharedTag) {
	up, _ := r.peers.Order()
	for _, peer := range up {
		asking, cancel := context.WithTimeout(ctx, r.config.PeerIdle)
		var tags []SharedTag
		err := r.peers.ListOf(asking, peer, PeerPath, &tags)
		cancel()
		if err != nil {
			r.config.Logger.Debug("tags of server not read", "peer", peer.ID, "err", err)
			continue
		}
		for _, t := range tags {
			if isRepository(t.Repository) && manifestRef.MatchString(t.Tag) && r.config.Shared(t.Repository) {
				t.Set = t.Set.UTC()
				out = append(out, t)
			}
		}
	}
	return out
}

// copyTag replicates the image of a tag and sets the tag, unless there is a newer one by then.
func (r *Registry) copyTag(ctx context.Context, t SharedTag) error {
	if err := r.Replicate(ctx, t.Repository, t.Digest); err != nil {
		return err
	}
	r.tags.Lock()
	defer r.tags.Unlock()
	if err := r.gate.Enter(ctx); err != nil {
		return err
	}
	defer r.gate.Leave()
	repository, err := r.repository(ctx, t.Repository)
	if err != nil {
		return err
	}
	if have, err := r.sharedTag(ctx, repository, t.Tag); err == nil && !t.newer(have) {
		return nil
	}
	if err := repository.Tags(ctx).Tag(ctx, t.Tag, imagespec.Descriptor{Digest: digest.Digest(t.Digest)}); err != nil {
		return fmt.Errorf("tag %s:%s: %w", t.Repository, t.Tag, err)
	}
	return os.Chtimes(filepath.Join(r.config.Root, tagLink(t.Repository, t.Tag)), t.Set, t.Set)
}

// SharedTags lists the tags of the shared repositories of this server.
func (r *Registry) SharedTags(ctx context.Context) (out []SharedTag, err error) {
	repos, ok := r.store.(distribution.RepositoryEnumerator)
	if !ok {
		return nil, errors.New("the store cannot list repositories")
	}
	err = repos.Enumerate(ctx, func(name string) error {
		if !r.config.Shared(name) {
			return nil
		}
		repository, err := r.repository(ctx, name)
		if err != nil {
			return err
		}
		tags, err := repository.Tags(ctx).All(ctx)
		if _, unknown := errors.AsType[distribution.ErrRepositoryUnknown](err); err != nil && !unknown {
			return fmt.Errorf("list tags of %s: %w", name, err)
		}
		for _, tag := range tags {
			if t, err := r.sharedTag(ctx, repository, tag); err == nil { // otherwise half written, or just deleted
				out = append(out, t)
			}
		}
		return nil
	})
	if isNotFound(err) {
		err = nil
	}
	return out, err
}

func (r *Registry) sharedTag(ctx context.Context, repository distribution.Repository, tag string) (SharedTag, error) {
	name := repository.Named().Name()
	desc, err := repository.Tags(ctx).Get(ctx, tag)
	if err != nil {
		return SharedTag{}, fmt.Errorf("read tag %s:%s: %w", name, tag, err)
	}
	info, err := os.Stat(filepath.Join(r.config.Root, tagLink(name, tag)))
	if err != nil {
		return SharedTag{}, fmt.Errorf("read tag %s:%s: %w", name, tag, err)
	}
	return SharedTag{name, tag, desc.Digest.String(), info.ModTime().UTC()}, nil
}

// Tag points a tag of a shared repository to an image, and notifies the other servers.
func (r *Registry) Tag(ctx context.Context, repo, tag, d string) error {
	r.tags.Lock()
	defer r.tags.Unlock()
	if err := r.gate.Enter(ctx); err != nil {
		return err
	}
	defer r.gate.Leave()
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return err
	}
	if err := repository.Tags(ctx).Tag(ctx, tag, imagespec.Descriptor{Digest: digest.Digest(d)}); err != nil {
		return fmt.Errorf("tag %s:%s: %w", repo, tag, err)
	}
	signal(r.pushed)
	return nil
}

// serveTags sends the tags of the shared repositories to a peer.
func (r *Registry) serveTags(w http.ResponseWriter, req *http.Request) {
	tags, err := r.SharedTags(req.Context())
	if err != nil {
		http.Error(w, err.Error(), api.HTTPStatus(err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(tags) // the peer may have disconnected
}

// deleteFromPeers deletes a shared manifest or tag from all other servers before it is deleted here, because any
// server that keeps it would bring it back. If a server cannot be reached, it sends an error to the client and returns
// false.
func (r *Registry) deleteFromPeers(w http.ResponseWriter, req *http.Request) bool {
	m := manifestPath.FindStringSubmatch(req.URL.Path)
	if m == nil || !manifestRef.MatchString(m[2]) || !r.config.Shared(m[1]) || !r.may(req, m[1], ActionDelete) {
		return true
	}
	for _, peer := range r.peers.List() {
		ctx, cancel := context.WithTimeout(req.Context(), r.config.PeerIdle)
		_, err := r.peers.Send(ctx, peer, http.MethodDelete, peerManifest(m[1], m[2]))
		cancel()
		if err != nil && !errors.Is(err, peers.ErrNotFound) {
			return !r.refuseMissing(w, req, api.Errorf(api.CodeUnavailable,
				"%s of %s is not removed from server %s, which would bring it back; try again when that server answers: %w",
				m[2], m[1], peer.ID, err))
		}
	}
	return true
}

// serveDelete deletes a tag, or a shared manifest with its tags, for a peer.
func (r *Registry) serveDelete(w http.ResponseWriter, req *http.Request, repo, ref string) {
	if !r.config.Shared(repo) {
		http.Error(w, "only shared images are removed by peers", http.StatusForbidden)
		return
	}
	r.tags.Lock()
	defer r.tags.Unlock()
	if err := r.gate.Enter(req.Context()); err != nil {
		return // the peer has disconnected
	}
	defer r.gate.Leave()
	defer r.removals.Add(1)
	err := r.deleteShared(req.Context(), repo, ref)
	if isNotFound(err) {
		http.NotFound(w, req)
		return
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (r *Registry) deleteShared(ctx context.Context, repo, ref string) error {
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return err
	}
	tags := repository.Tags(ctx)
	d, err := digest.Parse(ref)
	if err != nil {
		return tags.Untag(ctx, ref)
	}
	named, err := tags.Lookup(ctx, imagespec.Descriptor{Digest: d})
	if err != nil && !isNotFound(err) {
		return fmt.Errorf("tags of %s@%s: %w", repo, ref, err)
	}
	for _, tag := range named {
		if err := tags.Untag(ctx, tag); err != nil {
			return fmt.Errorf("remove tag %s:%s: %w", repo, tag, err)
		}
	}
	manifests, err := repository.Manifests(ctx)
	if err != nil {
		return err
	}
	err = manifests.Delete(ctx, d)
	if errors.Is(err, distribution.ErrBlobUnknown) {
		return driver.PathNotFoundError{Path: ref}
	}
	return err
}
