package control

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/steps/managed"
)

// The default and the largest timeout of WaitForDeploy, in seconds.
const deployWaitDefault, deployWaitMax = 30 * 60, 24 * 60 * 60

// WaitForDeploy waits until a build has been deployed, or until a deployment has ended. It succeeds only if that
// deployment succeeded. Any other outcome is an error, whose reason is build_failed, deployment_failed, cancelled,
// rejected, superseded, not_deployed, aws, awaiting_approval or timeout. It changes nothing, so you can repeat it.
func (s *Server) WaitForDeploy(ctx context.Context, r *pb.WaitForDeployRequest) (*api.DeployResult, error) {
	if (r.GetBuild() == "") == (r.GetDeployment() == "") {
		return nil, api.Errorf(api.CodeInvalid, "set either build, which Deploy returns, or deployment")
	}
	if r.GetTimeoutSeconds() < 0 || r.GetTimeoutSeconds() > deployWaitMax {
		return nil, api.Errorf(api.CodeInvalid, "timeout_seconds must be between 1 and %d", deployWaitMax)
	}
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	timeout := time.Duration(cmp.Or(r.GetTimeoutSeconds(), deployWaitDefault)) * time.Second
	wait, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var progress deployProgress
	err = s.follow(wait, v, func(v *state.View) (more bool, err error) {
		progress, err = s.progressOf(ctx, v, r)
		return progress.result == nil, err
	})
	if progress.pending != "" && wait.Err() != nil && ctx.Err() == nil {
		return nil, &api.Error{Code: api.CodeUnavailable, Reason: api.ReasonTimeout,
			Object:  cmp.Or(r.GetBuild(), r.GetDeployment()),
			Message: fmt.Sprintf("timed out after %s: %s; call WaitForDeploy again to keep waiting", timeout, progress.pending)}
	}
	return progress.result, err
}

// deployProgress has either the result of a deployment, or a description of what is still going on.
type deployProgress struct {
	result  *api.DeployResult
	pending string
}

func deployPending(format string, args ...any) (deployProgress, error) {
	return deployProgress{pending: fmt.Sprintf(format, args...)}, nil
}

func deployFailed[ID ~string](reason api.Reason, object ID, format string, args ...any) (deployProgress, error) {
	err := api.Errorf(api.CodeConflict, format, args...).Because(reason)
	err.Object = string(object)
	return deployProgress{}, err
}

// progressOf follows the IDs from a build to its proposal and its deployment. It never falls back to the app's newest
// deployment, which may be somebody else's.
func (s *Server) progressOf(ctx context.Context, v *state.View, r *pb.WaitForDeployRequest) (deployProgress, error) {
	a, err := s.findApp(ctx, v, r.GetApp())
	if err != nil {
		return deployProgress{}, err
	}
	if r.GetDeployment() != "" {
		return progressOfDeployment(v, a, api.DeploymentID(r.GetDeployment()))
	}
	b, err := releases.FindBuild(v, a, r.GetBuild())
	switch {
	case err != nil:
		return deployProgress{}, err
	case !b.Status.Ended():
		return deployPending("build %s has not finished (%s)", b.ID, cmp.Or(buildWaitingReason(v, b), string(b.Status)))
	case b.Cancelled:
		return deployFailed(api.ReasonCancelled, b.ID, "build %s was cancelled: %s", b.ID, b.Failure)
	case b.Status != api.BuildComplete:
		return deployFailed(api.ReasonBuildFailed, b.ID, "build %s failed: %s", b.ID, b.Failure)
	case b.Deployment != "":
		return progressOfDeployment(v, a, b.Deployment)
	case b.Proposal == "":
		return deployFailed(api.ReasonNotDeployed, b.ID, "build %s did not start a deployment; call Promote with its "+
			"release, and wait for that deployment", b.ID)
	}
	p, ok := v.Proposal(state.ProposalKey{App: a.Name, ID: b.Proposal})
	if !ok {
		return deployProgress{}, api.NotFound("proposal", string(b.Proposal), nil)
	}
	if p.Deployment != "" {
		return progressOfDeployment(v, a, p.Deployment)
	}
	return progressOfProposal(s.proposalInfo(ctx, v, p), r.GetWaitForApproval())
}

// progressOfProposal is for a proposal that has no deployment.
func progressOfProposal(p api.Proposal, waitForApproval bool) (deployProgress, error) {
	switch p.Status {
	case api.ProposalWaiting:
	case api.ProposalRejected:
		return deployFailed(api.ReasonRejected, p.ID, "proposal %s was rejected: %s", p.ID, p.Cause)
	case api.ProposalStale:
		return deployFailed(api.ReasonSuperseded, p.ID, "proposal %s is out of date: %s", p.ID, p.Cause)
	default:
		return deployFailed(api.ReasonDeploymentFailed, p.ID, "proposal %s was not deployed: %s", p.ID, p.Cause)
	}
	var closed []string
	for _, gate := range p.Gates {
		if gate.Open {
			continue
		}
		if gate.Name == api.GateApproval && !waitForApproval {
			return deployFailed(api.ReasonAwaitingApproval, p.ID, "nothing is deployed yet: proposal %s needs approval; "+
				"set wait_for_approval to wait for it, or see: slipway pipeline proposals -a %s", p.ID, p.App)
		}
		closed = append(closed, gate.Text)
	}
	return deployPending("proposal %s is waiting (%s)", p.ID, cmp.Or(strings.Join(closed, "; "), "its gates are open"))
}

func progressOfDeployment(v *state.View, a *api.App, id api.DeploymentID) (deployProgress, error) {
	d, err := findDeployment(v, a, string(id))
	switch {
	case err != nil:
		return deployProgress{}, err
	case !d.Status.Ended():
		return deployPending("deployment %s has not finished (%s)", id, cmp.Or(d.Cause, string(d.Status)))
	case d.Status == api.DeploySucceeded:
		return progressAfterRollout(v, a, d)
	case d.Status == api.DeployCancelled:
		return deployFailed(api.ReasonCancelled, id, "deployment %s was cancelled: %s", id, d.Cause)
	case d.Status == api.DeploySuperseded:
		return deployFailed(api.ReasonSuperseded, id, "deployment %s was superseded: %s", id, d.Cause)
	}
	return deployFailed(api.ReasonDeploymentFailed, id, "deployment %s failed: %s", id, d.Cause)
}

// progressAfterRollout also waits for AWS to accept the release's changes to resources, as the CLI does.
func progressAfterRollout(v *state.View, a *api.App, d *api.Deployment) (deployProgress, error) {
	result := &api.DeployResult{App: a.Name, Release: d.Release, Deployment: d.ID, URLs: urlsOfRelease(v, d.Release),
		Plan: d.Plan, Warnings: planWarnings(d.Plan)}
	if d.Release != a.Release {
		return deployProgress{result: result}, nil
	}
	for _, unmet := range managed.Unmet(v, a) {
		switch unmet.Status {
		case api.UnmetAsked:
			return deployPending("AWS has not accepted the change of %s yet", unmet.Resource)
		case api.UnmetRefused:
			return deployFailed(api.ReasonAWS, d.ID, "release %s is live, but AWS refused to change %s: %s", d.Release,
				unmet.Resource, unmet.Text)
		}
		result.Warnings = append(result.Warnings, fmt.Sprintf("%s: %s", unmet.Resource, unmet.Text))
	}
	return deployProgress{result: result}, nil
}

func planWarnings(plan *api.DeploymentPlan) []string {
	if !plan.Destructive() {
		return plan.ImageWarnings()
	}
	return append([]string{"this deployment " + plan.Losses()}, plan.ImageWarnings()...)
}

func urlsOfRelease(v *state.View, id api.ReleaseID) map[api.ServiceName]string {
	urls := map[api.ServiceName]string{}
	release, ok := v.Release(id)
	if !ok {
		return urls
	}
	for i := range release.Services {
		if info := serviceInfo(v, release.App, release, &release.Services[i]); info.URL != "" {
			urls[info.Name] = info.URL
		}
	}
	return urls
}
