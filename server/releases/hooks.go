package releases

import (
	"slices"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/raftstore/state"
)

// HasHooks reports whether any service of a release has a hook.
func HasHooks(r *api.Release) bool {
	return slices.ContainsFunc(r.Services, func(s api.ServiceSpec) bool { return len(s.Hooks) > 0 })
}

// SkipsHooks reports whether a release is deployed without its before-promote hooks. That is so if its build has been
// live, and a later build has migrated the data since: many tools refuse a schema that their code does not know. Other
// changes of variables run the hooks, because they may lead to another database.
func SkipsHooks(v *state.View, r *api.Release) bool {
	if r.SkipsHooks || r.OtherDatabase || !HasHooks(r) {
		return r.SkipsHooks
	}
	active := activeRelease(v, r.App)
	if (active == nil || active.Build != r.Build) && LastLive(v, r.App, r.Build) == nil {
		return false
	}
	for d := range v.Deployments(r.App) {
		other, ok := v.Release(d.Release)
		switch {
		case !ok:
		case other.Build == r.Build && other.SkipsHooks: // the record of the migration may be gone by now
			return true
		case !ranHooks(v, d, other):
		case other.Build == r.Build:
			return false
		case !builtEarlier(v, other, r) && migratesDifferently(v, other, r):
			return true
		}
	}
	return false
}

// decideHooks records in a sealed release whether its before-promote hooks are skipped.
func (mk *Maker) decideHooks(v *state.View, r *api.Release) error {
	if active := activeRelease(v, r.App); active != nil && active.Build == r.Build && HasHooks(r) {
		changes, err := mk.changesBetween(active, r)
		if err != nil {
			return err
		}
		r.OtherDatabase = namesOtherDatabase(changes)
	}
	r.SkipsHooks = SkipsHooks(v, r)
	return nil
}

var (
	// databaseVariable matches the usual names of variables that say where a database is.
	databaseVariable = pattern.New(`(?i)(^|_)(DB|DATABASE|DATASOURCE|PG|POSTGRES|POSTGRESQL|MYSQL|MARIADB|MONGO|MONGODB)` +
		`(_.*_|_)?(URL|URI|DSN|HOST|PORT|NAME|DB|DATABASE|PATH)$`)
	// loginOrOptions matches the parts of a database's URL that do not say where it is.
	loginOrOptions = pattern.New(`^.*@|\?.*$`)
)

// namesOtherDatabase reports whether changed variables lead to another database. A new password does not.
func namesOtherDatabase(c Changes) bool {
	return slices.ContainsFunc(c.Names(), func(name string) bool {
		return databaseVariable.MatchString(name) &&
			loginOrOptions.ReplaceAllString(c.From[name], "") != loginOrOptions.ReplaceAllString(c.To[name], "")
	})
}
