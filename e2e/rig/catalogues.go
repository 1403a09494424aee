package rig

import (
	"net/http/cgi"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Catalogues serves each directory in dir with git, in the place of the public catalogues that a rack has at first.
func (r *Test) Catalogues(dir string) {
	r.T.Helper()
	root := r.T.TempDir()
	r.check(os.CopyFS(root, os.DirFS(dir)))
	git, err := exec.LookPath("git")
	r.check(err)
	host := httptest.NewServer(&cgi.Handler{Path: git, Args: []string{"http-backend"},
		Env: []string{"GIT_PROJECT_ROOT=" + root, "GIT_HTTP_EXPORT_ALL=1"}})
	r.T.Cleanup(host.Close)
	r.Must("templates", "catalogues", "remove", "coolify")
	r.Must("templates", "catalogues", "remove", "dokploy")
	catalogues, err := os.ReadDir(root)
	r.check(err)
	for _, c := range catalogues {
		commit := exec.Command("sh", "-c",
			"git init -q && git add . && git -c user.name=a -c user.email=a@a.test commit -qm a && git rev-parse HEAD")
		commit.Dir = filepath.Join(root, c.Name())
		hash, err := commit.Output()
		r.check(err)
		r.Must("templates", "catalogues", "add", c.Name(), host.URL+"/"+c.Name(), strings.TrimSpace(string(hash)))
	}
}
