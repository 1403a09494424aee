package rack

import (
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"slipway/api"
	"slipway/e2e/need"
)

// login returns the variables with the login that services get now.
func (w *writers) login() []string {
	w.T.Helper()
	u, err := url.Parse(strings.TrimSpace(w.Must("resources", "url", "database", "-a", w.app)))
	if err != nil {
		w.T.Fatal(err)
	}
	password, _ := u.User.Password()
	return []string{"DATABASE_URL=" + u.String(), "DATABASE_USER=" + u.User.Username(), "DATABASE_PASS=" + password}
}

// isLockedOut checks that a login does not work, while that of the services does.
func (w *writers) isLockedOut(login []string) {
	w.T.Helper()
	w.ask(w.query)
	w.Await("end of an old password", 30*time.Second, func() (string, bool) {
		said, code := w.try(w.query, login...)
		return said, code != 0 && (strings.Contains(said, "authentication failed") || strings.Contains(said, "Access denied") ||
			strings.Contains(said, "WRONGPASS"))
	})
}

// changesPassword changes the password under writes, of which none may fail, and returns the old login.
func (w *writers) changesPassword() (old []string) {
	w.T.Helper()
	old, server, failed := w.login(), w.server(), len(w.logged("failed"))
	if said, code := w.try(w.query, old...); code != 0 {
		w.T.Fatalf("the login of resources url does not work: %s", said)
	}
	w.T.Log(w.Must("resources", "password", "database", "--yes", "-a", w.app))
	if said, code := w.try(w.query, old...); code == 0 {
		w.T.Fatalf("the old password works after the command has ended: %.100s", said)
	}
	w.isLockedOut(old)
	w.writes()
	if said, code := w.try(w.query, w.login()...); code != 0 {
		w.T.Errorf("the new login of resources url does not work: %s", said)
	}
	if now := w.logged("failed"); len(now) > failed || w.server() != server {
		w.T.Errorf("the writes %q have failed; the database was %s, and is %s", now[failed:], server, w.server())
	}
	return old
}

// TestNewPassword: no connection fails, and older releases, backups and generations get the new password.
func TestNewPassword(t *testing.T) {
	need.Long(t)
	for _, e := range []engine{postgresEngine, mariadbEngine, redisEngine} {
		t.Run(e.kind, func(t *testing.T) {
			r := start(t)
			r.BaseImages(e.image)
			w := r.writers(e, "renewed-"+e.kind)
			w.Must("resources", "backup", "database", "-a", w.app)
			first := w.changesPassword()
			w.Must("resources", "restore", "database", "--yes", "-a", w.app) // which also proves a backup of now
			w.isLockedOut(first)
			w.writes()
			second := w.changesPassword()
			w.Must("env", "set", "TURN=1", "--promote", "-a", w.app)
			w.Must("releases", "rollback", "v1", "-a", w.app)
			w.writes()
			w.Must("volumes", "revert", "database", "--yes", "-a", w.app)
			w.isLockedOut(first)
			w.isLockedOut(second)
			w.info(w.app, "database", "Password changed", "Connections ")
			if all := w.backups(w.app); slices.ContainsFunc(all, func(b api.Backup) bool { return b.Status != api.BackupProved }) {
				t.Errorf("the backups are %+v", all)
			}
			w.Must("apps", "delete", w.app, "--yes")
		})
	}
}

// TestNewPasswordOfASharedResource: the apps that use it get the new password, a one-off keeps the old one alive, and an
// app that comes later with the old one gets nothing for it.
func TestNewPasswordOfASharedResource(t *testing.T) {
	need.Long(t)
	r := start(t)
	r.BaseImages("postgres")
	r.Must("rack", "resources", "create", "postgres", "--name", "main", "version=15", "cpu=20", "mem=128")
	w := &writers{rack: r, engine: postgresEngine, app: "sharer"}
	r.Must("apps", "create", w.app)
	r.Must("rack", "resources", "link", "main", "--as", "database", "-a", w.app)
	r.mustDeployText(w.app, w.manifest("{type: postgres}", 2))
	w.writes()
	old := w.login()

	change := []string{"resources", "password", "main", "--yes", "-a", "main"}
	r.Must("run", "web", "--detach", "-a", w.app, "--", "sleep", "1000")
	waits := func() {
		_, stop := r.background(change...)
		defer stop(syscall.SIGKILL)
		r.Await("wait for the one-off alone", 2*time.Minute, func() (string, bool) {
			out := r.Must("resources", "info", "main", "-a", "main")
			return out, strings.Contains(out, "old password: run p") && !strings.Contains(out, ", sharer/web")
		})
	}
	waits()
	if said, code := w.try(w.query, old...); code != 0 {
		t.Errorf("the old password has ended while a one-off has it: %s", said)
	}
	r.node.Kill() // a new leader continues
	r.Launch()
	r.Must(append(change, "--finish")...)
	w.isLockedOut(old)
	w.writes()
	if failed := w.logged("failed"); len(failed) > 0 {
		t.Errorf("the writes %q have failed", failed)
	}

	late := &writers{rack: r, engine: postgresEngine, app: "latecomer"}
	r.Must("apps", "create", late.app)
	r.Must("env", "set", old[0], "-a", late.app)
	r.mustDeployText(late.app, late.manifest("{type: postgres}", 1))
	second := w.login()
	r.Must("run", "web", "--detach", "-a", w.app, "--", "sleep", "1000")
	waits()
	if said, code := late.try(late.query); code == 0 {
		t.Errorf("an app has got the new password for a leaked one: %.100s", said)
	}
	_, stop := r.background(append(change, "--undo")...)
	defer stop(syscall.SIGKILL)
	r.Await("old login", time.Minute, func() (string, bool) { return "another", slices.Equal(w.login(), second) })
	r.Must(append(change, "--finish")...)
	for _, app := range []string{late.app, w.app} {
		r.Must("apps", "delete", app, "--yes")
	}
	r.Must("rack", "resources", "delete", "main", "--yes")
}
