package buckets

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"slipway/api"
	"slipway/e2e/await"
	"slipway/e2e/need"
)

func text(n, times int) []byte { return bytes.Repeat(fmt.Appendf(nil, "object %d\n", n), times) }

// afterPowerLoss returns a server on what a disk has now, without all that is only in memory.
func afterPowerLoss(t *testing.T, image string) *server {
	t.Helper()
	left := filepath.Join(t.TempDir(), "left")
	run(t, "cp", "--sparse=always", image, left)
	return start(t, mount(t, left))
}

// TestWhatWasAcknowledgedSurvivesALossOfPower cuts the power after each kind of change, since a sync for one also
// commits those before it.
func TestWhatWasAcknowledgedSurvivesALossOfPower(t *testing.T) {
	need.Long(t)
	image := newDisk(t, "128M")
	dir := mount(t, image)
	s, ctx := start(t, dir), t.Context()
	key := func(i int) string { return fmt.Sprintf("%d/new/%d", i/10, i) }
	for i := range 200 {
		must(t, s.put(key(i), text(i, 1000)))
	}
	must(t, os.WriteFile(filepath.Join(dir, api.BucketName, "unsynced"), []byte("lost"), 0o644))
	after := afterPowerLoss(t, image)
	for i := range 200 {
		after.has(key(i), text(i, 1000))
	}
	if keys := after.keys(); len(keys) != 200 {
		t.Fatalf("%d objects are there; with 201, the disk has lost nothing, and the test shows nothing", len(keys))
	}

	must(t, s.put(key(0), text(1, 5)))
	afterPowerLoss(t, image).has(key(0), text(1, 5))

	must(t, s.put("in/parts", text(2, 1<<20)))
	afterPowerLoss(t, image).has("in/parts", text(2, 1<<20))

	_, err := s.Client.CopyObject(ctx, minio.CopyDestOptions{Bucket: api.BucketName, Object: "a/copy"},
		minio.CopySrcOptions{Bucket: api.BucketName, Object: key(3)})
	must(t, err)
	afterPowerLoss(t, image).has("a/copy", text(3, 1000))

	must(t, s.RemoveObject(ctx, api.BucketName, "a/copy", minio.RemoveObjectOptions{}))
	if slices.Contains(afterPowerLoss(t, image).keys(), "a/copy") {
		t.Error("a deleted object is back")
	}
}

func TestAFullBucketRefusesAndKeepsAll(t *testing.T) {
	s := start(t, mount(t, newDisk(t, "16M")))
	must(t, s.put("kept", text(1, 1000)))
	var err error
	stored := 0
	for ; err == nil && stored < 100; stored++ {
		err = s.put(fmt.Sprint(stored), text(2, 100_000))
	}
	for what, err := range map[string]error{"a new object": err, "a larger one": s.put("kept", text(3, 400_000))} {
		if refusal := minio.ToErrorResponse(err); refusal.Code != "InsufficientStorage" {
			t.Errorf("%s gets %s: %v", what, refusal.Code, err)
		}
	}
	s.has("kept", text(1, 1000))
	if keys := s.keys(); len(keys) != stored {
		t.Errorf("%d were stored, and these are there: %q", stored, keys)
	}
	must(t, s.RemoveObject(t.Context(), api.BucketName, "0", minio.RemoveObjectOptions{}))
	must(t, s.put("again", text(4, 1000)))
}

func TestKeysComeBackAsWrittenOrAreRefused(t *testing.T) {
	s := start(t, t.TempDir())
	good := []string{"a/b", "ä ö+%20?#&.txt", "emoji/🐟", ".hidden", "dots..", `back\slash`, strings.Repeat("n", 200)}
	for range 2 { // to replace one takes a longer name
		for i, key := range good {
			must(t, s.put(key, text(i, 1)))
		}
	}
	for key, want := range map[string]string{
		"a//b": "has //", "a/./b": "between slashes", strings.Repeat("n", 300): "bytes between two slashes",
		".sgwtmp/x": "keeps uploads", "a/b/c": "already exists as a file", "a": "is a directory",
	} {
		if err := s.put(key, []byte("other")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s gets %v, want %q", key, err, want)
		}
	}
	if err := s.RemoveObject(t.Context(), api.BucketName, "a//b", minio.RemoveObjectOptions{}); err == nil {
		t.Error("a//b is deleted")
	}
	for i, key := range good {
		s.has(key, text(i, 1))
	}
	if keys := s.keys(); !slices.Equal(keys, slices.Sorted(slices.Values(good))) {
		t.Errorf("the bucket lists %q", keys)
	}
}

func TestOnlyItsKeyOpensABucket(t *testing.T) {
	s := start(t, t.TempDir())
	must(t, s.put("secret", text(1, 1)))
	other := s.as("that of another app")
	_, _, _, err := other.GetObject(t.Context(), api.BucketName, "secret", minio.GetObjectOptions{})
	_, failed := other.Client.PutObject(t.Context(), api.BucketName, "secret", strings.NewReader("x"), 1, minio.PutObjectOptions{})
	for _, err := range []error{err, failed} {
		if minio.ToErrorResponse(err).Code != "SignatureDoesNotMatch" {
			t.Errorf("another key gets %v", err)
		}
	}
	answer, err := (&http.Client{Transport: &http.Transport{}}).Get("http://" + s.addr + "/" + api.BucketName + "/secret")
	must(t, err)
	if answer.Body.Close(); answer.StatusCode != http.StatusForbidden {
		t.Errorf("without a key: %s", answer.Status)
	}
	s.has("secret", text(1, 1))
}

// TestAnUploadThatBreaksOffChangesNothing uses presigned URLs and forms, which have no checksum that would notice it.
func TestAnUploadThatBreaksOffChangesNothing(t *testing.T) {
	s, ctx, data := start(t, t.TempDir()), t.Context(), string(text(2, 20_000))
	must(t, s.put("old", text(1, 1)))
	id, err := s.NewMultipartUpload(ctx, api.BucketName, "parts", minio.PutObjectOptions{})
	must(t, err)
	put := func(key string, query url.Values, end string) string {
		at, err := s.Presign(ctx, http.MethodPut, api.BucketName, key, time.Hour, query)
		must(t, err)
		return fmt.Sprintf("PUT %s HTTP/1.1\r\nHost: %s\r\n%s", at.RequestURI(), s.addr, end)
	}
	sized := fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(data), data)
	requests := map[string]string{
		"an old object": put("old", nil, sized), "a new one": put("new", nil, sized), "a form": s.form("form", data),
		"a part": put("parts", url.Values{"uploadId": {id}, "partNumber": {"1"}}, sized),
	}
	for what, request := range requests {
		if answer := s.send(request[:len(request)-1000]); strings.HasPrefix(answer, "HTTP/1.1 2") {
			t.Errorf("most of %s is acknowledged", what)
		}
	}
	s.has("old", text(1, 1))
	if keys := s.keys(); len(keys) != 1 {
		t.Errorf("the bucket has %q", keys)
	}
	for what, request := range requests {
		if answer := s.send(request); !strings.HasPrefix(answer, "HTTP/1.1 2") {
			t.Errorf("all of %s gets %s", what, answer)
		}
	}
}

// form returns the request with which a browser uploads a file.
func (s *server) form(key, data string) string {
	policy := minio.NewPostPolicy()
	must(s.t, errors.Join(policy.SetBucket(api.BucketName), policy.SetKey(key), policy.SetExpires(time.Now().Add(time.Hour))))
	at, fields, err := s.PresignedPostPolicy(s.t.Context(), policy)
	must(s.t, err)
	const field = "--mark\r\nContent-Disposition: form-data; name=%q%s\r\n\r\n%s\r\n"
	body := ""
	for name, value := range fields {
		body += fmt.Sprintf(field, name, "", value)
	}
	body += fmt.Sprintf(field, "file", `; filename="a"`, data) + "--mark--\r\n"
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: %s\r\nContent-Type: multipart/form-data; boundary=mark\r\n"+
		"Content-Length: %d\r\n\r\n%s", at.RequestURI(), s.addr, len(body), body)
}

// send sends some bytes and no more, and returns the answer.
func (s *server) send(request string) string {
	conn, err := net.Dial("tcp", s.addr)
	must(s.t, err)
	defer conn.Close()
	_, err = io.WriteString(conn, request)
	must(s.t, errors.Join(err, conn.(*net.TCPConn).CloseWrite()))
	answer, _ := io.ReadAll(conn) // the server may reset the connection
	return string(answer)
}

func TestOldUploadsInPartsAreDeleted(t *testing.T) {
	need.Time(t)
	dir := t.TempDir()
	s := start(t, dir)
	for _, key := range []string{"forgotten", "running"} {
		id, err := s.NewMultipartUpload(t.Context(), api.BucketName, key, minio.PutObjectOptions{})
		must(t, err)
		if found, _ := filepath.Glob(filepath.Join(dir, "*/.sgwtmp/multipart/*", id)); key == "forgotten" {
			must(t, os.Chtimes(found[0], time.Time{}, time.Now().AddDate(0, 0, -8)))
		}
	}
	s.kill()
	s = start(t, dir)
	await.For(t, "one upload", time.Minute, func() (string, bool) {
		left, err := s.ListMultipartUploads(t.Context(), api.BucketName, "", "", "", "", 10)
		return fmt.Sprint(left, err), len(left.Uploads) == 1 && left.Uploads[0].Key == "running"
	})
}

func TestAnIdleBucketIsSmall(t *testing.T) {
	s := start(t, t.TempDir())
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
	must(t, err)
	kb, _ := strconv.Atoi(string(regexp.MustCompile(`VmRSS:\s*(\d+)`).FindSubmatch(status)[1]))
	if t.Logf("%d kB", kb); kb > 30_000 {
		t.Errorf("it takes %d kB", kb)
	}
}
