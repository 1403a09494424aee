package control

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// envMax bounds the environment of an app, names and values together.
const envMax = 128 * api.KiB

// envNameMax bounds the name of a variable, in bytes.
const envNameMax = 255

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

// GetEnv returns the environment of a release; "" is the newest. An app without releases has
// an empty one.
func (s *Server) GetEnv(ctx context.Context, r *pb.ObjectRequest) (*pb.EnvReply, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	if _, any := newestRelease(v, a.Name); !any && r.GetId() == "" {
		return &pb.EnvReply{}, nil
	}
	release, err := findRelease(v, a, r.GetId())
	if err != nil {
		return nil, err
	}
	env, err := s.releaseEnv(release)
	if err == nil {
		err = s.noteRead(ctx, v, release)
	}
	if err != nil {
		return nil, err
	}
	return &pb.EnvReply{Env: env, Release: string(release.ID)}, nil
}

// SetEnv creates a release with a changed environment, or with another build. For what it is based on, see envPlan.
// If nothing would change, it creates no release and returns the existing one. If another release is created at the
// same time, SetEnv tries again from that one, or fails if the caller named the release that it must be based on.
func (s *Server) SetEnv(ctx context.Context, r *pb.SetEnvRequest) (*api.ReleaseInfo, error) {
	req := s.request(ctx, r.GetRequestId())
	id := req.ids.Release()
	if err := s.readReferences(ctx, r, req); err != nil {
		return nil, err
	}
	if err := s.readStores(ctx, r, req); err != nil {
		return nil, err
	}
	var info api.ReleaseInfo
	err := s.retryConflicts(ctx, func(try string) (overtaken bool, err error) {
		info, overtaken, err = s.setEnv(ctx, r, req, id, "release/"+try)
		return overtaken, err
	})
	return document(info, err)
}

// setEnv is one attempt of SetEnv. step is the name of its command.
func (s *Server) setEnv(
	ctx context.Context, r *pb.SetEnvRequest, req request, id api.ReleaseID, step string,
) (info api.ReleaseInfo, overtaken bool, err error) {
	v, a, err := s.readApp(ctx, r.GetApp())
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
	if err := s.checkClosedLinks(ctx, v, a.Name, r.GetSet()); err != nil {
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
			return releaseInfo(v, a, like), false, nil
		}
		next.release.id, next.release.author = id, req.actor
		if made, err = s.compile(next.release, next.env); err != nil {
			return info, false, err
		}
		if next.pending != nil {
			if _, err := s.rebasedRelease(next, id, req.actor, next.env); err != nil {
				return info, false, err
			}
		}
		if _, err := s.propose(ctx, req, step, state.CreateRelease{Release: *made, Base: &base.ID}); err != nil {
			return info, s.baseChanged(ctx, err, a.Name, base.ID) && r.GetIfRelease() == "", err
		}
	}
	if err := s.rebasePending(ctx, req, next, id); err != nil {
		return info, false, err
	}
	if v, a, err = s.readApp(ctx, r.GetApp()); err != nil {
		return info, false, err
	}
	stored, err := findRelease(v, a, string(id))
	if err != nil {
		return info, false, err
	}
	return releaseInfo(v, a, stored), false, nil
}

// changedEnv applies a request to an environment.
func changedEnv(old map[string]string, r *pb.SetEnvRequest) (map[string]string, error) {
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
	return env, checkEnvSize(env)
}

// checkEnvSize refuses an environment that is larger than envMax.
func checkEnvSize(env map[string]string) error {
	var size api.Bytes
	for name, value := range env {
		size += api.Bytes(len(name) + len(value))
	}
	if size > envMax {
		return api.Errorf(api.CodeExhausted,
			"the environment is %s too large, the limit is %s; unset or shorten variables", size-envMax, envMax)
	}
	return nil
}

// envDescription names what changed: "env add:FOO change:BAR remove:BAZ".
func envDescription(old, env map[string]string) string {
	var parts []string
	for _, d := range diffValues(old, env, false) {
		parts = append(parts, d.Change+":"+d.Name)
	}
	return strings.TrimSpace("env " + strings.Join(parts, " "))
}

// releaseEnv returns the environment of a release as it was set, for users and for the next release.
func (s *Server) releaseEnv(r *api.Release) (map[string]string, error) {
	secrets, err := s.secrets.Release(r)
	return secrets.Written(), err
}

// releaseValues is releaseEnv with shared values in the place of their references.
func (s *Server) releaseValues(r *api.Release) (map[string]string, error) {
	secrets, err := s.secrets.Release(r)
	return secrets.Env, err
}
