package build

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/moby/buildkit/client"
	"github.com/moby/buildkit/session"
	"github.com/moby/buildkit/session/secrets/secretsprovider"
	spb "github.com/moby/buildkit/sourcepolicy/pb"
	"github.com/tonistiigi/fsutil"

	"slipway/api"
	"slipway/internal/imagevolumes"
)

// zstdLevel is a good compromise: the size of gzip in a tenth of the time (measured with a 134 MB image).
const zstdLevel = "3"

// digestKey is where the engine's response has the digest of the image.
const digestKey = "containerimage.digest"

// solve builds one image and pushes it. built has the images of its bases.
func (b *Builder) solve(
	ctx context.Context, job *Job, p *plan, built map[api.ServiceName]api.Image,
) (_ api.Image, err error) {
	evictions := b.evictions.Load()
	defer func() { err = b.explainEviction(err, evictions) }()
	what := "build of service " + joinNames(p.services)
	contextName := job.cacheScope().app + "." + string(p.services[0])
	key, err := b.contexts.take(contextName)
	if err != nil {
		return api.Image{}, fmt.Errorf("%s: %w", what, err)
	}
	options, err := solveOptions(job, p, contextName+"/"+key)
	if err != nil {
		return api.Image{}, fmt.Errorf("%s: %w", what, err)
	}
	bases := &baseServer{puller: job.puller, built: map[string]bool{}}
	options.Session = append(options.Session, bases)
	for name, service := range p.bases { // by digest, so the cache has nothing of an older base
		options.FrontendAttrs[contextPrefix+name] = "docker-image://" + built[service].Ref()
		bases.built[built[service].Ref()] = true
	}
	lease, release, err := b.engine(ctx)
	if err != nil {
		return api.Image{}, fmt.Errorf("%s: %w", what, err)
	}
	defer release()

	job.Log("stdout", "building "+joinNames(p.services))
	shown := newProgress(job.Log, job.hide)
	shown.downloads = sync.OnceFunc(func() { announceBase(job, p) })
	response, err := solveShowing(ctx, lease.client, options, shown)
	notPulled := bases.close()
	if lease.broken = err != nil && lease.lost(ctx); lease.broken {
		return api.Image{}, api.Errorf(api.CodeUnavailable, "%s: the build engine ended; run the build again: %w", what, err)
	}
	// On a full disk, the engine may fail to note that its copy of the context is half written.
	if err == nil || ctx.Err() == nil && !isDiskFull(err) {
		b.contexts.giveBack(contextName, key)
	}
	if err != nil && notPulled != nil {
		return api.Image{}, api.Errorf(api.CodeOf(notPulled), "%s: %s%w", what, location(err), notPulled)
	}
	if err != nil {
		return api.Image{}, explainGit(failure(ctx, what, err, shown), job)
	}
	return b.pushed(ctx, job, p, what, response.ExporterResponse[digestKey])
}

// pushed announces and describes the image that the engine has pushed.
func (b *Builder) pushed(ctx context.Context, job *Job, p *plan, what, digest string) (_ api.Image, err error) {
	if digest == "" {
		return api.Image{}, api.Errorf(api.CodeInternal, "%s: the engine returned no digest", what)
	}
	image := api.Image{Repository: string(job.App), Digest: digest}
	if job.Pushed != nil {
		job.Pushed(p.services, image)
	}
	if image, err = b.describe(ctx, image); err != nil {
		return api.Image{}, fmt.Errorf("%s: %w", what, err)
	}
	job.Log("stdout", fmt.Sprintf("pushed %s (%s)", image.Ref(), image.Size))
	return image, nil
}

// solveShowing runs a build and shows its progress.
func solveShowing(
	ctx context.Context, engine *client.Client, options client.SolveOpt, shown *progress,
) (*client.SolveResponse, error) {
	var beside sync.WaitGroup
	defer beside.Wait()
	status := make(chan *client.SolveStatus) // Solve closes it
	beside.Go(func() { shown.follow(status) })
	return engine.Solve(ctx, nil, options, status)
}

func solveOptions(job *Job, p *plan, contextKey string) (client.SolveOpt, error) {
	values, err := json.Marshal(secretValues{Values: job.Build.Args,
		Given: slices.Collect(maps.Keys(job.Build.Options.Args))})
	if err != nil {
		return client.SolveOpt{}, err
	}
	scope := job.cacheScope()
	attrs := map[string]string{
		"cmdline":       "builtin", // never run the foreign program that a "# syntax=" line names
		"filename":      p.dockerfile,
		secretsAttr:     string(values),
		appScopeAttr:    scope.app,
		sharedScopeAttr: scope.shared,
	}
	if p.target != "" {
		attrs["target"] = p.target
	}
	if len(p.volumes)+len(p.bases) > 0 { // the image of another service may have the label too
		attrs["label:"+imagevolumes.OwnLabel] = strings.Join(p.volumes, ":")
	}
	if job.Build.Options.NoCache {
		attrs["no-cache"] = ""
	}
	for name, value := range p.args {
		attrs[argPrefix+name] = value
	}
	secrets := map[string][]byte{}
	for name, value := range p.secrets {
		secrets[name] = []byte(value)
	}
	// The tag is for people; our own code uses the digest.
	name := fmt.Sprintf("%s/%s:%s.%s", api.RackHost, job.App, p.services[0], job.Build.ID)
	return client.SolveOpt{
		Frontend:      "dockerfile.v0",
		FrontendAttrs: attrs,
		LocalMounts:   map[string]fsutil.FS{"context": p.context, "dockerfile": p.context},
		SharedKey:     contextKey,
		SourcePolicy:  sourcePolicy(job.App),
		Session:       []session.Attachable{secretsprovider.FromMap(secrets)},
		Exports: []client.ExportEntry{{Type: client.ExporterImage, Attrs: map[string]string{
			"name": name, "push": "true", "oci-mediatypes": "true",
			"compression": "zstd", "compression-level": zstdLevel,
		}}},
	}, nil
}

// sourcePolicy prevents a build from reading the images of other apps with the builder's rights. The last rule that
// matches applies.
func sourcePolicy(app api.AppName) *spb.Policy {
	rack := "^docker-image://" + regexp.QuoteMeta(api.RackHost) + "/"
	rule := func(action spb.PolicyAction, identifier string) *spb.Rule {
		return &spb.Rule{Action: action, Selector: &spb.Selector{Identifier: identifier, MatchType: spb.MatchType_REGEX}}
	}
	return &spb.Policy{Rules: []*spb.Rule{
		rule(spb.PolicyAction_DENY, rack),
		rule(spb.PolicyAction_ALLOW, rack+"[^/@]+/"), // library/ and the like: no app's name contains a slash
		rule(spb.PolicyAction_ALLOW, rack+regexp.QuoteMeta(string(app))+"[:@]"),
	}}
}

func joinNames(names []api.ServiceName) string {
	var b strings.Builder
	for i, n := range names {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(string(n))
	}
	return b.String()
}
