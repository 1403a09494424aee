package real

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/rig"
)

// startMinIO starts a server with one bucket on the loopback interface.
func startMinIO(t *testing.T) rig.Bucket {
	t.Helper()
	addr, dir := ports.Addr(t), t.TempDir()
	b := rig.Bucket{BackupStore: api.BackupStore{Endpoint: "http://" + addr, Bucket: "backups", AccessKey: "harbour"},
		SecretKey: "a horse and a battery"}
	server := exec.Command(need.Conda(t, "minio-server")+"/bin/minio", "server", "--quiet", "--address", addr, "--certs-dir", t.TempDir(), dir)
	server.Env = append(os.Environ(), "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
		"MINIO_ROOT_USER="+b.AccessKey, "MINIO_ROOT_PASSWORD="+b.SecretKey)
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // a Pdeathsig is tied to this thread, and work in a namespace ends the thread that it gets
	t.Cleanup(runtime.UnlockOSThread)
	must(t, server.Start())
	t.Cleanup(func() { _, _ = server.Process.Kill(), server.Wait() })
	client, err := minio.New(addr, &minio.Options{Creds: credentials.NewStaticV4(b.AccessKey, b.SecretKey, ""), MaxRetries: 1})
	must(t, err)
	await.For(t, "a bucket", 2*time.Minute, func() (string, bool) {
		err := client.MakeBucket(t.Context(), b.Bucket, minio.MakeBucketOptions{})
		return fmt.Sprint(err), err == nil
	})
	return b
}

// comesBack destroys the only machine as soon as the rack says that the bucket has the last backups, and of some
// resources all that was written until now. Then it brings the rack back from the bucket alone.
func (a app) comesBack(current ...string) {
	a.t.Helper()
	now := time.Now()
	a.Await("the last writes in the bucket", time.Minute, func() (string, bool) {
		said := a.AwaitBucket(time.Time{})
		return fmt.Sprintf("%+v", said), len(said.Data) == 2 && !slices.ContainsFunc(said.Data, func(d api.Recoverable) bool {
			return d.From == "" || slices.Contains(current, d.Name) && d.Through.Before(now)
		})
	})
	a.t.Log(a.Must("rack", "bucket"))
	a.Destroy()
	said, code := a.ComeBack(a.bucket)
	if a.t.Log(said); code != 0 || strings.Contains(said, "WARNING") {
		a.t.Fatalf("the restore ends with %d", code)
	}
	a.client.CloseIdleConnections()
	a.Await("answer of the app", 30*time.Second, func() (string, bool) {
		p, err := a.try("/")
		return fmt.Sprint(err, p), err == nil && p.status == 200
	})
}
