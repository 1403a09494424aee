package rig

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/programs"
	"slipway/server/panics"
)

// User is somebody who is logged in to a rack as its administrator.
type User struct {
	*client.Client
	T *testing.T
}

// busy is how much longer everything may take than on a machine that does nothing else.
const busy = 4

// Await waits for a condition. If it does not hold in time, the test fails and prints the state. The limit is for a
// machine that does nothing else.
func (u *User) Await(what string, limit time.Duration, look func() (state string, ok bool)) {
	u.T.Helper()
	await.For(u.T, what, busy*limit, look)
}

func (u *User) check(err error) {
	u.T.Helper()
	if err != nil {
		u.T.Fatal(err)
	}
}

// Verdict returns what the console says of a rack that is well. The disk of this machine may be filling, which no test
// can help.
func (u *User) Verdict() string {
	u.T.Helper()
	all, err := u.Troubles(u.T.Context(), "")
	if err != nil {
		u.T.Fatal(err)
	}
	if len(all) == 1 && all[0].Kind == api.TroubleDisk && all[0].App == "" && !all[0].Urgent {
		return "is filling"
	}
	return "Nothing is wrong"
}

// Test is a rack under test, and its user.
type Test struct {
	*Rack
	*User
	Dir   string // for files of the test, short
	Tools string // directory of the CLI
	stdin string
}

// startMax is how long a rack may take to start.
const startMax = 2 * time.Minute

// commandMax limits a command. Builds get what other programs leave of the processors, which may be little.
const commandMax = 30 * time.Minute

// holdSubnet waits until no other test has a node OnLoopback, and makes others wait until this test has ended. The
// first node of each rack gets the same subnet, and an agent does not start if its machine has that already.
// A test that has its turn does not wait again: it may take one node down and start another rack.
func holdSubnet(t *testing.T) {
	t.Helper()
	if subnetHolder.Load() == t {
		return
	}
	lock := need.Lock(t, "/run/lock/slipway-test-subnet")
	subnetHolder.Store(t)
	t.Cleanup(func() { lock.Close() })
}

// subnetHolder is the test of this process that got the subnet last.
var subnetHolder atomic.Pointer[testing.T]

// Start starts a rack that ends with the test, and logs in. Without Dir and Bin, it has a temporary directory and the
// programs of this source. If the test fails, it prints the output of the rack.
func Start(t *testing.T, cfg Config) *Test {
	t.Helper()
	if cfg.Bin == "" {
		cfg.Bin = programs.OfRacks(t)
	}
	if cfg.Place == OnLoopback && cfg.Nodes > 0 {
		holdSubnet(t)
	}
	r := &Test{User: &User{T: t}, Tools: cfg.Bin}
	var err error
	if cfg.Dir == "" {
		if cfg.Dir, err = os.MkdirTemp("", "slw"); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := os.RemoveAll(cfg.Dir); err != nil {
				t.Error(err)
			}
		})
	}
	r.Dir, cfg.Bound = cfg.Dir, true
	if r.Rack, err = New(cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, p := range r.machines() {
			if _, record, found := strings.Cut(p.Output(), panics.LogMessage); found {
				t.Errorf("%s has recovered from a panic: %.4000s", p.Name(), record)
			}
		}
		if t.Failed() {
			t.Log(r.Output())
		}
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	})
	if cfg.Prepare != nil {
		flags := cfg.Prepare(r.Rack)
		for _, p := range r.Servers() {
			p.flags = append(p.flags, flags...)
		}
	}
	r.Launch()
	if r.Client, err = r.Dial(0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Client.Close() })
	// A missing bucket would be a trouble in every test with data. Released versions do not know that, and find none.
	if cfg.Place != InOneProcess {
		if err := r.RemoveBackupStore(t.Context()); api.CodeOf(err) != api.CodeNotFound {
			r.check(err)
		}
	}
	r.Must("login", r.Servers()[0].Addr(), "--ca", r.File(trustFile), "--name", "test", "--token", r.access.Token)
	return r
}

// Launch starts all programs that do not run, and waits until the rack is whole.
func (r *Test) Launch() {
	r.T.Helper()
	r.settle(r.Rack.Start)
}

// Settle waits until the rack is whole.
func (r *Test) Settle() {
	r.T.Helper()
	r.settle(r.Whole)
}

func (r *Test) settle(wait func(context.Context) error) {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startMax)
	defer cancel()
	if err := wait(ctx); err != nil {
		r.T.Fatal(err)
	}
}

// On returns the rack for a part of the test: what fails there fails that part.
func (r *Test) On(t *testing.T) *Test {
	part := *r
	part.User = &User{Client: r.Client, T: t}
	return &part
}

// In returns the rack with a text on the standard input of its commands.
func (r *Test) In(stdin string) *Test {
	with := *r
	with.stdin = stdin
	return &with
}

// CLI returns a command of the CLI, which knows only this rack.
func (r *Test) CLI(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join(r.Tools, "slipway"), args...)
	cmd.Env = programs.Env(filepath.Join(r.Dir, "cli.json"))
	cmd.Stdin = strings.NewReader(r.stdin)
	return cmd
}

// Slipway runs the CLI, and returns what it printed and its exit code.
func (r *Test) Slipway(args ...string) (out string, code int) {
	r.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), commandMax)
	defer cancel()
	cmd := r.CLI(ctx, args...)
	b, err := cmd.CombinedOutput()
	if err != nil && cmd.ProcessState == nil {
		r.T.Fatalf("slipway %q: %v", args, err)
	}
	return string(b), cmd.ProcessState.ExitCode()
}

// Must runs the CLI, which has to succeed, and returns what it printed.
func (r *Test) Must(args ...string) string {
	r.T.Helper()
	out, code := r.Slipway(args...)
	if code != 0 {
		r.T.Fatalf("slipway %q: exit code %d\n%s", args, code, out)
	}
	return out
}

// BaseImages makes images, such as busybox and postgres, and puts them into the registry of the rack.
func (r *Test) BaseImages(names ...string) {
	r.T.Helper()
	r.BaseImagesWith(programs.Need(r.T), names...)
}

// BaseImagesWith is like BaseImages, but uses the slipwayd in the given directory.
func (r *Test) BaseImagesWith(bin string, names ...string) {
	r.T.Helper()
	unlock, err := programs.Images(filepath.Join(r.Dir, "cache")) // where slipwayd looks for them
	if err != nil {
		r.T.Fatal(err)
	}
	defer unlock()
	if err := r.WriteReady(); err != nil {
		r.T.Fatal(err)
	}
	args := append([]string{"image", "push", "--dir", r.Dir}, names...)
	if out, err := exec.Command(filepath.Join(bin, "slipwayd"), args...).CombinedOutput(); err != nil {
		r.T.Fatalf("image push: %v\n%s", err, out)
	}
}

// Source writes the source of the test app (e2e/rack/testapp) with a manifest, and returns its directory.
func (r *Test) Source(app, manifest string) (dir string) {
	r.T.Helper()
	dir = filepath.Join(r.Dir, "src", app)
	program, err := os.ReadFile(filepath.Join(programs.Need(r.T), "testapp"))
	if err == nil {
		err = os.MkdirAll(dir, 0o755)
	}
	for name, text := range map[string]string{
		"convox.yml": manifest, "testapp": string(program),
		"Dockerfile": "FROM scratch\nCOPY testapp /testapp\nENTRYPOINT [\"/testapp\"]\n",
	} {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755)
		}
	}
	if err != nil {
		r.T.Fatal(err)
	}
	return dir
}

// HTTP returns a client that sends each request to a machine, whatever host the URL has, and accepts any certificate.
func HTTP(machine string) *http.Client {
	return &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(addr) // net/http has joined it
			return (&net.Dialer{Timeout: 2 * time.Second}).DialContext(ctx, network, net.JoinHostPort(machine, port))
		},
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, MaxIdleConnsPerHost: 100,
	}}
}
