package buckets

import (
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"slipway/api"
)

// part is a field of a form, or a file if it has a file name.
type part struct{ field, fileName, content string }

// post sends a form whose policy allows the keys that begin with "inbox/".
func (s *server) post(key string, parts ...part) (status int, answer string) {
	s.t.Helper()
	policy := minio.NewPostPolicy()
	must(s.t, errors.Join(policy.SetBucket(api.BucketName), policy.SetKeyStartsWith("inbox/"),
		policy.SetContentType("text/x-test"), policy.SetUserMetadata("owner", "ann"), policy.SetSuccessStatusAction("201"),
		policy.SetExpires(time.Now().Add(time.Hour))))
	at, fields, err := s.PresignedPostPolicy(s.t.Context(), policy)
	must(s.t, err)
	fields["key"] = key
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for name, value := range fields {
		must(s.t, w.WriteField(name, value))
	}
	for _, p := range parts {
		content, err := w.CreateFormFile(p.field, p.fileName)
		must(s.t, err)
		_, err = io.WriteString(content, p.content)
		must(s.t, err)
	}
	must(s.t, w.Close())
	resp, err := http.Post(at.String(), w.FormDataContentType(), &body)
	must(s.t, err)
	defer resp.Body.Close()
	said, err := io.ReadAll(resp.Body)
	must(s.t, err)
	return resp.StatusCode, string(said)
}

func TestAFormIsStoredUnderTheNameOfItsFile(t *testing.T) {
	s := start(t, t.TempDir())
	for _, c := range []struct{ key, fileName, content, want string }{
		{"inbox/${filename}", "1.pdf", "one", "inbox/1.pdf"},
		{"inbox/${filename}", "ä +%20.pdf", "two", "inbox/ä +%20.pdf"},
		{"inbox/${filename}", `C:\Users\ann\3.pdf`, "three", "inbox/3.pdf"},
		{"inbox/${filename}", "../4.pdf", "", "inbox/4.pdf"},
		{"inbox/${filename}/${filename}.bak", "5", "five", "inbox/5/5.bak"},
		{"inbox/${filename}", "large", strings.Repeat("x", 20<<20), "inbox/large"},
		{"inbox/text", "", "from a text area", "inbox/text"},
	} {
		status, answer := s.post(c.key, part{"file", c.fileName, c.content})
		if status != http.StatusCreated || !strings.Contains(answer, "<Key>"+c.want+"</Key>") {
			t.Errorf("%s gets %d: %s", c.want, status, answer)
		}
		s.has(c.want, []byte(c.content))
	}
}

func TestAFormWithoutAClearKeyIsRefused(t *testing.T) {
	s := start(t, t.TempDir())
	file := part{"file", "a.pdf", "a"}
	for _, c := range []struct {
		key, want string
		parts     []part
	}{
		{"inbox/x${filename}", "no valid name", []part{{"file", "", "a"}}},
		{"inbox/${filename}", "no valid name", []part{{"file", "\xe4.pdf", "a"}}},
		{"inbox/${filename}/b", "between slashes", []part{{"file", "..", "a"}}},
		{"inbox/${filename}", "too long", []part{{"file", strings.Repeat("n", 30_000), "a"}}},
		{"inbox/${filename}", "exactly one file", []part{file, file}},
		{"inbox/${filename}", "exactly one file", nil},
		{"inbox/a", "more than one key", []part{{"Key", "", "inbox/b"}, file}},
		{"other/${filename}", "AccessDenied", []part{file}},
		{"inbox/", "Directory", []part{file}},
	} {
		if status, answer := s.post(c.key, c.parts...); status/100 != 4 || !strings.Contains(answer, c.want) {
			t.Errorf("%s gets %d, want %q: %s", c.key, status, c.want, answer)
		}
	}
	if keys := s.keys(); len(keys) > 0 {
		t.Errorf("the bucket has %q", keys)
	}
}

// TestNoWriteLandsUnderASimilarKey stores keys that a path or a URL could take for "a" or "d/a", in each way.
func TestNoWriteLandsUnderASimilarKey(t *testing.T) {
	const bucket = api.BucketName
	ctx := t.Context()
	for way, write := range map[string]func(s *server, key string) error{
		"put":   func(s *server, key string) error { return s.put(key, text(2, 1)) },
		"empty": func(s *server, key string) error { return s.put(key, nil) },
		"copy":  func(s *server, key string) error { return s.copy("source", key) },
		"parts": func(s *server, key string) error {
			id, err := s.NewMultipartUpload(ctx, bucket, key, minio.PutObjectOptions{})
			if err != nil {
				return err
			}
			p, err := s.PutObjectPart(ctx, bucket, key, id, 1, strings.NewReader("x"), 1, minio.PutObjectPartOptions{})
			must(s.t, err)
			_, err = s.CompleteMultipartUpload(ctx, bucket, key, id, []minio.CompletePart{{PartNumber: 1, ETag: p.ETag}},
				minio.PutObjectOptions{})
			return err
		},
	} {
		t.Run(way, func(t *testing.T) {
			s := start(t, t.TempDir())
			must(t, errors.Join(s.put("a", text(1, 1)), s.put("d/a", text(1, 1)), s.put("source", text(2, 1))))
			want := s.keys()
			for _, key := range []string{
				"a/", "new/", "/a", "A", "a ", " a", "%61", "a?x", "a#x", "a;x", "a\n", "d//a", "d%2Fa", `d\a`, "d/../a",
				bucket + "/a", "${filename}",
			} {
				if write(s, key) == nil {
					want = append(want, key)
				}
			}
			s.has("a", text(1, 1))
			s.has("d/a", text(1, 1))
			slices.Sort(want)
			if got := slices.Sorted(slices.Values(s.keys())); !slices.Equal(got, want) {
				t.Errorf("the bucket has %q, and acknowledged %q", got, want)
			}
		})
	}
}

func TestACopyDoesNotReadASimilarKey(t *testing.T) {
	s := start(t, t.TempDir())
	must(t, s.put("d/a", text(1, 1)))
	for _, key := range []string{"d//a", "d/./a", "d/a/"} {
		if s.copy(key, "copy") == nil {
			t.Errorf("%s was copied, and does not exist", key)
		}
	}
}

func (s *server) copy(from, to string) error {
	_, err := s.Client.CopyObject(s.t.Context(), minio.CopyDestOptions{Bucket: api.BucketName, Object: to},
		minio.CopySrcOptions{Bucket: api.BucketName, Object: from})
	return err
}
