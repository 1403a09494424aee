package updates

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/crashlog"
	"slipway/raftstore/state"
)

// cloneLife is when a clone goes whose trial has not ended.
const cloneLife = 24 * time.Hour

// Next returns what the trial of a proposal needs now: a command, or a visit of its clone, whose result goes to
// Visited. With neither, it waits.
func Next(v *state.View, p *state.Proposal, ids *api.IDs, now time.Time) (cmd state.Command, visit bool) {
	a, _ := v.App(p.App) // or the proposal is stale
	t := p.Trial
	switch t.Stage {
	case api.TrialNew:
		return fetch(v, a, p, ids), false
	case api.TrialFetch:
		return clone(v, a, p, ids, now), false
	case api.TrialPassed:
		return nil, false
	}
	if c, ok := v.Clone(t.Cloning); ok && c.Failure != "" {
		return untried(p, c.Failure), false
	} else if ok && c.Ended.IsZero() {
		return nil, false
	}
	if tried, ok := v.App(t.Clone); !ok || !tried.Trial || tried.Deleting {
		return untried(p, fmt.Sprintf("its clone %s was deleted", t.Clone)), false
	}
	if t.Stage == api.TrialClone {
		return nil, true
	}
	d, why := deploymentOf(v, t)
	switch {
	case why != "":
		return untried(p, why), false
	case d == nil || !d.Status.Ended() && d.Status != api.DeployRollingBack:
		return nil, false
	case d.Status == api.DeploySucceeded:
		return nil, true
	case d.Failure == nil:
		return untried(p, fmt.Sprintf("deployment %s of its clone was %s", d.ID, d.Status)), false
	case t.Stage == api.TrialBack:
		return passed(p, "do not start afterwards: "+explain(d.Failure)), false
	case d.Failure.Process == "": // such as for lack of room
		return untried(p, d.Failure.Reason), false
	}
	return broken(p, "do not start on a copy of the data: "+explain(d.Failure)), false
}

// deploymentOf returns the deployment that a trial waits for; nil if it has not begun. why says that it never will.
func deploymentOf(v *state.View, t *api.Trial) (d *api.Deployment, why string) {
	id := t.Back
	if t.Stage == api.TrialUpdate {
		b, ok := v.Build(t.Build)
		if !ok || b.Status == api.BuildFailed {
			return nil, "its clone has not got the images: " + cmp.Or(b, &api.Build{}).Failure
		}
		id = b.Deployment
	}
	d, _ = v.Deployment(id)
	return d, ""
}

func explain(f *api.Failure) string {
	text := f.Reason
	for _, line := range crashlog.Evidence(f.Lines) {
		text += fmt.Sprintf("; its %.200s", line)
	}
	return text
}

func move(p *state.Proposal, to api.TrialStage) state.MoveTrial {
	cmd := state.MoveTrial{Proposal: p.Key(), From: p.Trial.Stage, Trial: *p.Trial}
	cmd.Trial.Stage = to
	return cmd
}

// untried ends a trial that says nothing about the images. The next night has another.
func untried(p *state.Proposal, why string) state.Command {
	return state.EndProposal{Proposal: p.Key(), Status: api.ProposalFailed, Cause: "the update was not tried: " + why}
}

func broken(p *state.Proposal, how string) state.Command {
	cmd := move(p, p.Trial.Stage)
	cmd.Trial.Broken, cmd.Failure = true, "the new images "+how
	return cmd
}

// passed ends a trial whose new images work. wrong says what the old ones do afterwards; "" if they work.
func passed(p *state.Proposal, wrong string) state.Command {
	cmd := move(p, api.TrialPassed)
	if wrong == "" {
		cmd.Trial.Result += "; the old images still work afterwards"
		return cmd
	}
	cmd.Trial.Result += "; the old images do NOT work afterwards"
	cmd.Warnings = []string{"to go back, you must also restore the backup that precedes the update, because the old " +
		"images " + wrong}
	return cmd
}

// Followed returns the services of a release whose images an update replaces. A database keeps its image.
func Followed(r *api.Release) []api.ServiceSpec {
	return slices.DeleteFunc(slices.Clone(r.Services), func(s api.ServiceSpec) bool {
		return s.Build != nil || s.Resource != ""
	})
}

// Refusal says why the updates of an app cannot be tried; "" if they can.
func Refusal(v *state.View, a *api.App) string {
	r, ok := v.Release(a.Release)
	switch {
	case !ok || r.Stopped || v.TargetRelease(a) != a.Release:
		return "the app does not run, or is being deployed"
	case waitsForDeployment(v, r):
		return "the app has variables that were set and not deployed; deploy them: slipway promote -a " + string(a.Name)
	case len(Followed(r)) == 0:
		return "no service of the app runs an image"
	case len(r.Managed) > 0:
		return "the app has resources at AWS, whose data a clone does not get"
	}
	for _, s := range r.Services {
		mounts := slices.Concat(s.Mounts, cmp.Or(s.InitContainer, &api.InitContainer{}).Mounts)
		if slices.ContainsFunc(mounts, func(m api.Mount) bool { return m.Share != "" && !m.ReadOnly }) {
			return fmt.Sprintf("a clone would write to the NFS server of %s", s.Name)
		}
	}
	for n := range v.Nodes() {
		if n.Capacity.CPU > 0 && (n.NoIsolation() != "" || n.Outdated()) {
			return fmt.Sprintf("node %s cannot keep a clone from the internet; see: slipway nodes", n.Name)
		}
	}
	return ""
}

// waitsForDeployment reports whether the newest release has other variables than the active one. An update would
// either deploy them untried, or lose them.
func waitsForDeployment(v *state.View, active *api.Release) bool {
	for newest := range v.Releases(active.App) {
		return newest.EnvDigest != active.EnvDigest
	}
	return false
}

// fetch begins the build that looks the tags up.
func fetch(v *state.View, a *api.App, p *state.Proposal, ids *api.IDs) state.Command {
	if why := Refusal(v, a); why != "" {
		return untried(p, why)
	}
	runs, ok := v.Build(p.Build)
	if !ok {
		return untried(p, "the build of the app is gone")
	}
	r, _ := v.Release(a.Release)
	cmd := move(p, api.TrialFetch)
	cmd.Trial.Fetch = ids.Build()
	cmd.Build = &api.Build{
		ID: cmd.Trial.Fetch, App: a.Name, Author: p.Author, Description: "looks for new images",
		Options: api.BuildOptions{Update: p.ID},
	}
	followed := Followed(r)
	for _, s := range runs.Services { // these have the logins of their registries
		if slices.ContainsFunc(followed, func(f api.ServiceSpec) bool { return f.Name == s.Name }) {
			cmd.Build.Services = append(cmd.Build.Services, s)
		}
	}
	return cmd
}

// clone begins the clone, if the build has found images that are worth a trial.
func clone(v *state.View, a *api.App, p *state.Proposal, ids *api.IDs, now time.Time) state.Command {
	b, fetched := v.Build(p.Trial.Fetch)
	runs, known := v.Build(p.Build)
	switch {
	case !fetched || !known:
		return untried(p, "its build is gone")
	case b.Status == api.BuildFailed:
		return untried(p, b.Failure)
	case !b.Status.Ended():
		return nil
	}
	cmd, digests := move(p, api.TrialClone), sha256.New()
	var names []string
	for _, s := range b.Services {
		if found := b.Images[s.Name].Digest; found != runs.Images[s.Name].Digest {
			cmd.Trial.Services, names = append(cmd.Trial.Services, s.Name), append(names, string(s.Name))
			fmt.Fprintln(digests, s.Name, found)
		}
	}
	cmd.Trial.Images = fmt.Sprintf("%x", digests.Sum(nil))
	if why := needless(v, p, &cmd.Trial, b); why != "" {
		return state.EndProposal{Proposal: p.Key(), Status: api.ProposalNeedless, Cause: why}
	}
	stem := strings.TrimRight(fmt.Sprintf("%.30s", a.Name), "-")
	name := api.AppName(stem + "-" + strings.ToLower(string(p.ID)))
	cmd.Summary = "update " + strings.Join(names, ", ") + " to the newest image"
	cmd.Trial.Clone, cmd.Trial.Cloning = name, ids.Operation()
	cmd.Clone = &state.BeginClone{Clone: cmd.Trial.Cloning, Release: a.Release, Data: true, App: api.App{
		Name: name, Origin: a.Name, Team: a.Team, Closed: true, Confined: true, Trial: true, Expires: now.Add(cloneLife),
	}}
	return cmd
}

// needless says why the images that were found get no trial; "" if they get one. By itself, the rack does not try again
// what is broken or was rejected.
func needless(v *state.View, p *state.Proposal, t *api.Trial, fetch *api.Build) string {
	if len(t.Services) == 0 && fetch.Unconfirmed() {
		return "the app runs the mirror's images, which may be out of date, because only the mirror answered for their tags"
	}
	if len(t.Services) == 0 {
		return "the app runs the newest images"
	}
	for _, old := range v.Proposals(p.App) {
		if p.Author == "rack" && old.Trial != nil && old.Trial.Images == t.Images &&
			(old.Trial.Broken || old.Status == api.ProposalRejected) {
			return fmt.Sprintf("proposal %s had the same images", old.ID)
		}
	}
	return ""
}

// Visited returns the next stage of a trial whose clone has shown some pages. After the first visit, the caller adds
// the build that gives the clone the new images.
func Visited(v *state.View, p *state.Proposal, pages []api.TrialPage, ids *api.IDs) state.Command {
	t := p.Trial
	tried, _ := v.App(t.Clone) // Next has seen it
	faults := newFaults(t.Before, pages)
	switch {
	case t.Stage == api.TrialClone:
		cmd := move(p, api.TrialUpdate)
		cmd.Trial.Old, cmd.Trial.Build, cmd.Trial.Before = tried.Release, ids.Build(), pages
		return cmd
	case t.Stage == api.TrialBack && faults != "":
		return passed(p, "then show a broken page: "+faults)
	case t.Stage == api.TrialBack:
		return passed(p, "")
	case faults != "":
		return broken(p, "show a broken page on a copy of the data: "+faults)
	}
	d, _ := deploymentOf(v, t)
	cmd := move(p, api.TrialBack)
	cmd.Trial.Result = fmt.Sprintf("the new images start on a copy of the data in %s, %s",
		max(d.Ended.Sub(d.Created).Round(time.Second), time.Second), describePages(pages))
	cmd.Trial.Back = ids.Deployment()
	cmd.Deployment = &state.CreateDeployment{AtOnce: true, Deployment: api.Deployment{
		ID: cmd.Trial.Back, App: t.Clone, Release: t.Old, Author: p.Author, Hooked: true,
	}}
	return cmd
}

// newFaults returns what is wrong with the pages that had fewer faults before; "" if there is none. The texts of faults
// have the names of files, which change with each version.
func newFaults(before, now []api.TrialPage) string {
	var found []string
	for _, page := range now {
		i := slices.IndexFunc(before, func(old api.TrialPage) bool { return old.Service == page.Service })
		if i >= 0 && page.Installer && !before[i].Installer {
			found = append(found, fmt.Sprintf("%s: it leads to its installer, as if it had no data", page.Service))
			continue
		}
		if i < 0 || len(page.Faults) <= len(before[i].Faults) {
			continue
		}
		fresh := slices.IndexFunc(page.Faults, func(f string) bool { return !slices.Contains(before[i].Faults, f) })
		found = append(found, fmt.Sprintf("%s: %s", page.Service, page.Faults[max(fresh, 0)]))
	}
	return strings.Join(found, "; ")
}

// describePages says how much the visits have shown.
func describePages(pages []api.TrialPage) string {
	for _, page := range pages {
		if len(page.Faults) > 0 {
			return fmt.Sprintf("but a visit of %s proves little, for it finds faults with the old images too: %s",
				page.Service, page.Faults[0])
		}
	}
	if len(pages) == 0 {
		return "and the app has no page to visit"
	}
	return "and their pages load"
}
