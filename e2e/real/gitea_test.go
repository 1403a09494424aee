package real

import (
	"bufio"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/rig"
)

// giteaProgram returns a version of Gitea.
func giteaProgram(t *testing.T, version string) string {
	return need.Conda(t, "gitea="+version) + "/bin/gitea"
}

// pushGitea gives a tag of gitea/gitea a version.
func pushGitea(r *rig.Test, tag, version string) {
	pushImage(r, "gitea/gitea:"+tag, v1.Config{
		Entrypoint: []string{"entrypoint"}, Cmd: []string{"gitea", "web", "--config", "/data/gitea/conf/app.ini"},
		Env: []string{"GITEA_WORK_DIR=/data/gitea"}, Volumes: map[string]struct{}{"/data": {}},
	}, debianRoot(r.T, "git", "curl", "openssh-client"),
		binLayer(r.T, "testdata/images/gitea/entrypoint", giteaProgram(r.T, version)))
}

// signUp makes the first user of a Gitea, who is then logged in.
func signUp(forge app) {
	forge.t.Helper()
	forge.open("/user/sign_up").submit("retype", fields{
		"user_name": "skipper", "email": "skipper@example.com", "password": password, "retype": password,
	})
}

// TestGiteaWithoutVolumes: the Compose file has no volume, but the image declares one, so the SQLite file and an upload
// survive a deployment and a restart without a question.
func TestGiteaWithoutVolumes(t *testing.T) {
	need.Long(t)
	t.Parallel()
	forge := project{app: create(t, "forgetful", "server", "busybox")}
	pushGitea(forge.Test, "1", "1.25.5")
	forge.checkOut()
	forge.typed("deploy", forge.dir)
	signUp(forge.app)
	forge.open("/user/settings").submit("avatar", fields{"source": "local"}, upload{"avatar", "boat.png", photo(t)})
	avatar := forge.open("/skipper").find(`src="[^"]*(/avatars/\w+)`)
	picture := forge.open(avatar).text

	forge.write(".env", "ROUND=2")
	for _, command := range [][]string{{"deploy", forge.dir}, {"restart"}} {
		t.Log(forge.typed(command[0], command[1:]...))
		forge.another().open("/skipper").shows(avatar)
		forge.another().open(avatar).shows(picture)
	}
	if said, _ := forge.Slipway("status", "-a", forge.name); strings.Contains(said, "gitea.db") {
		t.Errorf("the status names a file that is in a volume: %s", said)
	}
}

func TestGiteaByCompose(t *testing.T) {
	need.Long(t)
	t.Parallel()
	forge := project{app: create(t, "gitea", "server", "postgres")}
	for _, version := range []string{"1.25.4", "1.25.5"} {
		pushGitea(forge.Test, version, version)
	}
	ssh := ports.Addr(t)
	_, port, _ := net.SplitHostPort(ssh) // ports has joined it
	forge.checkOut()
	forge.write(".env", "SSH_PORT="+port)
	t.Log(forge.typed("deploy", forge.dir))

	forge.open("/").submit("db_passwd", fields{
		"db_type": "postgres", "ssl_mode": "disable", "password_algorithm": "pbkdf2", "app_url": forge.site + "/",
		"admin_name": "skipper", "admin_email": "skipper@example.com",
		"admin_passwd": password, "admin_confirm_passwd": password,
	})
	// Gitea closes its port while it installs. Requests that failed for that long would be a trouble for ten minutes.
	forge.Await("the end of the installation", 2*time.Minute, func() (string, bool) {
		log, _ := forge.Slipway("logs", "--no-follow", "-n", "1000", "-a", forge.name)
		return log, strings.Contains(log, "SSH server started")
	})
	forge.awaitPage("/explore/users", "skipper", time.Minute)
	forge.open("/repo/create").submit("repo_name", fields{"repo_name": "harbour", "uid": "1"}).shows("git push")

	const subject = "Möwen über dem Hafen"
	const issue, file = "/skipper/harbour/issues/1", "/skipper/harbour/raw/branch/main/boat.png"
	picture := photo(t)
	push(forge, "boat.png", picture)
	forge.open("/skipper/harbour/issues/new").submit("title", fields{"title": subject})
	forge.awaitPage(file, string(picture), 30*time.Second)
	if said := greeting(t, ssh); !strings.HasPrefix(said, "SSH-2.0-") {
		t.Errorf("the port of SSH says %q", said)
	}

	pages := map[string]string{issue: subject, file: string(picture)}
	forge.write(".env", "GITEA_VERSION=1.25.5\nSSH_PORT="+port)
	forge.upgrade(pages)
	forge.open("/api/v1/version").shows("1.25.5")

	forge.restores(pages, func() {
		forge.open("/skipper/harbour/settings").submit("repo_name", fields{"action": "delete", "repo_name": "harbour"})
	})
	push(forge, "log.txt", []byte("After the restore"))
	forge.awaitPage("/skipper/harbour/raw/branch/main/log.txt", "After the restore", 30*time.Second)
	forge.isWell()
}

// push clones the repository over HTTPS, and adds a file to it.
func push(forge project, name string, content []byte) {
	forge.t.Helper()
	remote, err := url.Parse(forge.site + "/skipper/harbour.git")
	must(forge.t, err)
	remote.User = url.UserPassword("skipper", password)
	dir := forge.t.TempDir()
	git := func(args ...string) {
		forge.t.Helper()
		c := exec.Command("git", append([]string{
			"-C", dir, "-c", "user.name=Skipper", "-c", "user.email=skipper@example.com", "-c", "http.sslVerify=false",
			"-c", "http.proxy=", "-c", "http.curloptResolve=" + remote.Host + ":127.0.0.1",
		}, args...)...)
		if out, err := c.CombinedOutput(); err != nil {
			forge.t.Fatalf("git %s: %v\n%s", args[0], err, out)
		}
	}
	git("clone", remote.String(), ".")
	must(forge.t, os.WriteFile(filepath.Join(dir, name), content, 0o644))
	git("add", name)
	git("commit", "-m", "Add "+name)
	git("push", "origin", "HEAD:refs/heads/main")
}

// greeting returns the first line that a server sends.
func greeting(t *testing.T, addr string) string {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	must(t, err)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(30*time.Second)))
	line, err := bufio.NewReader(conn).ReadString('\n')
	must(t, err)
	return line
}
