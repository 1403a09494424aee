package git

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

const (
	// checksSettle is how long other systems have to announce their checks, unless the connection names them.
	checksSettle = 30 * time.Second
	// checksMax is how long a run waits for checks.
	checksMax = 2 * time.Hour
	// OwnChecks begins the names of the statuses that racks give to commits.
	OwnChecks = "slipway/"
)

// advance moves each run as far as the state allows.
func (p *pass) advance() {
	newer := map[int]api.GitRunStatus{} // by pull request: of a later run, if possible one that has got past waiting
	for _, r := range p.runs {
		later := newer[r.Pull]
		if later == "" || !overtakes(later) {
			newer[r.Pull] = r.Status
		}
		b, built := p.v.Build(r.Build)
		why := p.unwanted(r, later, built)
		if built && !b.Status.Ended() && (why != "" || r.Status.Ended()) {
			p.cancel(b)
		}
		if r.Status.Ended() {
			continue
		}
		p.Busy = true
		switch {
		case built:
			p.followBuild(r, b, why)
		case why != "":
			p.move(r, api.RunSuperseded, why)
		case r.Status == api.RunWaiting && r.Pull == 0:
			status, message := p.checks(r)
			p.move(r, status, message)
		case r.Status == api.RunWaiting:
			p.admit(r)
		case r.Status != api.RunQueued:
			p.move(r, api.RunFailed, "its build is gone")
		case p.olderBuilds(r):
		case r.Pull == 0:
			p.task(Build, r.Number)
		default:
			p.prepare(r)
		}
		if len(p.Commands) > 0 {
			return
		}
	}
}

// overtakes reports whether a run with a status makes the builds of older runs useless.
func overtakes(s api.GitRunStatus) bool { return s != api.RunWaiting && s != api.RunBlocked }

// unwanted returns why a run should stop; "" if it should not. later is the status of a later run.
func (p *pass) unwanted(r *api.GitRun, later api.GitRunStatus, built bool) string {
	pull, ok := p.v.Pull(r.App, r.Pull)
	switch {
	case !p.g.Ended.IsZero():
		return "the app was disconnected"
	case r.Pull != 0 && (!ok || !pull.Closed.IsZero()):
		return "the preview was removed"
	case later != "" && (overtakes(later) || r.Status == api.RunWaiting && !built):
		return "there is a newer run"
	}
	return ""
}

// olderBuilds reports whether the build of an older run has not ended yet. It could still be deployed.
func (p *pass) olderBuilds(r *api.GitRun) bool {
	return slices.ContainsFunc(p.runs, func(old *api.GitRun) bool {
		b, ok := p.v.Build(old.Build)
		return old.Pull == r.Pull && ok && !b.Status.Ended()
	})
}

func (p *pass) cancel(b *api.Build) {
	const why = "cancelled by the rack: its commit is not wanted any more"
	p.Busy = true
	if q, ok := p.v.Process(b.Process); !ok || !q.Live() {
		p.do(p.v.CancelBuild(b.ID, why))
	} else if q.Desired == api.DesiredRun { // the build ends with it
		p.do(state.StopProcess{Process: q.ID, Reason: why})
	}
}

func (p *pass) move(r *api.GitRun, status api.GitRunStatus, message string) {
	if message = fmt.Sprintf("%.1000s", message); r.Status != status || r.Message != message {
		p.do(state.MoveGitRun{App: r.App, Number: r.Number, Status: status, Message: message})
	}
}

// checks returns what follows from the other checks of a commit.
func (p *pass) checks(r *api.GitRun) (api.GitRunStatus, string) {
	if !p.g.Wait {
		return api.RunQueued, ""
	}
	var results map[string]string
	if p.Seen != nil {
		results = p.Seen.Checks[r.Commit]
	}
	by := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(results)) {
		if !strings.HasPrefix(name, OwnChecks) {
			by[results[name]] = append(by[results[name]], name)
		}
	}
	for _, name := range p.g.Checks {
		if results[name] == "" {
			by["pending"] = append(by["pending"], name)
		}
	}
	awaited := cmp.Or(strings.Join(by["pending"], ", "), "the checks of the commit")
	switch {
	case len(by["failure"]) > 0:
		return api.RunBlocked, "checks have failed: " + strings.Join(by["failure"], ", ")
	case len(by["pending"]) == 0 && len(by["success"]) > 0 &&
		(len(p.g.Checks) > 0 || p.Seen.At.Sub(r.Created) >= checksSettle):
		return api.RunQueued, ""
	case p.Now.Sub(r.Created) > checksMax:
		return api.RunBlocked, fmt.Sprintf("no result within %d hours of: %s", checksMax/time.Hour, awaited)
	}
	return api.RunWaiting, "waits for " + awaited
}

// followBuild follows a run that has its build. unwanted is why it should stop, or "".
func (p *pass) followBuild(r *api.GitRun, b *api.Build, unwanted string) {
	d := p.deploymentOf(r, b)
	switch {
	case !b.Status.Ended():
		p.move(r, api.RunBuilding, "")
	case d == nil && unwanted != "":
		key := state.ProposalKey{App: b.App, ID: b.Proposal}
		if held, ok := p.v.Proposal(key); ok && held.Status == api.ProposalWaiting { // or it could still be approved
			p.do(state.EndProposal{Proposal: key, Status: api.ProposalStale, Cause: unwanted})
		}
		p.move(r, api.RunSuperseded, unwanted)
	case b.Status == api.BuildFailed:
		p.move(r, api.RunFailed, fmt.Sprintf("build %s: %s", b.ID, b.Failure))
	case d == nil:
		p.followProposal(r, b)
	case r.Deployment != d.ID:
		p.do(state.MoveGitRun{App: r.App, Number: r.Number, Status: api.RunDeploying, Deployment: d.ID})
	case !d.Status.Ended():
	case d.Status == api.DeploySuperseded || d.Status != api.DeploySucceeded && unwanted != "" && d.Failure == nil:
		p.move(r, api.RunSuperseded, d.Cause)
	case d.Status != api.DeploySucceeded:
		p.move(r, api.RunFailed, fmt.Sprintf("deployment %s: %s", d.ID, d.Cause))
	case r.Pull != 0:
		p.seed(r, unwanted)
	default:
		p.move(r, api.RunLive, "")
	}
}

// deploymentOf returns the newest deployment of a build, which may have other variables than the first; nil for none.
func (p *pass) deploymentOf(r *api.GitRun, b *api.Build) *api.Deployment {
	if d, ok := p.v.Deployment(r.Deployment); ok && d.Status != api.DeploySuperseded {
		return d
	}
	for d := range p.v.Deployments(b.App) {
		if release, ok := p.v.Release(d.Release); ok && release.Build == b.ID {
			return d
		}
	}
	return nil
}

// followProposal follows a build that the gates of its app hold back.
func (p *pass) followProposal(r *api.GitRun, b *api.Build) {
	switch held, ok := p.v.Proposal(state.ProposalKey{App: b.App, ID: b.Proposal}); {
	case !ok:
		p.move(r, api.RunFailed, fmt.Sprintf("build %s was not deployed", b.ID))
	case held.Status == api.ProposalWaiting:
		p.move(r, api.RunHeld, fmt.Sprintf("see: slipway proposals -a %s", b.App))
	case held.Status == api.ProposalStale:
		p.move(r, api.RunSuperseded, held.Cause)
	default:
		p.move(r, api.RunFailed, fmt.Sprintf("proposal %s is %s: %s", held.ID, held.Status, held.Cause))
	}
}
