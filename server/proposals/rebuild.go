package proposals

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/term"
)

// A release never goes live with images that were built with other values of its build arguments. Its deployment
// becomes a proposal, which builds the same source again when its gates are open, and deploys the new images. The
// build does not start earlier, because it gives the app's variables to a Dockerfile that nobody has approved.

// rebuild is the need to build the images of a release again.
type rebuild struct {
	// changed are the build arguments that differ.
	changed []string
	source  string
	recipe  *api.BuildRecipe
	// old has the images that do not fit the release. It need not be stored.
	old     *api.Build
	release *api.Release
}

// NeedsRebuild reports whether the images of a release must be built again before it is deployed. It returns an error
// if they must, and cannot.
func (rn *Runner) NeedsRebuild(
	ctx context.Context, v *state.View, a *api.App, change api.ProposedChange, r *api.Release,
) (bool, error) {
	rb, err := rn.findRebuild(ctx, v, a, &state.Proposal{Proposal: api.Proposal{Change: change}}, nil, r)
	return rb != nil, err
}

// findRebuild returns the rebuild that a proposal needs, or nil. b is the build of its release, if that is new.
func (rn *Runner) findRebuild(
	ctx context.Context, v *state.View, a *api.App, p *state.Proposal, b *api.Build, r *api.Release,
) (*rebuild, error) {
	if r == nil || p.Change.Kind == api.ProposeRollback || p.Change.Kind == api.ProposeUpdate {
		return nil, nil
	}
	stored, _ := v.Build(r.Build)
	if b = cmp.Or(b, stored); b == nil {
		return nil, nil
	}
	if b.Options.Development || b.Options.Moves != "" && !b.Status.Ended() {
		return nil, nil // a developer's session builds again by itself, and a database that moves keeps the app's images
	}
	recipe, source, err := rn.cfg.Releases.Recipe(ctx, v, rn.cfg.Content, b)
	if recipe == nil {
		return nil, err
	}
	changed, err := rn.changedArguments(v, a, p, recipe, r)
	if len(changed) == 0 || err != nil {
		return nil, err
	}
	if !rn.cfg.Content.HasSource(source) {
		from := cmp.Or(p.Change.From, a.Name)
		if staging, ok := v.Staging(a); ok {
			from = staging.Name
		}
		command := "deploy"
		if _, err := v.Connected(from); err == nil {
			command = "git deploy"
		}
		return nil, api.Errorf(api.CodeConflict, "app %s was not deployed: its images were built with other values of %s, "+
			"and the rack no longer has their source to build them again; deploy the source: slipway %s -a %s",
			a.Name, strings.Join(changed, ", "), command, from)
	}
	b = releases.WithKeptData(v, a, b)
	return &rebuild{changed: changed, source: source, recipe: recipe, old: b, release: r}, nil
}

// changedArguments returns the build arguments that a proposal changes. A variable that it sets always counts, because
// the answer must not confirm a guess of somebody who may not read the values.
func (rn *Runner) changedArguments(
	v *state.View, a *api.App, p *state.Proposal, recipe *api.BuildRecipe, r *api.Release,
) ([]string, error) {
	set, err := rn.cfg.Secrets.Proposal(p)
	if err != nil {
		return nil, err
	}
	proposed := slices.DeleteFunc(slices.Sorted(maps.Keys(set)), func(name string) bool {
		return !slices.Contains(recipe.Arguments, name)
	})
	if len(proposed) > 0 {
		return proposed, nil
	}
	changed, err := rn.cfg.Releases.ChangedArguments(recipe, r)
	if len(changed) == 0 || err != nil {
		return nil, err
	}
	if live, err := rn.cfg.Releases.WasLive(v, a, recipe, r); live || err != nil {
		return nil, err
	}
	return changed, nil
}

// built returns the services of the release that are built from the source.
func (rb *rebuild) built() []api.ServiceSpec {
	return slices.DeleteFunc(slices.Clone(rb.release.Services), func(s api.ServiceSpec) bool { return s.Build == nil })
}

// expected returns a candidate with other images for the services that are built again. rb may be nil.
func (rb *rebuild) expected(next releases.Candidate) releases.Candidate {
	if rb == nil {
		return next
	}
	images := map[api.ServiceName]api.Image{}
	maps.Copy(images, rb.old.Images)
	maps.Copy(images, next.Images)
	for _, spec := range rb.built() {
		images[spec.Name] = api.Image{Repository: string(rb.old.App), Digest: "sha256:" + strings.Repeat("0", 64)}
	}
	next.Images = images
	return next
}

// announce says in the summary and the plan of a proposal that it builds again. rb may be nil.
func (rb *rebuild) announce(p *state.Proposal) {
	if rb == nil {
		return
	}
	p.Summary = term.Clipped(p.Summary + ", rebuilt for " + strings.Join(rb.changed, ", "))
	rb.mark(p.Plan, false)
}

// mark says in a plan which images are built again. rb and plan may be nil.
func (rb *rebuild) mark(plan *api.DeploymentPlan, hasImages bool) {
	if rb == nil || plan == nil {
		return
	}
	built := rb.built()
	for i := range plan.Services {
		s := &plan.Services[i]
		if !slices.ContainsFunc(built, func(spec api.ServiceSpec) bool { return spec.Name == s.Service }) {
			continue
		}
		s.ImageChange = api.ImageRebuilt
		for _, name := range rb.changed {
			s.Changes = append(s.Changes, "build argument "+name)
		}
		if !hasImages {
			s.Digest = ""
		}
	}
}

// rebuildOf returns the build that a proposal has started; nil if there is none.
func rebuildOf(v *state.View, p *state.Proposal) *api.Build {
	if p.Trial != nil {
		return nil
	}
	for b := range v.Builds(p.App) {
		if b.Options.Update == p.ID {
			return b
		}
	}
	return nil
}

// BuildGate returns a closed gate if a waiting proposal builds its images again, and that build once it has started.
func BuildGate(v *state.View, p *state.Proposal) ([]api.Gate, api.BuildID) {
	const text = "the images are built again, because build arguments differ"
	if b := rebuildOf(v, p); b != nil {
		return []api.Gate{{Name: api.GateBuild, Text: fmt.Sprintf("%s (build %s)", text, b.ID)}}, b.ID
	}
	if p.Plan.Rebuilds() {
		return []api.Gate{{Name: api.GateBuild, Text: text}}, ""
	}
	return nil, ""
}

// beginRebuild starts the build of a proposal. It has no release, so nothing of it is in the app until it is deployed.
func (rn *Runner) beginRebuild(ctx context.Context, p *state.Proposal, rb *rebuild) error {
	secrets, err := rn.cfg.Releases.ForRebuild(rb.recipe, rb.release)
	if err != nil {
		return err
	}
	recipe := secrets.Recipe
	recipe.Bases = rn.cfg.Content.CopyBases(ctx, recipe.Bases, p.App)
	b := api.Build{
		ID: api.NewIDs(rn.cfg.Rand()).Build(), App: p.App, Author: p.Author, Reason: p.Reason,
		Description: term.Clipped("rebuild for " + strings.Join(rb.changed, ", ")), GitSHA: rb.old.GitSHA,
		Source: rb.source, Manifest: rb.old.Manifest, ManifestFile: rb.old.ManifestFile, Services: rb.built(),
		Options: api.BuildOptions{Update: p.ID, Args: recipe.Given},
	}
	if err := rn.cfg.Secrets.SealBuild(&b, secrets); err != nil {
		return err
	}
	_, err = term.Propose(ctx, rn.cfg.Store, state.Entry{
		Request: api.RequestID("rebuild/" + string(p.ID)), At: rn.cfg.Now(), Actor: p.Author, Reason: p.Reason,
		Command: state.CreateBuild{Build: b},
	})
	return err
}

// useRebuilt makes a command deploy a new release with the images of a finished rebuild.
func (rn *Runner) useRebuilt(cmd *state.CarryOut, p *state.Proposal, rb *rebuild, made *api.Build) error {
	ids := api.NewIDs(rn.cfg.Rand())
	b, secrets, err := rn.withRebuiltImages(ids.Build(), p, rb, made)
	if err != nil {
		return err
	}
	env, err := rn.cfg.Releases.Env(rb.release)
	if err != nil {
		return err
	}
	files := maps.Clone(secrets.Files)
	for name, file := range files {
		file.Image = b.Images[api.ConfigImage(name)].Digest
		files[name] = file
	}
	r, err := rn.cfg.Releases.Compile(releases.Draft{
		ID: ids.Release(), App: p.App, Build: b.ID, Manifest: rb.release.Manifest, Author: p.Author,
		Description: rb.description(p), Images: b.Images, Files: files, Built: b.Services, Places: b.Places,
		BuildEnv: secrets.Env,
	}, env)
	if err != nil {
		return fmt.Errorf("make the release of build %s: %w", made.ID, err)
	}
	if again, err := rn.cfg.Releases.ChangedArguments(secrets.Recipe, r); err != nil || len(again) > 0 {
		return cmp.Or(err, error(api.Errorf(api.CodeConflict, "%s changed again during build %s; promote once more",
			strings.Join(again, ", "), made.ID)))
	}
	r.SkipsHooks = rn.cfg.Store.View().Format() >= state.FormatV07 && cmd.Deployment.Deployment.Hooked // the same code
	cmd.Build, cmd.Release, cmd.Deployment.Deployment.Release = b, r, r.ID
	return nil
}

// description returns the description of the release with the new images.
func (rb *rebuild) description(p *state.Proposal) string {
	if p.Change.Kind != api.ProposeRelease {
		return p.Summary
	}
	return term.Clipped(fmt.Sprintf("v%d, rebuilt for %s", rb.release.Number, strings.Join(rb.changed, ", ")))
}

// withRebuiltImages returns a copy of the old build with the images and the recipe of the new one, and its secrets.
func (rn *Runner) withRebuiltImages(
	id api.BuildID, p *state.Proposal, rb *rebuild, made *api.Build,
) (*api.Build, api.BuildSecrets, error) {
	old, err1 := rn.cfg.Secrets.Build(rb.old)
	secrets, err2 := rn.cfg.Secrets.Build(made)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, secrets, err
	}
	b := *rb.old
	b.ID, b.Source, b.Platform, b.Process, b.Proposal = id, made.Source, made.Platform, made.Process, ""
	b.Author, b.Reason = p.Author, p.Reason
	b.Authors = slices.Compact(slices.Sorted(slices.Values(slices.Concat([]string{rb.old.Author}, rb.old.Authors))))
	b.Options, secrets.Files = api.BuildOptions{Args: secrets.Args}, old.Files
	b.Pulls = slices.Concat(made.Pulls, slices.DeleteFunc(slices.Clone(b.Pulls), func(was api.Pull) bool {
		return slices.ContainsFunc(made.Pulls, func(now api.Pull) bool { return now.Name == was.Name })
	}))
	secrets.Recipe.Bases = nil // they are in Pulls now
	b.Images, b.Services = maps.Clone(b.Images), slices.Clone(b.Services)
	for _, spec := range made.Services {
		b.Images[spec.Name] = made.Images[spec.Name]
		if i := slices.IndexFunc(b.Services, func(s api.ServiceSpec) bool { return s.Name == spec.Name }); i >= 0 {
			b.Services[i].Build = spec.Build
		}
	}
	return &b, secrets, rn.cfg.Secrets.SealBuild(&b, secrets)
}
