package buckets

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/programs"
)

const user, password = "app", "a horse and a battery"

// server is the program of a bucket, and a client of it.
type server struct {
	minio.Core
	t    *testing.T
	addr string
	cmd  *exec.Cmd
}

func start(t *testing.T, dir string, env ...string) *server {
	t.Helper()
	need.Time(t)
	return startProgram(t, programs.Box(t), dir, env...)
}

// startProgram is start with a certain build of slipbox.
func startProgram(t *testing.T, program, dir string, env ...string) *server {
	t.Helper()
	s := &server{t: t, addr: ports.Addr(t)}
	s.cmd = exec.Command(program, "bucket", s.addr, dir)
	s.cmd.Env, s.cmd.Stderr = []string{"BUCKET_USER=" + user, "BUCKET_PASSWORD=" + password}, t.Output()
	s.cmd.Env = append(append(s.cmd.Env, "TMPDIR="+t.TempDir()), env...)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	must(t, s.cmd.Start())
	t.Cleanup(s.kill)
	s.Core = s.as(password)
	await.For(t, "the bucket", time.Minute, func() (string, bool) {
		there, err := s.BucketExists(t.Context(), api.BucketName)
		return fmt.Sprint(err), there
	})
	return s
}

func (s *server) kill() { _, _ = s.cmd.Process.Kill(), s.cmd.Wait() }

func (s *server) as(secret string) minio.Core {
	c, err := minio.NewCore(s.addr, &minio.Options{Creds: credentials.NewStaticV4(user, secret, ""), MaxRetries: 1,
		Region: api.BucketRegion, Transport: &http.Transport{}})
	must(s.t, err)
	return *c
}

func (s *server) put(key string, data []byte) error {
	_, err := s.Client.PutObject(s.t.Context(), api.BucketName, key, bytes.NewReader(data), int64(len(data)),
		minio.PutObjectOptions{ContentType: "text/x-test", UserMetadata: map[string]string{"Owner": "ann"}, PartSize: 5 << 20})
	return err
}

// has fails the test unless an object is as put has stored it.
func (s *server) has(key string, want []byte) {
	s.t.Helper()
	body, info, _, err := s.GetObject(s.t.Context(), api.BucketName, key, minio.GetObjectOptions{})
	if err != nil {
		s.t.Errorf("%s: %v", key, err)
		return
	}
	defer body.Close()
	got, err := io.ReadAll(body)
	if err != nil || !bytes.Equal(got, want) || info.ContentType != "text/x-test" || info.UserMetadata["Owner"] != "ann" {
		s.t.Errorf("%s has %d bytes of %d, the type %s and %v: %v", key, len(got), len(want), info.ContentType,
			info.UserMetadata, err)
	}
}

// keys lists the objects.
func (s *server) keys() (all []string) {
	s.t.Helper()
	for o := range s.Client.ListObjects(s.t.Context(), api.BucketName, minio.ListObjectsOptions{Recursive: true}) {
		must(s.t, o.Err)
		all = append(all, o.Key)
	}
	return all
}

// newDisk returns a file with an empty ext4.
func newDisk(t *testing.T, size string) (image string) {
	t.Helper()
	need.Time(t)
	need.Root(t)
	image = filepath.Join(t.TempDir(), "disk")
	run(t, need.Path(t, "mkfs.ext4"), "-q", "-m", "0", "-b", "4096", "-E", "lazy_itable_init=0,lazy_journal_init=0", image, size)
	return image
}

// mount mounts a disk until the test ends. The kernel commits nothing by itself in that time.
func mount(t *testing.T, image string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	run(t, "mount", "-o", "loop,commit=600", image, dir)
	t.Cleanup(func() { run(t, "umount", dir) })
	must(t, os.RemoveAll(filepath.Join(dir, "lost+found")))
	return dir
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
