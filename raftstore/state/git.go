package state

import (
	"cmp"
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// GitHost is a server with repositories.
type GitHost struct {
	api.GitHost
	Sealed []byte // its GitSecrets, encrypted with the servers' keyring
	// Version changes whenever it is stored.
	Version uint64
}

// Allows reports whether a host lets others than admins connect an app to a repository. Members of a team
// choose the names of its apps, so these do not count.
func (h *GitHost) Allows(repository string, a *api.App) bool {
	matches := func(pattern, name string) bool {
		ok, _ := path.Match(strings.ToLower(pattern), strings.ToLower(name)) // it was checked
		return ok
	}
	return slices.ContainsFunc(h.Allow, func(rule string) bool {
		repositories, apps, limited := strings.Cut(rule, "=")
		return matches(repositories, repository) &&
			(!limited || a.Team == "" && matches(apps, string(a.Name)) || a.Team != "" && apps == "team:"+string(a.Team))
	})
}

// GitSecrets is the secret part of a git host.
type GitSecrets struct {
	// Credential is a token, or the private key of a GitHub App in PEM. Hook proves its webhooks.
	Credential, Hook string
}

// GitConnection lets an app follow a branch.
type GitConnection struct {
	api.GitConnection
	// Born tells the app from others that had its name.
	Born time.Time
	// Sealed has the variables of previews, encrypted with the servers' keyring.
	Sealed []byte `json:",omitempty"`
	// Changed is the index at which its settings or its head last changed. What the host said before is out of date.
	Changed uint64
	Runs    int // how many it has had
	// Hook stands for the webhook that the host has; "" for none.
	Hook string `json:",omitempty"`
	// Settled is the last commit that was deployed or rejected. It stays when the app is rolled back.
	Settled string `json:",omitempty" since:"13"`
	// SealedKey is the private half of Remote.DeployKey, or the token of an HTTPS URL. It is encrypted with the servers'
	// keyring.
	SealedKey []byte `json:",omitempty" since:"14"`
	// ChosenBy has the names of those who chose its source. Read it with Choosers.
	ChosenBy []string `json:",omitempty" since:"15"`
}

// Commands about git hosts and connections.
type (
	// PutGitHost stores a host. It replaces the one with the same name.
	PutGitHost    struct{ Host GitHost }
	RemoveGitHost struct{ Name string }
	// ConnectGit connects an app, or changes the settings of its connection.
	ConnectGit struct {
		App          api.AppName
		Settings     api.GitSettings
		RepositoryID int64
		// Remote and SealedKey are for a repository without a git host. Problem says why its deploy key does not work yet.
		Remote    *api.GitRemote `json:",omitempty" since:"14"`
		SealedKey []byte         `json:",omitempty" since:"14"`
		Problem   string         `json:",omitempty" since:"14"`
		// By has the names of the caller. Confirms means that the caller may set the app's gates.
		By       []string `json:",omitempty" since:"15"`
		Confirms bool     `json:",omitzero" since:"15"`
	}
	// DisconnectGit ends a connection. ForgetGit removes one that has ended, with its runs and pull requests.
	DisconnectGit struct{ App api.AppName }
	ForgetGit     struct{ App api.AppName }
	// NoteGit records what the leader has learned about the repository of a connection.
	NoteGit struct {
		App                               api.AppName
		Repository, Problem, Hook, NoHook string
		Reason                            api.Reason `json:",omitempty" since:"13"`
		// Branch is the default branch, for a connection that was made before the repository could be read.
		Branch string `json:",omitempty" since:"14"`
	}
	// PauseGit lets the commits of a connection wait, or go on.
	PauseGit struct {
		App    api.AppName
		Paused bool `json:",omitempty"`
	}
)

// Type names of the commands in the log.
func (PutGitHost) Type() string    { return "put_git_host" }
func (RemoveGitHost) Type() string { return "remove_git_host" }
func (ConnectGit) Type() string    { return "connect_git" }
func (DisconnectGit) Type() string { return "disconnect_git" }
func (ForgetGit) Type() string     { return "forget_git" }
func (PauseGit) Type() string      { return "pause_git" }
func (NoteGit) Type() string       { return "note_git" }

// GitHost returns a git host.
func (v *View) GitHost(name string) (*GitHost, bool) { return table.Get(v.gitHosts, name) }

// GitHosts iterates over all git hosts.
func (v *View) GitHosts() iter.Seq[*GitHost] { return table.Values(v.gitHosts, "") }

// FindGitHost is GitHost with an error that suggests another.
func (v *View) FindGitHost(name string) (*GitHost, *api.Error) {
	if h, ok := v.GitHost(name); ok {
		return h, nil
	}
	return nil, api.NotFoundSee("git host", name, table.Keys(v.gitHosts), "slipway git hosts")
}

// GitConnection returns the connection under the name of an app, also if it has ended. See Connected.
func (v *View) GitConnection(app api.AppName) (*GitConnection, bool) {
	return table.Get(v.gitConnections, string(app))
}

// GitConnections iterates over all connections, also those that have ended.
func (v *View) GitConnections() iter.Seq[*GitConnection] { return table.Values(v.gitConnections, "") }

// Connected returns the connection of an app, or an error if it has none or that has ended.
func (v *View) Connected(app api.AppName) (*GitConnection, *api.Error) {
	g, ok := v.GitConnection(app)
	if a, exists := v.App(app); !ok || !g.Ended.IsZero() || !exists || a.Deleting || !a.Created.Equal(g.Born) {
		return nil, api.Errorf(api.CodeNotFound,
			"app %s is not connected to a repository; connect it: slipway git connect OWNER/NAME -a %[1]s", app)
	}
	return g, nil
}

func (c *change) saveConnection(g GitConnection) {
	put(c, &c.gitConnections, string(g.App), &g)
	c.changes.MarkApp(g.App)
}

// firstOn returns the first app that is connected to a host; "" if none is.
func (v *View) firstOn(host string) api.AppName {
	for g := range v.GitConnections() {
		if g.Host == host {
			return g.App
		}
	}
	return ""
}

func (cmd PutGitHost) apply(c *change) *api.Error {
	h := cmd.Host
	if h.Name == "" || h.URL == "" || len(h.Sealed) == 0 {
		return api.Errorf(api.CodeInvalid, "a git host needs a name, a URL and a token")
	}
	if old, ok := c.GitHost(h.Name); ok && (old.URL != h.URL || old.Kind != h.Kind) && c.firstOn(h.Name) != "" {
		return api.Errorf(api.CodeConflict, "git host %s is %s, and app %s is connected to it; choose another name",
			h.Name, old.URL, c.firstOn(h.Name))
	}
	h.Version = c.Index()
	put(c, &c.gitHosts, h.Name, &h)
	for g := range c.GitConnections() {
		if g.Host == h.Name {
			c.changes.MarkApp(g.App)
		}
	}
	c.event("git.host", "", h.Name, h.URL)
	return nil
}

func (cmd RemoveGitHost) apply(c *change) *api.Error {
	h, err := c.FindGitHost(cmd.Name)
	if err != nil {
		return err
	}
	if app := c.firstOn(h.Name); app != "" {
		return api.Errorf(api.CodeConflict,
			"app %s is connected to git host %s; disconnect it first: slipway git disconnect -a %[1]s", app, h.Name)
	}
	drop(c, &c.gitHosts, h.Name)
	c.event("git.host-removed", "", h.Name, h.URL)
	return nil
}

func (cmd ConnectGit) apply(c *change) *api.Error {
	a, err := c.app(cmd.App)
	if err != nil {
		return err
	}
	if _, err := c.FindGitHost(cmd.Settings.Host); err != nil && cmd.Remote == nil {
		return err
	}
	g := GitConnection{GitConnection: api.GitConnection{App: a.Name, Created: c.at}, Born: a.Created}
	old, known := c.GitConnection(a.Name)
	switch _, ended := c.Connected(a.Name); {
	case a.Deleting:
		return api.Errorf(api.CodeConflict, "app %q is being deleted", a.Name)
	case a.Preview != nil:
		return api.Errorf(api.CodeConflict, "app %s is a preview, and follows its pull request", a.Name)
	case known && ended != nil:
		return api.Errorf(api.CodeConflict, "the last connection of app %s is still ending; try again in a minute", a.Name)
	case known && (old.Host != cmd.Settings.Host || old.RepositoryID != cmd.RepositoryID):
		return api.Errorf(api.CodeConflict,
			"app %s is connected to %s; disconnect it first: slipway git disconnect -a %[1]s", a.Name, old.Repository)
	case known:
		g = *old
	}
	g.ChosenBy = g.choosersAfter(cmd)
	if s := cmd.Settings; s.Branch != g.Branch || s.Dir != g.Dir || s.Manifest != g.Manifest || s.Tag != g.Tag {
		g.Head = "" // so that it is deployed
	}
	g.GitSettings, g.RepositoryID, g.Author, g.Changed = cmd.Settings, cmd.RepositoryID, c.actor, c.Index()
	if cmd.Remote != nil {
		g.Remote, g.SealedKey = cmd.Remote, cmd.SealedKey
		g.Problem, g.Reason, g.Failing = "", "", time.Time{}
	}
	if cmd.Problem != "" {
		g.Problem, g.Reason, g.Failing = cmd.Problem, api.ReasonDeployKey, c.at
	}
	c.saveConnection(g)
	c.event("git.connected", a.Name, g.Repository, g.Follows())
	return nil
}

func (cmd DisconnectGit) apply(c *change) *api.Error {
	old, ok := c.GitConnection(cmd.App)
	if !ok || !old.Ended.IsZero() {
		return api.Errorf(api.CodeNotFound, "app %s is not connected to a repository", cmd.App)
	}
	g := *old
	g.Ended = c.at
	c.saveConnection(g)
	c.event("git.disconnected", g.App, g.Repository, "")
	return nil
}

func (cmd ForgetGit) apply(c *change) *api.Error {
	if g, ok := c.GitConnection(cmd.App); !ok || g.Ended.IsZero() {
		return api.Errorf(api.CodeConflict, "app %s has no connection that has ended", cmd.App)
	}
	drop(c, &c.gitConnections, string(cmd.App))
	dropAll(c, &c.gitRuns, string(cmd.App)+"/")
	dropAll(c, &c.pulls, string(cmd.App)+"/")
	c.changes.MarkApp(cmd.App)
	return nil
}

func (cmd NoteGit) apply(c *change) *api.Error {
	old, err := c.Connected(cmd.App)
	if err != nil {
		return err
	}
	g := *old
	if cmd.Repository != g.Repository {
		c.event("git.renamed", g.App, cmd.Repository, "it was "+g.Repository)
	}
	if cmd.Problem == "" {
		g.Failing = time.Time{}
	} else if g.Problem == "" {
		g.Failing = c.at
	}
	g.Repository, g.Problem, g.Hook, g.NoHook = cmd.Repository, cmd.Problem, cmd.Hook, cmd.NoHook
	g.Reason = cmd.Reason
	g.Branch = cmp.Or(g.Branch, cmd.Branch)
	c.saveConnection(g)
	return nil
}

func (cmd PauseGit) apply(c *change) *api.Error {
	old, err := c.Connected(cmd.App)
	if err != nil {
		return err
	}
	if cmd.Paused == (old.PausedBy != "") {
		return nil
	}
	g, event := *old, "git.resumed"
	g.PausedBy, g.Paused = "", time.Time{}
	if cmd.Paused {
		g.PausedBy, g.Paused, event = cmp.Or(c.actor, "rack"), c.at, "git.paused"
	}
	c.saveConnection(g)
	c.event(event, g.App, g.Repository, "")
	return nil
}
