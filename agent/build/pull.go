package build

import (
	"context"
	"fmt"
	"net"
	"net/http"
	goruntime "runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/platforms"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/opencontainers/go-digest"

	"slipway/agent/build/stepnet"
	"slipway/api"
)

// puller fetches all images of one build into the app's repository: those of services, and those that Dockerfiles name.
// It is safe for concurrent use.
type puller struct {
	job            *Job
	rack, upstream http.RoundTripper
	dir            string        // for layers that are being downloaded
	silence        time.Duration // see silenceMax
	backoff        time.Duration // before the first retry
	patience       time.Duration // see confirmMax

	downloading sync.Mutex // one image at a time, so that common layers are downloaded once

	mu sync.Mutex

	done []api.Pull

	silent sync.Map // has the registries that did not confirm a tag in time
}

// pullsMax limits how many pulls one build records in the rack's state.
const pullsMax = 100

// newPuller returns the puller of a job, and a function that closes its connections.
func (b *Builder) newPuller(job *Job) (*puller, func()) {
	upstream := upstreamTransport(stepnet.Egress{Deny: b.config.Deny, Local: net.InterfaceAddrs}, b.config.Roots)
	p := &puller{job: job, rack: b.rack.Transport, upstream: upstream, dir: b.config.sourceDir(),
		silence: silenceMax, backoff: time.Second, patience: confirmMax}
	if b.config.Transport != nil {
		p.rack, p.upstream = b.config.Transport, b.config.Transport
	}
	return p, upstream.CloseIdleConnections
}

// wanted is a request for an image.
type wanted struct {
	ref    name.Reference
	logins []api.RegistryLogin
	// base is the platform that a Dockerfile needs. If it is nil, the image is for the rack's platforms.
	base *platforms.Platform
	// fallback allows an image that may be out of date: that of a mirror, or the last known one while the registry is
	// unavailable.
	fallback bool
}

// parseImage parses the name of an image that an app wants to use.
func parseImage(app api.AppName, image string) (name.Reference, error) {
	ref, err := name.ParseReference(image)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "it is not a name with an optional tag or digest: %w", err)
	}
	repository := ref.Context().RepositoryStr()
	if inRack(ref) && !strings.Contains(repository, "/") && repository != string(app) {
		return nil, api.Errorf(api.CodeDenied,
			"it belongs to another app of the rack, %q; use an image of library/ or of a registry", repository)
	}
	return ref, nil
}

func inRack(ref name.Reference) bool { return ref.Context().RegistryStr() == api.RackHost }

// record returns the part of a pull that is known before any registry is asked.
func (p *puller) record(w wanted) api.Pull {
	pull := api.Pull{Name: digest.FromString(w.ref.Name()).Encoded()[:32], Platforms: "linux/" + goruntime.GOARCH}
	if w.base != nil {
		pull.Platforms = platforms.Format(platforms.Normalize(*w.base))
	} else if len(p.job.Build.Platforms) > 1 {
		pull.Platforms = strings.Join(p.job.Build.Platforms, ",")
	}
	return pull
}

// named returns the pulls that were made for the same name and platforms as w.
func (p *puller) named(pulls []api.Pull, w wanted) []api.Pull {
	want := p.record(w)
	return slices.DeleteFunc(slices.Clone(pulls), func(known api.Pull) bool {
		return known.Name != want.Name || known.Platforms != want.Platforms
	})
}

// pulls returns what this build has pulled so far.
func (p *puller) pulls() []api.Pull {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.done)
}

func (p *puller) remember(pull api.Pull) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.done) < pullsMax && !slices.Contains(p.done, pull) {
		p.done = append(p.done, pull)
	}
}

// pull makes sure that the app's repository has an image, and returns it.
func (p *puller) pull(ctx context.Context, w wanted) (api.Image, error) {
	earlier := p.named(p.job.Build.Pulls.Known, w)
	got, err := p.resolve(ctx, p.pinned(w))
	if w.fallback && isOutage(err) {
		if last, _ := p.reuse(ctx, w, earlier); last != nil { // otherwise the registry's error is the useful one
			p.warn("%v", mirrorError(ctx, "image "+w.ref.String(), err))
			p.warn("using the last known version of %s, %s, which may be out of date", w.ref, last.Origin)
			got, err = last, nil
		}
	}
	if err != nil {
		return api.Image{}, err
	}
	if len(earlier) > 0 && earlier[0].Image.Repository == got.Image.Repository && earlier[0].Origin != got.Origin {
		p.job.Log("stdout", fmt.Sprintf("%s has changed from %.19s to %.19s", w.ref, earlier[0].Origin, got.Origin))
	}
	pull := p.record(w)
	pull.Origin, pull.Image, pull.Public, pull.Unconfirmed = got.Origin, got.Image, got.Public, got.Unconfirmed
	p.remember(pull)
	return pull.Image, nil
}

// pinned replaces the tag of a base image by a digest if the build must keep it, or has already looked it up.
func (p *puller) pinned(w wanted) wanted {
	if kept := p.named(append(p.pulls(), p.job.Build.Pulls.KeptBases...), w); w.base != nil && len(kept) > 0 {
		w.ref = w.ref.Context().Digest(kept[0].Origin)
	}
	return w
}

// resolve looks for an image among the rack's copies, the images that were pushed to the rack, at the mirror, and at
// the image's own registry, in that order.
func (p *puller) resolve(ctx context.Context, w wanted) (*api.Pull, error) {
	if pin, ok := w.ref.(name.Digest); ok {
		if got, err := p.reuseOrigin(ctx, w, pin.DigestStr()); got != nil || err != nil {
			return got, err
		}
	}
	if got, err := p.fromPushed(ctx, w); got != nil || err != nil {
		return got, err
	}
	mirror := mirrorOf(w.ref, p.job.Build.Pulls.Mirrors)
	if mirror == nil {
		return p.fromRegistry(ctx, w, w.ref)
	}
	if _, isTag := w.ref.(name.Tag); !isTag {
		return p.fromMirror(ctx, w, mirror)
	}
	if w.fallback {
		return p.cachedThroughMirror(ctx, w, mirror)
	}
	return p.currentThroughMirror(ctx, w, mirror)
}

// fromMirror gets an image from a mirror, where it has the name mirror, or else from its own registry.
func (p *puller) fromMirror(ctx context.Context, w wanted, mirror name.Reference) (*api.Pull, error) {
	got, err := p.fromRegistry(ctx, w, mirror)
	if !isRegistryError(err) || ctx.Err() != nil {
		return got, err
	}
	return p.withoutMirror(ctx, w, err)
}

// withoutMirror gets an image from its own registry, after its mirror has failed with an error.
func (p *puller) withoutMirror(ctx context.Context, w wanted, failure error) (*api.Pull, error) {
	p.warn("the mirror cannot provide %s, so its own registry is asked: %v", w.ref, failure)
	return p.fromRegistry(ctx, w, w.ref)
}

// mirrorOf returns the name of an image at the mirror of its registry; nil if there is no mirror.
func mirrorOf(ref name.Reference, mirrors map[string]string) name.Reference {
	mirror := mirrors[serverOf(ref)]
	repository, err := name.NewRepository(mirror + "/" + ref.Context().RepositoryStr())
	if mirror == "" || err != nil {
		return nil
	}
	if _, ok := ref.(name.Digest); ok {
		return repository.Digest(ref.Identifier())
	}
	return repository.Tag(ref.Identifier())
}

// fromRegistry gets an image from a registry outside the rack, where it has the name ref.
func (p *puller) fromRegistry(ctx context.Context, w wanted, ref name.Reference) (*api.Pull, error) {
	from := p.newOrigin(ref, w.logins)
	if err := p.retry(ctx, func() error { return from.connect(ctx) }); err != nil {
		return nil, from.blame(err)
	}
	// Registries count a GET as a pull, but not a HEAD. If the HEAD fails, only the GET's answer has the reason.
	if len(p.named(p.job.Build.Pulls.Known, w)) > 0 {
		if got, err := p.reuseOrigin(ctx, w, from.head(ctx)); got != nil || err != nil {
			return got, err
		}
	}
	var found *pulled
	got := &api.Pull{}
	err := p.retry(ctx, func() error {
		d, err := remote.Get(ref, remote.WithContext(ctx), remote.WithTransport(from.authorized))
		if err == nil {
			got.Origin = d.Digest.String()
			found, err = p.choose(w, d)
		}
		return err
	})
	if err != nil {
		return nil, from.blame(err)
	}
	if got.Image, err = p.download(ctx, w, from, found); err != nil {
		return nil, err
	}
	anonymous := p.newOrigin(ref, nil)
	got.Public = from.login.Server == "" || anonymous.connect(ctx) == nil && anonymous.head(ctx) == got.Origin
	return got, nil
}

// choose selects the platforms that a request needs.
func (p *puller) choose(w wanted, d *remote.Descriptor) (*pulled, error) {
	if w.base != nil {
		return selectPlatforms(d, nil, *w.base)
	}
	return selectPlatforms(d, p.job.Build.Platforms, platforms.Platform{OS: "linux", Architecture: goruntime.GOARCH})
}

func (p *puller) warn(format string, args ...any) {
	p.job.Log("stderr", "warning: "+fmt.Sprintf(format, args...))
}
