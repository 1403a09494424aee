package githosts

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"slipway/api"
)

var githubEvents = []string{"push", "pull_request", "issue_comment", "status", "check_suite"}

// PutHook lets the host send the webhooks of a repository to a URL. It changes the hook that leads there already.
func (r Repository) PutHook(ctx context.Context, to, secret string) error {
	config := object{"url": to, "secret": secret, "content_type": "json"}
	if r.host.key != nil { // an App has one for all repositories
		return r.host.asApp(ctx, "PATCH /app/hook/config", config, nil)
	}
	body := map[api.GitKind]object{
		api.GitHub: {"active": true, "config": config, "events": githubEvents},
		api.Gitea: {"active": true, "config": config, "type": "gitea",
			"events": []string{"push", "delete", "pull_request", "issue_comment", "status"}},
		api.GitLab: {"url": to, "token": secret, "push_events": true, "merge_requests_events": true, "note_events": true,
			"pipeline_events": true},
	}[r.host.Kind]
	type hook struct {
		ID     int64
		URL    string
		Config struct{ URL string }
	}
	hooks, err := list(ctx, r, "/hooks?", whole[hook])
	if err != nil {
		return err
	}
	for _, h := range hooks {
		if cmp.Or(h.Config.URL, h.URL) == to { // Gitea cannot change a secret, so the hook is made again
			if err := r.call(ctx, fmt.Sprint("DELETE /hooks/", h.ID), nil, nil); err != nil {
				return err
			}
		}
	}
	return r.call(ctx, "POST /hooks", body, nil)
}

// StrayHook returns where GitHub sends the events of the App, if that is a domain for examples; "" otherwise.
func (h *Host) StrayHook(ctx context.Context) (string, error) {
	if h.key == nil {
		return "", nil
	}
	var config struct{ URL string }
	err := h.asApp(ctx, "GET /app/hook/config", nil, &config)
	if Missing(err) { // it has none
		return "", nil
	}
	if to, _ := url.Parse(config.URL); to == nil || to.Hostname() != "example.com" {
		return "", err
	}
	return line(config.URL), nil
}

// Proves reports whether a delivery comes from somebody who knows the secret.
func Proves(kind api.GitKind, secret string, header http.Header, body []byte) bool {
	if kind == api.GitLab {
		return secret != "" && hmac.Equal([]byte(header.Get("X-Gitlab-Token")), []byte(secret))
	}
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(body)
	want := "sha256=" + hex.EncodeToString(mac.Sum(nil))
	return secret != "" && hmac.Equal([]byte(header.Get("X-Hub-Signature-256")), []byte(want))
}

// RepositoryOf returns the ID of the repository that a delivery is about; 0 for none. Nothing else of it is used.
func RepositoryOf(body []byte) int64 {
	var about struct{ Repository, Project struct{ ID int64 } }
	if json.Unmarshal(body, &about) != nil {
		return 0
	}
	return cmp.Or(about.Project.ID, about.Repository.ID)
}
