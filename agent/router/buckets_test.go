package router

import (
	"io"
	"net/http"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"slipway/api"
)

func TestOnlyUnsignedReadsOfABucketNeedItsLogin(t *testing.T) {
	t.Parallel()
	hash, err := bcrypt.GenerateFromPassword([]byte("secret"), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	g := newRig(t)
	rt := routeTo(backend(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, r.Header.Get("Authorization"))
	}))
	rt.Bucket, rt.HTTP = true, &api.HTTP{Logins: []api.Login{{User: "visitor", Hash: string(hash)}}}
	g.apply(rt)
	const signed, password = "AWS4-HMAC-SHA256 Credential=a", "Basic dmlzaXRvcjpzZWNyZXQ="
	for _, c := range []struct {
		method, path, authorization, connection string
		status                                  int
		passed                                  string // the Authorization that the bucket gets
	}{
		{"GET", "/b/key", "", "", 401, ""},
		{"HEAD", "/b/key", "", "", 401, ""},
		{"GET", "/b/key?X-Amz-Signature=", "", "", 401, ""},
		{"GET", "/b/key?Signature=a", "", "", 401, ""},
		{"GET", "/b/key", signed, "Authorization", 401, ""},
		{"GET", "/b/key", password, "", 200, ""},
		{"GET", "/b/key", signed, "", 200, signed},
		{"GET", "/b/key?X-Amz-Signature=a", "", "", 200, ""},
		{"POST", "/b", "", "", 200, ""},
	} {
		resp, text := g.do(c.method, c.path, nil, func(r *http.Request) {
			r.Header.Set("Authorization", c.authorization)
			r.Header.Set("Connection", c.connection)
		})
		if resp.StatusCode != c.status || c.status == 200 && text != c.passed {
			t.Errorf("%+v: %s %q", c, resp.Status, text)
		}
	}
	rt.Bucket = false
	g.apply(rt)
	if resp, _ := g.get("/b/key?X-Amz-Signature=a"); resp.StatusCode != 401 {
		t.Errorf("a signature opens a service that is no bucket: %s", resp.Status)
	}
}
