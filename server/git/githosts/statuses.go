package githosts

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
)

// Checks returns the results of the checks of a commit by name: "pending", "success" or "failure".
func (r Repository) Checks(ctx context.Context, commit string) (map[string]string, error) {
	type check struct {
		Context, Name, State, Status, Conclusion string
		Optional                                 bool `json:"allow_failure"`
	}
	type page struct {
		Statuses []check
		Runs     []check `json:"check_runs"`
		Suites   []suite `json:"check_suites"`
	}
	var all []check
	var err error
	if r.gitlab() {
		all, err = list(ctx, r, "/repository/commits/"+commit+"/statuses?", whole[check])
	} else {
		all, err = list(ctx, r, "/commits/"+commit+"/status?", func(p page) []check { return p.Statuses })
	}
	if err == nil && r.host.Kind == api.GitHub {
		var runs []check
		runs, err = list(ctx, r, "/commits/"+commit+"/check-runs?", func(p page) []check { return p.Runs })
		all = append(all, runs...)
		if statusOf(err) == http.StatusForbidden {
			err = fmt.Errorf("%w; a fine-grained token cannot read checks, so use an App or a classic token", err)
		}
	}
	if err == nil && r.host.Kind == api.GitHub {
		var suites []suite
		suites, err = list(ctx, r, "/commits/"+commit+"/check-suites?", func(p page) []suite { return p.Suites })
		for _, s := range suites {
			if s.speaks() {
				all = append(all, check{Name: s.App.Slug, Status: s.Status, Conclusion: s.Conclusion})
			}
		}
	}
	results := map[string]string{}
	for _, c := range all {
		name, result := line(cmp.Or(c.Context, c.Name)), resultOf(cmp.Or(c.Conclusion, c.State, c.Status))
		if other := results[name]; !c.Optional && other != "failure" && (other == "" || result != "success") {
			results[name] = result // of two with one name, the worse counts
		}
	}
	return results, err
}

// suite is a group of checks at GitHub, such as a workflow.
type suite struct {
	ID                 int64
	Status, Conclusion string
	Runs               int `json:"latest_check_runs_count"`
	App                struct{ Slug string }
}

// speaks reports whether a suite says what its checks do not. A job gets its check only when those that it needs have
// ended, and a workflow that cannot start has none. But each App gets a suite, which stays queued if it does not use
// it.
func (s suite) speaks() bool {
	if s.Status == "completed" {
		return s.Conclusion == "startup_failure"
	}
	return s.Runs > 0 || s.Status != "queued" || s.App.Slug == "github-actions"
}

func resultOf(word string) string {
	switch word {
	case "success", "neutral", "skipped":
		return "success"
	case "failure", "failed", "error", "warning", "cancelled", "canceled", "timed_out", "action_required", "stale",
		"startup_failure":
		return "failure"
	}
	return "pending"
}

// Status is what the rack says about a commit.
type Status struct {
	Commit, Name string
	// State is pending, success, failure, or error for a run that was not carried out. Idle means that a pending one only
	// waits, maybe for days.
	State string
	Idle  bool
	// Ref is the branch or the tag of the commit.
	Ref, Text, Link string
}

// SetStatus gives a commit a status.
func (r Repository) SetStatus(ctx context.Context, s Status) error {
	body := object{"state": s.State, r.pick("context", "name"): s.Name, "description": fmt.Sprintf("%.140s", s.Text),
		"target_url": s.Link}
	if r.gitlab() {
		if wanted, err := r.asJob(ctx, s, body); !wanted {
			return err
		}
	}
	err := r.call(ctx, "POST /statuses/"+s.Commit, body, nil)
	switch status := statusOf(err); {
	case status == http.StatusBadRequest && strings.Contains(err.Error(), "Cannot transition"): // it has that state
		return nil
	case status == http.StatusUnprocessableEntity: // the commit is gone, or takes no more statuses
		return nil
	}
	return err
}

// asJob completes a status for GitLab, or says that it should not be sent. There, a status is a job of a pipeline, and
// that cannot end, nor its merge request be merged, while the job is open. So an open job stays in its pipeline until
// it has ended. A run that only waits has none, and the rack opens no pipeline of its own.
func (r Repository) asJob(ctx context.Context, s Status, body object) (wanted bool, err error) {
	type job struct {
		Name, Status string
		Pipeline     int64 `json:"pipeline_id"`
	}
	jobs, err := list(ctx, r, "/repository/commits/"+s.Commit+"/statuses?all=true&name="+url.QueryEscape(s.Name)+"&",
		whole[job])
	open := slices.IndexFunc(jobs, func(j job) bool { return j.Name == s.Name && resultOf(j.Status) == "pending" })
	var pipelines []struct{ ID int64 } // the newest first
	if err == nil && (open < 0 || jobs[open].Pipeline == 0) {
		err = r.call(ctx, "GET /pipelines?per_page=1&sha="+s.Commit, nil, &pipelines)
	}
	switch {
	case err != nil || s.Idle && open < 0:
		return false, err
	case len(pipelines) > 0:
		body["pipeline_id"] = pipelines[0].ID
	case open >= 0:
		body["pipeline_id"] = jobs[open].Pipeline
	case s.State == "pending":
		return false, nil
	default: // without it, the commit of a fork is not found
		body["ref"] = s.Ref
	}
	body["state"] = map[string]string{"pending": "running", "success": "success", "failure": "failed",
		"error": "canceled"}[s.State]
	if s.Idle {
		body["state"] = "skipped"
	}
	return true, nil
}
