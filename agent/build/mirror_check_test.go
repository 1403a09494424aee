package build

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"slipway/api"
	"slipway/e2e/need"
)

// overTLS serves a handler on the loopback interface, and returns a transport that sends the requests for all hosts there.
func overTLS(t *testing.T, handler http.Handler) http.RoundTripper {
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	to := server.Client().Transport.(*http.Transport)
	to.TLSClientConfig.ServerName = "example.com"
	to.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	return to
}

// redirecting redirects requests for blobs or manifests twice, and then lets send deliver the content at a path.
func redirecting(registry http.Handler, kind, path string, send func(http.ResponseWriter, []byte)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		switch {
		case req.Host == "storage.test":
			content := httptest.NewRecorder()
			registry.ServeHTTP(content, httptest.NewRequest(http.MethodGet, req.URL.RawQuery, nil))
			w.Header().Set("Content-Type", content.Header().Get("Content-Type"))
			send(w, content.Body.Bytes())
		case req.Host == "cdn.test":
			http.Redirect(w, req, "https://storage.test"+path+"?"+req.URL.RawQuery, http.StatusFound)
		case strings.Contains(req.URL.Path, "/"+kind+"/"):
			http.Redirect(w, req, "https://cdn.test/hop?"+req.URL.Path, http.StatusTemporaryRedirect)
		default:
			registry.ServeHTTP(w, req)
		}
	})
}

func TestMirrorLimitsByWhatWasAskedFor(t *testing.T) {
	t.Parallel()
	const ref = "registry.test/team/app:1"
	image, err := mutate.AppendLayers(empty.Image, static.NewLayer(make([]byte, documentMax+1), types.DockerLayer))
	if err != nil {
		t.Fatal(err)
	}
	origin := newFakeRegistry()
	origin.push(t, ref, image)
	whole := func(w http.ResponseWriter, b []byte) { w.Write(b) }
	short := func(w http.ResponseWriter, b []byte) { w.Write(b[1:]) }
	changed := func(w http.ResponseWriter, b []byte) { w.Write(append(b[1:], 'x')) }
	padded := func(w http.ResponseWriter, b []byte) { w.Write(append(b, strings.Repeat(" ", documentMax)...)) }
	for name, c := range map[string]struct {
		kind, path string
		send       func(http.ResponseWriter, []byte)
		broken     bool
	}{
		"a large layer":                     {"blobs", "/sha256/ab/abcd", whole, false},
		"a layer at the path of a manifest": {"blobs", "/v2/x/manifests/1", whole, false},
		"a manifest":                        {"manifests", "/object", whole, false},
		"a short layer":                     {"blobs", "/object", onlyLayers(short), true},
		"a changed layer":                   {"blobs", "/object", onlyLayers(changed), true},
		"a huge manifest at a blob's path":  {"manifests", "/v2/x/blobs/sha256:" + strings.Repeat("a", 64), padded, true},
	} {
		t.Run(name, func(t *testing.T) {
			rack := newFakeRegistry()
			from := externalTransport{RoundTripper: overTLS(t, redirecting(origin.handler, c.kind, c.path, c.send))}
			got, err := copyImage(t.Context(), &Job{App: "hello"}, ref, serverWatch{next: overTLS(t, rack.handler)}, from)
			if tags := rack.tags(t); (err != nil) != c.broken || (len(tags) == 0) != c.broken {
				t.Fatalf("%+v with the tags %q: %v", got, tags, err)
			}
			if !c.broken {
				return
			}
			err = mirrorError(t.Context(), "image", err)
			if api.CodeOf(err) != api.CodeInvalid || !strings.Contains(err.Error(), "is broken") || isServerLost(err) {
				t.Errorf("the image's registry is not blamed: %v", err)
			}
		})
	}
}

// onlyLayers uses send for a large layer, and delivers the configuration as it is.
func onlyLayers(send func(http.ResponseWriter, []byte)) func(http.ResponseWriter, []byte) {
	return func(w http.ResponseWriter, b []byte) {
		if len(b) > documentMax {
			send(w, b)
		} else {
			w.Write(b)
		}
	}
}

func TestAnInterruptedDownloadIsNotALostServer(t *testing.T) {
	need.Time(t)
	t.Parallel()
	origin, _ := upstreamWithRedis(t)
	cut := func(w http.ResponseWriter, b []byte) {
		w.Header().Set("Content-Length", strconv.Itoa(len(b)))
		w.Write(b[:min(len(b), 2000)]) // enough for the configuration
	}
	from := externalTransport{RoundTripper: overTLS(t, redirecting(origin.handler, "blobs", "/object", cut))}
	rack := serverWatch{next: overTLS(t, newFakeRegistry().handler)}
	_, err := copyImage(t.Context(), &Job{App: "hello"}, "redis:7", rack, from)
	if !errors.Is(err, errDownloadCut) || isServerLost(err) {
		t.Fatalf("want an interrupted download, got %v", err)
	}
	if err := mirrorError(t.Context(), "image", err); api.CodeOf(err) != api.CodeUnavailable {
		t.Errorf("the error is final: %v", err)
	}
}

func TestMirrorNoticesALostServer(t *testing.T) {
	t.Parallel()
	origin, _ := upstreamWithRedis(t)
	gone := roundTrip(func(*http.Request) (*http.Response, error) { return nil, errors.New("no route to host") })
	refusing := func(code string) http.RoundTripper {
		registry := newFakeRegistry().handler
		return &fakeRegistry{handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if req.Method == http.MethodPut {
				http.Error(w, `{"errors": [{"code": "`+code+`"}]}`, http.StatusBadRequest)
				return
			}
			registry.ServeHTTP(w, req)
		})}
	}
	for name, c := range map[string]struct {
		rack, origin http.RoundTripper
		lost         bool
	}{
		"the rack does not answer":     {gone, origin, true},
		"only the rack has the image":  {gone, newFakeRegistry(), true},
		"the push changes server":      {refusing("BLOB_UPLOAD_UNKNOWN"), origin, true},
		"the image lacks a layer":      {refusing("MANIFEST_BLOB_UNKNOWN"), origin, false},
		"its registry does not answer": {newFakeRegistry(), gone, false},
	} {
		from := externalTransport{RoundTripper: c.origin}
		_, err := copyImage(t.Context(), &Job{App: "hello"}, "redis:7", serverWatch{next: c.rack}, from)
		if err == nil || isServerLost(mirrorError(t.Context(), "image", err)) != c.lost {
			t.Errorf("%s: %v; want a lost server: %t", name, err, c.lost)
		}
	}
}
