package bucket

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"slipway/api"
	"slipway/e2e/need"
	"slipway/e2e/s3"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// advises checks the bucket, and expects one note for each text, in order.
func advises(t *testing.T, b *Client, want ...string) {
	t.Helper()
	must(t, b.Check(t.Context()))
	if notes := b.Advise(t.Context()); !slices.EqualFunc(notes, want, strings.Contains) {
		t.Errorf("the notes are %q, want %q", notes, want)
	}
}

// TestUploadsHaveChecksums: a bucket with Object Lock takes files of every size, also from readers that cannot seek.
func TestUploadsHaveChecksums(t *testing.T) {
	s, at := serve(t)
	s.Set("object-lock", "<ObjectLockConfiguration/>")
	b := open(t, at, "secret")
	_, err := b.client.PutObject(t.Context(), at.Bucket, "a", strings.NewReader("a"), 1,
		minio.PutObjectOptions{DisableContentSha256: true})
	if err == nil {
		t.Fatal("the server takes a file without a checksum")
	}
	must(t, b.Check(t.Context()))
	keeps(t, b)
	for _, size := range []int{5, 17 << 20} {
		must(t, b.Put(t.Context(), "stream", io.MultiReader(strings.NewReader(strings.Repeat("x", size))), int64(size)))
	}
}

func TestKeyThatMayNotDelete(t *testing.T) {
	s, at := serve(t)
	s.Fail(s3.NoDelete)
	s.Set("versioning", "<VersioningConfiguration/>")
	b := open(t, at, "secret")
	advises(t, b, "may not delete", "by overwriting them")
	if err := b.Remove(t.Context(), "a"); !errors.Is(err, ErrDeleteDenied) {
		t.Errorf("a refused deletion: %v", err)
	}
	s.Fail(s3.Away)
	if err := IgnoreDenied(b.Remove(t.Context(), "a")); err == nil {
		t.Error("an outage counts as a missing permission")
	}
	s.Fail(s3.None)
	advises(t, b)
}

func TestLifecycleNotes(t *testing.T) {
	good := lifecycle.Rule{Status: "Enabled",
		NoncurrentVersionExpiration:    lifecycle.NoncurrentVersionExpiration{NoncurrentDays: 7},
		AbortIncompleteMultipartUpload: lifecycle.AbortIncompleteMultipartUpload{DaysAfterInitiation: 7}}
	lacking := []string{"billed forever", "interrupted uploads"}
	for name, c := range map[string]struct {
		change func(*lifecycle.Rule)
		want   []string
	}{
		"good":     {func(*lifecycle.Rule) {}, nil},
		"disabled": {func(r *lifecycle.Rule) { r.Status = "Disabled" }, lacking},
		"prefix":   {func(r *lifecycle.Rule) { r.Prefix = "logs/" }, lacking},
		"filter":   {func(r *lifecycle.Rule) { r.RuleFilter.Prefix = "logs/" }, lacking},
		"aborts":   {func(r *lifecycle.Rule) { r.NoncurrentVersionExpiration.NoncurrentDays = 0 }, lacking[:1]},
	} {
		rule := good
		c.change(&rule)
		if notes := lifecycleNotes([]lifecycle.Rule{rule}, true); !slices.EqualFunc(notes, c.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", name, notes, c.want)
		}
	}
}

func TestABucketThatExpiresBackupsIsRefused(t *testing.T) {
	const enabled, month = "<Status>Enabled</Status>", "<Expiration><Days>30</Days></Expiration>"
	for rule, refused := range map[string]bool{
		enabled + month:                       true,
		enabled + "<Filter></Filter>" + month: true,
		enabled + "<Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>":                           true,
		enabled + "<Filter><Prefix>logs/</Prefix></Filter>" + month:                                      false,
		enabled + "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>": false,
		"<Status>Disabled</Status>" + month:                                                              false,
	} {
		s, at := serve(t)
		s.Set("lifecycle", "<LifecycleConfiguration><Rule><ID>tidy</ID>"+rule+"</Rule></LifecycleConfiguration>")
		err := open(t, at, "secret").Check(t.Context())
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), `rule "tidy" deletes current files`) {
			t.Errorf("%s: %v", rule, err)
		}
	}
}

func TestMeter(t *testing.T) {
	began := time.Now()
	m := newMeter(nil, began)
	send := func(from, to time.Duration, method, target string) {
		for at := from; at < to; at += 10 * time.Second {
			m.count(httptest.NewRequest(method, target, nil), began.Add(at))
		}
	}
	if r := m.monthly(began.Add(time.Second)); r != nil {
		t.Errorf("after a second: %+v", r)
	}
	send(0, 5*time.Minute, http.MethodPut, "/b/a")
	send(0, 5*time.Minute, http.MethodGet, "/b/?list-type=2")
	send(0, 5*time.Minute, http.MethodGet, "/b/a")
	const each = 30 * 24 * 360
	want := api.BucketRequests{Writes: 2 * each, Reads: each, Measured: 5 * time.Minute}
	if got := m.monthly(began.Add(5 * time.Minute)); *got != want {
		t.Errorf("after five minutes: %+v, want %+v", got, want)
	}
	send(5*time.Minute, 3*time.Hour, http.MethodDelete, "/b/a")
	want = api.BucketRequests{Deletes: each, Measured: 59 * time.Minute}
	if got := m.monthly(began.Add(3 * time.Hour)); *got != want {
		t.Errorf("after three hours: %+v, want %+v", got, want)
	}
}

// denying returns a client of a MinIO whose key may not send requests with some parameters.
func denying(t *testing.T, m *s3.MinIO, parameters ...string) *Client {
	target, err := url.Parse(m.Endpoint)
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.ContainsFunc(parameters, r.URL.Query().Has) {
			refuse(w, http.StatusForbidden, "AccessDenied", "denied")
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	at := m.BackupStore
	at.Endpoint = front.URL
	return open(t, at, m.SecretKey)
}

// TestAdviceAtMinIO: the notes follow from what the key can really do.
func TestAdviceAtMinIO(t *testing.T) {
	need.Long(t)
	plain := s3.StartMinIO(t, false)
	advises(t, open(t, plain.BackupStore, plain.SecretKey), "interrupted uploads")

	m := s3.StartMinIO(t, true)
	b := open(t, m.BackupStore, m.SecretKey)
	advises(t, b, "can delete old versions", "billed forever", "interrupted uploads")
	must(t, m.Client.SetBucketLifecycle(t.Context(), m.Bucket, &lifecycle.Configuration{Rules: []lifecycle.Rule{{
		ID: "old", Status: "Enabled", NoncurrentVersionExpiration: lifecycle.NoncurrentVersionExpiration{NoncurrentDays: 7},
	}}}))
	m.Retain(minio.Governance, 1)
	advises(t, b, "can bypass Object Lock", "interrupted uploads")
	m.Retain(minio.Compliance, 1)
	advises(t, b, "interrupted uploads")
	advises(t, denying(t, m, "retention", "versions"), "cannot read old versions", "loses its lock 1 day after",
		"interrupted uploads")
	advises(t, denying(t, m, "versioning", "object-lock", "lifecycle"), "cannot read whether the bucket has Object Lock",
		"cannot read its lifecycle rules")
	keeps(t, b)
}

// TestLocksAreExtended: a needed file always has half of the retention period left, and other files expire.
func TestLocksAreExtended(t *testing.T) {
	need.Long(t)
	const day = 24 * time.Hour
	m := s3.StartMinIO(t, true)
	b := open(t, m.BackupStore, m.SecretKey)
	m.Put("r/before", "without a lock")
	m.Retain(minio.Compliance, 10)
	p, err := b.Protection(t.Context())
	must(t, err)
	needed := map[string]bool{"r/before": true, "r/needed": true, "r/longer": true, "r/missing": true}
	locks, now := b.NewLocks(), time.Now()
	must(t, locks.Extend(t.Context(), p, now, []string{"r/"}, needed))
	for _, name := range []string{"r/needed", "r/expired", "r/longer"} {
		m.Put(name, "locked")
	}
	must(t, b.retain(t.Context(), "r/longer", "compliance", now.Add(100*day)))
	for _, c := range []struct {
		after int
		want  []int // before, needed, expired, longer
	}{{4, []int{10, 10, 10, 100}}, {6, []int{16, 16, 10, 100}}, {10, []int{16, 16, 10, 100}}, {12, []int{22, 22, 10, 100}}} {
		must(t, locks.Extend(t.Context(), p, now.Add(time.Duration(c.after)*day), []string{"r/"}, needed))
		var got []int
		for _, name := range []string{"r/before", "r/needed", "r/expired", "r/longer"} {
			_, until, err := b.retention(t.Context(), name)
			must(t, err)
			got = append(got, int(until.Sub(now).Round(day)/day))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("on day %d, the locks end on the days %v, want %v", c.after, got, c.want)
		}
	}
	if err := denying(t, m, "retention").NewLocks().Extend(t.Context(), p, now, []string{"r/"}, needed); err == nil {
		t.Error("a key that may not extend locks gets no error")
	}
}

// TestAsOf: a client of the past sees neither later versions nor later delete markers.
func TestAsOf(t *testing.T) {
	need.Long(t)
	m := s3.StartMinIO(t, true)
	b := open(t, m.BackupStore, m.SecretKey)
	for _, name := range []string{"r/changed", "r/deleted", "r/gone", "r/gone-not"} {
		m.Put(name, "older")
		m.Put(name, "good")
	}
	must(t, b.Remove(t.Context(), "r/gone"))
	then := time.Now()
	time.Sleep(5 * time.Millisecond) // MinIO lists times in milliseconds
	m.Put("r/changed", "garbage")
	m.Put("r/gone", "garbage")
	m.Put("r/new", "garbage")
	must(t, b.Remove(t.Context(), "r/deleted"))
	want := []Object{{"changed", 4}, {"deleted", 4}, {"gone-not", 4}}
	if got, err := b.AsOf(then).List(t.Context(), "r/"); err != nil || !slices.Equal(got, want) {
		t.Errorf("the list is %v: %v", got, err)
	}
	for name, want := range map[string]string{"r/changed": "good", "r/deleted": "good", "r/gone": "", "r/new": ""} {
		r, err := b.AsOf(then).Get(t.Context(), name)
		must(t, err)
		got, err := io.ReadAll(r)
		r.Close()
		if string(got) != want || (want == "") != (api.CodeOf(err) == api.CodeNotFound) {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
}
