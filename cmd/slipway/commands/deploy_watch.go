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

// WatchDeployment follows a deployment to its end; id "" is the newest. If it does not succeed, the result is an
// error, and the evidence is printed. If the rack becomes unavailable for a while, it reconnects.
func (s CLI) WatchDeployment(ctx context.Context, rack *client.Client, app api.AppName, id string, idOnly bool) error {
	board := s.newProgress()
	var last api.DeploymentUpdate
	var drawing sync.Mutex
	work := deploymentWork(app)
	work.Say = func(text string) {
		drawing.Lock()
		defer drawing.Unlock()
		board.leave()
		s.Say("%s", text)
	}
	err := s.FollowStream(ctx, work, id != "", func(ctx context.Context, heard func()) error {
		err := rack.WatchDeployment(ctx, app, id, func(u api.DeploymentUpdate) error {
			heard()
			last, id = u, string(u.Deployment.ID)
			drawing.Lock()
			defer drawing.Unlock()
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
	if shell.IsAbandoned(err) || err != nil && id == "" {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w; %s", err, work.Then)
	}
	defer s.sayWarnings(last.Deployment.Receipt)
	if last.Deployment.Status != api.DeploySucceeded {
		return s.deploymentFailed(ctx, last, s.nameRelease(ctx, rack, app, last.Deployment.Previous))
	}
	defer s.warnOfLosses(&last.Deployment)
	defer s.sayUncertified(last)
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

// nameRelease returns how a message calls a release: by its number on a terminal, and else by its ID.
func (s CLI) nameRelease(ctx context.Context, rack *client.Client, app api.AppName, id api.ReleaseID) string {
	if s.brief() && id != "" {
		if r, err := rack.Release(ctx, app, string(id)); err == nil {
			return fmt.Sprintf("v%d", r.Number)
		}
	}
	return "release " + string(id)
}

// deploymentFailed prints the details of a deployment that did not succeed, and returns its error.
func (s CLI) deploymentFailed(ctx context.Context, u api.DeploymentUpdate, previous string) error {
	err := &shell.ExitError{Code: shell.ExitRolledBack, Err: deploymentError(u, previous)}
	if s.JSON {
		if err := s.printWithError(ctx, u.Deployment, err); err != nil {
			return err
		}
	}
	s.printFailure(s.Err, u.Deployment.Failure)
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
	for _, service := range u.Services {
		how := shell.FormatDuration(deployDuration(u.Deployment))
		end := receiptOf(u.Deployment, service)
		if end.Kept > 0 && end.Kept == end.Ready {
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
		if end.Done || slices.ContainsFunc(u.Processes, func(p api.ProcessInfo) bool {
			return p.Service == service.Name && p.Kind == api.KindRun && p.Command == string(api.HookOnce)
		}) {
			text = fmt.Sprintf("%s v%d has run to its end", service.Name, u.Release.Number)
		}
		if err := s.Println(text); err != nil {
			return err
		}
	}
	return nil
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

// deploymentError returns the error for a deployment that did not succeed. previous names the release before.
func deploymentError(u api.DeploymentUpdate, previous string) error {
	d := u.Deployment
	why := d.Cause
	if d.Failure != nil && !d.Stranded {
		why = d.Failure.Reason
		if service := string(d.Failure.Service); service != "" && !strings.HasPrefix(why, service+" ") {
			why = service + ": " + why
		}
	}
	text := fmt.Sprintf("deployment %s of release %s (v%d) %s", d.ID, d.Release, u.Release.Number, d.Status)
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

// printFailure prints what is known about a failed process: its probe, exit code, sockets and last output.
func (s CLI) printFailure(w io.Writer, f *api.Failure) {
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
	line("reason", f.Reason)
	if p := f.Probe; p != nil {
		answer := p.Error
		if p.Status != 0 {
			answer = strings.TrimSpace(fmt.Sprintf("status %d %s", p.Status, p.Error))
		}
		line("probe", fmt.Sprintf("%s %s: %s, %s in a row", p.Kind, p.Target, answer, shell.Count(p.Failures, "failure")))
	}
	if f.State == api.StateExited {
		line("exit code", fmt.Sprint(f.ExitCode))
	} else if f.Process != "" {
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
	_, _ = io.WriteString(w, b.String()) // an error that says more follows
}
