package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pattern"
)

// changeRow is one change of an app, as far as it has come: from a commit over its build to its deployment.
type changeRow struct {
	Number int // of its release; 0 if it has none
	Title  string
	Commit string
	Author string
	At     time.Time
	Took   time.Duration // 0 if it has not ended
	State  string
	// Says is why it has failed or waits, and Page leads to more; "" for none.
	Says, Page string
	// Back is the release to which a user can go back with it; "" for none.
	Back api.ReleaseID
}

// history has all records of the changes of an app.
type history struct {
	app         api.AppInfo
	deployments []api.Deployment
	releases    []api.ReleaseInfo
	builds      []api.BuildInfo
	proposals   []api.Proposal
	git         *api.GitInfo // nil for none
}

func (l *call) history() (*history, error) {
	h := &history{}
	var errs [6]error
	h.app, errs[0] = l.rack.App(l, l.app())
	h.deployments, errs[1] = l.rack.Deployments(l, l.app())
	h.releases, errs[2] = l.rack.Releases(l, l.app())
	h.builds, errs[3] = l.rack.Builds(l, l.app())
	h.proposals, errs[4] = l.rack.Proposals(l, l.app())
	h.git, errs[5] = l.git()
	return h, firstError(errs[:]...)
}

// lookUp returns the element of a list that has a key, or an empty one.
func lookUp[T any, K comparable](all []T, key K, keyOf func(*T) K) *T {
	for i := range all {
		if keyOf(&all[i]) == key {
			return &all[i]
		}
	}
	return new(T)
}

func (h *history) release(id api.ReleaseID) *api.ReleaseInfo {
	return lookUp(h.releases, id, func(r *api.ReleaseInfo) api.ReleaseID { return r.ID })
}

func (h *history) build(id api.BuildID) *api.BuildInfo {
	return lookUp(h.builds, id, func(b *api.BuildInfo) api.BuildID { return b.ID })
}

// runs returns those of the branch.
func (h *history) runs() []api.GitRun {
	runs := slices.Clone(cmp.Or(h.git, &api.GitInfo{}).Runs)
	return slices.DeleteFunc(runs, func(r api.GitRun) bool { return r.Pull != 0 })
}

func (h *history) numbers() map[api.ReleaseID]int {
	numbers := map[api.ReleaseID]int{}
	for i := range h.releases {
		numbers[h.releases[i].ID] = h.releases[i].Number
	}
	return numbers
}

// building returns the newest build that has not ended; nil if there is none.
func (h *history) building() *api.BuildInfo {
	if i := slices.IndexFunc(h.builds, func(b api.BuildInfo) bool { return !b.Status.Ended() }); i >= 0 {
		return &h.builds[i]
	}
	return nil
}

// rows returns a row for each change, newest first. A change is shown by the last of its records.
func (h *history) rows() (rows []changeRow) {
	shown := map[string]bool{} // releases, builds and proposals
	for i := range h.deployments {
		rows, shown[string(h.deployments[i].Release)] = append(rows, h.ofDeployment(&h.deployments[i])), true
	}
	for i := range h.proposals {
		if p := &h.proposals[i]; p.Deployment == "" {
			row := h.ofRelease(h.release(p.Change.Release))
			row.Title, row.Author, row.At, row.State = cmp.Or(row.Title, p.Summary), p.Author, p.Created, string(p.Status)
			row.Says, row.Page = cmp.Or(p.Cause, p.Problem), "proposals/"+string(p.ID)
			rows, shown[string(p.Change.Release)] = append(rows, row), true
		}
	}
	for i := range h.releases {
		if !shown[string(h.releases[i].ID)] {
			rows = append(rows, h.ofRelease(&h.releases[i]))
		}
	}
	for i := range h.builds {
		if h.builds[i].Release == "" {
			rows = append(rows, h.ofBuild(&h.builds[i]))
		}
	}
	for _, run := range h.runs() {
		if h.build(run.Build).ID == "" && run.Deployment == "" {
			rows = append(rows, changeRow{Title: run.Title, Commit: run.Commit, Author: run.Author, At: run.Created,
				State: run.Stage(), Says: run.Message})
		}
	}
	slices.SortStableFunc(rows, func(a, b changeRow) int { return b.At.Compare(a.At) })
	return rows
}

func (h *history) ofBuild(b *api.BuildInfo) changeRow {
	row := changeRow{Title: b.Description, Commit: b.GitSHA, Author: b.Author, At: b.Created, State: string(b.Status),
		Page: "builds/" + string(b.ID)}
	if _, message, ok := strings.Cut(b.Description, fmt.Sprintf("%.10s ", b.GitSHA)); ok && b.GitSHA != "" {
		row.Title = message // its commit has a place of its own
	}
	row.Says, _, _ = strings.Cut(cmp.Or(b.Failure, b.Waiting), "\n")
	if !b.Status.Ended() {
		row.State = "building"
	}
	return row
}

// releaseAndNumber is how the description of a rollback names a release. People know it by its number.
var releaseAndNumber = pattern.New(`\bR[A-Z]{10} \((v\d+)\)`)

func (h *history) ofRelease(r *api.ReleaseInfo) changeRow {
	b := h.build(r.Build)
	row := changeRow{Title: releaseAndNumber.ReplaceAllString(r.Description, "$1"), Commit: b.GitSHA,
		Author: r.Author, At: r.Created}
	if r.ID != "" && b.Release == r.ID {
		row = h.ofBuild(b)
	}
	row.Number, row.State, row.Page = r.Number, "not deployed", "releases/"+string(r.ID)
	return row
}

func (h *history) ofDeployment(d *api.Deployment) changeRow {
	r := h.release(d.Release)
	row := h.ofRelease(r)
	row.At, row.Author, row.Page = d.Created, d.Author, "deployments/"+string(d.ID)
	if d.Status.Ended() {
		row.Took = d.Ended.Sub(d.Created)
	}
	row.State = string(d.Status)
	switch {
	case d.Status == api.DeployRunning:
		row.State = "deploying"
	case d.Failure != nil:
		row.Says = d.Failure.Reason
	case d.Status != api.DeploySucceeded:
		row.Says = d.Cause
	case r.Stopped:
		row.State = "stopped"
	case d.Release == h.app.Release:
		row.State = "live"
	default:
		row.State, row.Back = "was live", r.ID
	}
	return row
}

// historyPage is the data of the page with the changes.
type historyPage struct {
	App            api.AppName
	Rows           []changeRow
	More           int
	Git            *api.GitInfo
	Gates, Deploys bool
}

// showHistory lists the changes of an app.
func showHistory(l *call) (*page, error) {
	const most = 100
	h, err1 := l.history()
	pipelines, err2 := l.rack.Pipelines(l, l.app())
	data := historyPage{App: l.app(), Git: h.git, Gates: len(pipelines) > 0, Deploys: l.deploys()}
	data.Rows, data.More = first(h.rows(), most)
	return &page{Title: l.title("Deployments"), Tab: "deployments",
		Parts: []part{{ID: "history", Data: data}}}, firstError(err1, err2)
}
