package build

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/moby/buildkit/client"

	"slipway/api"
)

// Builder turns sources into images. Its Run must be running for Build to proceed.
type Builder struct {
	config   Config
	acquires chan acquire
	releases chan *lease
	discards chan chan error
	running  atomic.Pointer[client.Client] // of the engine; nil while none runs
	changes  atomic.Uint64                 // counts what may have changed the size of the cache
	size     atomic.Pointer[cacheSize]
	// rack is the client of the rack's registry. Later builds reuse its connections.
	rack     *http.Client
	contexts *contextKeys
	// evictions counts the kills by Evict.
	evictions atomic.Int64
}

// Awake reports whether the engine runs, and so uses memory.
func (b *Builder) Awake() bool { return b.running.Load() != nil }

// New returns a builder, and removes the sources that an earlier one left in its root. Builds wait until Run is
// called.
func New(config Config) (*Builder, error) {
	if err := config.setDefaults(); err != nil {
		return nil, err
	}
	if err := config.makeDirs(); err != nil {
		return nil, err
	}
	rack, err := config.Registry.client(nil)
	if err != nil {
		return nil, err
	}
	rack.Transport = serverWatch{next: rack.Transport}
	return &Builder{config: config, acquires: make(chan acquire), releases: make(chan *lease), rack: rack,
		discards: make(chan chan error), contexts: &contextKeys{dir: config.keyDir()}}, nil
}

// Job is one build.
type Job struct {
	App   api.AppName
	Build api.BuildAssignment
	// Fetch opens a source archive by its digest. It is called at most once.
	Fetch func(ctx context.Context, digest string) (io.ReadCloser, error)
	// Exchange gets a temporary login for a registry whose login in Build has Exchange set.
	Exchange func(ctx context.Context, server string) (api.RegistryLogin, error)
	// Log receives a line of progress; stream is "stdout" or "stderr". Calls do not overlap.
	Log func(stream, text string)
	// Pushed is called when the registry has the new image of some services, or its base, while the build goes on. It may
	// be nil, and must return at once.
	Pushed func(services []api.ServiceName, image api.Image)
	// Pulled is called at the end of a successful build, with the images that it has used. It may be nil.
	Pulled func([]api.Pull)

	puller *puller // set by Build
	hide   *mask   // values to hide in the log and errors; set by Build
}

// Build builds or mirrors the image of every service of the job and returns where they are in the rack's registry, in
// the app's repository. Equal build stanzas are built once. Any number of builds may run at once; the steps that they
// share run once.
//
// The code of an error says what went wrong:
// - invalid: the user can fix it. The error names the step, its line in the Dockerfile and its last lines.
// - exhausted: the disk is full, or the build took longer than Config.Time.
// - unavailable: a registry cannot be reached, or the engine died.
//
// When ctx ends, running steps are killed. Neither the error nor the log contains a value of the environment.
func (b *Builder) Build(ctx context.Context, job Job) (map[api.ServiceName]api.Image, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, b.config.Time,
		api.Errorf(api.CodeExhausted, "it takes longer than %s, the limit", b.config.Time))
	defer cancel()
	job.hide = newMask(job.privateValues())
	images, err := b.build(ctx, job)
	if err != nil {
		if err := b.clearFailed(ctx); err != nil {
			b.config.Logger.Warn("files of a failed build not removed", "err", err)
		}
	}
	return images, job.hide.error(err)
}

func (b *Builder) build(ctx context.Context, job Job) (map[api.ServiceName]api.Image, error) {
	log := job.Log
	var mu sync.Mutex
	job.Log = func(stream, text string) {
		mu.Lock()
		defer mu.Unlock()
		if log != nil {
			log(stream, job.hide.text(text))
		}
	}

	puller, disconnect := b.newPuller(&job)
	defer disconnect()
	job.puller = puller
	images, err := b.makeImages(ctx, &job)
	if err == nil && job.Pulled != nil && job.Build.Pulls.Report {
		job.Pulled(puller.pulls())
	}
	return images, err
}

// makeImages builds the images of a job that have a Dockerfile, and then pulls the others.
func (b *Builder) makeImages(ctx context.Context, job *Job) (map[api.ServiceName]api.Image, error) {
	images := map[api.ServiceName]api.Image{}
	plans, err := b.prepare(ctx, job)
	if plans.source != nil {
		defer plans.source.close()
	}
	if err != nil {
		return nil, err
	}
	builds, err := basesFirst(plans.builds)
	if err != nil {
		return nil, err
	}
	for _, p := range builds {
		image, err := b.solve(ctx, job, p, images)
		if err != nil {
			return nil, err
		}
		image = job.checkPlatforms(image)
		for _, name := range p.services {
			images[name] = image
		}
	}
	for _, key := range slices.Sorted(maps.Keys(plans.mirrors)) {
		names := plans.mirrors[key]
		image, err := b.mirror(ctx, job, names)
		if err != nil && ctx.Err() == nil && !slices.ContainsFunc(names, needed) {
			job.Log("stderr", fmt.Sprintf("warning: %v", err))
			job.Log("stderr", "warning: without it, slipway resources cannot open a console, export or import")
			continue
		}
		if err != nil {
			return nil, err
		}
		image = job.checkPlatforms(image)
		for _, name := range names {
			images[name] = image
		}
	}
	return images, nil
}

// needed reports whether an app cannot run without an image.
func needed(name api.ServiceName) bool { return !strings.HasSuffix(string(name), api.ClientImage) }

// plans is the work that a job consists of.
type plans struct {
	source  *tree // nil when nothing is built
	builds  []*plan
	mirrors map[string][]api.ServiceName // by image reference, logins and kept digest
}

// prepare unpacks the source and decides for each service whether its image is built or mirrored. The caller closes
// plans.source, also after an error.
func (b *Builder) prepare(ctx context.Context, job *Job) (plans, error) {
	p := plans{mirrors: map[string][]api.ServiceName{}}
	known := map[string]*plan{}
	for i := range job.Build.Services {
		service := &job.Build.Services[i]
		if service.Build == nil {
			key := fmt.Sprint(service.Image, " ", service.PullLogins, job.Build.Pulls.Kept[service.Name].Digest)
			p.mirrors[key] = append(p.mirrors[key], service.Name)
			continue
		}
		var err error
		if p.source == nil {
			if p.source, err = b.fetch(ctx, job); err != nil {
				return p, err
			}
		}
		found, err := planBuild(p.source, service, job)
		if err != nil {
			return p, err
		}
		key, err := found.key(*service.Build)
		if err != nil {
			return p, err
		}
		if same := known[key]; same != nil {
			same.services = append(same.services, service.Name)
			continue
		}
		found.services = []api.ServiceName{service.Name}
		known[key] = found
		p.builds = append(p.builds, found)
	}
	return p, nil
}

func (b *Builder) fetch(ctx context.Context, job *Job) (*tree, error) {
	if job.Build.Source == "" {
		return nil, api.Errorf(api.CodeInvalid, "build %s of app %s: a service is to be built, but no source was uploaded",
			job.Build.ID, job.App)
	}
	r, err := job.Fetch(ctx, job.Build.Source)
	if err != nil {
		return nil, fmt.Errorf("fetch source %s: %w", job.Build.Source, err)
	}
	defer r.Close()
	source, err := unpack(ctx, r, b.config.sourceDir(), b.config.Source)
	if err != nil {
		return nil, err
	}
	if len(source.setuid) > 0 {
		job.Log("stderr", fmt.Sprintf(
			"warning: set-user-ID bits of the source are dropped: %s; set them in the Dockerfile: RUN chmod u+s FILE",
			strings.Join(source.setuid, ", ")))
	}
	removed, err := stripSource(source, keepsGit(job))
	if err != nil {
		source.close()
		return nil, err
	}
	for _, line := range removed {
		job.Log("stderr", line)
	}
	return source, nil
}
