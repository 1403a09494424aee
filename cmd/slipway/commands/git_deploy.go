package commands

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
	"slipway/source"
)

// deployCommit deploys a directory of a commit.
func (s CLI) deployCommit(ctx context.Context, rack *client.Client, t gitTarget, commit string) error {
	tmp, err := os.MkdirTemp("", "slipway-push-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	files := filepath.Join(tmp, "files")
	if err := s.checkOut(ctx, commit, files, filepath.Join(tmp, "index")); err != nil {
		return err
	}
	subject, err := s.git(ctx, "log", "-1", "--no-show-signature", "--format=%s", commit)
	if err != nil {
		return err
	}
	f := &BuildFlags{
		promote: true, create: true, commit: commit, Compose: source.ComposeFlags{Pushed: true},
		description: fmt.Sprintf("%s %.10s %.200s", t.branch, commit, subject),
	}
	if f.project = source.ProjectIn(ctx, s.Shell, "."); f.project != nil {
		f.project.Dir = path.Clean("/" + t.dir)[1:]
	}
	return s.deploy(ctx, rack, t.app, filepath.Join(files, t.dir), f, PromoteFlags{Wait: true})
}

// checkOut writes the files of a commit.
func (s CLI) checkOut(ctx context.Context, commit, files, index string) error {
	if err := os.Mkdir(files, 0o700); err != nil {
		return err
	}
	repository, err := s.git(ctx, "rev-parse", "--absolute-git-dir")
	if err != nil {
		return err
	}
	there := *s.Shell
	there.Env = maps.Clone(s.Env)
	there.Env["GIT_DIR"], there.Env["GIT_WORK_TREE"], there.Env["GIT_INDEX_FILE"] = repository, files, index
	// The settings of the user's own work tree are not for this one. By default, Git for Windows would write CRLF.
	there.Env["GIT_CONFIG_PARAMETERS"] = "'core.sparseCheckout=false' 'core.splitIndex=false' 'core.fsmonitor=' " +
		"'core.hooksPath=/dev/null' 'core.autocrlf=false' 'core.eol=lf'"
	s = CLI{&there}
	if _, err := s.git(ctx, "read-tree", commit); err != nil {
		return err
	}
	entries, err := s.git(ctx, "ls-files", "--stage", "-z")
	if err != nil {
		return err
	}
	for entry := range strings.SplitSeq(entries, "\x00") {
		if info, name, _ := strings.Cut(entry, "\t"); strings.HasPrefix(info, "160000 ") {
			return api.Errorf(api.CodeInvalid, "%s is a submodule, whose files are not part of a push; run: slipway deploy",
				shell.OneLine(name))
		}
	}
	_, err = s.git(ctx, "checkout-index", "--all")
	return err
}
