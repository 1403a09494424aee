package server

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"slipway/api"
	"slipway/api/machine"
	"slipway/raftstore/state"
	"slipway/server/auth"
	"slipway/server/blobs/objects"
	"slipway/server/blobs/registry"
	"slipway/server/blobs/registry/peers"
	"slipway/server/blobs/vault"
)

// spreadMax is how long a build or an upload waits for most servers to have its content.
const spreadMax = 30 * time.Second

// peers returns the other servers, which also store images and sources.
func (s *Server) peers() (out []peers.Peer) {
	for one := range s.store.View().Servers() {
		if one.ID != s.identity.Name().ID {
			out = append(out, peers.Peer{ID: one.ID, Addr: one.Registry})
		}
	}
	return out
}

// headerTimeout is how long a server waits for a request's headers, or for the first request of a connection.
const headerTimeout = 10 * time.Second

// peerClient returns an HTTP client for the other servers, with this server's certificate.
func (s *Server) peerClient() *http.Client {
	return &http.Client{Transport: &http.Transport{
		TLSClientConfig: s.identity.Client(machine.RoleServer), MaxIdleConnsPerHost: 8, DialContext: s.cfg.dialServer,
		// A server closes a spare connection after headerTimeout, which would fail a request sent at that moment.
		IdleConnTimeout: headerTimeout / 2,
	}}
}

// fromServer returns an error if a request does not come from another server of the rack.
func (s *Server) fromServer(r *http.Request) error {
	if r.TLS == nil {
		return api.Errorf(api.CodeDenied, "only servers of the rack may ask for this")
	}
	who, err := s.guard.IdentifyMachine(*r.TLS)
	if err == nil && who.Role != auth.RoleServer {
		err = api.Errorf(api.CodeDenied, "only servers of the rack may ask for this, not %s", who)
	}
	return err
}

// shared reports whether a repository belongs to no app.
func shared(repo string) bool { return api.CheckName("app", repo) != nil }

// keepContent copies every image and object that the state needs to this server, also those from the time before it
// joined or while it was down.
func (s *Server) keepContent(ctx context.Context) error {
	images, sources, release := make(chan struct{}, 1), make(chan struct{}, 1), make(chan struct{}, 1)
	_, updates := s.store.Follow(ctx, func(ch state.Changes) state.Changes {
		return state.Changes{All: ch.All, Apps: ch.Apps, Builds: ch.Builds}
	})
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		var kept *api.KeptRelease
		for u := range updates {
			if u.Changes.All || len(u.Changes.Builds)+len(u.Changes.Apps) > 0 {
				signal(images, sources)
			}
			if now := u.View.Rack().Release; now != kept {
				kept = now
				signal(release)
			}
		}
		return nil
	})
	group.Go(func() error {
		wanted := func() []registry.Image { return imagesOf(s.store.View()) }
		return s.registry.Follow(ctx, wanted, images, s.metrics.missing("image"))
	})
	group.Go(func() error {
		return registry.Replicator[string]{
			Missing: s.missingSources, Fetch: s.sources.Fetch, Logger: s.cfg.Log, Left: s.metrics.missing("source"),
		}.Run(ctx, sources)
	})
	group.Go(func() error { // a restored rack has these nowhere, so only whoever asks for one is told that it is missing
		return registry.Replicator[string]{
			Missing: s.missingReleaseFiles, Fetch: s.sources.Fetch, Logger: slog.New(slog.DiscardHandler),
		}.Run(ctx, release)
	})
	return group.Wait()
}

// signal wakes the readers of some channels, unless they are woken already.
func signal(all ...chan struct{}) {
	for _, changed := range all {
		select {
		case changed <- struct{}{}:
		default:
		}
	}
}

// missingReleaseFiles is missingSources for the release that the rack keeps. It is needed most when a server is lost.
func (s *Server) missingReleaseFiles() []string {
	if len(s.peers()) == 0 {
		return nil
	}
	return s.sources.Missing(releaseFiles(s.store.View()))
}

// missingSources lists the sources that this server lacks, in a stable order. It is empty without other servers,
// because there is nowhere to fetch them from.
func (s *Server) missingSources() []string {
	if len(s.peers()) == 0 {
		return nil
	}
	wanted := sourcesInUse(s.store.View())
	delete(wanted, "") // from builds without a source
	return s.sources.Missing(slices.Sorted(maps.Keys(wanted)))
}

// imagesOf lists the images of all builds.
func imagesOf(v *state.View) (out []registry.Image) {
	for a := range v.Apps() {
		for b := range v.Builds(a.Name) {
			for _, image := range b.Images {
				out = append(out, registry.Image{Repository: string(a.Name), Digest: image.Digest, Created: b.Created})
			}
		}
	}
	return out
}

// spreadImage copies an image to the other servers. It returns nil if a majority of the servers has it, or else an
// error after at most spreadMax. Servers that are down fetch it later.
func (s *Server) spreadImage(ctx context.Context, app api.AppName, digest string) error {
	ctx, cancel := context.WithTimeout(ctx, spreadMax)
	defer cancel()
	return s.requireMajority(s.registry.Spread(ctx, string(app), digest), "image "+digest)
}

// requireMajority returns an error unless holders are a majority of the servers.
func (s *Server) requireMajority(holders []string, what string) error {
	if n := s.store.Servers(); 2*len(holders) <= n {
		return api.Errorf(api.CodeUnavailable, "%s is on %d of %d servers", what, len(holders), n)
	}
	return nil
}

// spreadSource is spreadImage for an uploaded source.
func (s *Server) spreadSource(ctx context.Context, digest string) error {
	ctx, cancel := context.WithTimeout(ctx, spreadMax)
	defer cancel()
	return s.requireMajority(append(s.sources.Spread(ctx, digest), s.identity.Name().ID), "source "+digest)
}

// routePeers registers the handlers that serve content to the other servers.
func (s *Server) routePeers(mux *http.ServeMux) {
	mux.Handle(registry.PeerPath, s.registry.PeerHandler(s.fromServer))
	mux.Handle(objects.PeerPath, s.sources.Handler(s.fromServer))
	mux.Handle(vault.PeerPath, s.vault.Handler(s.fromServer))
	mux.Handle("POST "+peerDiskPath, peerHandler(s.answerDisk, s.fromServer))
	mux.Handle("POST "+peerFilesPath, peerHandler(s.answerFiles, s.fromServer))
	mux.Handle("POST "+peerLogsPath, peerHandler(s.cfg.Lines, s.fromServer))
	mux.Handle("POST "+peerMetricsPath, peerHandler(answerMetrics(s.history), s.fromServer))
}
