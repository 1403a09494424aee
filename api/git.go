package api

import (
	"fmt"
	"time"
)

// GitKind says which API a git host has. Later versions may add kinds.
type GitKind string

// The kinds of git hosts.
const (
	GitHub GitKind = "github" // also GitHub Enterprise
	GitLab GitKind = "gitlab"
	Gitea  GitKind = "gitea" // also Forgejo
)

// GitHost is a server with repositories that the rack can read. Only admins add one.
type GitHost struct {
	Name string  `json:"name"`
	Kind GitKind `json:"kind"`
	URL  string  `json:"url"`
	// AppID is the ID of the GitHub App that the rack acts as; 0 if it has a token.
	AppID int64 `json:"app_id,omitempty"`
	// Allow lists the repositories that others than admins may connect: "acme/*", or "acme/shop=shop-*" for some apps.
	Allow []string `json:"allow,omitempty"`
	// Poll is how often the leader asks about each repository, if the rate limit allows it; 0 means each minute.
	Poll time.Duration `json:"poll,omitempty"`
	// HookURL is where the host reaches the servers; "" for the published console.
	HookURL string `json:"hook_url,omitempty"`
	// Roots are the CA certificates that verify the host, in PEM; "" for those of the server's system.
	Roots string `json:"roots,omitempty"`
	// Account is the name under which the rack acts there.
	Account string `json:"account,omitempty"`
}

// GitRepository is a repository that the rack can read at a host.
type GitRepository struct {
	Name string `json:"name"` // OWNER/NAME
	// Default is its default branch. Branches are left out of lists of repositories.
	Default  string   `json:"default_branch"`
	Branches []string `json:"branches,omitempty"`
}

// GitSettings say what an app deploys.
type GitSettings struct {
	// Host may be "" in a request if the rack has only one. Repository is "owner/name", or its URL. A URL that is
	// at none of the rack's git hosts is read directly with git, and Host then stays "".
	Host       string `json:"host"`
	Repository string `json:"repository"`
	// Branch may be "" in a request, for the default branch.
	Branch string `json:"branch"`
	// Dir is the directory of the app in the repository, and Manifest a file in it; "" for the root and the usual names.
	Dir      string `json:"dir,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// Paths are patterns as in .dockerignore. A commit is deployed only if a file that they match differs from the
	// deployed commit. Without any, that is each file below Dir.
	Paths []string `json:"paths,omitempty"`
	// Wait holds a commit back until its other checks have passed. Checks names those that must be among them.
	Wait   bool     `json:"wait,omitempty"`
	Checks []string `json:"checks,omitempty"`
	// Ignore names checks that do not count.
	Ignore []string `json:"ignore,omitempty" since:"13"`
	// Tag is a pattern such as "v*". With it, the app follows the highest tag that matches, and Branch is only for
	// previews.
	Tag string `json:"tag,omitempty" since:"13"`
	// HostKey is the fingerprint that the SSH server must have, such as "SHA256:…". If it is "", the rack pins the key
	// that it sees first.
	HostKey string `json:"host_key,omitempty" since:"14"`
}

// Follows names what an app deploys: "branch main", or "tags v*".
func (s GitSettings) Follows() string {
	if s.Tag != "" {
		return "tags " + s.Tag
	}
	if s.Host == "" && s.Branch == "" {
		return "the default branch"
	}
	return "branch " + s.Branch
}

// AppPaths returns the patterns of the files that concern the app; none if all do.
func (s GitSettings) AppPaths() []string {
	if len(s.Paths) == 0 && s.Dir != "" {
		return []string{s.Dir}
	}
	return s.Paths
}

// The reasons for the Problem of a connection, if it is not about the host or the repository.
const (
	ReasonNoBranch  Reason = "no_branch"
	ReasonNoChecks  Reason = "no_checks"
	ReasonStrayHook Reason = "stray_hook"
)

// The reasons why a repository cannot be read directly.
const (
	ReasonDeployKey       Reason = "deploy_key"       // the server does not accept the app's deploy key
	ReasonHostKey         Reason = "host_key"         // the server's host key is not the pinned one
	ReasonInternalAddress Reason = "internal_address" // the server has a local address, or one of the rack
)

// GitRemote says how the rack reads a repository by its URL, without a git host.
type GitRemote struct {
	// DeployKey is the app's public SSH key, as a line of authorized_keys. HostKey is the fingerprint of the server's
	// pinned key. Both are "" for HTTP.
	DeployKey string `json:"deploy_key,omitempty" since:"14"`
	HostKey   string `json:"host_key,omitempty" since:"14"`
	// HostKeyType is the type of the pinned key, such as "ssh-ed25519"; "" if it is not known.
	HostKeyType string `json:"host_key_type,omitempty" since:"15"`
	// HasToken means that the rack has an access token for an HTTPS URL. No call returns the token.
	HasToken bool `json:"has_token,omitempty" since:"15"`
	// Internal means that the server had an internal address when an admin connected it, and so may have one.
	Internal bool `json:"internal,omitempty" since:"14"`
}

// Commit is a commit of a repository. Whoever commits chooses its texts.
type Commit struct {
	Hash  string `json:"hash,omitempty" since:"13"`
	Title string `json:"title,omitempty" since:"13"`
	// Author is an account, or else an e-mail address.
	Author string `json:"author,omitempty" since:"13"`
}

// String returns words such as "commit 3f786850e3 of ann: Fix the cart".
func (c Commit) String() string {
	text := fmt.Sprintf("commit %.10s", c.Hash)
	if c.Author != "" {
		text += " of " + c.Author
	}
	if c.Title != "" {
		text += ": " + c.Title
	}
	return text
}

// Commits is what a change brings, compared with the commit that is live.
type Commits struct {
	// List has the newest first. More counts those that it leaves out.
	List []Commit `json:"list,omitempty" since:"13"`
	More int      `json:"more,omitempty" since:"13"`
	// Link is the page of the git host with the difference.
	Link string `json:"link,omitempty" since:"13"`
	// Problem says why List has only the commit of the build.
	Problem string `json:"problem,omitempty" since:"13"`
}

// GitConnection lets an app follow a branch.
type GitConnection struct {
	App AppName `json:"app"`
	GitSettings
	// RepositoryID is the host's number of the repository. It stays when the name changes.
	RepositoryID int64 `json:"repository_id"`
	// Remote is nil if the repository is at a git host. Otherwise Repository is a URL, and the rack chose RepositoryID.
	Remote *GitRemote `json:"remote,omitempty" since:"14"`
	// Previews is nil if pull requests get none.
	Previews *PreviewSettings `json:"previews,omitempty"`
	Author   string           `json:"author"`
	Created  time.Time        `json:"created"`
	// Head is the last commit that the rack has seen on the branch.
	Head string `json:"head,omitempty"`
	// Problem says why the repository cannot be read or told, and Failing since when.
	Problem string    `json:"problem,omitempty"`
	Failing time.Time `json:"failing,omitzero"`
	Reason  Reason    `json:"reason,omitempty" since:"13"`
	// PausedBy has paused it, at Paused. Commits then wait, unless somebody deploys one.
	PausedBy string    `json:"paused_by,omitempty" since:"13"`
	Paused   time.Time `json:"paused,omitzero" since:"13"`
	// NoHook says why the host sends no webhooks; "" if it does. The rack finds changes without them, but later.
	NoHook string `json:"no_hook,omitempty"`
	// Ended is when it was disconnected. The rack then has a minute to give its statuses an end.
	Ended time.Time `json:"ended,omitzero"`
}

// GitRunStatus is the status of a run. Later versions may add some.
type GitRunStatus string

// The statuses of a run. From RunLive on, they are final.
const (
	RunWaiting    GitRunStatus = "waiting" // for checks, the end of a pause, an approval, or room for a preview
	RunQueued     GitRunStatus = "queued"  // the rack fetches the commit, or prepares the data of a preview
	RunBuilding   GitRunStatus = "building"
	RunHeld       GitRunStatus = "held" // it is built, and waits for the gates of the app
	RunDeploying  GitRunStatus = "deploying"
	RunLive       GitRunStatus = "live" // its deployment has succeeded
	RunFailed     GitRunStatus = "failed"
	RunBlocked    GitRunStatus = "blocked" // its checks have not passed
	RunSkipped    GitRunStatus = "skipped" // it changes none of the paths, or its message asks for that
	RunSuperseded GitRunStatus = "superseded"
)

// Ended reports whether the status is final.
func (s GitRunStatus) Ended() bool {
	return s != RunWaiting && s != RunQueued && s != RunBuilding && s != RunHeld && s != RunDeploying
}

// GitRun is the way of one commit to an app, or to one of its previews.
type GitRun struct {
	App    AppName `json:"app"`
	Number int     `json:"number"` // from 1, for each connection
	// Pull is the number of the pull request; 0 for a branch. Target is App, or the preview.
	Pull   int     `json:"pull,omitempty"`
	Target AppName `json:"target"`
	Branch string  `json:"branch"`
	Commit string  `json:"commit"`
	// Tag is that of the commit, if the app follows tags.
	Tag string `json:"tag,omitempty" since:"13"`
	// Skip means that its message has a mark such as [skip ci].
	Skip bool `json:"skip,omitempty" since:"13"`
	// Title is that of the commit or the pull request. Strangers may have written it.
	Title  string `json:"title,omitempty"`
	Author string `json:"author"`
	// Starter is another name of an Author who asked for the run: a person's login, or who started a CI job.
	Starter string `json:"starter,omitempty" since:"15"`
	// Forced means that the paths do not count.
	Forced  bool         `json:"forced,omitempty"`
	Status  GitRunStatus `json:"status"`
	Message string       `json:"message,omitempty"`
	// Build is chosen with the run, so that there can be only one. It exists from RunBuilding on.
	Build      BuildID      `json:"build"`
	Deployment DeploymentID `json:"deployment,omitempty"`
	Created    time.Time    `json:"created"`
	Ended      time.Time    `json:"ended,omitzero"`
	// Told is the status that the host was last told of.
	Told GitRunStatus `json:"told,omitempty"`
}

// Stage is the status as people see it. A queued run without a message waits for nothing: the rack is fetching its
// commit or, for a pull request, preparing the preview.
func (r GitRun) Stage() string {
	switch {
	case r.Status != RunQueued || r.Message != "":
		return string(r.Status)
	case r.Pull != 0:
		return "preparing"
	}
	return "fetching"
}

// GitInfo describes a connection.
type GitInfo struct {
	GitConnection
	// URL is the page of the repository.
	URL string `json:"url"`
	// Runs has the newest first.
	Runs  []GitRun      `json:"runs"`
	Pulls []PreviewInfo `json:"pulls"`
}
