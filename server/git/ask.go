package git

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/git/githosts"
	"slipway/server/steps/git"
)

// ask asks the host for all that the connections of some apps need.
func (t *loop) ask(ctx context.Context, v *state.View, r *repo, h *host, apps []api.AppName, seen *git.Seen) error {
	var all []*state.GitConnection
	for _, name := range apps {
		if g, err := v.Connected(name); err == nil {
			all = append(all, g)
		}
	}
	if h.err != nil || len(all) == 0 {
		return h.err
	}
	if all[0].Remote != nil {
		return t.askDirectly(ctx, v, *all[0], seen)
	}
	at, err := h.Repository(r.id, all[0].Repository).Refresh(ctx)
	if githosts.Missing(err) {
		return fmt.Errorf("%s is gone, or %s may not read it any more: %w", at.Name, h.Account, err)
	} else if err != nil {
		return err
	}
	seen.Name = at.Name
	r.putHook(ctx, v, h, at, all, seen) // first, so that no later push is missed
	for _, g := range all {
		if err := r.askBranch(ctx, v, at, g, seen); err != nil {
			seen.Unread[g.App] = err.Error()
		}
		if _, asked := seen.Pulls[g.Branch]; g.Previews != nil && !asked {
			if err := r.askPulls(ctx, v, at, g.Branch, all, seen); err != nil {
				seen.Warning = "list the pull requests: " + err.Error()
			}
		}
	}
	return nil
}

func (r *repo) askBranch(
	ctx context.Context, v *state.View, at githosts.Repository, g *state.GitConnection, s *git.Seen,
) (err error) {
	head, asked := s.Heads[g.Follows()]
	if !asked {
		if head, err = r.askHead(ctx, at, g); err != nil {
			return err
		}
		s.Heads[g.Follows()] = head
	}
	behind, last := false, v.LastGitRun(g.App, 0)
	for _, run := range v.GitRuns(g.App) {
		if g.Wait && run.Pull == 0 && (run.Status == api.RunWaiting && !run.Skip || run == last &&
			run.Status == api.RunBlocked) {
			behind = behind || run != last
			askChecks(ctx, at, run.Commit, s)
		}
	}
	if head.Commit != "" && (head.Skip || behind) {
		s.History[head.Commit], err = r.history(ctx, at, head.Commit)
	}
	return err
}

func (r *repo) askHead(ctx context.Context, at githosts.Repository, g *state.GitConnection) (git.Head, error) {
	if g.Tag == "" {
		head, err := at.Head(ctx, g.Branch)
		return git.Head(head), err
	}
	head, err := at.HighestTag(ctx, g.Tag)
	if err != nil || head.Commit == "" {
		return git.Head{}, err
	}
	history, err := r.history(ctx, at, head.Commit)
	if len(history) > 0 {
		head.Title, head.Author = history[0].Title, history[0].Author
	}
	return git.Head(head), err
}

func (r *repo) history(ctx context.Context, at githosts.Repository, commit string) (all []git.Head, err error) {
	if known, ok := r.histories[commit]; ok {
		return known, nil
	}
	heads, err := at.History(ctx, commit)
	if err != nil {
		return nil, err
	}
	all = headsOf(heads)
	if r.histories == nil || len(r.histories) > 100 {
		r.histories = map[string][]git.Head{}
	}
	r.histories[commit] = all
	return all, nil
}

func headsOf(heads []githosts.Head) (all []git.Head) {
	for _, h := range heads {
		all = append(all, git.Head(h))
	}
	return all
}

// askChecks asks for the checks of a commit. Part of them would look like all, so a failure leaves none.
func askChecks(ctx context.Context, at githosts.Repository, commit string, s *git.Seen) {
	if s.Checks[commit] != nil || s.Unchecked != "" {
		return
	}
	switch results, err := at.Checks(ctx, commit); {
	case err == nil:
		s.Checks[commit] = results
	case !githosts.Missing(err): // or the commit is gone
		s.Unchecked = err.Error()
	}
}

func (r *repo) askPulls(
	ctx context.Context, v *state.View, at githosts.Repository, branch string, all []*state.GitConnection,
	seen *git.Seen,
) error {
	var known []int
	for _, g := range all {
		for _, k := range v.Pulls(g.App) {
			if k.Closed.IsZero() && g.Branch == branch && !slices.Contains(known, k.Number) {
				known = append(known, k.Number)
			}
		}
	}
	pulls, err := at.Pulls(ctx, branch, known)
	if err != nil {
		return err
	}
	var open []git.Pull
	if r.asked == nil || len(r.asked) > 1000 {
		r.asked = map[int]askedPull{}
	}
	for _, p := range pulls {
		one, was := git.Pull{PullRequest: p.PullRequest, Draft: p.Draft, Labels: p.Labels}, r.asked[p.Number]
		waits := slices.ContainsFunc(all, func(g *state.GitConnection) bool {
			k, ok := v.Pull(g.App, p.Number)
			return g.Previews != nil && g.Branch == branch && (!ok || k.Approved != p.Commit)
		})
		if version := p.Commit + p.Updated; was.version != version {
			was = askedPull{version: version, first: time.Now()}
		}
		if p.Fork && waits && !was.sure {
			began := time.Now()
			approval, err := at.Approver(ctx, p.Number, git.ApproveCommand(p.Commit))
			if err != nil {
				seen.Warning = fmt.Sprintf("find out who has approved pull request %d: %s", p.Number, err)
			}
			one.Approver, was.unheeded = approval.By, approval.Unheeded
			was.sure = err == nil && one.Approver == "" && began.Sub(was.first) > 5*time.Second
			r.asked[p.Number] = was
		}
		one.Unheeded = waits && was.unheeded
		open = append(open, one)
	}
	seen.Pulls[branch] = open
	return nil
}

// putHook lets the host send webhooks, unless it does.
func (r *repo) putHook(
	ctx context.Context, v *state.View, h *host, at githosts.Repository, all []*state.GitConnection, seen *git.Seen,
) {
	base := strings.TrimSuffix(h.HookURL, "/")
	if name := v.Rack().ConsoleHost(); base == "" && name != "" {
		base = v.Rack().URL(name)
	}
	if base == "" {
		seen.NoHook = "the rack has no public address; an admin can give it one: slipway console publish"
		if version := fmt.Sprint(h.record.Version); r.hookFor != version || time.Since(r.hookTried) >= hookAgain {
			r.hookFor, r.hookTried = version, time.Now()
			r.strayHook, _ = h.StrayHook(ctx) // it is asked again
		}
		seen.StrayHook = r.strayHook
		return
	}
	to := base + HookPath + h.Name
	want := git.Digest(fmt.Sprint(to, h.record.Version))
	if slices.ContainsFunc(all, func(g *state.GitConnection) bool { return g.Hook == want }) {
		seen.Hook = want
		return
	}
	if r.hookFor == want && time.Since(r.hookTried) < hookAgain && all[0].NoHook != "" {
		seen.NoHook = all[0].NoHook
		return
	}
	r.hookFor, r.hookTried = want, time.Now()
	if err := at.PutHook(ctx, to, h.secret); err != nil {
		seen.NoHook = fmt.Sprintf("%s may not add a webhook: %s", h.Account, err)
		return
	}
	seen.Hook = want
}
