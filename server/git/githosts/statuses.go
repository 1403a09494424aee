package githosts

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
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

// SetStatus gives a commit a status. state is pending, success, failure, or error for a run that was not carried out.
func (r Repository) SetStatus(ctx context.Context, commit, name, state, text, link string) error {
	if r.gitlab() {
		state = cmp.Or(map[string]string{"pending": "running", "failure": "failed", "error": "canceled"}[state], state)
	}
	err := r.call(ctx, "POST /statuses/"+commit, object{
		"state": state, r.pick("context", "name"): name, "description": fmt.Sprintf("%.140s", text), "target_url": link,
	}, nil)
	switch status := statusOf(err); {
	case status == http.StatusBadRequest && strings.Contains(err.Error(), "Cannot transition"): // it has that state
		return nil
	case status == http.StatusUnprocessableEntity: // the commit is gone, or takes no more statuses
		return nil
	}
	return err
}
