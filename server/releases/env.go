package releases

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// envMax bounds the environment of an app, names and values together.
const envMax = 128 * api.KiB

// envNameMax bounds the name of a variable, in bytes.
const envNameMax = 255

var envName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)

// ChangedEnv applies a request to an environment.
func ChangedEnv(old map[string]string, r *pb.SetEnvRequest) (map[string]string, error) {
	env := map[string]string{}
	for name, value := range old {
		if !r.GetReplace() || manifest.IsFileValue(name) {
			env[name] = value
		}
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
			return nil, api.NotFoundSee("environment variable", name,
				slices.Sorted(maps.Keys(manifest.WithoutFileValues(old))), "slipway env -a "+r.GetApp())
		}
		delete(env, name)
	}
	return env, checkEnvSize(env)
}

// checkEnvSize refuses an environment that is larger than envMax.
func checkEnvSize(env map[string]string) error {
	var size, ofFiles api.Bytes
	for name, value := range env {
		if manifest.IsFileValue(name) {
			ofFiles += api.Bytes(len(name) + len(value))
		} else {
			size += api.Bytes(len(name) + len(value))
		}
	}
	if most := api.Bytes(2 * manifest.SizeMax); ofFiles > most {
		return api.Errorf(api.CodeExhausted,
			"the values in the Compose file have %s, the limit is %s; move large configs into files", ofFiles, most)
	}
	if size > envMax {
		return api.Errorf(api.CodeExhausted,
			"the environment is %s too large, the limit is %s; unset or shorten variables", size-envMax, envMax)
	}
	return nil
}

// hadValue returns a function that reports whether the newest release of an app, or a deployed one, has the same value
// for a variable as env. Such a value is never refused, so that the app can roll back and change its other variables.
func (mk *Maker) hadValue(v *state.View, app api.AppName, env map[string]string) func(variable string) bool {
	return func(variable string) bool {
		known := deployedReleases(v, app)
		if newest, ok := Newest(v, app); ok {
			known = append(known, newest)
		}
		return slices.ContainsFunc(known, func(r *api.Release) bool {
			values, err := mk.Values(r)
			return err == nil && values[variable] == env[variable]
		})
	}
}

// Env returns the environment of a release as it was set, for users and for the next release.
func (mk *Maker) Env(r *api.Release) (map[string]string, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	return secrets.Written(), err
}

// Values is Env with shared values in the place of their references.
func (mk *Maker) Values(r *api.Release) (map[string]string, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	return secrets.Env, err
}

// Written returns the variables of a release as users wrote them, with references in place of shared values.
func (mk *Maker) Written(r *api.Release) (map[string]string, error) {
	secrets, err := mk.cfg.Secrets.Release(r)
	if err != nil {
		return nil, err
	}
	return secrets.Written(), nil
}
