package githosts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"slipway/api"
)

// Pull is an open pull request. Updated changes with it, and with its comments.
type Pull struct {
	api.PullRequest
	Updated string
	Draft   bool
	Labels  []string
}

// anyPull has the fields of all hosts.
type anyPull struct {
	Number, IID  int
	Title, State string
	User, Author user
	Updated      string `json:"updated_at"`
	Head, Base   struct {
		Ref, SHA string
		Repo     struct{ ID int64 }
	}
	SHA    string
	Source string `json:"source_branch"`
	Target string `json:"target_branch"`
	From   int64  `json:"source_project_id"`
	Draft  bool
	Labels []label
}

// label is an object with a name, or at GitLab the name alone.
type label struct{ Name string }

// UnmarshalJSON implements json.Unmarshaler.
func (l *label) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, &l.Name) == nil {
		return nil
	}
	return json.Unmarshal(text, (*struct{ Name string })(l))
}

// Pulls returns the open pull requests into a branch: those that changed last, and those of known.
func (r Repository) Pulls(ctx context.Context, branch string, known []int) (open []Pull, err error) {
	query := map[api.GitKind]string{
		api.GitHub: "/pulls?state=open&sort=updated&direction=desc&base=",
		api.Gitea:  "/pulls?state=open&sort=recentupdate&base_branch=",
		api.GitLab: "/merge_requests?state=opened&order_by=updated_at&target_branch=",
	}[r.host.Kind]
	var all []anyPull
	if err := r.call(ctx, paged(query+url.QueryEscape(branch)+"&", 1), nil, &all); err != nil {
		return nil, err
	}
	for _, number := range known { // that it is not in the list does not prove that it is closed
		if !slices.ContainsFunc(all, func(p anyPull) bool { return cmp.Or(p.Number, p.IID) == number }) {
			var p anyPull
			err := r.call(ctx, fmt.Sprint(r.pick("GET /pulls/", "GET /merge_requests/"), number), nil, &p)
			all = append(all, p)
			if err != nil && !Missing(err) {
				return nil, err
			}
		}
	}
	for _, p := range all {
		commit := cmp.Or(p.Head.SHA, p.SHA)
		if !slices.Contains([]string{"open", "opened", "locked"}, p.State) || cmp.Or(p.Base.Ref, p.Target) != branch ||
			!commitRule.MatchString(commit) {
			continue
		}
		var labels []string
		for _, l := range p.Labels {
			labels = append(labels, l.Name)
		}
		open = append(open, Pull{api.PullRequest{
			Number: cmp.Or(p.Number, p.IID), Title: line(p.Title), Branch: line(cmp.Or(p.Head.Ref, p.Source)), Commit: commit,
			Author: cmp.Or(p.User.name(), p.Author.name()),
			// With AGit, each reader can send Gitea a pull request that has no branch and no other repository.
			Fork: cmp.Or(p.Head.Repo.ID, p.From) != r.ID || strings.HasPrefix(p.Head.Ref, "refs/") ||
				p.Head.Ref+p.Source == "",
		}, p.Updated, p.Draft, labels})
	}
	return open, nil
}

// Touches reports whether a pull request changes a file that some patterns match. One with very many files does.
func (r Repository) Touches(ctx context.Context, pull int, paths []string) (bool, error) {
	type file struct {
		Filename string
		Previous string `json:"previous_filename"`
		New      string `json:"new_path"`
		Old      string `json:"old_path"`
	}
	files, err := list(ctx, r, fmt.Sprintf(r.pick("/pulls/%d/files?", "/merge_requests/%d/diffs?"), pull), whole[file])
	if errors.Is(err, errLongList) || Missing(err) { // or the host is too old to tell
		return true, nil
	}
	if err != nil {
		return false, fmt.Errorf("list the files of pull request %d: %w", pull, err)
	}
	if len(files) == 0 && r.gitlab() { // it works them out in the background
		return true, nil
	}
	var names []string
	for _, f := range files {
		names = append(names, f.Filename, f.Previous, f.New, f.Old)
	}
	return matchesAny(paths, names)
}

type comment struct {
	ID           int64
	Body         string
	User, Author user
}

func (c comment) writer() user { return cmp.Or(c.User, c.Author) }

func (r Repository) commentsPath(pull int) string {
	return fmt.Sprintf(r.pick("/issues/%d/comments", "/merge_requests/%d/notes"), pull)
}

// Approval says who with write access has approved; "" for nobody. Unheeded means that others have tried to.
type Approval struct {
	By       string
	Unheeded bool
}

// Approver looks for a comment that is exactly a text.
func (r Repository) Approver(ctx context.Context, pull int, text string) (Approval, error) {
	comments, err := list(ctx, r, r.commentsPath(pull)+"?", whole[comment])
	asked := map[user]bool{}
	for _, c := range comments {
		who := c.writer()
		if strings.Trim(c.Body, " \r\n`") != text || asked[who] {
			continue
		}
		asked[who] = true
		writes, failed := r.writes(ctx, who)
		if writes {
			return Approval{By: who.name()}, nil
		}
		err = cmp.Or(err, failed)
	}
	return Approval{Unheeded: len(asked) > 0}, err
}

func mayWrite(permission string) bool {
	return slices.Contains([]string{"write", "admin", "owner"}, permission)
}

// writes reports whether somebody may push to the repository.
func (r Repository) writes(ctx context.Context, who user) (bool, error) {
	var rights struct {
		Permission string
		Level      int `json:"access_level"`
	}
	err := r.call(ctx, r.pick("GET /collaborators/"+url.PathEscape(who.name())+"/permission",
		fmt.Sprint("GET /members/all/", who.ID)), nil, &rights)
	if err != nil && !Missing(err) {
		return false, err
	}
	const developer = 30
	if writes := rights.Level >= developer || mayWrite(rights.Permission); writes || r.host.Kind != api.Gitea {
		return writes, nil
	}
	return r.writesInATeam(ctx, who)
}

// writesInATeam is for Gitea, whose permission leaves out the teams that have one for each unit.
func (r Repository) writesInATeam(ctx context.Context, who user) (bool, error) {
	var teams []struct {
		ID    int64
		Units map[string]string `json:"units_map"`
	}
	err := r.call(ctx, "GET /teams", nil, &teams)
	if Missing(err) || statusOf(err) == http.StatusMethodNotAllowed { // it belongs to a user
		return false, nil
	}
	for _, team := range teams {
		if !mayWrite(team.Units["repo.code"]) {
			continue
		}
		failed := r.send(ctx, fmt.Sprintf("GET /teams/%d/members/%s", team.ID, url.PathEscape(who.name())), nil, nil)
		if failed == nil {
			return true, nil
		}
		if !Missing(failed) {
			err = failed
		}
	}
	if err != nil {
		return false, fmt.Errorf("%w; to see who is in a team, %s must be in it or own the organisation, and its token "+
			"needs the scope organization (read)", err, r.host.Account)
	}
	return false, nil
}

// PutComment edits the rack's comment that begins with a mark, or writes it, and returns its ID. id is 0 if it is not
// known: an earlier leader may still have written one.
func (r Repository) PutComment(ctx context.Context, pull int, id int64, mark, text string) (int64, error) {
	if id == 0 {
		comments, err := list(ctx, r, r.commentsPath(pull)+"?", whole[comment])
		if err != nil {
			return 0, err
		}
		for _, c := range comments {
			if c.writer().name() == r.host.Account && strings.HasPrefix(c.Body, mark) {
				id = c.ID
			}
		}
	}
	body := object{"body": mark + "\n" + text}
	if id != 0 {
		call := fmt.Sprint(r.pick("PATCH /issues/comments/", "PUT "+r.commentsPath(pull)+"/"), id)
		if err := r.call(ctx, call, body, nil); !Missing(err) {
			return id, err
		}
	}
	var made comment
	err := r.call(ctx, "POST "+r.commentsPath(pull), body, &made)
	return made.ID, err
}
