package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// WatchDeployment prints the plan of a deployment and follows it to its end; id "" is the newest. If it does not
// succeed, the result is an error, and the evidence is printed.
func (s CLI) WatchDeployment(ctx context.Context, rack *client.Client, app api.AppName, id string, idOnly bool) error {
	last, err := s.showProgress(ctx, rack, app, id, true)
	if err != nil {
		return err
	}
	return s.reportDeployment(ctx, rack, last, idOnly)
}

// showProgress shows a deployment until it ends, and returns its last update. If the rack becomes unavailable for a
// while, it reconnects.
func (s CLI) showProgress(
	ctx context.Context, rack *client.Client, app api.AppName, id string, withPlan bool,
) (last api.DeploymentUpdate, err error) {
	board := s.newProgress()
	var drawing sync.Mutex
	work := deploymentWork(app)
	work.Say = func(text string) {
		drawing.Lock()
		defer drawing.Unlock()
		board.leave()
		s.Say("%s", text)
	}
	err = s.FollowStream(ctx, work, id != "", func(ctx context.Context, heard func()) error {
		err := rack.WatchDeployment(ctx, app, id, func(u api.DeploymentUpdate) error {
			heard()
			last, id = u, string(u.Deployment.ID)
			drawing.Lock()
			defer drawing.Unlock()
			if withPlan {
				withPlan = false
				s.sayPlan(u.Deployment.Plan, version(u.Release.Number))
			}
			board.show(u)
			return nil
		})
		drawing.Lock()
		defer drawing.Unlock()
		board.leave()
		if err == nil && !last.Deployment.Status.Ended() {
			return api.Errorf(api.CodeUnavailable, "the rack ended the stream of deployment %s", id)
		}
		return err
	})
	if err == nil || shell.IsAbandoned(err) || id == "" {
		return last, err
	}
	return last, fmt.Errorf("%w; %s", err, work.Then)
}

// reportDeployment prints the result of a deployment that has ended.
func (s CLI) reportDeployment(
	ctx context.Context, rack *client.Client, last api.DeploymentUpdate, idOnly bool,
) (err error) {
	defer s.sayWarnings(last.Deployment.Receipt)
	if last.Deployment.Status != api.DeploySucceeded {
		return s.deploymentFailed(ctx, rack, last)
	}
	defer s.warnOfDetachBackup(&last.Deployment)
	defer s.sayUncertified(last)
	defer s.sayFinishing(last.Processes, last.AfterHook)
	refused := s.reportUnmet(ctx, rack, last)
	switch {
	case idOnly:
		err = s.Println(string(last.Deployment.Release))
	case refused != nil && s.JSON:
		err = s.printWithError(ctx, last.Deployment, refused)
	default:
		err = s.Print(last.Deployment, func() error { return s.printURLs(last) })
		s.visitFirst(ctx, last)
	}
	return cmp.Or(err, refused)
}

// sayWarnings prints what the nodes have noticed during a deployment. r may be nil.
func (s CLI) sayWarnings(r *api.Receipt) {
	for _, service := range cmp.Or(r, &api.Receipt{}).Services {
		for _, text := range service.Warnings {
			fmt.Fprintf(s.Err, "WARNING: %s\n", shell.OneLine(text))
		}
	}
}

// deploymentFailed prints the details of a deployment that did not succeed, and returns its error.
func (s CLI) deploymentFailed(ctx context.Context, rack *client.Client, u api.DeploymentUpdate) error {
	d := &u.Deployment
	name := fmt.Sprintf("deployment %s of release %s (v%d)", d.ID, d.Release, u.Release.Number)
	previous := "release " + string(d.Previous)
	if s.brief() && !s.JSON {
		name, previous = "the deployment of "+version(u.Release.Number), s.nameRelease(ctx, rack, d.App, d.Previous)
	}
	err := &shell.ExitError{Code: shell.ExitRolledBack, Err: deploymentError(d, name, previous)}
	if len(d.Rehearsal.Broken()) > 0 && d.Rehearsal.Status == api.RehearsalFailed { // it only lacks consent
		err.Code = shell.ExitConflict
	}
	if s.JSON {
		if err := s.printWithError(ctx, u.Deployment, err); err != nil {
			return err
		}
	}
	printFailure(s.Err, d.Failure, false)
	return err
}

// printWithError prints one JSON document for a deployment and the error that the command ends with.
func (s CLI) printWithError(ctx context.Context, d api.Deployment, err error) error {
	return s.PrintJSON(struct {
		api.Deployment
		shell.Failed
	}{d, shell.Failed{Error: s.Problem(ctx, err)}})
}

// printURLs prints the URLs of the services after a successful deployment.
func (s CLI) printURLs(u api.DeploymentUpdate) error {
	if u.Release.Stopped {
		if warning := u.Deployment.FinalBackup.Warning(); warning != "" {
			s.Say("Warning: %s", shell.OneLine(warning))
		}
		return s.Println(fmt.Sprintf("%s is stopped; to start it: slipway apps start %[1]s", u.Deployment.App))
	}
	var lines []string
	for _, service := range u.Services {
		if !s.brief() || worthReporting(u, service) {
			lines = append(lines, s.resultLine(u, service))
		}
	}
	if len(lines) == 0 && s.brief() {
		lines = append(lines, s.Paint(s.Out, shell.Green, fmt.Sprintf("%s v%d is live", u.Deployment.App, u.Release.Number)))
	}
	for _, line := range lines {
		if err := s.Println(line); err != nil {
			return err
		}
	}
	return nil
}

// worthReporting reports whether a person wants to read about a service after a deployment: it has changed or run, or
// it has one of the app's URLs. For a resource without a URL, the progress has said all.
func worthReporting(u api.DeploymentUpdate, service api.ServiceInfo) bool {
	isResource := service.Name.Resource().Service() == service.Name
	if isResource && service.URL == "" {
		return false
	}
	if service.URL != "" && !isResource || ranOnce(u, service.Name) {
		return true
	}
	if plan := u.Deployment.Plan; plan != nil {
		return !slices.ContainsFunc(plan.Services, func(p api.PlannedService) bool {
			return p.Service == service.Name && p.Action == api.PlanKeep
		})
	}
	return !allKept(receiptOf(u.Deployment, service))
}

func allKept(r api.ServiceReceipt) bool { return r.Kept > 0 && r.Kept == r.Ready }

// ranOnce reports whether a deployment ran a service that runs once.
func ranOnce(u api.DeploymentUpdate, service api.ServiceName) bool {
	return slices.ContainsFunc(u.Processes, func(p api.ProcessInfo) bool {
		return p.Service == service && p.Kind == api.KindRun && p.Command == string(api.HookOnce)
	})
}

// resultLine describes a service after a successful deployment.
func (s CLI) resultLine(u api.DeploymentUpdate, service api.ServiceInfo) string {
	end := receiptOf(u.Deployment, service)
	if end.Done || ranOnce(u, service.Name) {
		return fmt.Sprintf("%s v%d has run to its end", service.Name, u.Release.Number)
	}
	how := shell.FormatDuration(deployDuration(u.Deployment))
	if allKept(end) {
		how = "kept"
	}
	live := s.Paint(s.Out, shell.Green, fmt.Sprintf("%s v%d is live", service.Name, u.Release.Number))
	text := fmt.Sprintf("%s (%d/%d, %s)", live, end.Ready, end.Count, how)
	if service.URL != "" {
		text += " " + service.URL
	}
	if s.brief() && len(service.Domains) > 0 {
		text += ", " + strings.Join(service.Domains, ", ")
	}
	return text
}

// receiptOf returns the copies of a service at the end of a deployment. By now, the next deployment may have started
// others. Without a receipt, it returns those of now.
func receiptOf(d api.Deployment, now api.ServiceInfo) api.ServiceReceipt {
	if d.Receipt != nil {
		for _, s := range d.Receipt.Services {
			if s.Service == now.Name {
				return s
			}
		}
	}
	return api.ServiceReceipt{Ready: now.Ready, Count: now.Count}
}

func deployDuration(d api.Deployment) time.Duration {
	if d.Receipt != nil && d.Receipt.Took > 0 {
		return d.Receipt.Took
	}
	return d.Ended.Sub(d.Created)
}

// deploymentError returns the error for a deployment that did not succeed. name is what the message calls the
// deployment, and previous what it calls the release before.
func deploymentError(d *api.Deployment, name, previous string) error {
	why := d.Cause
	if d.Failure != nil && !d.Stranded {
		why = d.Failure.Reason
		if service := string(d.Failure.Service); service != "" && !strings.HasPrefix(why, service+" ") {
			why = service + ": " + why
		}
	}
	text := name + " " + string(d.Status)
	if why != "" {
		text += ": " + why
	}
	switch {
	case d.Status == api.DeploySuperseded, d.Stranded:
	case d.Stays:
		text += "; the other services keep running, and the rack goes on trying"
	case d.Previous != "":
		text += "; " + previous + " is active again"
	default:
		text += "; there is no release to go back to"
	}
	return errors.New(text)
}

// printFailure prints what is known about a failed process: its probe, exit code, sockets and last output. If the
// reason is stated above, it is left out, and so is a probe or an exit code that it includes.
func printFailure(w io.Writer, f *api.Failure, stated bool) {
	if f == nil {
		return
	}
	var b strings.Builder
	line := func(name, text string) {
		if text != "" {
			fmt.Fprintf(&b, "  %-9s %s\n", name, shell.Clean(text))
		}
	}
	line("service", strings.TrimSpace(fmt.Sprintf("%s %s", f.Service, f.Process)))
	isStated := func(text string) bool { return stated && strings.Contains(f.Reason, text) }
	if !stated {
		line("reason", f.Reason)
	}
	if p := f.Probe; p != nil && (!isStated(p.Target) || !isStated(cmp.Or(p.Error, fmt.Sprint("status ", p.Status)))) {
		answer := p.Error
		if p.Status != 0 {
			answer = strings.TrimSpace(fmt.Sprintf("status %d %s", p.Status, p.Error))
		}
		line("probe", fmt.Sprintf("%s %s: %s, %s in a row", p.Kind, p.Target, answer, shell.Count(p.Failures, "failure")))
	}
	if f.State == api.StateExited && !isStated(fmt.Sprint("code ", f.ExitCode)) {
		line("exit code", fmt.Sprint(f.ExitCode))
	}
	if f.State != api.StateExited && f.Process != "" {
		line("state", f.State.String())
	}
	if f.OOM {
		line("memory", "the kernel killed it (OOM): it used more than its limit")
	}
	if f.Probe != nil || len(f.Sockets) > 0 {
		line("listening", cmp.Or(strings.Join(f.Sockets, ", "), "on nothing"))
	}
	for i, text := range f.Lines {
		name := ""
		if i == 0 {
			name = "output"
		}
		fmt.Fprintf(&b, "  %-9s | %s\n", name, shell.Clean(text))
	}
	line("hint", f.Hint())
	_, _ = io.WriteString(w, b.String()) // a broken stream also fails the output that follows
}
