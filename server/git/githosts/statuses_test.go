package githosts

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"slipway/api"
)

func TestAWorkflowBetweenTwoJobsIsPending(t *testing.T) {
	const commit = "GET /repos/acme/shop/commits/" + sha
	for suite, results := range map[string]string{
		`"status": "in_progress", "app": {"slug": "github-actions"}`: "map[build:success github-actions:pending]",
		`"status": "queued", "app": {"slug": "github-actions"}`:      "map[build:success github-actions:pending]",
		`"status": "queued", "app": {"slug": "unused"}`:              "map[build:success]",
		`"status": "completed", "conclusion": "success"`:             "map[build:success]",
	} {
		h, _ := serve(t, api.GitHost{Kind: api.GitHub}, "token", map[string]string{
			commit + "/status":       `{"statuses": []}`,
			commit + "/check-runs":   `{"check_runs": [{"name": "build", "status": "completed", "conclusion": "success"}]}`,
			commit + "/check-suites": `{"check_suites": [{` + suite + `}]}`,
		})
		want(t, results)(h.Repository(7, "acme/shop").Checks(t.Context(), sha))
	}
}

func TestAFineGrainedTokenReadsNoChecks(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/check-") {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = w.Write([]byte(`{"message": "Resource not accessible by personal access token"}`)) // the client notices
	}))
	defer s.Close()
	h, err := New(api.GitHost{Kind: api.GitHub, URL: s.URL}, "token", nil)
	must(t, err)
	if _, err := h.Repository(7, "acme/shop").Checks(t.Context(), sha); err == nil ||
		!strings.Contains(err.Error(), "use an App or a classic token") {
		t.Error(err)
	}
}

func TestAStatusAtGitLabHoldsUpNoPipeline(t *testing.T) {
	const open = `[{"name": "n", "status": "running", "pipeline_id": 4}]`
	for _, c := range []struct {
		jobs, pipelines string
		status          Status
		sent            string
	}{
		{`[]`, `[{"id": 5}]`, Status{State: "pending"}, `"pipeline_id":5,"state":"running"`},
		{`[]`, `[{"id": 5}]`, Status{State: "pending", Idle: true}, `<nil>`},
		{`[]`, `[]`, Status{State: "pending"}, `<nil>`},
		{`[]`, `[]`, Status{State: "success", Ref: "main"}, `"ref":"main","state":"success"`},
		{open, `[{"id": 5}]`, Status{State: "failure"}, `"pipeline_id":4,"state":"failed"`},
		{open, `[{"id": 5}]`, Status{State: "pending", Idle: true}, `"pipeline_id":4,"state":"skipped"`},
	} {
		h, sent := serve(t, api.GitHost{Kind: api.GitLab}, "token", map[string]string{
			"GET /projects/7/repository/commits/" + sha + "/statuses": c.jobs, "GET /projects/7/pipelines": c.pipelines,
			"POST /projects/7/statuses/" + sha: `{}`,
		})
		c.status.Commit, c.status.Name = sha, "n"
		must(t, h.Repository(7, "acme/shop").SetStatus(t.Context(), c.status))
		if got := sent("POST /projects/7/statuses/" + sha); !strings.Contains(got, c.sent) {
			t.Errorf("%+v: sent %s", c, got)
		}
	}
}
