package databases

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"slipway/api"
	"slipway/cmd/slipwayd/images"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/manifest"
	"slipway/server/data/backups"
)

// scratch has the unpacked images.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "slipway-databases-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// image is an unpacked image.
type image struct {
	root   string
	config v1.Config
}

var unpacked = map[string]func() (image, error){
	"postgres": unpackOnce("postgres"), "mariadb": unpackOnce("mariadb"), "redis": unpackOnce("redis"),
}

func unpackOnce(name string) func() (image, error) {
	return sync.OnceValues(func() (image, error) {
		cache, root := filepath.Join(scratch, "cache"), filepath.Join(scratch, name)
		unlock, err := programs.Images(cache)
		if err != nil {
			return image{}, err
		}
		img, _, err := images.Service(name, cache)
		if unlock(); err != nil {
			return image{}, err
		}
		file, err := img.ConfigFile()
		if err != nil {
			return image{}, err
		}
		files := mutate.Extract(img)
		defer files.Close()
		tar := exec.Command("sh", "-c", `mkdir -m 755 "$0" && cd "$0" && tar -x && mkdir -p run &&
			echo 127.0.0.1 localhost >etc/hosts`, root)
		tar.Stdin = files
		if out, err := tar.CombinedOutput(); err != nil {
			return image{}, fmt.Errorf("unpack %s: %w: %s", name, err, out)
		}
		return image{root, file.Config}, nil
	})
}

// boot is the first process of a server. All that the server writes is in memory, and ends when the input does. What it
// changes in the copy of /var that it begins with takes its room in /home.
const boot = `set -e
root=$1 first=$2
shift 2
ip link set lo up
ip address add 192.0.2.1/32 dev lo
for d in dev tmp run var data home; do mount -t tmpfs -o mode=1777 tmpfs "$root/$d"; done
mknod -m 666 "$root/dev/null" c 1 3
mknod -m 666 "$root/dev/zero" c 1 5
mknod -m 666 "$root/dev/urandom" c 1 9
mkdir -m 1777 "$root/dev/shm"
ln -s /proc/self/fd/2 "$root/dev/stderr"
mount -t proc proc "$root/proc"
mkdir "$root/home/upper" "$root/home/work"
test -z "$first" || mount -t overlay -o "lowerdir=$first,upperdir=$root/home/upper,workdir=$root/home/work" overlay "$root/var"
exec chroot "$root" /bin/sh -c 'cd /data; { docker-entrypoint.sh "$@" || touch /run/failed; } </dev/null & echo booted; read -r _' - "$@"`

// server is a running database.
type server struct {
	t     *testing.T
	kind  string
	tools engine.Tools
	env   []string
	pid   string
	stop  func()
}

// variant is how a server differs from a new resource with default options.
type variant struct {
	options string // as in a manifest
	env     map[string]string
	first   string // a copy of /var to begin with
}

// initialising is held while a type of server makes the copy of /var that others begin with, because a first start takes
// longer than most tests.
var initialising = map[string]*sync.Mutex{"postgres": {}, "mariadb": {}, "redis": {}}

// start starts a new, empty server.
func start(t *testing.T, kind string) *server {
	t.Helper()
	return startAs(t, kind, variant{first: initialised(t, kind)})
}

func initialised(t *testing.T, kind string) (dir string) {
	t.Helper()
	initialising[kind].Lock()
	defer initialising[kind].Unlock()
	dir = filepath.Join(scratch, kind+"-first")
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	s := startAs(t, kind, variant{})
	defer s.stop()
	s.must(map[string]string{
		"postgres": `su postgres -c 'pg_ctl stop'`,
		"mariadb":  `MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb-admin shutdown && while pidof mariadbd; do sleep 0.1; done`,
	}[kind], "")
	if out, err := exec.Command("cp", "-a", "--sparse=always", "/proc/"+s.pid+"/root/var", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

func startAs(t *testing.T, kind string, v variant) *server {
	t.Helper()
	need.Root(t)
	need.Program(t, "ip")
	img, err := unpacked[kind]()
	if err != nil {
		t.Fatal(err)
	}
	m, err := manifest.Load(fmt.Sprintf("resources: {db: {type: %s, options: {%s}}}", kind, v.options),
		manifest.Options{Passwords: map[api.ResourceName]string{"db": "secret"}})
	if err != nil {
		t.Fatal(err)
	}
	service := m.Resources[0].Service
	command, env := engines.Tune(&service.Spec, service.Command, service.Spec.Scale.Ask.Memory)
	if len(command) == 0 {
		command = img.config.Cmd
	}
	maps.Copy(service.Env, env)
	maps.Copy(service.Env, v.env)
	s := &server{t: t, kind: kind, tools: engines.Of(kind).Tools(), env: append([]string{"HOME=/tmp"}, img.config.Env...)}
	for name, value := range service.Env {
		s.env = append(s.env, name+"="+value)
	}
	s.boot(append([]string{"-c", boot, "-", img.root, v.first}, command...))
	// Ready looks only once a second.
	s.must("sleep() { test ! -e /run/failed || exit 1; command sleep 0.1; }\n"+strings.Replace(s.tools.Ready, "-lt 600", "-lt 3000", 1), "")
	return s
}

func (s *server) boot(args []string) {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "log")
	log, err := os.Create(path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command("sh", args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = s.env, log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID | syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	said := func() string {
		b, _ := os.ReadFile(path) // it was just created
		return string(b[max(0, len(b)-1500):])
	}
	s.pid, s.stop = strconv.Itoa(cmd.Process.Pid), sync.OnceFunc(func() {
		input.Close()
		_ = cmd.Wait() // read fails at the end of the input
	})
	s.t.Cleanup(func() {
		s.stop()
		if s.t.Failed() {
			s.t.Logf("the log of %s ends with:\n%s", s.kind, said())
		}
	})
	await.For(s.t, "start of "+s.kind, time.Minute, func() (string, bool) {
		b, _ := os.ReadFile(path) // it was just created
		return string(b), bytes.Contains(b, []byte("booted"))
	})
}

// shell implements backups.Shell.
func (s *server) shell(script string, in io.Reader, out io.Writer) error {
	var said bytes.Buffer
	cmd := exec.Command("nsenter", "--target", s.pid, "--mount", "--net", "--pid", "--root", "--wd", "/bin/sh", "-c", script)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = s.env, in, out, &said
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: %s", err, said.String())
	}
	return nil
}

func (s *server) run(script, in string) (string, error) {
	var out strings.Builder
	err := s.shell(script, strings.NewReader(in), &out)
	return out.String(), err
}

func (s *server) must(script, in string) string {
	s.t.Helper()
	out, err := s.run(script, in)
	if err != nil {
		s.t.Fatalf("%s: %v\n%.500s", s.kind, err, in)
	}
	return out
}

// fails runs a script that must fail with some words.
func (s *server) fails(script, in string, words ...string) {
	s.t.Helper()
	_, err := s.run(script, in)
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			s.t.Errorf("want an error with %q, got %v", word, err)
		}
	}
}

// clients log in as an app does. Postgres asks for no password on 127.0.0.1, so each server has a second address.
var clients = map[string]string{
	"postgres": `PGPASSWORD=$POSTGRES_PASSWORD psql -XqAt -v ON_ERROR_STOP=1 -h 192.0.2.1 -U "$POSTGRES_USER" "$POSTGRES_DB"`,
	"mariadb":  `MYSQL_PWD=$MARIADB_PASSWORD mariadb --default-character-set=utf8mb4 -NB -h 127.0.0.1 -u "$MARIADB_USER" "$MARIADB_DATABASE"`,
	"redis":    "redis-cli",
}

func (s *server) sql(text string) string {
	s.t.Helper()
	return strings.TrimSpace(s.must(clients[s.kind], text))
}

func (s *server) answers(query, want string) {
	s.t.Helper()
	if got := s.sql(query); got != want {
		s.t.Errorf("%s\ngives %q, want %q", query, got, want)
	}
}

func (s *server) hasOthers(want string) {
	s.t.Helper()
	if got := strings.TrimSpace(s.must(s.tools.Others, "")); got != want {
		s.t.Errorf("an export leaves out %q, want %q", got, want)
	}
}

func (s *server) backup() string {
	s.t.Helper()
	return s.must(s.tools.Backup, "")
}

func (s *server) restore(dump string) error {
	_, err := s.run(s.tools.Ready+"\n"+s.tools.Replace, dump)
	return err
}

func (s *server) mustRestore(dump string) *server {
	s.t.Helper()
	if err := s.restore(dump); err != nil {
		s.t.Fatal(err)
	}
	return s
}

// prove proves a backup on this server, which is used up then.
func (s *server) prove(dump string) api.Backup {
	defer s.stop()
	b := api.Backup{Type: s.kind}
	backups.Prove(&b, func(use func(io.Reader) error) error { return use(strings.NewReader(dump)) },
		backups.Target{Shell: s.shell})
	return b
}

// judges checks the result of the proof of a backup.
func (s *server) judges(dump string, status api.BackupStatus, words string) api.Backup {
	s.t.Helper()
	b := s.prove(dump)
	if b.Status != status || !strings.Contains(b.Message, words) || words == "" && b.Message != "" {
		s.t.Errorf("the backup is %s (%s), want %s (%s)", b.Status, b.Message, status, words)
	}
	return b
}
