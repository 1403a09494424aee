package bubble

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/oldrack"
)

// works uses everything that the release of a stored rack could store.
func (s *storedRack) works() {
	for _, use := range []struct {
		since string
		check func()
	}{
		{"0.1.0", s.acceptsTokens},
		{"0.1.0", s.endsDeployment},
		{"0.2.0", s.restoresDatabase},
		{"0.2.0", s.undeletes},
		{"0.2.0", s.givesLinkedURL},
		{"0.3.0", s.restoresVolume},
		{"0.3.0", s.carriesOutProposal},
		{"0.3.0", s.deploysCommit},
		{"0.3.0", s.redeploysCompose},
		{"0.4.0", s.endsRestore},
		{"0.4.0", s.rebuildsWithEdits},
		{"0.1.0", s.rollsBack},
	} {
		if s.old.Since(use.since) {
			use.check()
		}
	}
}

// finds checks the file in the volume of an app's service web.
func (s *storedRack) finds(app api.AppName, want string) {
	s.t.Helper()
	s.node.awaitCopies(app)
	if got := s.node.reads(app, "web", oldrack.File); got != want {
		s.t.Errorf("%s finds %q in its volume, want %q", app, got, want)
	}
}

func (s *storedRack) hasWords(app api.AppName, want string) {
	s.t.Helper()
	if got := s.variable(app, "WORDS"); got != want {
		s.t.Errorf("%s runs with WORDS=%q, want %q", app, got, want)
	}
}

func (s *storedRack) acceptsTokens() {
	ci := s.withSecret(s.old.Tokens["ci"])
	defer ci.Close()
	if apps, err := ci.Apps(s.ctx); err != nil || len(apps) != 1 || apps[0].Name != oldrack.App {
		s.t.Errorf("the token of one app sees %+v: %v", apps, err)
	}
	s.fails(api.CodeDenied, "")(ci.Tokens(s.ctx))
}

// endsDeployment accepts either result, because the copy that was starting has died with the machine.
func (s *storedRack) endsDeployment() {
	all, err := s.Deployments(s.ctx, oldrack.Deploying)
	if s.must(nil, err); len(all) != 2 {
		s.t.Fatalf("the deployments are %+v", all)
	}
	if d := s.end(oldrack.Deploying, all[0].ID); d.Ended.Before(s.old.Ended) {
		s.t.Errorf("the deployment had ended before the rack was killed: %+v", d)
	}
	succeeded(s.rack, s.set(oldrack.Deploying, map[string]string{"WORDS": "new"}))
}

func (s *storedRack) restoresDatabase() {
	all, err := s.Backups(s.ctx, oldrack.App)
	s.must(nil, err)
	backup := all[slices.IndexFunc(all, func(b api.Backup) bool { return b.Resource == "database" })]
	s.types("slipway backups restore database " + string(backup.ID) + " --yes --no-backup -a shop")
	if got := s.node.reads(oldrack.App, "resource-database", "/var/lib/postgresql/data"); !strings.Contains(got, oldrack.Precious) {
		s.t.Errorf("Postgres was restored from %q", got)
	}
}

func (s *storedRack) undeletes() {
	s.types("slipway apps undelete " + string(oldrack.Deleted))
	s.finds(oldrack.Deleted, oldrack.Precious)
}

// givesLinkedURL: the app's release has the first password of the shared resource, and its process the current one.
func (s *storedRack) givesLinkedURL() {
	shared, err := s.SharedResource(s.ctx, oldrack.Shared)
	if got := s.variable(oldrack.Gated, "COMMON_URL"); err != nil || got != shared.URL {
		s.t.Errorf("the linked app has the URL %q, and the resource %q: %v", got, shared.URL, err)
	}
}

func (s *storedRack) restoresVolume() {
	s.types("slipway volumes restore web --yes -a shop")
	s.finds(oldrack.App, oldrack.Earlier)
}

func (s *storedRack) carriesOutProposal() {
	all, err := s.Proposals(s.ctx, oldrack.Gated)
	s.must(nil, err)
	ann := s.withSecret(s.old.Tokens["ann"])
	defer ann.Close()
	s.must(ann.Approve(s.ctx, oldrack.Gated, all[0].ID))
	s.await("deployment of the proposal", 5*time.Minute, func() bool {
		all, err := s.Deployments(s.ctx, oldrack.Gated)
		return err == nil && all[0].Created.After(s.old.Ended) && all[0].Status == api.DeploySucceeded
	})
	s.hasWords(oldrack.Gated, oldrack.Precious)
}

// deploysCommit brings the git host back. The rack must still have its token.
func (s *storedRack) deploysCommit() {
	f := s.serveForge(s.old.GitHost)
	defer f.stop()
	var knowsToken atomic.Bool
	f.with(func() {
		f.refuse = func(w http.ResponseWriter, r *http.Request) {
			knowsToken.Store(strings.Contains(r.Header.Get("Authorization"), oldrack.GitToken))
			f.with(func() { f.refuse = nil })
			f.ServeHTTP(w, r)
		}
	})
	commit := f.push("services: {web: {image: app, port: 3000, volumes: [/files]}}")
	f.with(func() { f.heads["1/trunk"] = commit })
	s.await("deployment of a new commit", 5*time.Minute, func() bool {
		all, err := s.GitConnections(s.ctx, oldrack.Connected)
		return err == nil && all[0].Runs[0].Commit == commit && all[0].Runs[0].Status == api.RunLive
	})
	if !knowsToken.Load() {
		s.t.Error("the rack has called the git host without its token")
	}
}

func (s *storedRack) redeploysCompose() {
	s.types("slipway deploy -a wiki "+s.sourceOf(oldrack.ComposeSource()), "is live")
	s.finds(oldrack.Composed, oldrack.Precious)
	s.hasWords(oldrack.Composed, oldrack.Precious)
}

func (s *storedRack) endsRestore() {
	all, err := s.Operations(s.ctx, oldrack.Restoring, true)
	s.must(nil, err)
	op := all[slices.IndexFunc(all, func(op api.Operation) bool { return op.Kind == api.OpRestore })]
	if op, err = s.WaitOperation(s.ctx, op, client.Wait{}, nil); err != nil || op.Err() != nil {
		s.t.Errorf("the unfinished restore is %+v: %v", op, err)
	}
	s.finds(oldrack.Restoring, oldrack.Earlier)
}

// rebuildsWithEdits changes the port in the source. The new manifest has that port, and the user's edits.
func (s *storedRack) rebuildsWithEdits() {
	files := oldrack.DerivedSource()
	files["Dockerfile"] = strings.ReplaceAll(files["Dockerfile"], "8000", "9000")
	s.types("slipway deploy -a blog "+s.sourceOf(oldrack.DerivedSource()), "is live")
	s.types("slipway deploy -a blog "+s.sourceOf(files), "is live")
	s.types("slipway releases manifest -a blog", "port: 9000", "/uploads", "type: redis")
}

func (s *storedRack) rollsBack() {
	s.types("slipway rollback v2 -a shop", "is live")
	s.hasWords(oldrack.App, oldrack.Earlier)
}

// sourceOf returns a directory with files, which are given by name.
func (s *storedRack) sourceOf(files map[string]string) (dir string) {
	dir = s.t.TempDir()
	for name, text := range files {
		s.must(nil, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		s.must(nil, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}
