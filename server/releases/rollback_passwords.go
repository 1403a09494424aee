package releases

import (
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/manifest"
	"slipway/raftstore/state"
)

// renewPasswords returns the environment of an old release with the current passwords of other apps' resources.
//
// Most apps need nothing here, because their processes get the current password when they start. An app that was
// unlinked during a password change has lost that right, and a rollback must not restore it. So the app gets only a
// password that it has been given again.
func (mk *Maker) renewPasswords(
	v *state.View, a *api.App, old *api.Release, env map[string]string,
) (map[string]string, error) {
	renewedAtStart := slices.Collect(v.PasswordsFor(a))
	for record := range v.Passwords() {
		if slices.Contains(renewedAtStart, record) {
			continue
		}
		logins, err := mk.cfg.Secrets.Logins(record)
		if err != nil {
			continue // the record of another app must not block a rollback
		}
		renewed := manifest.NewRenewal(&logins, record.Password.Phase).Env(env, nil)
		if maps.Equal(env, renewed) {
			continue
		}
		now, err := mk.currentValues(v, a)
		if err != nil {
			return nil, err
		}
		switch {
		case strings.Contains(now, logins.Given(record.Password.Phase).Password):
			env = renewed
		case !logins.In(now): // otherwise the app is locked out already, and the rollback does no harm
			return nil, outdatedPassword(old, record)
		}
	}
	return env, nil
}

// currentValues returns the values of all variables in an app's active and newest releases, as one text to search.
func (mk *Maker) currentValues(v *state.View, a *api.App) (string, error) {
	active, _ := v.Release(a.Release)
	newest, _ := Newest(v, a.Name)
	var values []string
	for _, r := range []*api.Release{active, newest} {
		if r == nil {
			continue
		}
		env, err := mk.Values(r)
		if err != nil {
			return "", err
		}
		values = slices.AppendSeq(values, maps.Values(env))
	}
	return strings.Join(values, "\n"), nil
}

func outdatedPassword(old *api.Release, resource *api.VolumeRecord) error {
	return api.Errorf(api.CodeConflict,
		"app %[1]s was not rolled back: v%[2]d uses resource %[3]s of app %[4]s, whose password was changed while "+
			"%[1]s was not linked to it; give the app the current URL and try again (for a shared resource: "+
			"slipway rack resources link %[4]s -a %[1]s), or keep the current variables: "+
			"slipway rollback v%[2]d --code-only -a %[1]s",
		old.App, old.Number, resource.Name(), resource.App)
}
