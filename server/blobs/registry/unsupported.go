package registry

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"

	"slipway/server/blobs/registry/peers"
)

var (
	referrersPath = regexp.MustCompile(`^/v2/.+/referrers/[a-z0-9]+:[0-9a-f]+$`)
	uploadsPath   = regexp.MustCompile(`^/v2/(.+)/blobs/uploads/[^/]*$`)
	otherDigest   = regexp.MustCompile(`^sha(384|512):`)
)

// onlySHA256 is the answer to other digests. Replication and GC would not know of such content.
const onlySHA256 = "the rack's registry stores content only by sha256; push the image with that digest algorithm"

// refuseReferrers answers a request for the referrers of a manifest with 404, after which clients use tags instead. It
// reports whether it has answered.
func refuseReferrers(w http.ResponseWriter, req *http.Request) bool {
	asks := referrersPath.MatchString(req.URL.Path)
	if asks {
		writeCode(w, http.StatusNotFound, "UNSUPPORTED", "the rack's registry has no referrers API; use the tag schema")
	}
	return asks
}

// refuseUnsupported refuses a write that needs an optional part of the OCI specification which the registry does not
// have, and says which. It reports whether it has answered.
func (r *Registry) refuseUnsupported(w http.ResponseWriter, req *http.Request) bool {
	why := ""
	if m := manifestPath.FindStringSubmatch(req.URL.Path); m != nil && r.may(req, m[1], ActionPush) {
		why = unsupportedManifest(req)
		if otherDigest.MatchString(m[2]) {
			why = onlySHA256
		}
	} else if m := uploadsPath.FindStringSubmatch(req.URL.Path); m != nil {
		q := req.URL.Query()
		other := otherDigest.MatchString(q.Get("digest")) || otherDigest.MatchString(q.Get("digest-algorithm")+":")
		if other && r.may(req, m[1], ActionPush) {
			why = onlySHA256
		}
	}
	if why != "" {
		writeCode(w, http.StatusBadRequest, "UNSUPPORTED", why)
	}
	return why != ""
}

// unsupportedManifest says why the manifest in a request cannot be stored; "" leaves the decision to distribution.
func unsupportedManifest(req *http.Request) string {
	var doc struct {
		SchemaVersion     int
		Config            descriptor
		Layers, Manifests []descriptor
	}
	if body, ok := peekManifest(req); !ok || json.Unmarshal(body, &doc) != nil {
		return ""
	}
	if doc.SchemaVersion != 2 {
		return fmt.Sprintf("the manifest has schemaVersion %d; the rack's registry stores only version 2", doc.SchemaVersion)
	}
	for _, d := range slices.Concat(doc.Layers, doc.Manifests, []descriptor{doc.Config}) {
		switch {
		case len(d.URLs) > 0:
			return fmt.Sprintf("layer %.80s is to be fetched from a URL, and nodes pull only from the rack; "+
				"push the image with all its layers, and without urls", d.Digest)
		case otherDigest.MatchString(d.Digest):
			return onlySHA256
		}
	}
	return ""
}

// peekManifest returns the body of a request, which can be read again. If it fails, distribution sends the error.
func peekManifest(req *http.Request) (body []byte, ok bool) {
	body, err := io.ReadAll(io.LimitReader(req.Body, peers.ManifestMax+1))
	req.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(body), req.Body), req.Body}
	return body, err == nil && len(body) <= peers.ManifestMax
}
