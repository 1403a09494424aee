package rack

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/bench"
	"slipway/e2e/need"
	"slipway/e2e/ports"
	"slipway/e2e/programs"
	"slipway/e2e/rig"
)

// TestBenchBucket compares a bucket at its public address with the same program by hand, on the same disk.
func TestBenchBucket(t *testing.T) {
	rows := bench.To(t, "SLIPWAY_BENCH_BUCKET")
	box, r := programs.Box(t), start(t)
	r.Must("rack", "resources", "create", "s3", "--name", "files")
	info, err := r.Resource(t.Context(), "files", "files")
	if err != nil {
		t.Fatal(err)
	}
	at, _ := url.Parse(info.URL)
	password, _ := at.User.Password()
	plain := ports.Addr(t)
	byHand := exec.CommandContext(t.Context(), box, "bucket", plain, t.TempDir())
	byHand.Env = []string{"BUCKET_USER=app", "BUCKET_PASSWORD=" + password}
	if err := byHand.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = byHand.Wait() })
	time.Sleep(20 * time.Second) // until the node has measured the idle one
	usage, err := r.Usage(t.Context(), "files", info)
	if err != nil {
		t.Fatal(err)
	}
	rows.Add("bucket_idle", float64(usage.Memory)/1e6, "MB", "", 0, "memory of the container of an idle bucket; limit 30")

	secure := behindHAProxy(t, plain)
	for _, method := range []string{http.MethodPut, http.MethodGet} {
		var ours, theirs, proxied []float64
		for range 5 {
			ours = append(ours, transferObjects(t, method, at.Query().Get("endpoint"), password))
			theirs = append(theirs, transferObjects(t, method, "http://"+plain, password))
			proxied = append(proxied, transferObjects(t, method, "https://"+secure, password))
		}
		rows.Add("bucket_"+strings.ToLower(method)+"_tls", bench.Median(ours), "MB/s", "the same server behind HAProxy",
			bench.Median(proxied), "as the next row, with HTTPS on both sides")
		rows.Add("bucket_"+strings.ToLower(method), bench.Median(ours), "MB/s", "the same server by hand, without TLS",
			bench.Median(theirs), "400 objects of 1 MB by presigned URLs, 4 at a time, over HTTPS and the router; median of 5; limit 0.8")
	}
}

// behindHAProxy returns an address with HTTPS for a server.
func behindHAProxy(t *testing.T, server string) (addr string) {
	addr, dir := ports.Addr(t), t.TempDir()
	writeFile(t, dir+"/config", fmt.Sprintf("listen bucket\n mode http\n timeout client 1m\n timeout server 1m\n"+
		" timeout connect 1m\n bind %s ssl crt pem\n server one %s\n", addr, server))
	proxy := exec.CommandContext(t.Context(), "sh", "-c",
		`openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bucket -keyout pem.key -out pem && exec "$0" -db -f config`,
		need.Path(t, "haproxy"))
	proxy.Dir = dir
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = proxy.Wait() })
	await.For(t, "HAProxy", time.Minute, func() (string, bool) {
		conn, err := net.Dial("tcp", addr)
		return fmt.Sprint(err), err == nil && conn.Close() == nil
	})
	return addr
}

// transferObjects uploads or downloads objects of 1 MB, and returns how many in a second.
func transferObjects(t *testing.T, method, endpoint, password string) float64 {
	const clients, each = 4, 100
	at, _ := url.Parse(endpoint)
	signer, err := minio.New(at.Host, &minio.Options{Creds: credentials.NewStaticV4("app", password, ""),
		Secure: at.Scheme == "https", Region: api.BucketRegion})
	if err != nil {
		t.Fatal(err)
	}
	object := make([]byte, 1e6)
	rand.Read(object)
	var all sync.WaitGroup
	began := time.Now()
	for c := range clients {
		all.Go(func() {
			client := rig.HTTP("127.0.0.1")
			defer client.CloseIdleConnections()
			for i := range each {
				to, err := signer.Presign(t.Context(), method, api.BucketName, fmt.Sprint(c, "/", i), time.Hour, nil)
				if err == nil {
					err = transferObject(t.Context(), client, method, to.String(), object)
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return clients * each / time.Since(began).Seconds()
}

func transferObject(ctx context.Context, client *http.Client, method, to string, object []byte) error {
	var body io.Reader
	if method == http.MethodPut {
		body = bytes.NewReader(object)
	}
	request, err := http.NewRequestWithContext(ctx, method, to, body)
	if err != nil {
		return err
	}
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	n, err := io.Copy(io.Discard, answer.Body)
	if answer.StatusCode != http.StatusOK || body == nil && n != int64(len(object)) {
		return fmt.Errorf("%s with %d bytes", answer.Status, n)
	}
	return err
}
