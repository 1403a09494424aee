package auth

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"slipway/api/pb"
	"slipway/server/calls"
	"slipway/server/httpapi"
)

// post makes a call over HTTP as somebody, and returns the status as gRPC has it.
func (f *fixture) post(h http.Handler, who, target, body string) codes.Code {
	r, w := httptest.NewRequest(http.MethodPost, httpapi.Path+target, strings.NewReader(body)), httptest.NewRecorder()
	if secret := f.secrets[who]; secret != "" {
		r.Header.Set("Authorization", "Bearer "+secret)
	}
	r.AddCookie(&http.Cookie{Name: "slipway", Value: f.secrets["admin"]})
	h.ServeHTTP(w, r)
	code, known := map[int]codes.Code{
		http.StatusOK: codes.OK, http.StatusUnauthorized: codes.Unauthenticated,
		http.StatusForbidden: codes.PermissionDenied, http.StatusNotFound: codes.NotFound,
	}[w.Code]
	if !known {
		return codes.Unknown
	}
	return code
}

func TestHTTPHasTheRightsOfGRPC(t *testing.T) {
	f := newFixture(t)
	h, seen := httpapi.New(f.conn), map[codes.Code]int{}
	byPath := map[string]method{}
	for _, m := range methods(t) {
		byPath[m.path] = m
	}
	compare := func(c *calls.Call, request proto.Message, query, body string) {
		for _, who := range slices.Sorted(maps.Keys(f.secrets)) {
			want := f.call(t, who, byPath[c.Path()], request)
			if got := f.post(h, who, c.Name+query, body); got != want {
				t.Errorf("%s%s %s as %s: %s over HTTP, %s over gRPC", c.Name, query, body, who, got, want)
			}
			seen[want]++
		}
	}
	for _, c := range calls.All() {
		m := byPath[c.Path()]
		switch {
		case c == calls.Session.Call:
			for _, kind := range []string{"logs", "exec", "proxy", ""} {
				compare(c, &pb.Frame{Kind: &pb.Frame_Open{Open: &pb.Open{Kind: kind, App: "hello"}}}, "",
					fmt.Sprintf(`{"app": "hello", "kind": %q}`, kind))
			}
		case !m.hasApp():
			compare(c, m.request(""), "", "")
		case c.Method().IsStreamingClient():
			compare(c, m.request("hello"), "?app=hello", "file")
			compare(c, m.request("theirs"), "?app=theirs", "file")
		default:
			for _, app := range []string{"hello", "theirs", ""} {
				compare(c, m.request(app), "", fmt.Sprintf(`{"app": %q}`, app))
			}
		}
	}
	compare(calls.DiffReleases.Call, &pb.DiffReleasesRequest{App: "hello", Reveal: true}, "",
		`{"app": "hello", "reveal": true}`)
	if t.Log(seen); seen[codes.OK] == 0 || seen[codes.PermissionDenied] == 0 || seen[codes.Unauthenticated] == 0 {
		t.Error("the answers are all alike")
	}
}
