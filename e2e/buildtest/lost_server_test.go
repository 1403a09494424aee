package buildtest

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"slipway/agent/build"
	"slipway/api"
	"slipway/e2e/need"
)

// TestTheEngineReportsALostServer: the registry fails until the build begins again. The reason has to get from the
// engine's process to the builder.
func TestTheEngineReportsALostServer(t *testing.T) {
	need.Rack(t)
	t.Parallel()
	r := newRack(t)
	b := newBuilder(t, r)
	for name, c := range map[string]struct {
		method, path string
		status       int // 0 for a broken connection
		code         string
		again        bool
	}{
		"no answer about the base": {http.MethodHead, "/busybox/manifests/", 0, "", true},
		"no answer to a push":      {http.MethodPut, "/uploads/", 0, "", true},
		"an unknown upload":        {http.MethodPut, "/uploads/", http.StatusNotFound, "BLOB_UPLOAD_UNKNOWN", true},
		"an unknown layer":         {http.MethodPut, "/manifests/", http.StatusBadRequest, "MANIFEST_BLOB_UNKNOWN", true},
		"the new image is gone":    {http.MethodGet, "/hello/manifests/", http.StatusNotFound, "MANIFEST_UNKNOWN", true},
		"another refusal":          {http.MethodPut, "/manifests/", http.StatusBadRequest, "MANIFEST_INVALID", false},
	} {
		j, out := job(source{"Dockerfile": "FROM " + api.RackHost + "/library/busybox\nCOPY file /\n", "file": name})
		beganAgain := func() bool { return strings.Contains(out.String(), "a server of the rack went away") }
		r.switchTo(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			if beganAgain() || req.Method != c.method || !strings.Contains(req.URL.Path, c.path) {
				r.ServeHTTP(w, req)
				return
			}
			io.Copy(io.Discard, req.Body)
			if c.status == 0 {
				panic(http.ErrAbortHandler)
			}
			http.Error(w, `{"errors": [{"code": "`+c.code+`"}]}`, c.status)
		}))
		if _, err := build.Outlast(t.Context(), j, b.Build); (err == nil) != c.again || beganAgain() != c.again {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
