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
		renewRest(a, renew)
		if r.App == a.App && r.Service == a.Spec.PoolerOf {
			maps.Copy(a.Env, manifest.PoolerLogins(logins.Accepted(r.Password.Phase)))
		}
	}
	return nil
}

// renewRest renews the logins in the files of a process, and in the commands beside its main one.
func renewRest(a *api.Assignment, renew manifest.Renewal) {
	a.Secrets, a.Configs, a.Moments = renew.Values(a.Secrets), renew.Values(a.Configs), mapValues(a.Moments, renew.Texts)
}

// hideLogins gives a process of a rehearsal the login of the copies in the place of each that a resource of its app has
// had. A copy knows only the first user.
func hideLogins(v *state.View, app *api.App, a *api.Assignment, open secrets) error {
	for r := range v.PasswordsFor(app) {
		if r.App != a.App { // it has no copy
			continue
		}
		logins, err := open.Logins(r)
		if err != nil {
			return err
		}
		first := manifest.FirstLogin(r.Resource, a.Env[api.RehearsalPassword])
		renew := manifest.NewRenewal(&api.Logins{
			Former: logins.Passwords(), Old: manifest.NextLogin(r.Resource, first, first.Password), New: first,
		}, api.PasswordDone)
		a.Env, a.Command = renew.Env(a.Env, nil), renew.Texts(a.Command)
		renewRest(a, renew)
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
