package releases

import (
	"fmt"
	"maps"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/copies"
)

// CloneEnv returns a new clone's environment: its origin's without the mail provider, and with the chosen variables.
func CloneEnv(clone *api.App, text string, origin *api.ReleaseSecrets, chosen map[string]string) map[string]string {
	env := map[string]string{}
	maps.Copy(env, origin.Written())
	if clone.Mail != api.MailAllowed {
		values := withSharedValues(env, origin)
		maps.Copy(env, copies.Mail{}.Redirect(text, values))
		maps.Copy(env, copies.WithholdKeys(values))
		for name := range manifest.Mailboxes(text, values) { // the rack supplies these
			delete(env, name)
		}
	}
	for name, value := range chosen {
		env[name] = value
		if value == "" {
			delete(env, name)
		}
	}
	return env
}

// withSharedValues returns an environment in which the shared variables that it has from a release have their values.
func withSharedValues(env map[string]string, from *api.ReleaseSecrets) map[string]string {
	values := maps.Clone(env)
	for name, reference := range from.References {
		if env[name] == reference {
			values[name] = from.Env[name]
		}
	}
	return values
}

// withheldNotes names the mail settings that a clone did not get.
func withheldNotes(clone *api.App, secrets *api.ReleaseSecrets) []string {
	env := manifest.WithoutFileValues(secrets.Written())
	for name, value := range secrets.Env {
		if manifest.IsFileValue(name) { // its placeholder is an overlay
			env[name] = value
		}
	}
	names := copies.Withheld(env)
	if len(names) == 0 || clone.Origin == "" {
		return nil
	}
	return []string{fmt.Sprintf("the clone has placeholders in %s, so that it does not use the mail provider of %s",
		strings.Join(names, ", "), clone.Origin)}
}
