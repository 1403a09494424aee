package build

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	goruntime "runtime"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"slipway/agent/build/stepnet"
	"slipway/api"
)

// mirror copies a prebuilt image into the app's repository, byte for byte, for the platforms of the rack. Like a build
// it looks in the rack's registry first.
func (b *Builder) mirror(ctx context.Context, job *Job, image string) (api.Image, error) {
	if image == api.BoxImage {
		return b.box(ctx, job)
	}
	started := time.Now()
	what := fmt.Sprintf("image %q", image)
	upstream := upstreamTransport(stepnet.Egress{Deny: b.config.Deny, Local: net.InterfaceAddrs})
	defer upstream.CloseIdleConnections()

	out, err := copyImage(ctx, job, image, b.rack.Transport, externalTransport{upstream, job.Build.Registries})
	if err != nil {
		err = mirrorError(ctx, what, err)
		if interruption(err) != "" {
			return out, err // Outlast tries again
		}
		if api.CodeOf(err) != api.CodeUnavailable || job.Build.Options.Update != "" { // which must not seem to find nothing
			return out, err
		}
		earlier, e := earlierCopy(ctx, job, image, b.rack.Transport)
		if e != nil {
			return out, err // the first error says what to do
		}
		job.Log("stderr", fmt.Sprintf("warning: %v", err))
		job.Log("stderr", "warning: the copy of an earlier build is used, "+earlier.Ref())
		return earlier, nil
	}
	job.Log("stdout", fmt.Sprintf("mirrored %s to %s (%s) in %s", image, out.Ref(), out.Size,
		time.Since(started).Round(time.Millisecond)))
	return out, nil
}

// copyImage finds an image and pushes it to the app's repository. A tag is resolved only once: everything else is
// fetched by digest, and every byte is checked against it.
func copyImage(
	ctx context.Context, job *Job, image string, rack http.RoundTripper, upstream externalTransport,
) (api.Image, error) {
	answers := &checkedAnswers{next: upstream.RoundTripper}
	upstream.RoundTripper = answers
	sources, err := mirrorSources(job.App, image, rack, upstream)
	if err != nil {
		return api.Image{}, err
	}
	found, err := pullFirst(ctx, sources, job.Build.Platforms)
	if err != nil {
		return api.Image{}, err
	}
	if err := answers.expect(found.images); err != nil {
		return api.Image{}, err
	}
	out, err := store(ctx, job.App, found, rack)
	if err != nil {
		return out, err
	}
	last, err := earlierTag(job.App, image)
	if err != nil {
		return out, err
	}
	return out, remote.Tag(last, found.tagged, remote.WithContext(ctx), remote.WithTransport(rack))
}

// store pushes an image to the repository of an app.
func store(ctx context.Context, app api.AppName, found *pulled, rack http.RoundTripper) (api.Image, error) {
	out, err := found.describe(app)
	if err != nil {
		return out, err
	}
	to, err := name.NewTag(fmt.Sprintf("%s/%s:mirror-%s", api.RackHost, app, strings.TrimPrefix(out.Digest, "sha256:")[:12]))
	if err != nil {
		return out, err
	}
	return out, found.write(to, remote.WithContext(ctx), remote.WithTransport(rack))
}

// earlierTag returns the tag, in the app's repository, of what an image's name last resolved to.
func earlierTag(app api.AppName, image string) (name.Tag, error) {
	sum := sha256.Sum256([]byte(image))
	return name.NewTag(fmt.Sprintf("%s/%s:last-%x", api.RackHost, app, sum[:12]))
}

// earlierCopy finds the copy of an earlier build, for when the image's registry cannot be reached.
func earlierCopy(ctx context.Context, job *Job, image string, rack http.RoundTripper) (api.Image, error) {
	last, err := earlierTag(job.App, image)
	if err != nil {
		return api.Image{}, err
	}
	found, err := pullFirst(ctx, []mirrorSource{{ref: last, transport: rack, auth: authn.Anonymous}}, job.Build.Platforms)
	if err != nil {
		return api.Image{}, err
	}
	return found.describe(job.App)
}

// upstreamTransport returns a transport that connects only to addresses that a build step may reach.
func upstreamTransport(e stepnet.Egress) *http.Transport {
	dialer := &net.Dialer{Timeout: 10 * time.Second, Control: e.Control}
	return &http.Transport{Proxy: e.ProxyFunc(), DialContext: dialer.DialContext, ForceAttemptHTTP2: true,
		TLSHandshakeTimeout:   10 * time.Second,
		ResponseHeaderTimeout: answerMax}
}

// answerMax is how long a registry may take to answer.
const answerMax = time.Minute

// checkManifest refuses ambiguous manifests, and those that would need too much memory.
func checkManifest(image v1.Image) error {
	raw, err := image.RawManifest()
	if err != nil {
		return err
	}
	var doc struct {
		Config    v1.Descriptor
		Manifests json.RawMessage
	}
	if err := json.Unmarshal(raw, &doc); err != nil {
		return api.Errorf(api.CodeInvalid, "its manifest is not JSON: %w", err)
	}
	if doc.Manifests != nil {
		return api.Errorf(api.CodeInvalid, "its manifest is an image and a list of images at once")
	}
	if doc.Config.Size > documentMax {
		return api.Errorf(api.CodeInvalid, "its configuration has %s, the limit is %s",
			api.Bytes(doc.Config.Size), api.Bytes(documentMax))
	}
	return nil
}

// mirrorSource is one place to look for an image.
type mirrorSource struct {
	ref       name.Reference
	transport http.RoundTripper
	login     api.RegistryLogin // empty for a registry that needs none
	auth      authn.Authenticator
}

func mirrorSources(
	app api.AppName, image string, rack http.RoundTripper, upstream externalTransport,
) ([]mirrorSource, error) {
	ref, err := name.ParseReference(image)
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "image %.200q is not a name with an optional tag or digest: %w", image, err)
	}
	repository := ref.Context().RepositoryStr()
	own := ref.Context().RegistryStr() == api.RackHost
	if own && !strings.Contains(repository, "/") && repository != string(app) {
		return nil, api.Errorf(api.CodeDenied, "image %q belongs to the app %q", image, repository)
	}
	separator := ":"
	if strings.HasPrefix(ref.Identifier(), "sha256:") {
		separator = "@"
	}
	inRack, err := name.ParseReference(api.RackHost + "/" + repository + separator + ref.Identifier())
	if err != nil {
		return nil, api.Errorf(api.CodeInvalid, "image %.200q: %w", image, err)
	}
	if own {
		return []mirrorSource{{ref: inRack, transport: rack, auth: authn.Anonymous}}, nil
	}
	origin := mirrorSource{ref: ref, transport: upstream}
	origin.login, origin.auth = upstream.login(ref.Context().RegistryStr())
	if strings.Contains(repository, "/") {
		return []mirrorSource{{ref: inRack, transport: rack, auth: authn.Anonymous}, origin}, nil
	}
	return []mirrorSource{origin}, nil
}

// pullFirst returns the image from the first source that has it. If none has, the error is that of the last source,
// the image's own registry, unless the rack's registry could not be asked.
func pullFirst(ctx context.Context, sources []mirrorSource, platforms []string) (*pulled, error) {
	var last error
	for _, s := range sources {
		d, err := remote.Get(s.ref, remote.WithContext(ctx), remote.WithTransport(s.transport), remote.WithAuth(s.auth))
		if err == nil {
			return selectPlatforms(d, platforms)
		}
		if isServerLost(last) {
			return nil, last
		}
		err = explainLogin(s.login, err)
		if last != nil {
			err = fmt.Errorf("%w (before that: %v)", err, last) //nolint:errorlint // it does not decide
		}
		last = err
	}
	return nil, last
}

// mirrorError distinguishes an image that does not exist from one that cannot be reached now.
func mirrorError(ctx context.Context, what string, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%s: cancelled: %w", what, context.Cause(ctx))
	}
	if interruption(err) != "" {
		return api.Errorf(api.CodeUnavailable, "%s could not be copied; run the build again: %w", what, err)
	}
	if e, ok := errors.AsType[*api.Error](err); ok {
		return api.Errorf(e.Code, "%s: %w", what, err)
	}
	if t, ok := errors.AsType[*transport.Error](err); ok {
		switch t.StatusCode {
		case http.StatusNotFound, http.StatusUnauthorized, http.StatusForbidden:
			return api.Errorf(api.CodeInvalid,
				"%s does not exist, or needs a login, which is given with slipway registries add: %w", what, err)
		case http.StatusBadRequest:
			return api.Errorf(api.CodeInvalid, "%s is broken: the rack's registry refuses it: %w", what, err)
		case http.StatusInsufficientStorage:
			return api.Errorf(api.CodeExhausted, "%s: %w", what, err)
		}
	}
	if errors.Is(err, errNoPlatform) || errors.Is(err, remote.ErrSchema1) {
		return api.Errorf(api.CodeInvalid, "%s cannot run on linux/%s: %w", what, goruntime.GOARCH, err)
	}
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge || errors.Is(err, errWrongContent) {
		return api.Errorf(api.CodeInvalid, "%s is broken: its registry does not deliver what it promises: %w", what, err)
	}
	return api.Errorf(api.CodeUnavailable, "%s: the rack's registry does not have it, and its own cannot be reached: %w",
		what, err)
}

func imageSize(image v1.Image) (api.Bytes, error) {
	m, err := image.Manifest()
	if err != nil {
		return 0, err
	}
	return manifestSize(m), nil
}

// manifestSize returns the size of what a node has to pull: layers and configuration, compressed.
func manifestSize(m *v1.Manifest) api.Bytes {
	size := m.Config.Size
	for _, l := range m.Layers {
		size += l.Size
	}
	return api.Bytes(size)
}
