package dispatch

import (
	"maps"
	"slices"

	"slipway/api"
	"slipway/manifest"
	"slipway/manifest/links"
	"slipway/raftstore/state"
)

// renewLogins gives a process the present passwords of resources in the place of those that its release has. env is the
// environment of the app.
func renewLogins(v *state.View, app *api.App, a *api.Assignment, env map[string]string, open secrets) error {
	for r := range v.PasswordsFor(app) {
		logins, err := open.Logins(r)
		if err != nil {
			return err
		}
		renew := manifest.NewRenewal(&logins, r.Password.Phase)
		a.Command = renew.Texts(a.Command)
		if r.App == a.App && r.Service == a.Service {
			a.Env = renew.ServerEnv(a.Env, a.Run != nil && a.Run.Restore == "")
			continue
		}
		a.Env = renew.Env(a.Env, slices.DeleteFunc(slices.Clone(a.Spec.Resources), func(link string) bool {
			name, _ := links.Read(link)
			if url := env[links.Prefix(name)+"_URL"]; url != "" {
				return !logins.In(url)
			}
			return r.App != a.App || api.ResourceName(name).Service() != r.Service
		}))
		a.Secrets, a.Configs, a.Moments = renew.Values(a.Secrets), renew.Values(a.Configs), maps.Clone(a.Moments)
		for moment, command := range a.Moments {
			a.Moments[moment] = renew.Texts(command)
		}
	}
	return nil
}

// passwordsVersion is another number whenever the processes of an app get another password.
func passwordsVersion(v *state.View, app *api.App) (version int64) {
	for r := range v.PasswordsFor(app) {
		version += r.Password.Since.UnixNano() + int64(r.Password.Number+len(r.Password.Phase))
	}
	return version
}
