package build

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"slipway/api"
)

// declaredArgs are the arguments that a Dockerfile declares, by name.
type declaredArgs map[string]declaredArg

type declaredArg struct{ hasDefault bool }

// predefined are the arguments that need no ARG: every step gets them, and the image's history does not have them.
var predefined = regexp.MustCompile(`^(?:(?:HTTP|HTTPS|FTP|NO|ALL)_PROXY|(?:http|https|ftp|no|all)_proxy|SOURCE_DATE_EPOCH)$`)

// chooseInputs gives a plan its arguments and its secrets. It refuses an argument that would be built in as an empty
// value, or as the text of a reference, although processes get a real value for it.
func (p *plan) chooseInputs(service *api.ServiceSpec, declared declaredArgs, job *Job) error {
	in, env, given := job.Build.Inputs[service.Name], job.Build.Args, job.Build.Options.Args
	p.args, p.secrets = chooseArgs(declared, service.Build.Args, in, env, given), in.Mounts(env)
	maps.Copy(p.secrets, given)
	for _, name := range slices.Sorted(maps.Keys(in.Unknown)) {
		arg, isDeclared := declared[name]
		_, isGiven := given[name]
		value, hasValue := p.args[name]
		if isDeclared && !isGiven && (!hasValue && !arg.hasDefault || strings.Contains(value, in.Unknown[name])) {
			return api.Errorf(api.CodeInvalid, "service %s: the Dockerfile has ARG %s, but a build cannot know the %s in "+
				"its value; read the variable when the process starts, or give the build a stand-in under build.args: "+
				"%[2]s=VALUE", service.Name, name, in.Unknown[name])
		}
	}
	return nil
}

// chooseArgs returns values for the declared arguments: those given for this build take precedence over all others.
// Predefined arguments need no declaration, but must be given, or be listed in the manifest.
func chooseArgs(
	declared declaredArgs, listed []string, in api.BuildInputs, env, given map[string]string,
) map[string]string {
	args := in.Arguments(env, listed)
	maps.Copy(args, given)
	maps.DeleteFunc(args, func(name, _ string) bool {
		_, isDeclared := declared[name]
		_, isGiven := given[name]
		isListed := func(arg string) bool { return strings.HasPrefix(arg+"=", name+"=") }
		return !isDeclared && !(predefined.MatchString(name) && (isGiven || slices.ContainsFunc(listed, isListed)))
	})
	return args
}

// key returns a text that is the same for the plans that make the same image.
func (p *plan) key(stanza api.BuildSpec) (string, error) {
	stanza.Path = filepath.Clean(stanza.Path) // "", "." and "./" are the same
	key, err := json.Marshal(struct {
		Stanza        api.BuildSpec
		Args, Secrets map[string]string
	}{stanza, p.args, p.secrets})
	return string(key), err
}

// privateValues returns the values that the log of a job must not have, under names that say how secret they are.
func (job *Job) privateValues() map[string]string {
	all := map[string]string{}
	maps.Copy(all, job.Build.Args)
	for service, in := range job.Build.Inputs {
		for id, value := range in.Secrets {
			all["SECRET_"+string(service)+"/"+id] = value
		}
	}
	return all
}
