package git

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/builds"
	"slipway/server/git/githosts"
	"slipway/server/steps/git"
	"slipway/server/term"
	"slipway/source/uploads"
)

// Rack changes apps, with the checks that the calls of users get.
type Rack interface {
	Earlier(app api.AppName) (manifest string, env map[string]string, err error)
	Manifest(app api.AppName) (api.ManifestInfo, error)
	BuildCommit(ctx context.Context, r *api.GitRun, c builds.Commit) error
	OpenPreview(ctx context.Context, r *api.GitRun) error
	ImportIntoPreview(ctx context.Context, r *api.GitRun) error
	StartPreview(ctx context.Context, r *api.GitRun) error
	RunPreviewHook(ctx context.Context, r *api.GitRun) error
	BackUpPreview(ctx context.Context, r *api.GitRun) error
}

// job is one attempt at a task.
type job struct {
	*loop
	v    *state.View
	g    *state.GitConnection
	repo githosts.Repository
	// report tells the step what a fetch has read without a git host, and waits until the run may go on. That is when
	// the commit does not ask to be skipped, and the builds of older commits have stopped.
	report func(history []git.Head) error
}

// do does a task. An error means that it should be tried again.
func (j job) do(ctx context.Context, h *host, app api.AppName, task git.Task) error {
	j.v = j.Store.View()
	g, ok := j.v.GitConnection(app)
	if h.err != nil || !ok {
		return h.err
	}
	j.g, j.repo = g, h.Repository(g.RepositoryID, g.Repository)
	if g.Remote != nil {
		direct, err := Direct(j.v, j.Secrets, g)
		if err != nil {
			return err
		}
		j.repo = direct.Repository()
	}
	if task.Kind == git.Comment {
		return j.comment(ctx, task.Number)
	}
	r, ok := j.v.GitRun(app, task.Number)
	switch {
	case !ok:
		return nil
	case task.Kind == git.Status:
		return j.status(ctx, r)
	}
	err := j.advance(ctx, task.Kind, r)
	if err == nil || ctx.Err() != nil {
		return err
	}
	move := state.MoveGitRun{App: app, Number: r.Number, Status: api.RunFailed, Message: fmt.Sprintf("%.1000s", err)}
	if code := api.CodeOf(err); code == api.CodeInternal || code == api.CodeUnavailable || code == api.CodeNotLeader ||
		api.ReasonOf(err) == api.ReasonManifestChanged ||
		code == api.CodeExhausted && task.Kind == git.Open { // a quota may have room later
		if task.Kind == git.Build { // the step writes its message
			return err
		}
		move.Status = r.Status
	}
	if move.Status != r.Status || move.Message != r.Message {
		return errors.Join(err, term.Try(ctx, j.Store, time.Now, move))
	}
	return err
}

func (j job) advance(ctx context.Context, kind git.TaskKind, r *api.GitRun) error {
	switch as := j.As(ctx, r.Author, r.Target); kind {
	case git.Open:
		return j.open(as, r)
	case git.Import:
		return j.Rack.ImportIntoPreview(as, r)
	case git.Start:
		return j.Rack.StartPreview(as, r)
	case git.Hook:
		return j.Rack.RunPreviewHook(j.As(ctx, git.HookActor, r.Target), r)
	case git.Dump:
		return j.Rack.BackUpPreview(j.As(ctx, git.HookActor, r.Target), r)
	default:
		return j.build(as, r)
	}
}

// comparison returns what a commit of the branch must differ from to be deployed: the last one that was deployed or
// rejected, so that a rollback stays until the files of the app change.
func (j job) comparison(r *api.GitRun) (since string) {
	a, ok := j.v.App(r.App)
	if !ok || r.Forced || r.Pull != 0 || len(j.g.AppPaths()) == 0 {
		return ""
	}
	for _, older := range j.v.GitRuns(r.App) {
		if older.Pull == 0 && older.Status == api.RunDeploying {
			return older.Commit
		}
	}
	if deployed := j.v.DeployedGitRun(r.App); j.g.Settled == "" && deployed != nil && j.v.TargetRelease(a) == a.Release {
		return deployed.Commit
	}
	return j.g.Settled
}

// open creates a preview, if the pull request itself changes a file of the app.
func (j job) open(ctx context.Context, r *api.GitRun) error {
	if paths := j.g.AppPaths(); len(paths) > 0 && !r.Forced {
		touches, err := j.repo.Touches(ctx, r.Pull, paths)
		if err != nil {
			return err
		}
		if !touches {
			return j.skip(ctx, r, "the pull request changes no file of the app")
		}
	}
	return j.Rack.OpenPreview(ctx, r)
}

func (j job) skip(ctx context.Context, r *api.GitRun, why string) error {
	return term.Try(ctx, j.Store, time.Now,
		state.MoveGitRun{App: r.App, Number: r.Number, Status: api.RunSkipped, Message: why})
}

// mayRead reports whether a submodule of a run may be fetched with the token of the host.
func (j job) mayRead(r *api.GitRun, repository string) bool {
	h, known := j.v.GitHost(j.g.Host)
	a, exists := j.v.App(r.App)
	k, open := j.v.Pull(r.App, r.Pull)
	return known && exists && (r.Pull == 0 || open && !k.Fork) && h.Allows(repository, a)
}

func (j job) build(ctx context.Context, r *api.GitRun) error {
	if j.Read == nil {
		return api.Errorf(api.CodeConflict, "this server reads no sources")
	}
	return j.withFiles(ctx, r, func(r *api.GitRun, dir string, got githosts.Fetched) error {
		ctx := j.As(ctx, r.Author, r.Target) // the fetch may have found out who that is
		src, err := j.Read(ctx, uploads.Upload{App: r.Target, Dir: dir, File: j.g.Manifest, Committed: true,
			Earlier:  func() (string, map[string]string, error) { return j.Rack.Earlier(r.Target) },
			Manifest: func() (api.ManifestInfo, error) { return j.Rack.Manifest(r.App) }})
		if err != nil {
			return err
		}
		c := builds.Commit{File: src.File, Manifest: src.Manifest, Set: src.Set, Authors: got.Emails, Held: src.Held,
			Notes: src.Notes}
		if c.Source, err = src.Pack(ctx); err != nil {
			return err
		}
		if c.Source != nil {
			defer c.Source.Close()
		}
		return j.Rack.BuildCommit(ctx, r, c)
	})
}

// withFiles calls use with a directory that has the files of the app, or skips a run that changes none.
func (j job) withFiles(
	ctx context.Context, r *api.GitRun, use func(r *api.GitRun, dir string, got githosts.Fetched) error,
) error {
	if err := os.MkdirAll(j.Dir, 0o700); err != nil {
		return err
	}
	tmp, err := os.MkdirTemp(j.Dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	f := githosts.Fetch{Commit: r.Commit, Dir: j.g.Dir, Work: filepath.Join(tmp, "git"),
		Into: filepath.Join(tmp, "upload", "source"), Since: j.comparison(r), Paths: j.g.AppPaths(),
		Private: func(repository string) bool { return j.mayRead(r, repository) }}
	if err := errors.Join(os.Mkdir(f.Work, 0o700), os.MkdirAll(f.Into, 0o755)); err != nil {
		return err
	}
	if j.g.Remote != nil {
		f.History = git.Polled(j.g, r) && r.Tag == ""
		f.Read = func(heads []githosts.Head) error {
			history := headsOf(heads)
			r = git.Described(j.g, *r, history[0])
			return j.report(history)
		}
	}
	got, err := j.Fetch(j.repo, ctx, f)
	switch {
	case err != nil:
		return err
	case got.Unchanged && j.outdated(r, f.Since):
		return nil // the task starts again
	case got.Unchanged:
		return j.skip(ctx, r, fmt.Sprintf("no file of the app differs from commit %.10s", f.Since))
	}
	return use(r, f.Into, got)
}

// outdated reports whether a run must be compared with another commit now: an older run has got on during its fetch.
func (j job) outdated(r *api.GitRun, since string) bool {
	j.v = j.Store.View()
	g, ok := j.v.GitConnection(r.App)
	j.g = g
	return ok && j.comparison(r) != since
}

// clearDir removes what a leader that was killed has left.
func (t *loop) clearDir() {
	if err := os.RemoveAll(t.Dir); err != nil {
		t.Log.Warn("old commits not removed", "err", err)
	}
}

// checkName returns the name of the statuses of an app. Racks and apps can share a repository.
func (j job) checkName() string { return git.OwnChecks + j.v.Rack().Name + "/" + string(j.g.App) }

func (j job) status(ctx context.Context, r *api.GitRun) error {
	s := githosts.Status{Commit: r.Commit, Name: j.checkName(), Ref: cmp.Or(r.Tag, r.Branch),
		Idle: r.Status == api.RunWaiting || r.Status == api.RunHeld, Link: j.Console(j.v) + git.PageOf(j.v, r)}
	if r.Pull != 0 {
		s.Name += "/preview"
		s.Ref = fmt.Sprintf("refs/merge-requests/%d/head", r.Pull)
	}
	s.State, s.Text = git.StatusOf(r)
	if err := j.repo.SetStatus(ctx, s); err != nil && !githosts.Missing(err) {
		return fmt.Errorf("set the status of a commit: %w", err)
	}
	return term.Try(ctx, j.Store, time.Now, state.TellGitRun{App: r.App, Number: r.Number, Status: r.Status})
}

func (j job) comment(ctx context.Context, number int) error {
	k, ok := j.v.Pull(j.g.App, number)
	if !ok || git.CommentOf(j.v, k) == "" {
		return nil
	}
	text := git.CommentOf(j.v, k)
	id, err := j.repo.PutComment(ctx, number, k.Comment, "<!-- "+j.checkName()+" -->", text)
	if err != nil && !githosts.Missing(err) {
		return fmt.Errorf("comment on pull request %d: %w", number, err)
	}
	return term.Try(ctx, j.Store, time.Now,
		state.TellPull{App: k.App, Number: number, Comment: id, Told: git.Digest(text)})
}
