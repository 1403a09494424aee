package manifest

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pattern"
	"slipway/manifest/internal/tree"
	"slipway/manifest/values"
)

// loginKeys are the keys that a login can have, by the scheme of the server.
var loginKeys = map[string][]string{
	"postgres": {"user", "password", "database"},
	"mysql":    {"user", "password", "database", "rootPassword"},
	"redis":    {"password"},
}

// loginName matches the names of users and databases that need no escape in the entrypoints of images.
var loginName = pattern.New(`^\w[\w.-]*$`)

// serverDatabases belong to the servers. Backups leave them out.
var serverDatabases = []string{"template0", "template1", "mysql", "sys", "information_schema", "performance_schema"}

// login gives a resource the login of the manifest. generated is the password that the rack has made for it.
func (l *loader) login(r *Resource, b resourceTemplate, generated string) {
	if r.login = l.readLogin(r, b); len(r.login) == 0 {
		return
	}
	password, own := r.login["password"]
	if !own {
		password = generated
	}
	b.user, b.name = cmp.Or(r.login["user"], b.user), cmp.Or(r.login["database"], b.name)
	s, none := r.Service, own && password == ""
	s.Spec.OwnLogin, r.URL = true, b.url(string(s.Spec.Name), password)
	switch b.scheme {
	case "postgres":
		s.Env["POSTGRES_USER"], s.Env["POSTGRES_PASSWORD"], s.Env["POSTGRES_DB"] = b.user, password, b.name
		if none {
			s.Env["POSTGRES_HOST_AUTH_METHOD"] = "trust"
		}
	case "mysql":
		l.mysqlLogin(r, b, password)
	case "redis":
		s.Env["REDISCLI_AUTH"], s.Command[len(s.Command)-1] = password, password
		if none {
			delete(s.Env, "REDISCLI_AUTH")
			s.Command = append(s.Command, "--protected-mode", "no")
		}
	}
	if at := r.node.Get("login").Child("password"); none && !slices.ContainsFunc(at.Gaps, isRequired) {
		l.Warn(at, "resource %s has no password: every process that reaches it can read and change its data",
			tree.Short(string(r.Name)))
	}
}

func isRequired(g tree.Gap) bool { return g.Required }

// mysqlLogin sets the variables of MySQL or MariaDB. If services log in as root, the server keeps the rack's user too,
// because the images create no other root and the tools need a user.
func (l *loader) mysqlLogin(r *Resource, b resourceTemplate, password string) {
	env, prefix, called := r.Service.Env, strings.ToUpper(r.Kind()), tree.Short(string(r.Name))
	root, ownRoot := r.login["rootPassword"]
	given, own := r.login["password"]
	env[prefix+"_DATABASE"] = b.name
	switch at := r.node.Get("login"); {
	case b.user == "root" && ownRoot && (!own || root != given):
		l.Problem(at, "resource %s: its user is root, so password is that of root", called).Hint("remove rootPassword")
	case b.user == "root":
		root, ownRoot = given, own
	case own && given == "" && !at.Child("password").Vars:
		l.Problem(at, "resource %s: only root can be without a password", called).Hint("give the user one")
	default:
		env[prefix+"_USER"], env[prefix+"_PASSWORD"] = b.user, password
	}
	if ownRoot {
		env[prefix+"_ROOT_PASSWORD"] = root
	}
	if ownRoot && root == "" {
		env["MYSQL_ALLOW_EMPTY_PASSWORD"], env["MARIADB_ALLOW_EMPTY_ROOT_PASSWORD"] = "yes", "yes"
	}
}

// readLogin returns the parts of a login that differ from the defaults. No message has their values.
func (l *loader) readLogin(r *Resource, b resourceTemplate) (login api.DatabaseLogin) {
	called := tree.Short(string(r.Name))
	for _, f := range r.node.Get("login").Entries() {
		n, isName := f.Value, f.Name == "user" || f.Name == "database"
		switch {
		case !slices.Contains(loginKeys["mysql"], f.Name), !n.Is(tree.Scalar) && !n.Vars: // null, or already reported
		case !slices.Contains(loginKeys[b.scheme], f.Name):
			l.Problem(n, "resource %s: the login of a %s has no %s", called, r.Kind(), f.Name).Hint("remove it")
		case isName && n.Text == "", f.Name == "user" && n.Text == b.user, f.Name == "database" && n.Text == b.name:
		case isName && (!loginName.MatchString(n.Text) || len(n.Text) > 63):
			l.Problem(n, "%s must be a name of at most 63 letters, digits, _, . and -%s", n.Path, tree.Got(n))
		case f.Name == "database" && slices.Contains(serverDatabases, n.Text):
			l.Problem(n, "resource %s: that database belongs to the server, and backups leave it out", called).
				Hint("choose another name")
		case values.HasControl(n.Text):
			l.Problem(n, "%s has a line break or another control character", n.Path).Hint("remove it")
		case n.Text == "" && n.Vars && b.scheme != "redis" && !slices.ContainsFunc(n.Gaps, isRequired):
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
		if r.Service != nil && r.Service.Env[appUser] != "" {
			login = values.With(maps.Clone(login), "value of superuser", "false")
		}
		if len(login) > 0 {
			all = values.With(all, r.Name.Service(), login)
		}
	}
	return all
}

// LoginInData reports whether the data of a type of resource have its login, so that only their first start sets it.
func LoginInData(kind string) bool { return resourceTemplates[kind].user != "" }
