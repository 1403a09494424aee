package manifest

import (
	"cmp"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// loginKeys are the keys that the login of any type can have.
var loginKeys = []string{"user", "password", "database", "rootPassword"}

// loginName matches the names of users and databases that need no escape in the entrypoints of images.
var loginName = pattern.New(`^\w[\w.-]*$`)

// isSystemDatabase reports whether a database belongs to a server of any type.
func isSystemDatabase(name string) bool {
	return slices.ContainsFunc(engines.All(), func(e *engines.Engine) bool {
		return slices.Contains(e.OwnLogin.SystemDatabases, name)
	})
}

// login gives a resource the login of the manifest. generated is the password that the rack has made for it.
func (l *loader) login(r *Resource, b *engines.Engine, generated string) {
	if r.login = l.readLogin(r, b); len(r.login) == 0 {
		return
	}
	password, own := r.login["password"]
	if !own {
		password = generated
	}
	s, at := r.Service, r.node.Get("login").Child("password")
	login := engine.WrittenLogin{Written: r.login, FromVariable: own && at.Vars, Login: engine.Login{
		User: cmp.Or(r.login["user"], b.User), Password: password, Database: cmp.Or(r.login["database"], b.Database),
	}}
	server := engine.Server{Env: s.Env, Command: s.Command}
	if mistake := b.OwnLogin.Apply(&server, login); mistake != nil {
		l.Problem(r.node.Get("login"), "resource %s: %s", tree.Short(string(r.Name)), mistake.Message).Hint(mistake.Hint)
	}
	s.Env, s.Command = server.Env, server.Command
	s.Spec.OwnLogin = true
	r.URL = b.URLFor(string(s.Spec.Name), login.Login)
}

func isRequired(g tree.Gap) bool { return g.Required }

// appRole reads the option superuser.
func (l *loader) appRole(r *Resource) {
	r.demoted = !l.flag(r, "superuser", true)
	if r.demoted {
		r.engine().OwnLogin.Demote(r.Service.Env)
	}
}

// readLogin returns the parts of a login that differ from the defaults. No message has their values.
func (l *loader) readLogin(r *Resource, b *engines.Engine) (login api.DatabaseLogin) {
	called := tree.Short(string(r.Name))
	for _, f := range r.node.Get("login").Entries() {
		n, isName := f.Value, f.Name == "user" || f.Name == "database"
		switch {
		case !slices.Contains(loginKeys, f.Name), !n.Is(tree.Scalar) && !n.Vars: // null, or already reported
		case !slices.Contains(b.OwnLogin.Keys, f.Name):
			l.Problem(n, "resource %s: the login of a %s has no %s", called, r.Kind(), f.Name).Hint("remove it")
		case isName && n.Text == "", f.Name == "user" && n.Text == b.User, f.Name == "database" && n.Text == b.Database:
		case isName && (!loginName.MatchString(n.Text) || len(n.Text) > 63):
			l.Problem(n, "%s must be a name of at most 63 letters, digits, _, . and -%s", n.Path, tree.Got(n))
		case f.Name == "database" && isSystemDatabase(n.Text):
			l.Problem(n, "resource %s: that database belongs to the server, and backups leave it out", called).
				Hint("choose another name")
		case values.HasControl(n.Text):
			l.Problem(n, "%s has a line break or another control character", n.Path).Hint("remove it")
		case n.Text == "" && n.Vars && !b.OwnLogin.OftenOpen && !slices.ContainsFunc(n.Gaps, isRequired):
			l.emptyPassword(n)
			fallthrough
		default:
			login = values.With(login, f.Name, n.Text)
		}
	}
	return login
}

// emptyPassword requires a value for the variable of a password. It would be too easy to open a database by mistake.
func (l *loader) emptyPassword(n *tree.Node) {
	names := n.Names()
	l.values.missing = append(l.values.missing, EnvEntry{
		Name: names[len(names)-1], Required: true, node: n, why: "the password of a database",
	})
}

// logins returns the logins that the manifest gives to resources.
func (m *Manifest) logins() (all map[api.ServiceName]api.DatabaseLogin) {
	for _, r := range m.Resources {
		login := r.login
		if r.demoted {
			login = values.With(maps.Clone(login), "value of superuser", "false")
		}
		if len(login) > 0 {
			all = values.With(all, r.StoredName().Service(), login)
		}
	}
	return all
}

// LoginInData reports whether the data of a type of resource have its login, so that only their first start sets it.
func LoginInData(kind string) bool { return engines.Of(kind).User != "" }
