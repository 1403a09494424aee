package control

import (
	"context"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/pb"
	"slipway/internal/engines"
	"slipway/manifest"
	"slipway/raftstore/state"
	"slipway/server/releases"
	"slipway/server/resolve"
	"slipway/server/secrets"
)

// ChangePassword begins to change the password of a resource, or ends or undoes the change in progress. The leader does
// the rest.
func (s *Server) ChangePassword(ctx context.Context, r *pb.ChangePasswordRequest) (*api.VolumeRecord, error) {
	v, a, spec, err := s.readWithPassword(ctx, r.GetApp(), r.GetResource())
	if err != nil {
		return nil, err
	}
	if spec.OwnLogin {
		return nil, api.Errorf(api.CodeConflict,
			"resource %s has its login from the manifest, so the rack cannot tell services a new password; for a cache, change it "+
				"there; for a database, add a resource with another name and copy the data there: slipway resources copy",
			spec.Name.Resource())
	}
	req, key := s.request(ctx, r.GetRequestId()), api.ServiceKey{App: a.Name, Service: spec.Name}
	record, err := recordOf(v, key)
	if err != nil || v.Succeeded(req.commandID("password")) || r.GetStep() == "" && changing(record) {
		return record, err
	}
	record, _ = v.Volume(a.Name, record.ID) // with its secrets
	cmd, err := s.passwordCommand(ctx, v, record, r.GetStep())
	if err == nil && r.GetStep() == "" {
		users := copiesLinkedTo(v, a, spec.Name.Resource())
		err = s.confirmStop(ctx, req, v, a, "restarting the services for a new password", users)
	}
	if err == nil {
		_, err = s.propose(ctx, req, "password", cmd)
	}
	if err != nil {
		return nil, err
	}
	return recordOf(s.cfg.Store.View(), key)
}

// readWithPassword is readDatabase, but also finds a bucket in the rack.
func (s *Server) readWithPassword(
	ctx context.Context, app, name string,
) (*state.View, *api.App, *api.ServiceSpec, error) {
	v, a, err := s.readApp(ctx, app)
	if err != nil {
		return nil, nil, nil, err
	}
	spec, ok := v.Spec(v.TargetRelease(a), resourceService(v, a, name))
	if !ok || spec.Resource != api.TypeBucket {
		return s.readDatabase(ctx, app, name)
	}
	return v, a, spec, nil
}

func changing(r *api.VolumeRecord) bool { return r.Password != nil && !r.Password.Phase.Ended() }

// passwordCommand returns the command for a step of ChangePassword.
func (s *Server) passwordCommand(
	ctx context.Context, v *state.View, r *api.VolumeRecord, step string,
) (state.Command, error) {
	last := r.Password
	switch {
	case !engines.Of(r.Type()).NewPassword.Can():
		return nil, api.Errorf(api.CodeInvalid, "resource %s cannot have two passwords at a time, so the rack does not "+
			"change it; add another resource, and copy the data: slipway resources copy", r.Name())
	case step != "" && step != "finish" && step != "undo":
		return nil, api.Errorf(api.CodeInvalid, "the change of a password has no step %.80q", step)
	case step != "" && (last == nil || last.Phase != api.PasswordRolling):
		return nil, api.Errorf(api.CodeConflict,
			"%s does not have two passwords now, so there is nothing to %s; see: slipway resources info %s -a %s", r.Name(), step,
			r.Name(), r.App)
	case step == "" && !serves(v, r.Key()):
		return nil, api.Errorf(api.CodeConflict, "resource %s does not run, and keeps its password; see: slipway why %s -a %s",
			r.Name(), r.Service, r.App)
	}
	logins, err := s.nextLogins(v, r, step != "")
	if err != nil {
		return nil, err
	}
	apps, err := s.appsWith(v, r, &logins)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(apps, func(app api.AppName) bool { return !s.cfg.Callers.Visible(ctx, app) }) {
		return nil, api.Errorf(api.CodeDenied,
			"resource %s is used by an app that your token cannot access, and that would restart; ask an admin of the rack", r.Name())
	}
	if step == "finish" {
		return state.MovePassword{
			App: r.App, Volume: r.ID, Number: last.Number, From: last.Phase, To: api.PasswordEnding,
		}, nil
	}
	cmd := state.BeginPassword{Key: r.Key(), Number: 1, Apps: apps, Undo: step == "undo"}
	cmd.Deleted = s.deletedAppsWith(v, r, &logins)
	if last != nil {
		cmd.Number += last.Number
	}
	cmd.Sealed, err = s.secrets.SealLogins(r, logins)
	return cmd, err
}

// nextLogins returns the logins of the next change: to a new one, or back to the old one.
func (s *Server) nextLogins(v *state.View, r *api.VolumeRecord, back bool) (next api.Logins, err error) {
	if r.Password == nil {
		a, _ := v.App(r.App)
		release, _ := v.Release(v.TargetRelease(a))
		secrets, err := s.secrets.Release(release)
		if err != nil {
			return next, err
		}
		next.Old = manifest.FirstLogin(r.Type(), releases.PasswordOf(secrets.Resources, r.Service))
		if next.Old.Password == "" {
			return next, api.Errorf(api.CodeInternal, "release %s has no password for resource %s", release.ID, r.Name())
		}
	} else {
		last, err := s.secrets.Logins(r)
		if err != nil || back {
			return api.Logins{Old: last.New, New: last.Old, Former: last.Former}, err
		}
		next.Old = last.Given(r.Password.Phase)
		next.Former = slices.DeleteFunc(last.Passwords(), func(password string) bool { return password == next.Old.Password })
	}
	next.New = manifest.NextLogin(r.Type(), next.Old, secrets.NewPassword())
	return next, nil
}

// appsWith lists the other apps that can log in to a resource.
func (s *Server) appsWith(v *state.View, r *api.VolumeRecord, logins *api.Logins) (apps []api.AppName, err error) {
	for a := range v.Apps() {
		if a.Name == r.App || a.Deleting {
			continue
		}
		uses, err := s.hasLogin(currentReleases(v, a), workingLogins(v, a, r, logins))
		if err != nil {
			return nil, err
		}
		if uses {
			apps = append(apps, a.Name)
		}
	}
	return apps, nil
}

// deletedAppsWith returns the IDs of the apps that could log in to a resource if they were undeleted. These include the
// apps whose processes are still being stopped.
func (s *Server) deletedAppsWith(v *state.View, r *api.VolumeRecord, logins *api.Logins) (ids []string) {
	check := func(a *api.App, current []*api.Release) {
		// A release that cannot be decrypted cannot run either, and must not block the change.
		if uses, _ := s.hasLogin(current, workingLogins(v, a, r, logins)); uses {
			ids = append(ids, state.AppID(a))
		}
	}
	for a := range v.Apps() {
		if a.Deleting {
			check(a, currentReleases(v, a))
		}
	}
	for d := range v.DeletedApps() {
		var current []*api.Release
		for i := range d.Releases { // the newest comes first
			if i == 0 || d.Releases[i].ID == d.App.Release {
				current = append(current, &d.Releases[i])
			}
		}
		check(&d.App, current)
	}
	return ids
}

// currentReleases returns the newest, the target and the active release of an app, as far as it has them.
func currentReleases(v *state.View, a *api.App) []*api.Release {
	newest, _ := releases.Newest(v, a.Name)
	target, _ := releases.Target(v, a)
	active, _ := v.Release(a.Release)
	all := slices.Compact([]*api.Release{newest, target, active})
	return slices.DeleteFunc(all, func(r *api.Release) bool { return r == nil })
}

// workingLogins returns the logins with which an app reaches a resource. Former passwords count only if the rack
// replaces them for this app.
func workingLogins(v *state.View, a *api.App, r *api.VolumeRecord, logins *api.Logins) *api.Logins {
	if slices.Contains(slices.Collect(v.PasswordsFor(a)), r) {
		return logins
	}
	return &api.Logins{Old: logins.Old, New: logins.New}
}

// hasLogin reports whether the variables of any of the releases contain one of the passwords.
func (s *Server) hasLogin(all []*api.Release, logins *api.Logins) (bool, error) {
	for _, release := range all {
		env, err := s.releases.Values(release)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(env)), logins.In) {
			return true, nil
		}
	}
	return false, nil
}

// renewInfo gives the description of a resource its present password, and the image that runs.
func (s *Server) renewInfo(v *state.View, a *api.App, info *api.ResourceInfo) error {
	logins, err := resolve.LoginsFor(v, s.secrets, a)
	if err != nil {
		return err
	}
	logins.Describe(info)
	for _, r := range v.RecordedVolumes(api.ServiceKey{App: a.Name, Service: info.Service}) {
		if r.Password != nil {
			info.Password = publicRecord(r).Password
		}
		if r.Version.Replaces(info.Image) {
			info.Image = r.Version.Image
		}
		if r.Isolated() {
			info.Status, info.Waiting = "upgrading", "the copy of its data to "+r.Restore.Destination()
			if r.Importing() {
				info.Status = "importing"
			}
		}
	}
	return nil
}

// publicRecord returns a record without its secrets.
func publicRecord(r *api.VolumeRecord) *api.VolumeRecord {
	if r.Password == nil {
		return r
	}
	public := *r
	public.Password = new(*r.Password)
	public.Password.Sealed, public.Password.Apps = nil, nil
	public.Password.Users = nil
	return &public
}
