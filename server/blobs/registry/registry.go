package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distribution/distribution/v3"
	"github.com/distribution/distribution/v3/configuration"
	"github.com/distribution/distribution/v3/registry/handlers"
	"github.com/distribution/distribution/v3/registry/storage"
	"github.com/distribution/distribution/v3/registry/storage/driver"
	"github.com/distribution/distribution/v3/registry/storage/driver/filesystem"
	"github.com/distribution/reference"
	"github.com/opencontainers/go-digest"

	"slipway/api"
	"slipway/internal/durable"
	"slipway/internal/space"
	"slipway/internal/space/statfs"
	"slipway/server/blobs/registry/peers"
)

// Defaults of Config.
const (
	// GraceDefault is longer than a build may take, because its images are in the state only when it ends.
	GraceDefault = 2 * time.Hour
	// UploadIdleDefault is longer than any working network takes to deliver the next bytes.
	UploadIdleDefault = time.Minute
)

// uploadAgeMax is the age at which an unfinished upload is deleted. Clients never resume one: they start a failed push
// again.
const uploadAgeMax = 6 * time.Hour

// The actions for Config.Authorize.
const (
	ActionPull    = "pull"
	ActionPush    = "push"
	ActionDelete  = "delete"
	ActionCatalog = "catalog" // list all repositories; the repository is empty
	ActionLogin   = "login"   // only checks the credentials; the repository is empty
)

// Config configures a Registry.
type Config struct {
	// Root is the directory of all images. Only one process may use it.
	Root string
	// HTTPSecret signs the state of uploads. All servers behind one address need the same.
	HTTPSecret string
	// Authorize returns an error if user may not perform action in repo. It is called for every request, from many
	// goroutines. An anonymous request has an empty user and password.
	Authorize func(user, password, repo, action string) error
	Logger    *slog.Logger
	// Grace is how long GC keeps content after it was last touched. Zero means GraceDefault, a negative value no time.
	Grace time.Duration
	// Measure measures the disk; nil means statfs.Measure. Writes are refused when it has no room.
	Measure func(dir string) (space.Disk, error)
	// UploadIdle is how long an upload may send nothing before it is aborted, because GC waits for uploads. Zero means
	// UploadIdleDefault.
	UploadIdle time.Duration

	// ID is the ID of this server, for the results of Holders and Spread.
	ID string
	// Peers returns the current other servers of the rack; nil means that there are none.
	Peers func() []peers.Peer
	// Client calls the PeerHandler of the peers, with mTLS. It has no overall timeout.
	Client *http.Client
	// PeerIdle is how long a peer may send nothing before another one is used. Zero means PeerIdleDefault.
	PeerIdle time.Duration
	// Shared reports whether a repository belongs to no app. The state lists the images of apps. Those of shared
	// repositories are not in it: the servers copy them, and their tags, from each other. Nil means that no repository
	// is shared.
	Shared func(repo string) bool
}

func (c *Config) setDefaults() error {
	switch {
	case c.Root == "":
		return api.Errorf(api.CodeInvalid, "registry: no root directory is configured")
	case c.HTTPSecret == "":
		return api.Errorf(api.CodeInvalid, "registry: no HTTP secret is configured")
	case c.Authorize == nil:
		return api.Errorf(api.CodeInvalid, "registry: nothing decides who is authorized")
	}
	if c.Peers != nil && c.Client == nil {
		return api.Errorf(api.CodeInvalid, "registry: there are peers, but no client to reach them")
	}
	if c.Shared == nil {
		c.Shared = func(string) bool { return false }
	}
	if c.PeerIdle == 0 {
		c.PeerIdle = peers.PeerIdleDefault
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Grace == 0 {
		c.Grace = GraceDefault
	}
	if c.Measure == nil {
		c.Measure = statfs.Measure
	}
	if c.UploadIdle == 0 {
		c.UploadIdle = UploadIdleDefault
	}
	return nil
}

// Registry serves and stores images. It is safe for concurrent use.
type Registry struct {
	config Config
	// app is created by the first request, because it starts a goroutine that never ends. A server without image
	// requests does not need it.
	app    func() (*handlers.App, error)
	driver driver.StorageDriver
	// store accesses the same data without HTTP and authorisation.
	store distribution.Namespace
	gate  gate
	// names is locked while GC deletes manifests, and read-locked by requests that ask whether one exists.
	names sync.RWMutex

	peers *peers.Peers
	hints hints
	// removals counts the operations that may have deleted images.
	removals atomic.Int64

	// pushed and nudged have a buffer of one. pushed: a client has pushed a shared image. nudged: shared tags may have
	// changed on a peer.
	pushed, nudged chan struct{}

	// tags is locked while a tag is written, so that its modification time is its own.
	tags sync.Mutex

	transfersMu sync.Mutex

	transfers map[string]*transfer // by repository@hex

	pinsMu sync.Mutex

	pins map[digest.Digest]int // content that is being replicated, which GC keeps
}

// New returns a registry over config.Root, which it creates if necessary.
func New(config Config) (*Registry, error) {
	if err := config.setDefaults(); err != nil {
		return nil, err
	}
	if err := registerAuth(); err != nil {
		return nil, fmt.Errorf("registry: %w", err)
	}
	if err := durable.Clear(filepath.Join(config.Root, fetchDir)); err != nil {
		return nil, fmt.Errorf("registry: remove half fetched blobs: %w", err)
	}
	for _, dir := range layoutDirs {
		if err := os.MkdirAll(filepath.Join(config.Root, dir), 0o700); err != nil {
			return nil, fmt.Errorf("registry: %w", err)
		}
	}
	ctx := context.Background()
	drv := filesystem.New(filesystem.DriverParameters{RootDirectory: config.Root, MaxThreads: driverThreads})
	store, err := storage.NewRegistry(ctx, drv, storage.EnableDelete)
	if err != nil {
		return nil, fmt.Errorf("registry %q: %w", config.Root, err)
	}
	app := sync.OnceValues(func() (*handlers.App, error) { return newApp(ctx, config) })
	return &Registry{
		config: config, app: app, driver: drv, store: store,
		peers:  peers.New(config.Peers, config.Client, config.PeerIdle, config.Logger),
		hints:  hints{added: make(chan struct{}, 1)},
		pushed: make(chan struct{}, 1), nudged: make(chan struct{}, 1), transfers: map[string]*transfer{},
		pins: map[digest.Digest]int{},
	}, nil
}

// Peers returns the client for the other servers, for packages that store other content.
func (r *Registry) Peers() *peers.Peers { return r.peers }

// driverThreads limits the files that are open at the same time.
const driverThreads = 100

// newApp calls handlers.NewApp, and turns its panics about the configuration into errors.
func newApp(ctx context.Context, config Config) (app *handlers.App, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()

	cfg := &configuration.Configuration{}
	cfg.Storage = configuration.Storage{
		"filesystem":  {"rootdirectory": config.Root, "maxthreads": driverThreads},
		"delete":      {"enabled": true},
		"maintenance": {"uploadpurging": map[any]any{"enabled": false}}, // GC does it
	}
	cfg.Auth = configuration.Auth{authName: {authOption: config.Authorize}}
	cfg.HTTP.Secret = config.HTTPSecret
	cfg.HTTP.RelativeURLs = true
	cfg.Catalog.MaxEntries = 1000
	return handlers.NewApp(ctx, cfg), nil
}

// ResolveTag returns the digest that a tag currently points to.
func (r *Registry) ResolveTag(ctx context.Context, repo, tag string) (string, error) {
	repository, err := r.repository(ctx, repo)
	if err != nil {
		return "", err
	}
	desc, err := repository.Tags(ctx).Get(ctx, tag)
	if _, ok := errors.AsType[distribution.ErrTagUnknown](err); ok || isNotFound(err) {
		return "", api.Errorf(api.CodeNotFound, "image %s:%s is not in the rack's registry: %w", repo, tag, err)
	}
	if err != nil {
		return "", fmt.Errorf("resolve %s:%s: %w", repo, tag, err)
	}
	return desc.Digest.String(), nil
}

func (r *Registry) repository(ctx context.Context, repo string) (distribution.Repository, error) {
	name, err := reference.WithName(repo)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "repository name %.80q: %w", repo, err)
	}
	repository, err := r.store.Repository(ctx, name)
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", repo, err)
	}
	return repository, nil
}

// isNotFound reports whether an error means that something does not exist in the store.
func isNotFound(err error) bool {
	if _, ok := errors.AsType[driver.PathNotFoundError](err); ok {
		return true
	}
	if _, ok := errors.AsType[distribution.ErrManifestUnknownRevision](err); ok {
		return true
	}
	_, ok := errors.AsType[distribution.ErrRepositoryUnknown](err)
	return ok
}
