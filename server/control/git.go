package control

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/builds"
	"slipway/server/git/githosts"
	"slipway/server/releases"
	"slipway/server/steps/git"
)

// ListGit describes the connection of an app, or all that the caller may see.
func (s *Server) ListGit(ctx context.Context, r *pb.AppRequest) ([]api.GitInfo, error) {
	v, err := s.readFor(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	all := []api.GitInfo{}
	for g := range v.GitConnections() {
		if _, err := v.Connected(g.App); err == nil && (r.GetApp() == "" || r.GetApp() == string(g.App)) &&
			s.cfg.Callers.Visible(ctx, g.App) {
			all = append(all, gitInfo(v, g, r.GetApp() != ""))
		}
	}
	return all, nil
}

// gitInfo describes a connection. Unless it is whole, it has only the last run of its branch.
func gitInfo(v *state.View, g *state.GitConnection, whole bool) api.GitInfo {
	info := api.GitInfo{GitConnection: g.GitConnection, Runs: []api.GitRun{}, Pulls: []api.PreviewInfo{}}
	if h, ok := v.GitHost(g.Host); ok {
		info.URL = h.URL + "/" + g.Repository
	} else {
		info.URL = g.Repository
	}
	for _, r := range v.GitRuns(g.App) {
		if whole || r.Pull == 0 && len(info.Runs) == 0 {
			info.Runs = append(info.Runs, *r)
		}
	}
	for _, k := range v.Pulls(g.App) {
		if last := v.LastGitRun(g.App, k.Number); last != nil && k.Closed.IsZero() {
			a, exists := v.Preview(g.App, k.Number)
			info.Pulls = append(info.Pulls, api.PreviewInfo{PullRequest: k.PullRequest, App: last.Target,
				Exists: exists && !a.Deleting, Status: last.Status, Message: last.Message, Unapproved: k.Unapproved(),
				URLs: git.URLs(v, k)})
		}
	}
	return info
}

// ConnectGit lets an app follow a branch. The leader's loop does the rest.
func (s *Server) ConnectGit(ctx context.Context, r *pb.ConnectGitRequest) (*api.GitInfo, error) {
	return document(s.connectGit(ctx, r))
}

func (s *Server) connectGit(ctx context.Context, r *pb.ConnectGitRequest) (info api.GitInfo, err error) {
	v, a, err1 := s.readApp(ctx, r.GetApp())
	set, err2 := pb.Unmarshal[api.GitSettings](r.GetSettings())
	if err := cmp.Or(err1, err2); err != nil {
		return info, err
	}
	if err := checkGitSettings(&set); err != nil {
		return info, err
	}
	cmd, err := s.connectionTo(ctx, v, a, set, strings.TrimSpace(r.GetToken()))
	if err != nil {
		return info, err
	}
	cmd.By, cmd.Confirms = append(s.otherNames(ctx, v), s.cfg.Callers.Actor(ctx)), s.setsGates(ctx, v, a)
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "connect", cmd); err != nil {
		return info, err
	}
	if cmd.Problem == "" { // a server that has just refused the rack is not asked again before the next poll
		s.hint(cmd.Settings.Host, cmd.RepositoryID)
	}
	v = s.cfg.Store.View()
	g, gone := v.Connected(a.Name)
	if gone != nil {
		return info, gone
	}
	return gitInfo(v, g, true), nil
}

// connectionTo returns the command that connects an app. A URL goes through the git host that it belongs to. If there
// is none, or the app may not use it for this repository, or a token is given, the rack reads the URL directly.
func (s *Server) connectionTo(
	ctx context.Context, v *state.View, a *api.App, set api.GitSettings, token string,
) (state.ConnectGit, error) {
	if set.Host != "" || !githosts.IsURL(set.Repository) {
		if token != "" {
			return state.ConnectGit{}, api.Errorf(api.CodeInvalid,
				"a git host has its own token; leave out the token, or give the repository's HTTPS URL and no host")
		}
		return s.connectAtHost(ctx, v, a, set)
	}
	g, none := v.Connected(a.Name)
	_, unknown := hostOf(v, new(set))
	if api.CodeOf(unknown) == api.CodeNotFound || none == nil && g.Remote != nil || token != "" {
		return s.connectDirectly(ctx, v, a, set, token)
	}
	cmd, refusal := s.connectAtHost(ctx, v, a, set)
	if code := api.CodeOf(refusal); code == api.CodeDenied || code == api.CodeNotFound {
		if public, err := s.connectDirectly(ctx, v, a, set, ""); err == nil {
			return public, nil
		}
	}
	return cmd, refusal
}

func (s *Server) connectAtHost(
	ctx context.Context, v *state.View, a *api.App, set api.GitSettings,
) (cmd state.ConnectGit, err error) {
	h, err := hostOf(v, &set)
	if err := cmp.Or(err, githosts.CheckName(set.Repository)); err != nil {
		return cmd, err
	}
	if set.HostKey != "" {
		return cmd, errHostKeyUnused
	}
	id := int64(0)
	if g, err := v.Connected(a.Name); err == nil && g.Host == h.Name && strings.EqualFold(g.Repository, set.Repository) {
		id = g.RepositoryID // the app may read that one already
	}
	denied := func(name string) bool { return id == 0 && !s.cfg.Callers.IsAdmin(ctx) && !h.Allows(name, a) }
	which := string(a.Name)
	if a.Team != "" {
		which = "team:" + string(a.Team)
	}
	refusal := api.Errorf(api.CodeDenied, "git host %s does not allow %s for %s; ask an admin to connect it, or to "+
		"allow it: slipway git hosts allow %[1]s %[2]s=%[3]s", h.Name, set.Repository, which)
	if denied(set.Repository) {
		return cmd, refusal
	}
	client, err := s.openGitHost(h)
	if err != nil {
		return cmd, err
	}
	defer client.Close()
	repo, err := client.Repository(id, set.Repository).Refresh(ctx)
	if err != nil {
		return cmd, hostError(h, set.Repository, err)
	}
	if denied(repo.Name) { // the name was an old one
		return cmd, refusal
	}
	set.Repository, set.Branch = repo.Name, cmp.Or(set.Branch, repo.Default)
	if _, err := headOf(ctx, h, repo, set.Branch); err != nil {
		return cmd, err
	}
	return state.ConnectGit{App: a.Name, Settings: set, RepositoryID: repo.ID}, nil
}

// hostOf returns the host that settings mean. It turns the URL of a repository into its name.
func hostOf(v *state.View, set *api.GitSettings) (*state.GitHost, error) {
	var fitting []*state.GitHost
	isURL := githosts.IsURL(set.Repository)
	for h := range v.GitHosts() {
		if (set.Host == "" || set.Host == h.Name) && (!isURL || strings.HasPrefix(set.Repository, h.URL+"/")) {
			fitting = append(fitting, h)
		}
	}
	switch len(fitting) {
	case 0:
		return nil, api.Errorf(api.CodeNotFound,
			"the rack has no git host for this repository; give its full URL and no host, or see: slipway git hosts; "+
				"an admin adds one: slipway git hosts add URL")
	case 1:
		h := fitting[0]
		set.Host, set.Repository = h.Name, strings.TrimSuffix(strings.Trim(strings.TrimPrefix(set.Repository, h.URL), "/"),
			".git")
		return h, nil
	}
	return nil, api.Errorf(api.CodeInvalid, "the rack has several git hosts; name one with --host, see: slipway git hosts")
}

func checkGitSettings(set *api.GitSettings) error {
	if set.Dir = path.Clean(set.Dir); set.Dir == "." {
		set.Dir = ""
	}
	for _, name := range []string{set.Dir, set.Manifest} {
		if name != "" && (!fs.ValidPath(name) || len(name) > 1000) {
			return api.Errorf(api.CodeInvalid, "%.100q is not a path inside the repository, such as services/web", name)
		}
	}
	set.Wait = set.Wait || len(set.Checks)+len(set.Ignore) > 0
	if len(strings.Join(slices.Concat(set.Checks, set.Ignore), " ")) > releases.RemarkMax {
		return api.Errorf(api.CodeInvalid, "the names of the checks are longer than %d bytes, the limit", releases.RemarkMax)
	}
	return cmp.Or(githosts.CheckFingerprint(set.HostKey), githosts.CheckPaths(set.Paths), githosts.CheckTag(set.Tag))
}

// hostError explains why a repository was not read.
func hostError(h *state.GitHost, repository string, err error) error {
	if githosts.Missing(err) {
		return api.Errorf(api.CodeNotFound, "%s has no repository %s that %s may read; check the name, or give it access",
			h.URL, repository, h.Account)
	}
	return api.Errorf(api.CodeConflict, "%s cannot be read now: %w", repository, err)
}

func headOf(ctx context.Context, h *state.GitHost, repo githosts.Repository, branch string) (githosts.Head, error) {
	if err := githosts.CheckBranch(branch); err != nil {
		return githosts.Head{}, err
	}
	head, err := repo.Head(ctx, branch)
	if err != nil {
		return head, hostError(h, repo.Name, err)
	}
	if head.Commit == "" {
		return head, noBranch(repo.Name, branch)
	}
	return head, nil
}

func noBranch(repository, branch string) error {
	return api.Errorf(api.CodeNotFound, "%s has no branch %q; push it, or name another one", repository, branch)
}

func noTag(repository, pattern string) error {
	return api.Errorf(api.CodeNotFound, "%s has no tag like %s; push one, or name a branch", repository, pattern)
}

// DisconnectGit ends the connection of an app.
func (s *Server) DisconnectGit(ctx context.Context, r *pb.AppRequest) error {
	return s.changeApp(ctx, r.GetApp(), r.GetRequestId(), state.DisconnectGit{App: api.AppName(r.GetApp())})
}

// readConnection returns a view, and the connection of an app in it.
func (s *Server) readConnection(ctx context.Context, app string) (*state.View, *state.GitConnection, error) {
	v, a, err := s.readApp(ctx, app)
	if err != nil {
		return nil, nil, err
	}
	g, none := v.Connected(a.Name)
	if none != nil {
		return nil, nil, none
	}
	return v, g, nil
}

// DeployGit starts a run for the head of a branch, or for a pull request.
func (s *Server) DeployGit(ctx context.Context, r *pb.GitRunRequest) (*api.GitRun, error) {
	return s.deployGit(ctx, r)
}

func (s *Server) deployGit(ctx context.Context, r *pb.GitRunRequest) (*api.GitRun, error) {
	v, g, err := s.readConnection(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	run := api.GitRun{App: g.App, Target: g.App, Pull: int(r.GetPull()), Branch: cmp.Or(r.GetBranch(), g.Branch),
		Author: req.actor, Forced: true, Status: api.RunWaiting, Build: req.ids.Build()}
	if names := s.otherNames(ctx, v); len(names) > 0 {
		run.Starter = names[0]
	}
	if run.Pull != 0 && g.Remote != nil {
		return nil, needsGitHost("pull requests")
	}
	if run.Pull != 0 {
		k, err := v.FindPull(g.App, run.Pull)
		if err != nil {
			return nil, err
		}
		run.Target, run.Branch, run.Commit, run.Title = state.PreviewName(g.App, k.Number), k.Branch, k.Commit, k.Title
	} else if err := s.findHead(ctx, v, g, &run, r.GetBranch() == "" && g.Tag != ""); err != nil {
		return nil, err
	}
	res, err := s.propose(ctx, req, "run", state.StartGitRun{Run: run})
	if err != nil {
		return nil, err
	}
	s.hint(g.Host, g.RepositoryID)
	run.Number, err = strconv.Atoi(res.Value)
	return &run, err
}

func (s *Server) findHead(
	ctx context.Context, v *state.View, g *state.GitConnection, run *api.GitRun, byTag bool,
) error {
	if g.Remote != nil {
		return s.findDirectHead(ctx, v, g, run, byTag)
	}
	h, _ := v.GitHost(g.Host) // it stays as long as its connections
	client, err := s.openGitHost(h)
	if err != nil {
		return err
	}
	defer client.Close()
	repo, err := client.Repository(g.RepositoryID, g.Repository).Refresh(ctx)
	if err != nil {
		return hostError(h, g.Repository, err)
	}
	return setHead(ctx, h, repo, g, run, byTag)
}

// setHead gives a run the newest commit of its branch, or that of the highest tag.
func setHead(
	ctx context.Context, h *state.GitHost, repo githosts.Repository, g *state.GitConnection, run *api.GitRun, byTag bool,
) error {
	if !byTag {
		head, err := headOf(ctx, h, repo, run.Branch)
		run.Commit, run.Title = head.Commit, head.Title
		return err
	}
	head, err := repo.HighestTag(ctx, g.Tag)
	if err != nil {
		return hostError(h, repo.Name, err)
	}
	run.Commit, run.Tag = head.Commit, head.Tag
	if head.Commit == "" {
		return noTag(repo.Name, g.Tag)
	}
	return nil
}

// PauseGit holds back the commits that an app follows, or lets the newest one go.
func (s *Server) PauseGit(ctx context.Context, r *pb.PauseGitRequest) error {
	_, g, err := s.readConnection(ctx, r.GetApp())
	if err != nil {
		return err
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "pause", state.PauseGit{App: g.App, Paused: r.GetPaused()})
	s.hint(g.Host, g.RepositoryID)
	return err
}

// Earlier returns the manifest of an app's newest release, and the variables that its next release starts from.
func (s *Server) Earlier(app api.AppName) (manifest string, env map[string]string, err error) {
	start, err := s.releases.Start(s.cfg.Store.View(), app)
	env = map[string]string{}
	maps.Copy(env, start.Env)
	return start.Newest.Manifest, env, err
}

// BuildCommit creates the build of a run, which is deployed as that of `slipway deploy` is. The state refuses a second
// one.
func (s *Server) BuildCommit(ctx context.Context, run *api.GitRun, c builds.Commit) (err error) {
	behind, err := runAuthors(s.cfg.Store.View(), run)
	if err != nil {
		return err
	}
	r := &pb.CreateBuildRequest{App: string(run.Target), Manifest: c.Manifest, ManifestFile: c.File, GitSha: run.Commit,
		Description: fmt.Sprintf("%.100s %.10s %s", cmp.Or(run.Tag, run.Branch), run.Commit, run.Title),
		Options:     pb.Marshal(api.BuildOptions{Promote: true, Consent: api.ConsentHold}),
		Project:     pb.Marshal(connectedProject(s.cfg.Store.View(), run.App))}
	if held := c.Held; held != nil && run.Pull != 0 { // a preview has a version of its own
		info, _ := s.Manifest(run.Target) // without the app, there is no build
		held.Revision = cmp.Or(info.Held, &api.Held{}).Revision
	}
	r.Notes = c.Notes
	if c.Held != nil {
		r.Held = pb.Marshal(c.Held)
	}
	if c.Source != nil {
		if r.Source, _, err = s.cfg.Objects.Put(ctx, c.Source, s.cfg.SourceMax); err != nil {
			return err
		}
	}
	if err := s.renewPreview(ctx, run); err != nil {
		return err
	}
	r.Variables = commitVariables(s.cfg.Store.View(), run, c.Set)
	_, err = s.createBuild(ctx, r, run.Build, slices.Concat(c.Authors, behind))
	if _, exists := s.cfg.Store.View().Build(run.Build); exists {
		return nil
	}
	return err
}

// commitVariables returns the variables of a Compose file that a run's build brings. The variables of previews win.
func commitVariables(v *state.View, run *api.GitRun, set map[string]string) map[string]string {
	if a, ok := v.Preview(run.App, run.Pull); ok {
		if g, ok := v.GitConnection(run.App); ok && g.Previews != nil {
			set = maps.Clone(set)
			maps.DeleteFunc(set, func(name, _ string) bool { return slices.Contains(variablesFor(a, g.Previews), name) })
		}
	}
	if _, exists := v.Build(run.Build); exists {
		return nil
	}
	return set
}

func (s *Server) setVariables(ctx context.Context, app api.AppName, set map[string]string) error {
	if len(set) == 0 {
		return nil
	}
	_, err := s.SetEnv(ctx, &pb.SetEnvRequest{App: string(app), Set: set, Parent: newestParent})
	return err
}
