package git

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// StatusOf returns the state and the text of the status of a commit. A repository may be public, so the text has
// nothing of what builds and processes have printed.
func StatusOf(r *api.GitRun) (state, text string) {
	switch r.Status {
	case api.RunWaiting:
		return "pending", "Waits for checks, a pause, an approval or room"
	case api.RunQueued, api.RunBuilding:
		return "pending", "Building " + string(r.Target)
	case api.RunHeld:
		return "pending", "Waits for the gates of " + string(r.Target)
	case api.RunDeploying:
		return "pending", "Deploying " + string(r.Target)
	case api.RunLive:
		return "success", "Live in " + string(r.Target)
	case api.RunSkipped:
		if r.Skip {
			return "success", "Not deployed: its message asks for that"
		}
		return "success", "Not deployed: it changes nothing for " + string(r.App)
	case api.RunBlocked:
		return "error", "Not deployed: its checks have not passed"
	case api.RunSuperseded:
		return "error", "Not deployed: superseded"
	}
	return "failure", "Failed; see: slipway git runs -a " + string(r.App)
}

// PageOf returns the page of the console that tells most about a run: the receipt, if it has one.
func PageOf(v *state.View, r *api.GitRun) string {
	if r.Deployment != "" {
		return fmt.Sprintf("apps/%s/deployments/%s", r.Target, r.Deployment)
	}
	if _, ok := v.Build(r.Build); ok {
		return fmt.Sprintf("apps/%s/builds/%s", r.Target, r.Build)
	}
	return fmt.Sprintf("apps/%s/git", r.App)
}

// URLs returns the addresses of a preview that runs.
func URLs(v *state.View, k *state.Pull) (urls []string) {
	a, ok := v.Preview(k.App, k.Number)
	if !ok || a.Deleting {
		return nil
	}
	if r, ok := v.Release(a.Release); ok {
		for i := range r.Services {
			s := &r.Services[i]
			host := v.ActiveAddress(api.ServiceKey{App: a.Name, Service: s.Name})
			if s.Routed() && s.Resource == "" && s.Scale.Max > 0 && !v.AnotherAnswers(a.Name, host) {
				urls = append(urls, v.Rack().URL(host))
			}
		}
	}
	return urls
}

// CommentOf returns the text of the comment in a pull request; "" if it should not change. It has no text of strangers.
func CommentOf(v *state.View, k *state.Pull) string {
	r := v.LastGitRun(k.App, k.Number)
	a, exists := v.Preview(k.App, k.Number)
	title := fmt.Sprintf("**Preview of %s**: ", k.App)
	switch {
	case !k.Closed.IsZero() && k.Comment != 0 && !exists:
		return title + "removed."
	case !k.Closed.IsZero() || r == nil || r.Commit != k.Commit:
		return ""
	case k.Comment == 0 && !exists && (r.Status == api.RunQueued || r.Status == api.RunSkipped || r.Message == ""):
		return "" // it may not concern this app
	}
	var text string
	switch {
	case k.Unapproved():
		text = "this commit of a fork runs only when somebody with write access has read it, and comments:\n\n    " +
			ApproveCommand(k.Commit)
		if k.Unheeded {
			text += "\n\nSuch a comment is here, but it does not count: the host has not told the rack that its writer can push."
		}
	case r.Status == api.RunLive && (!exists || a.Deleting):
		text = "removed, because it has expired, its team needs the room, or somebody has deleted it. " +
			"The next commit brings it back."
	case r.Status == api.RunWaiting && r.Message != "":
		text = r.Message + "."
	case r.Status == api.RunFailed:
		text = fmt.Sprintf("failed, commit %s. For the cause, run: `slipway git previews -a %s`", r.Commit, k.App)
	case r.Status == api.RunLive || r.Status == api.RunSkipped:
		text = fmt.Sprintf("%s, commit %s.", r.Status, r.Commit)
	default:
		text = fmt.Sprintf("deploying commit %s.", r.Commit)
	}
	if urls := URLs(v, k); len(urls) > 0 {
		text += "\n\n- " + strings.Join(urls, "\n- ")
		if v.BehindPassword(a) {
			text += fmt.Sprintf("\n\nIt needs a password. To see it, run: `slipway apps password %s`", a.Name)
		}
	}
	return title + text
}

// Digest stands for a text.
func Digest(text string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:16] }
