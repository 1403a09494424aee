package api

import (
	"maps"
	"strings"
)

// BuildInputs is what the build of one service gets in addition to the app's variables, or instead of them. Its values
// are secret.
type BuildInputs struct {
	// Exclusive means that the build does not get the app's variables.
	Exclusive bool `json:"exclusive,omitzero"`
	// Args are the values of build arguments, with the addresses of services filled in.
	Args map[string]string `json:"args,omitempty"`
	// Secrets are the values of secret mounts, by ID.
	Secrets map[string]string `json:"secrets,omitempty"`
	// Unknown has the variables of the service that no build can know, each with the reference that is the reason.
	Unknown map[string]string `json:"unknown,omitempty"`
}

// ServiceInputs has the inputs of builds, by service. A service without an entry gets the app's variables.
type ServiceInputs map[ServiceName]BuildInputs

// Arguments returns the values that a build has for arguments. listed are those of its BuildSpec.
func (in BuildInputs) Arguments(env map[string]string, listed []string) map[string]string {
	all := in.inherited(env)
	for _, arg := range listed {
		if name, value, ok := strings.Cut(arg, "="); ok {
			all[name] = value
		}
	}
	maps.Copy(all, in.Args)
	return all
}

// Mounts returns the values that a build has for secret mounts.
func (in BuildInputs) Mounts(env map[string]string) map[string]string {
	all := in.inherited(env)
	maps.Copy(all, in.Secrets)
	return all
}

func (in BuildInputs) inherited(env map[string]string) map[string]string {
	all := map[string]string{}
	if !in.Exclusive {
		maps.Copy(all, env)
	}
	return all
}
