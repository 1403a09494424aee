package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
)

// gitPage is the data of the page with the connection of an app. Git is nil if it has none.
type gitPage struct {
	App            api.AppName
	Git            *api.GitInfo
	Deploys, Admin bool
}

// showGit shows the repository of an app, and its previews.
func showGit(l *call) (*page, error) {
	g, err := l.git()
	if g != nil { // the others are in the history
		g.Runs = slices.DeleteFunc(g.Runs, func(r api.GitRun) bool { return r.Pull == 0 })
	}
	data := gitPage{l.app(), g, l.deploys(), l.admin()}
	return &page{Title: l.title("Repository"), Tab: "git",
		Parts: []part{{ID: "git", Data: data}, {ID: "previews", Data: data}, {ID: "git-runs", Data: data}}}, err
}

// git returns the connection of the app; nil if it has none.
func (l *call) git() (*api.GitInfo, error) {
	all, err := l.rack.GitConnections(l, l.app())
	if len(all) == 0 {
		return nil, err
	}
	return &all[0], nil
}

// gitForm returns the beginning of a form about the connection of the app.
func (l *call) gitForm(title, label, command string) (*form, *api.GitInfo, error) {
	g, err := l.git()
	if g == nil {
		return nil, nil, cmp.Or[error](err, api.Errorf(api.CodeNotFound, "app %s is not connected to a repository", l.app()))
	}
	return &form{Title: title, Label: label, Back: l.at("git"), Tab: "git", Command: l.command("%s", command),
		Basis: basis(g.GitSettings, g.Previews)}, g, nil
}

func ticked(is bool) string { return map[bool]string{true: "on"}[is] }

// lines returns the lines of a field that are not empty.
func (l *call) lines(name string) (all []string) {
	for line := range strings.Lines(l.text(name)) {
		if line = strings.TrimSpace(line); line != "" {
			all = append(all, line)
		}
	}
	return all
}

const (
	exampleURL = "https://git.example.com/acme/shop.git"
	urlHelp    = "Use the HTTPS URL for a public repository. For a private one, add an access token, or use the " +
		"SSH URL, and you will get a deploy key to add to it."
	dirHelp      = "Leave empty if the app is at the root of the repository."
	addDeployKey = "To start deploying, add the deploy key to the repository."
)

var gitTokenField = field{Name: "accesstoken", Label: "Access token", Kind: "password",
	Help: "Only for a private repository with an HTTPS URL. Enter TOKEN or USER:TOKEN. It will not be shown again. " +
		"Leave empty to keep a stored token."}

func hostKeyField(value string) field {
	return field{Name: "hostkey", Label: "SSH host key", More: true, Value: value, Hint: "SHA256:…",
		Help: "The git server's fingerprint. Leave empty to trust the first key that the rack sees."}
}

func askConnectGit(l *call) (*form, error) {
	g, err1 := l.git()
	hosts, err2 := l.rack.GitHosts(l)
	old := cmp.Or(g, &api.GitInfo{}).GitSettings
	host := field{Name: "host", Label: "Git host", Kind: "select", Value: old.Host,
		Options: []option{{"", "Automatic"}}}
	for _, h := range hosts {
		host.Options = append(host.Options, option{h.Name, h.Name + " at " + h.URL})
	}
	if len(hosts) == 0 {
		host.Kind = "hidden"
	}
	f := &form{
		Title: "Connect " + string(l.app()) + " to a repository", Label: "Connect", Back: l.at("git"), Tab: "git",
		Says: "The rack deploys the branch's latest commit now, and again every time you push. Commit statuses, checks " +
			"and pull request previews require a git host.",
		Command: l.command("git connect REPOSITORY"), Basis: basis(old),
		Fields: []field{host,
			{Name: "repository", Label: "Repository", Required: true, Hint: exampleURL, Value: old.Repository,
				Help: urlHelp + " With a git host, you can enter just OWNER/NAME."},
			gitTokenField,
			{Name: "branch", Label: "Branch", Value: old.Branch, Help: "Leave empty to use the default branch."},
			{Name: "tag", Label: "Deploy tags instead of a branch", More: true, Value: old.Tag,
				Help: "A pattern such as v*. The matching tag with the highest version is deployed."},
			{Name: "dir", Label: "App directory", Value: old.Dir, Help: dirHelp},
			{Name: "manifest", Label: "Manifest or Compose file", More: true, Value: old.Manifest,
				Help: fileField.Help},
			{Name: "paths", Label: "Only deploy when these paths change", More: true, Kind: "area",
				Value: strings.Join(old.Paths, "\n"),
				Help:  "One pattern per line, as in .dockerignore. Leave empty to watch the app directory."},
			{Name: "wait", Label: "Wait for a commit's CI checks to pass before deploying", More: true, Kind: "checkbox",
				Value: ticked(old.Wait)},
			{Name: "checks", Label: "Required checks", More: true, Kind: "area",
				Value: strings.Join(old.Checks, "\n")},
			{Name: "ignore", Label: "Checks to ignore", More: true, Kind: "area", Value: strings.Join(old.Ignore, "\n")},
			hostKeyField(old.HostKey),
		},
		do: func() (outcome, error) {
			set := api.GitSettings{Host: l.field("host"), Repository: l.field("repository"),
				Branch: l.field("branch"), Dir: l.field("dir"), Manifest: l.field("manifest"), Paths: l.lines("paths"),
				Wait: l.checked("wait"), Checks: l.lines("checks"), Ignore: l.lines("ignore"), Tag: l.field("tag"),
				HostKey: l.field("hostkey")}
			now, err := l.rack.ConnectGit(l, l.app(), set, l.field(gitTokenField.Name))
			if now.Reason == api.ReasonDeployKey {
				return said(addDeployKey, err)
			}
			return said("Connected the repository.", err)
		},
	}
	return f, firstError(err1, err2)
}

func askDisconnectGit(l *call) (*form, error) {
	f, g, err := l.gitForm("Disconnect "+string(l.app())+" from its repository", "Disconnect", "git disconnect")
	if err != nil {
		return nil, err
	}
	f.Says, f.Danger = fmt.Sprintf("Pushes to %s will no longer be deployed, and all previews will be deleted.",
		g.Repository), true
	f.do = func() (outcome, error) { return said("Disconnected the repository.", l.rack.DisconnectGit(l, l.app())) }
	return f, nil
}

func askDeployGit(l *call) (*form, error) {
	f, g, err := l.gitForm("Deploy a branch now", "Deploy", "git deploy")
	if err != nil {
		return nil, err
	}
	f.Says = "This deploys the branch's latest commit, even if none of the app's files have changed. Required checks " +
		"and gates still apply."
	f.Fields = []field{{Name: "branch", Label: "Branch", Value: g.Branch, Required: true}}
	if g.Tag != "" || g.Branch == "" {
		f.Fields = []field{{Name: "branch", Label: "Branch",
			Help: "Leave empty to deploy the branch or tag that the app follows."}}
	}
	f.do = func() (outcome, error) {
		run, err := l.rack.DeployBranch(l, l.app(), l.field("branch"))
		return outcome{To: l.at(""), Says: fmt.Sprintf("Queued commit %.10s for deployment.", run.Commit)}, err
	}
	return f, nil
}

func askPauseGit(paused bool) func(l *call) (*form, error) {
	verb, says, done := "Resume", "If commits were pushed during the pause, the latest one is deployed now.",
		"Automatic deployments have resumed."
	if paused {
		verb, says, done = "Pause", "New commits will not be deployed until you resume. Previews are not affected.",
			"Automatic deployments are paused."
	}
	return func(l *call) (*form, error) {
		f, _, err := l.gitForm(verb+" automatic deployments for "+string(l.app()), verb, "git "+strings.ToLower(verb))
		if err != nil {
			return nil, err
		}
		f.Says, f.do = says, func() (outcome, error) { return said(done, l.rack.PauseGit(l, l.app(), paused)) }
		return f, nil
	}
}

// visitPreview lets a browser that has signed in into a preview behind the login.
func (c *Console) visitPreview(w http.ResponseWriter, r *http.Request) {
	l, err := c.begin(r)
	if err != nil {
		c.refuse(w, r, err)
		return
	}
	next, err := l.rack.VisitPreview(l, l.app(), l.query("to"))
	if err != nil {
		c.send(w, r, "notice", notice{Title: "You cannot open this preview", Problem: err.Error()}, c.statusOf(l, err))
		return
	}
	// the policy of the page for signing in lets no form redirect to another site
	w.Header().Set("Refresh", "0; url="+next)
	c.send(w, r, "notice", notice{Title: "Continue to " + string(l.app()), Next: next}, http.StatusOK)
}

func askPreviews(l *call) (*form, error) {
	f, g, err := l.gitForm("Pull request previews for "+string(l.app()), "Save", "previews enable")
	if err != nil {
		return nil, err
	}
	old := cmp.Or(g.Previews, &api.PreviewSettings{Max: 5})
	f.Says = "Each pull request gets a preview app with its own databases. Previews do not inherit this app's " +
		"environment variables."
	f.Fields = []field{
		{Name: "max", Label: "Maximum number of previews", Kind: "number", Value: strconv.Itoa(old.Max),
			Help: "Enter 0 to turn previews off and delete the existing ones."},
		{Name: "variables", Label: "Environment variables for previews", Kind: "area",
			Help: "One NAME=VALUE per line. Currently set: " + cmp.Or(strings.Join(old.Variables, ", "), "none")},
		{Name: "seed", Label: "Seed command", Value: old.Seed,
			Help: "Optional. Runs once to fill a new preview's empty databases."},
		{Name: "mask", Label: "Mask command", Value: old.Mask,
			Help: "Optional. If set, previews start from this app's latest database backups, and this command must remove " +
				"all sensitive data from them. Such previews always need a login or a generated password."},
		{Name: "service", Label: "Service that runs these commands", Value: string(old.Service),
			Help: "Leave empty to use the first service."},
		{Name: "login", Label: "Require visitors to sign in to this console, even without production data", Kind: "checkbox",
			Value: ticked(old.Visitors == api.VisitorsLogin)},
		{Name: "drafts", Label: "Also create previews for draft pull requests", More: true, Kind: "checkbox",
			Value: ticked(old.Drafts)},
		{Name: "label", Label: "Only for pull requests with this label", More: true, Value: old.Label},
		{Name: "forks", Label: "Variables to share with pull requests from forks", More: true, Value: strings.Join(old.Forks,
			" "),
			Help: "A fork's author can read these values. Separate the names with spaces."},
	}
	f.do = func() (outcome, error) {
		most, err1 := l.whole("max", "the number of previews")
		set, _, err2 := l.pasted("variables")
		if err := firstError(err1, err2); err != nil {
			return outcome{}, err
		}
		if most == 0 {
			return said("Previews are turned off.", l.rack.DisablePreviews(l, l.app()))
		}
		return said("Saved.", l.rack.EnablePreviews(l, l.app(), api.PreviewSettings{Max: most, Seed: l.field("seed"),
			Mask: l.field("mask"), Service: api.ServiceName(l.field("service")), Drafts: l.checked("drafts"),
			Label: l.field("label"), Forks: strings.Fields(l.field("forks")),
			Visitors: map[bool]api.Visitors{true: api.VisitorsLogin, false: api.VisitorsAnyone}[l.checked("login")]}, set, nil))
	}
	return f, nil
}

func askApprovePreview(l *call) (*form, error) {
	f, g, err := l.gitForm("Approve a preview from a fork", "Approve", "previews approve PULL COMMIT")
	if err != nil {
		return nil, err
	}
	p, err := find(g.Pulls, "pull request", l.field("pull"),
		func(p *api.PreviewInfo) string { return fmt.Sprint(p.Number) })
	if err != nil {
		return nil, err
	}
	f.Says, f.Basis = fmt.Sprintf("Commit %s by %s will run on your rack. Review its code before you approve it.",
		p.Commit, p.Author), p.Commit
	f.do = func() (outcome, error) {
		return said("Approved.", l.rack.ApprovePreview(l, l.app(), p.Number, p.Commit))
	}
	return f, nil
}

func askAddGitHost(l *call) (*form, error) {
	return &form{
		Title: "Add a git host", Label: "Add git host", Back: Path + "new", Tab: "new", Command: "slipway git hosts add URL",
		Says: "A git host lets the rack read your repositories, set up their webhooks and report commit statuses.",
		Fields: []field{
			{Name: "url", Label: "URL", Required: true, Hint: "https://github.com",
				Help: "The address of GitHub, or of your GitLab, Gitea or Forgejo server."},
			{Name: "credential", Label: "Access token or GitHub App private key", Kind: "area"},
			{Name: "kind", Label: "Type", Kind: "select", More: true,
				Options: slices.Concat([]option{{"", "Detect automatically"}}, options(gitKinds...))},
			{Name: "name", Label: "Name", More: true,
				Help: "Leave empty to name the host after its type. An existing host with the same name is replaced."},
			{Name: "id", Label: "GitHub App ID", Kind: "number", Value: "0", More: true,
				Help: "Leave at 0 if you use an access token."},
			{Name: "allow", Label: "Repositories that deployers may connect", Kind: "area", More: true,
				Help: "One per line, such as acme/* or acme/shop=shop-*. If you leave this empty, only admins can connect " +
					"repositories."},
		},
		do: l.addGitHost,
	}, nil
}

var gitKinds = []api.GitKind{api.GitHub, api.GitLab, api.Gitea}

// addGitHost stores a host. Without a kind, it takes the first whose API accepts the token there.
func (l *call) addGitHost() (outcome, error) {
	id, err := l.whole("id", "the GitHub App ID")
	if err != nil {
		return outcome{}, err
	}
	kinds := gitKinds
	if l.field("kind") != "" {
		kinds = []api.GitKind{api.GitKind(l.field("kind"))}
	}
	var refusals []error
	for _, kind := range kinds {
		h, err := l.rack.PutGitHost(l, api.GitHost{Name: l.field("name"), Kind: kind, URL: l.field("url"),
			AppID: int64(id), Allow: l.lines("allow")}, l.text("credential"))
		if api.CodeOf(err) != api.CodeInvalid {
			return outcome{To: Path + "new/repository?host=" + url.QueryEscape(h.Name),
				Says: fmt.Sprintf("Added git host %s. The rack is signed in as %s.", h.Name, h.Account)}, err
		}
		refusals = append(refusals, err)
	}
	return outcome{}, errors.Join(slices.CompactFunc(refusals, func(a, b error) bool { return a.Error() == b.Error() })...)
}
