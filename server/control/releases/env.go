package releases

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/control/core"
	"slipway/server/control/places"
)

// envMax bounds the environment of an app, names and values together.
const envMax = 128 * api.KiB

// envNameMax bounds the name of a variable, in bytes.
const envNameMax = 255

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

// GetEnv returns the environment of a release; "" is the newest. An app without releases has
// an empty one.
func (s Releases) GetEnv(ctx context.Context, r *pb.ObjectRequest) (*pb.EnvReply, error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return nil, pb.Error(err)
	}
	if _, any := NewestRelease(v, a.Name); !any && r.GetId() == "" {
		return &pb.EnvReply{}, nil
	}
	release, err := FindRelease(v, a, r.GetId())
	if err != nil {
		return nil, pb.Error(err)
	}
	env, err := s.ReleaseEnv(release)
	if err != nil {
		return nil, pb.Error(err)
	}
	return &pb.EnvReply{Env: env, Release: string(release.ID)}, nil
}

// SetEnv creates a release with a changed environment, or with another build. For what it is based on, see envPlan.
// If nothing would change, it creates no release and returns the existing one. If another release is created at the
// same time, SetEnv tries again from that one, or fails if the caller named the release that it must be based on.
func (s Releases) SetEnv(ctx context.Context, r *pb.SetEnvRequest) (*pb.Document, error) {
	req := s.Request(ctx, r.GetRequestId())
	id := req.Ids.Release()
	if err := s.readReferences(ctx, r, req); err != nil {
		return nil, pb.Error(err)
	}
	var info api.ReleaseInfo
	err := s.RetryConflicts(ctx, func(try string) (overtaken bool, err error) {
		info, overtaken, err = s.setEnv(ctx, r, req, id, "release/"+try)
		return overtaken, err
	})
	return core.Doc(info, err)
}

// setEnv is one attempt of SetEnv. step is the name of its command.
func (s Releases) setEnv(
	ctx context.Context, r *pb.SetEnvRequest, req core.Request, id api.ReleaseID, step string,
) (info api.ReleaseInfo, overtaken bool, err error) {
	v, a, err := s.ReadApp(ctx, r.GetApp())
	if err != nil {
		return info, false, err
	}
	made, exists := v.Release(id) // the call is a retry
	base, err := baseOf(v, a, r.GetIfRelease())
	if exists {
		base, err = before(v, made), nil
	}
	if err != nil {
		return info, false, err
	}
	next, err := s.planEnv(v, a, base, r)
	if err != nil {
		return info, false, err
	}
	if !exists {
		if like, ok, err := s.existingRelease(v, a, base, next); err != nil {
			return info, false, err
		} else if ok {
			return ReleaseInfo(v, a, like), false, nil
		}
		next.release.id, next.release.author = id, req.Actor
		if made, err = s.compile(next.release, next.env); err != nil {
			return info, false, err
		}
		if next.pending != nil {
			if _, err := s.rebasedRelease(next, id, req.Actor, next.env); err != nil {
				return info, false, err
			}
		}
		if _, err := s.Propose(ctx, req, step, state.CreateRelease{Release: *made, Base: &base.ID}); err != nil {
			return info, s.baseChanged(ctx, err, a.Name, base.ID) && r.GetIfRelease() == "", err
		}
	}
	if err := s.rebasePending(ctx, req, next, id); err != nil {
		return info, false, err
	}
	if v, a, err = s.ReadApp(ctx, r.GetApp()); err != nil {
		return info, false, err
	}
	stored, err := FindRelease(v, a, string(id))
	if err != nil {
		return info, false, err
	}
	return ReleaseInfo(v, a, stored), false, nil
}

// ChangedEnv applies a request to an environment.
func ChangedEnv(old map[string]string, r *pb.SetEnvRequest) (map[string]string, error) {
	env := map[string]string{}
	if !r.GetReplace() {
		maps.Copy(env, old)
	}
	for _, name := range slices.Sorted(maps.Keys(r.GetSet())) {
		value := r.GetSet()[name]
		if len(name) > envNameMax {
			return nil, api.Errorf(api.CodeInvalid, "environment name %q… is %d bytes long, the limit is %d",
				name[:16], len(name), envNameMax)
		}
		if !envName.MatchString(name) {
			return nil, api.Errorf(api.CodeInvalid,
				"environment name %q invalid, must contain only letters, digits, _, - and ., and not start with a digit", name)
		}
		if strings.ContainsRune(value, 0) {
			return nil, api.Errorf(api.CodeInvalid, "environment variable %q: its value contains a NUL byte", name)
		}
		env[name] = value
	}
	for _, name := range r.GetUnset() {
		if _, ok := old[name]; !ok {
			return nil, api.NotFoundSee("environment variable", name, slices.Sorted(maps.Keys(old)),
				"slipway env -a "+r.GetApp())
		}
		delete(env, name)
	}
	var size api.Bytes
	for name, value := range env {
		size += api.Bytes(len(name) + len(value))
	}
	if size > envMax {
		return nil, api.Errorf(api.CodeExhausted, "the environment is %s large, the limit is %s", size, envMax)
	}
	return env, nil
}

// envDescription names what changed: "env add:FOO change:BAR remove:BAZ".
func envDescription(old, env map[string]string) string {
	var parts []string
	for _, d := range diffValues(old, env, false) {
		parts = append(parts, d.Change+":"+d.Name)
	}
	return strings.TrimSpace("env " + strings.Join(parts, " "))
}

// release is what a new release is made from.
type release struct {
	id          api.ReleaseID
	app         api.AppName
	build       api.BuildID // "" before the first build; the manifest is empty then
	manifest    string
	author      string
	description string
	// lenient allows required variables to be missing. A promotion does not allow it.
	lenient bool
	// images are the images of the build; nil means those that are stored with it.
	images map[api.ServiceName]api.Image
	// moves is the resource whose data have moved to where the manifest has it; "" for none.
	moves api.ResourceName
}

// setBuild changes the build of the release; "" keeps it.
func (r *release) setBuild(v *state.View, a *api.App, id string) error {
	if id == "" || id == string(r.build) {
		return nil
	}
	b, err := FindBuild(v, a, id)
	if err != nil {
		return err
	}
	if b.Status != api.BuildComplete {
		return api.Errorf(api.CodeConflict, "build %s is %s; a release needs a complete one, see: slipway builds -a %s", b.ID,
			b.Status, a.Name)
	}
	r.build, r.manifest = b.ID, b.Manifest
	r.description = "build:" + id + strings.TrimPrefix(r.description, "env")
	return nil
}

// compile creates the record of a release. It loads the manifest with the environment, and encrypts everything that
// may be secret.
func (s Releases) compile(r release, env map[string]string) (*api.Release, error) {
	secrets := api.ReleaseSecrets{Env: env}
	out := &api.Release{
		ID: r.id, App: r.app, Build: r.build, Author: r.author, Description: r.description,
		Manifest: r.manifest, EnvNames: slices.Sorted(maps.Keys(env)),
	}
	if r.build != "" {
		o := s.options(manifest.Options{Env: env})
		var built []api.ServiceSpec
		if b, stored := s.Cfg.Store.View().Build(r.build); stored {
			built, o.Outside = b.Services, Outside(b.Services)
			if r.images == nil {
				r.images = b.Images
			}
		}
		passwords, err := s.passwords(r.app, r.manifest, o)
		if err != nil {
			return nil, err
		}
		o.SkipRequired, o.Passwords = r.lenient, passwords
		m, err := manifest.Load(r.manifest, o)
		if err == nil {
			err = checkOrigins(s.Cfg.Store.View(), r.app, m, env)
		}
		if err != nil {
			return nil, err
		}
		out.Services, secrets = s.onPlatforms(dropUnbuiltInits(keepPages(m.Specs(), built), r.images), r.images),
			m.Secrets(env)
		LeaveToOthers(s.Cfg.Store.View(), r.app, out.Services)
		if err := hashLogins(out.Services, env); err != nil {
			return nil, err
		}
		if s.Cfg.Store.View().Format() >= timersFormat {
			out.Timers = m.Schedules()
		}
		out.Logs = s.logPolicy(m.Logs)
		out.Drains, secrets.Drains = s.drains(r.app, m)
		secrets.Resources, out.Managed = passwords, m.Managed()
		if r.moves != "" {
			err = places.Moving(s.Cfg.Store.View(), out, r.moves)
		}
		if err = cmp.Or(err, places.Check(s.Cfg.Store.View(), out, r.moves)); err != nil {
			return nil, err
		}
	}
	if err := s.SealRelease(out, secrets); err != nil {
		return nil, err
	}
	return out, nil
}

// dropUnbuiltInits removes init containers for which the build has no image: it is older than the rack's support for
// them.
func dropUnbuiltInits(specs []api.ServiceSpec, images map[api.ServiceName]api.Image) []api.ServiceSpec {
	for i := range specs {
		if own := specs[i].InitContainer; own != nil && own.Image != "" && images[api.InitImage(specs[i].Name)].Digest == "" {
			specs[i].InitContainer = nil
		}
	}
	return specs
}

// onPlatforms records with each service the platforms of its image.
func (s Releases) onPlatforms(specs []api.ServiceSpec, images map[api.ServiceName]api.Image) []api.ServiceSpec {
	if s.Cfg.Store.View().Format() < state.FormatPlatforms {
		return specs
	}
	for i := range specs {
		specs[i].Platforms = images[specs[i].Name].Platforms
	}
	return specs
}

// ReleaseEnv returns the environment of a release.
func (s Releases) ReleaseEnv(r *api.Release) (map[string]string, error) {
	secrets, err := s.Secrets.Release(r)
	return secrets.Env, err
}

// timersFormat is the first format that supports timers.
const timersFormat = 3
