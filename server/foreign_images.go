package server

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"regexp"
	"slices"

	"slipway/api"
	"slipway/server/auth"
	"slipway/server/calls"
)

// A repository has the name of its app. The images of a deleted app stay there while it can be restored, beside those
// of the next app with this name. A token for some apps must not find them. Their digests cannot be guessed, so it is
// enough to hide their tags.

var (
	tagsPath     = regexp.MustCompile(`^/v2/([^/]+)/tags/list$`)
	manifestPath = regexp.MustCompile(`^/v2/([^/]+)/manifests/([^/:]+)$`)
	buildTag     = regexp.MustCompile(`\.(B[A-Z]{10})$`) // SERVICE.BUILD
)

// leftByOthers reports whether a token for some apps asks for the repository of an app that does not exist now.
func (s *Server) leftByOthers(who auth.Identity, repo string) bool {
	_, exists := s.store.View().App(api.AppName(repo))
	return who.Limited() && !shared(repo) && !exists
}

// foreignTag reports whether a tag names a build that the app of its repository does not have.
func (s *Server) foreignTag(repo, tag string) bool {
	m := buildTag.FindStringSubmatch(tag)
	if m == nil || shared(repo) {
		return false
	}
	b, ok := s.store.View().Build(api.BuildID(m[1]))
	return !ok || string(b.App) != repo
}

// hideForeignTags shows tokens for some apps only the tags of the builds that their apps have.
func (s *Server) hideForeignTags(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		if who, err := s.guard.Identify(password); err != nil || !who.For(calls.Deploy).Limited() {
			next.ServeHTTP(w, r)
			return
		}
		if m := manifestPath.FindStringSubmatch(r.URL.Path); m != nil && s.foreignTag(m[1], m[2]) {
			http.Error(w, "app "+m[1]+" has no build with the tag "+m[2], http.StatusNotFound)
			return
		}
		if m := tagsPath.FindStringSubmatch(r.URL.Path); m != nil {
			listTags(w, r, next, func(tag string) bool { return s.foreignTag(m[1], tag) })
			return
		}
		next.ServeHTTP(w, r)
	})
}

// listTags answers with the registry's list of tags, without hidden ones. It has one page, because the link to another
// would name a tag.
func listTags(w http.ResponseWriter, r *http.Request, registry http.Handler, hidden func(tag string) bool) {
	r = r.Clone(r.Context())
	query := r.URL.Query()
	query.Del("n")
	r.URL.RawQuery = query.Encode()
	answer := &heldAnswer{header: http.Header{}, status: http.StatusOK}
	registry.ServeHTTP(answer, r)
	body := answer.Bytes()
	if answer.status == http.StatusOK {
		var list struct {
			Name string   `json:"name"`
			Tags []string `json:"tags"`
		}
		_ = json.Unmarshal(body, &list) // what cannot be read is not shown
		list.Tags = slices.DeleteFunc(list.Tags, hidden)
		body, _ = json.Marshal(list) // strings never fail
	}
	maps.Copy(w.Header(), answer.header)
	w.Header().Del("Content-Length")
	w.WriteHeader(answer.status)
	_, _ = w.Write(body) // an error means that the client no longer waits
}

// heldAnswer is a response that is not sent yet.
type heldAnswer struct {
	bytes.Buffer

	header http.Header
	status int
}

// Header implements http.ResponseWriter.
func (a *heldAnswer) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *heldAnswer) WriteHeader(status int) { a.status = status }
