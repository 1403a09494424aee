package bucket

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"slipway/api"
	"slipway/e2e/awsfake"
	"slipway/e2e/ports"
	"slipway/e2e/s3"
)

func serve(t *testing.T) (*s3.Server, api.BackupStore) {
	t.Helper()
	s := s3.New("backups", "ann", "secret")
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	return s, api.BackupStore{Endpoint: server.URL, Bucket: "backups", AccessKey: "ann"}
}

func open(t *testing.T, at api.BackupStore, secret string) *Client {
	t.Helper()
	b, err := Open(at, secret)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// TestBucket: a stored file can be read back unchanged, whether it was uploaded in one part or in several, and it can
// be removed.
func TestBucket(t *testing.T) {
	s, at := serve(t)
	b := open(t, at, "secret")
	if err := b.Check(t.Context()); err != nil || len(s.Names()) > 0 {
		t.Fatalf("the check leaves %q: %v", s.Names(), err)
	}
	keeps(t, b)
	if slices.Contains(s.Names(), "rack/shop/small") {
		t.Errorf("after one was removed there are %q", s.Names())
	}
}

// TestForeignServer: a server that others have written for S3 takes the files too.
func TestForeignServer(t *testing.T) {
	backend := s3mem.New()
	if err := backend.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(backend).Server())
	defer server.Close()
	b := open(t, api.BackupStore{Endpoint: server.URL, Bucket: "backups", AccessKey: "ann"}, "secret")
	if err := b.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	keeps(t, b)
}

// keeps stores files of different sizes in a bucket, reads them back, and removes one.
func keeps(t *testing.T, b *Client) {
	t.Helper()
	for name, size := range map[string]int{"rack/shop/small": 100, "rack/shop/large": 40 << 20, "rack/shop/none": 0} {
		want := bytes.Repeat([]byte("0123456789abcdef"), size/16+1)[:size]
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, want, 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if err := b.Put(t.Context(), name, f, int64(size)); err != nil {
			t.Fatal(err)
		}
		r, err := b.Get(t.Context(), name)
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		r.Close()
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %d of %d bytes come back: %v", name, len(got), len(want), err)
		}
	}
	want := []Object{{"large", 40 << 20}, {"none", 0}, {"small", 100}}
	if got, err := b.List(t.Context(), "rack/shop/"); err != nil || !slices.Equal(got, want) {
		t.Errorf("the list is %v: %v", got, err)
	}
	if err := b.Remove(t.Context(), "rack/shop/small"); err != nil {
		t.Error(err)
	}
	if r, err := b.Get(t.Context(), "rack/shop/small"); err == nil {
		if _, err := io.ReadAll(r); err == nil {
			t.Error("one that was removed is still there")
		}
		r.Close()
	}
	if err := b.Remove(t.Context(), "rack/shop/small"); err != nil {
		t.Errorf("one that is gone cannot be removed: %v", err)
	}
}

// TestBucketSaysWhatIsWrong: if a bucket cannot be used, the error tells the user what to correct.
func TestBucketSaysWhatIsWrong(t *testing.T) {
	_, at := serve(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0") // takes connections, and never answers
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, c := range []struct {
		change func(*api.BackupStore)
		secret string
		want   string
		code   api.Code
	}{
		{func(s *api.BackupStore) {}, "wrong", "the secret key is not that of access key ann", api.CodeInvalid},
		{func(s *api.BackupStore) { s.AccessKey = "bob" }, "secret", "access key bob is not known there", api.CodeInvalid},
		{func(s *api.BackupStore) { s.Bucket = "other" }, "secret", "there is no such bucket; create it first", api.CodeInvalid},
		{func(s *api.BackupStore) { s.Endpoint = "http://" + ports.Addr(t) }, "secret", "connection refused", api.CodeUnavailable},
		{func(s *api.BackupStore) { s.Endpoint = "http://" + silent.Addr().String() }, "secret", "does not answer within", api.CodeUnavailable},
	} {
		at := at
		c.change(&at)
		b := open(t, at, c.secret)
		if strings.Contains(c.want, "does not answer") {
			b.check = time.Second
		}
		err := b.Check(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) || api.CodeOf(err) != c.code {
			t.Errorf("%+v: %v (%s), want %s", at, err, api.CodeOf(err), c.want)
		}
	}
	for _, endpoint := range []string{"", "s3.example.com", "ftp://s3.example.com", "https://s3.example.com/bucket", "https://ann:x@s3.example.com"} {
		if _, err := Open(api.BackupStore{Endpoint: endpoint, Bucket: "b", AccessKey: "ann"}, "s"); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("endpoint %q: %v", endpoint, err)
		}
	}
}

// TestAdvice: the operator learns what is risky or expensive in the settings of a bucket, and of settings that the key may
// not read. Other services that do not know these settings get no advice.
func TestAdvice(t *testing.T) {
	const (
		closed = "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls><IgnorePublicAcls>true</IgnorePublicAcls><BlockPublicPolicy>true</BlockPublicPolicy><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>"
		ends   = "<LifecycleConfiguration><Rule><ID>a</ID><Status>Enabled</Status><AbortIncompleteMultipartUpload><DaysAfterInitiation>7</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>"
	)
	for _, test := range []struct{ access, rules, want string }{
		{"", "", ""}, {closed, ends, ""},
		{strings.Replace(closed, "true", "false", 1), "NoSuchLifecycleConfiguration", "could be opened to the public, the parts of interrupted uploads stay"},
		{"NoSuchPublicAccessBlockConfiguration", strings.Replace(ends, "Enabled", "Disabled", 1), "could be opened to the public, the parts of interrupted uploads stay"},
		{"AccessDenied", "AccessDenied", "may not read whether the bucket is closed to the public"},
		{"<ListBucketResult></ListBucketResult>", ends, ""},
	} {
		s, at := serve(t)
		s.Set("publicAccessBlock", test.access)
		s.Set("lifecycle", test.rules)
		notes := open(t, at, "secret").Advise(t.Context())
		want := strings.Split(test.want, ", ")
		if test.want == "" {
			want = nil
		}
		if !slices.EqualFunc(notes, want, strings.Contains) {
			t.Errorf("%.40s, %.40s: %q, want %q", test.access, test.rules, notes, want)
		}
	}
}

// TestBucketWithARole: the keys come from the machine, with their session. A machine without a role says so.
func TestBucketWithARole(t *testing.T) {
	files := s3.New("backups", awsfake.AccessKey, awsfake.SecretKey)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Amz-Security-Token") != awsfake.SessionToken {
			t.Errorf("%s %s has no session", r.Method, r.URL)
		}
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	at := api.BackupStore{Endpoint: server.URL, Bucket: "backups", AccessKey: api.RoleKey}
	awsfake.New(time.Now).GiveRole(t)
	if err := open(t, at, "").Check(t.Context()); err != nil {
		t.Error(err)
	}
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	if err := open(t, at, "").Check(t.Context()); err == nil || !strings.Contains(err.Error(), "attach an instance profile") {
		t.Errorf("without a role: %v", err)
	}
}
