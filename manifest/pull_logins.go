package manifest

import (
	"slipway/api"
	"slipway/manifest/internal/tree"
)

// pullLogins reads the logins with which builds fetch the images of a service. They name the variable that has the
// password, because the rack stores the manifest as it is.
func (l *loader) pullLogins(n *tree.Node) (logins []api.PullLogin) {
	for _, item := range n.Elements() {
		registry, password := item.Get("registry"), item.Get("password")
		login := api.PullLogin{Username: item.Get("username").String(""), Variable: item.Get("passwordEnv").String("")}
		if password != nil {
			login.Variable, _ = password.Reference()
		}
		server, err := api.RegistryServer(registry.String(""))
		switch {
		case registry == nil || password == nil && login.Variable == "": // checkService reports it
		case login.Variable == "":
			w := l.Warn(password, "%s: the password must not be in the manifest, which every viewer can read", item.Path)
			w.Hint("store it with slipway env set PULL_PASSWORD=..., and write passwordEnv: PULL_PASSWORD")
			w.Slip = true
		case err != nil:
			l.NotActing(item.Path)
			l.Instead(item.Path, "write its registry as in the name of an image: registry.example.org:5000")
		default:
			login.Server = server
			logins = append(logins, login)
		}
	}
	return logins
}
