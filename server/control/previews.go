package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/releases"
)

const (
	previewsDefault, previewsMax = 5, 50
	// previewLife is how long a preview stays after its last commit.
	previewLife = 14 * 24 * time.Hour
)

// SetPreviews gives the pull requests of an app previews, or ends that.
func (s *Server) SetPreviews(ctx context.Context, r *pb.SetPreviewsRequest) error {
	_, g, err := s.readConnection(ctx, r.GetApp())
	if err != nil {
		return err
	}
	cmd := state.SetPreviews{App: g.App}
	if len(r.GetSettings()) > 0 {
		if g.Remote != nil {
			return needsGitHost("previews")
		}
		if cmd.Settings, cmd.Sealed, err = s.previewSettings(g, r); err != nil {
			return err
		}
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "previews", cmd)
	s.hint(g.Host, g.RepositoryID)
	return err
}

func (s *Server) previewSettings(
	g *state.GitConnection, r *pb.SetPreviewsRequest,
) (_ *api.PreviewSettings, sealed []byte, err error) {
	set, err1 := pb.Unmarshal[api.PreviewSettings](r.GetSettings())
	old, err2 := s.secrets.PreviewVariables(g)
	env, err3 := releases.ChangedEnv(old, &pb.SetEnvRequest{App: r.GetApp(), Set: r.GetSet(), Unset: r.GetUnset()})
	set.Max, set.Variables = cmp.Or(set.Max, previewsDefault), slices.Sorted(maps.Keys(env))
	set.Forks = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(set.Forks))), func(name string) bool {
		return slices.Contains(r.GetUnset(), name)
	})
	set.Visitors = cmp.Or(set.Visitors, cmp.Or(g.Previews, &api.PreviewSettings{}).Visitors)
	if set.Visitors == api.VisitorsAnyone {
		set.Visitors = ""
	}
	switch err := cmp.Or(err1, err2, err3, checkOptionalName("service", string(set.Service))); {
	case err != nil:
		return nil, nil, err
	case set.Max < 1 || set.Max > previewsMax:
		return nil, nil, api.Errorf(api.CodeInvalid, "an app can have 1 to %d previews, not %d", previewsMax, set.Max)
	case len(set.Seed)+len(set.Mask) > releases.RemarkMax:
		return nil, nil, api.Errorf(api.CodeInvalid, "the commands are longer than %d bytes; call a script",
			releases.RemarkMax)
	}
	if err := checkAudience(s.cfg.Store.View(), &set, env); err != nil {
		return nil, nil, err
	}
	sealed, err = s.secrets.SealPreviewVariables(g.App, env)
	return &set, sealed, err
}

// checkAudience checks who gets previews, their variables, and their pages.
func checkAudience(v *state.View, set *api.PreviewSettings, env map[string]string) error {
	for _, name := range set.Forks {
		if value, ok := env[name]; !ok || api.IsShared(value) || managed.IsReference(value) {
			return api.Errorf(api.CodeInvalid, "forks can get only variables of previews that have a value of their own, and "+
				"%.80q is none; set it as NAME=VALUE", name)
		}
	}
	switch {
	case len(set.Label) > api.ReasonMax || api.CheckReason(set.Label) != nil:
		return api.Errorf(api.CodeInvalid, "%.80q is not the name of a label", set.Label)
	case set.Visitors != "" && set.Visitors != api.VisitorsLogin:
		return api.Errorf(api.CodeInvalid, "the visitors of previews are anyone or login, not %.40q", set.Visitors)
	case set.Visitors == api.VisitorsLogin && v.Rack().Console == "":
		return api.Errorf(api.CodeConflict, "visitors log in at the console, which has no public address; an admin can "+
			"give it one: slipway console publish")
	}
	return nil
}

// variablesFor returns the names of the variables that a preview gets.
func variablesFor(preview *api.App, set *api.PreviewSettings) []string {
	if preview.Preview.Fork {
		return set.Forks
	}
	return set.Variables
}

// ApprovePreview lets one commit of a fork run.
func (s *Server) ApprovePreview(ctx context.Context, r *pb.GitRunRequest) error {
	_, g, err := s.readConnection(ctx, r.GetApp())
	if err == nil {
		req := s.request(ctx, r.GetRequestId())
		_, err = s.propose(ctx, req, "approve",
			state.ApprovePull{App: g.App, Number: int(r.GetPull()), Commit: r.GetCommit(), By: req.actor})
	}
	return err
}

// previewsOf returns the connection of a run, if it still has previews.
func (s *Server) previewsOf(ctx context.Context, run *api.GitRun) (*state.View, *state.GitConnection, error) {
	v, g, err := s.readConnection(ctx, string(run.App))
	if err == nil && g.Previews == nil {
		err = api.Errorf(api.CodeConflict, "app %s has no previews any more", run.App)
	}
	return v, g, err
}

// OpenPreview creates the preview of a run. It is empty, and has nothing of its app but the team.
func (s *Server) OpenPreview(ctx context.Context, run *api.GitRun) error {
	v, g, err := s.previewsOf(ctx, run)
	if err != nil {
		return err
	}
	k, closed := v.FindPull(run.App, run.Pull)
	if closed != nil {
		return closed
	}
	of, _ := v.App(run.App) // it is connected
	a := api.App{Name: run.Target, Team: of.Team, Closed: true, Confined: true, Expires: s.cfg.Now().Add(previewLife),
		Preview: &api.PreviewOf{App: of.Name, Pull: k.Number, Fork: k.Fork}}
	if g.Previews.Mask != "" && !k.Fork {
		a.Preview.Stage = api.PreviewUnmasked
	} else if g.Previews.Seed != "" {
		a.Preview.Stage = api.PreviewUnseeded
	}
	_, err = s.propose(ctx, s.request(ctx, ""), "app", state.CreateApp{App: a})
	if _, exists := s.cfg.Store.View().Preview(run.App, run.Pull); exists {
		return nil
	}
	return err
}

// renewPreview gives the preview of a run its variables and a later end. It does nothing for the run of a branch.
func (s *Server) renewPreview(ctx context.Context, run *api.GitRun) error {
	if run.Pull == 0 {
		return nil
	}
	v, g, err := s.previewsOf(ctx, run)
	if err != nil {
		return err
	}
	a, ok := v.Preview(run.App, run.Pull)
	if !ok {
		return api.Errorf(api.CodeConflict, "the preview was removed")
	}
	if end := s.cfg.Now().Add(previewLife); !a.Expires.IsZero() && end.Sub(a.Expires) > time.Hour {
		if _, err := s.propose(ctx, s.request(ctx, ""), "expiry", state.ExpireApp{App: a.Name, At: end}); err != nil {
			return err
		}
	}
	env, err := s.secrets.PreviewVariables(g)
	if err != nil {
		return err
	}
	maps.DeleteFunc(env, func(name, _ string) bool { return !slices.Contains(variablesFor(a, g.Previews), name) })
	return s.setVariables(ctx, a.Name, env)
}

// ImportIntoPreview gives a preview the build that its app runs, without the variables.
func (s *Server) ImportIntoPreview(ctx context.Context, run *api.GitRun) error {
	v, of, err := s.readApp(ctx, string(run.App))
	if err != nil {
		return err
	}
	release, ok := v.Release(of.Release)
	if !ok {
		return api.Errorf(api.CodeConflict, "app %s runs no release, so it has no data to mask; deploy it first", of.Name)
	}
	build, err := releases.FindBuild(v, of, string(release.Build))
	if err := cmp.Or(err, s.renewPreview(ctx, run)); err != nil {
		return err
	}
	values, err := s.releases.Values(release)
	if err != nil {
		return err
	}
	_, err = s.copyBuild(ctx, build, run.Target, values, "import/"+string(run.Build))
	return err
}

// StartPreview deploys the imported build.
func (s *Server) StartPreview(ctx context.Context, run *api.GitRun) error {
	_, err := s.Promote(ctx, &pb.ObjectRequest{App: string(run.Target), RequestId: "start/" + string(run.Build)})
	return err
}

// RunPreviewHook starts the command that masks or seeds the data of a preview.
func (s *Server) RunPreviewHook(ctx context.Context, run *api.GitRun) error {
	v, g, err := s.previewsOf(ctx, run)
	if err != nil {
		return err
	}
	a, ok := v.Preview(run.App, run.Pull)
	if !ok || a.Preview.Stage == "" {
		return nil
	}
	command, service := g.Previews.Seed, g.Previews.Service
	if a.Preview.Stage == api.PreviewUnmasked {
		command = g.Previews.Mask
	}
	if r, ok := v.Release(a.Release); ok && service == "" {
		if i := slices.IndexFunc(r.Services, func(s api.ServiceSpec) bool { return s.Resource == "" }); i >= 0 {
			service = r.Services[i].Name
		}
	}
	if command == "" { // it would succeed
		return api.Errorf(api.CodeConflict, "the command for the data of previews was removed meanwhile")
	}
	_, err = s.Run(ctx, &pb.RunRequest{App: string(a.Name), Service: string(service), Detach: true,
		Command: []string{"sh", "-ec", command}, RequestId: fmt.Sprint("hook/", a.Release)})
	return err
}

// BackUpPreview starts one backup of each database of a preview that was filled from a backup, unless the caller has.
func (s *Server) BackUpPreview(ctx context.Context, run *api.GitRun) error {
	v, _, err := s.previewsOf(ctx, run)
	if err != nil {
		return err
	}
	a, ok := v.Preview(run.App, run.Pull)
	if !ok {
		return nil
	}
	actor := s.request(ctx, "").actor
	own := func(b *api.Backup) bool { return b.Author == actor }
	for _, r := range v.Volumes(a.Name) {
		if r.Resource == "" || r.Restore == nil || slices.ContainsFunc(v.Backups(a.Name, r.Service), own) {
			continue
		}
		if _, err := s.CreateBackup(ctx, &pb.ObjectRequest{App: string(a.Name), Id: r.Name()}); err != nil {
			return err
		}
	}
	return nil
}
