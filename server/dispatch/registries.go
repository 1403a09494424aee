package dispatch

import (
	"context"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// getsLogins reports whether a process may use the rack's logins for registries. The builds of forks may not, because
// strangers wrote their source.
func getsLogins(v *state.View, p *api.Process) bool {
	app, ok := v.App(p.App)
	return p.Kind == api.KindBuild && ok && (app.Preview == nil || !app.Preview.Fork)
}

// usableLogins returns the logins of the team whose app a process builds.
func usableLogins(v *state.View, p *api.Process) []*state.Registry {
	if !getsLogins(v, p) {
		return nil
	}
	return v.RegistriesFor(buildTeam(v, p.App).Name)
}

// assignedLogins returns the logins in the assignment of a build. AWS keys stay on the servers.
func assignedLogins(v *state.View, p *api.Process, open secrets) (logins []api.RegistryLogin, err error) {
	for _, r := range usableLogins(v, p) {
		login, err := open.Registry(r)
		if err != nil {
			return nil, err
		}
		if login.IsAWSKey() {
			login.Password, login.Exchange = "", true
		}
		logins = append(logins, login)
	}
	return logins, nil
}

// GetRegistryLogin exchanges an AWS key that an admin has stored for a temporary password. Only the node of an open
// build gets one, and nothing in the request chooses the key.
func (s *Server) GetRegistryLogin(ctx context.Context, r *pb.RegistryLoginRequest) (*pb.RegistryLoginReply, error) {
	login, err := s.storedKey(ctx, api.ProcessID(r.GetProcess()), r.GetServer())
	if err == nil {
		login, err = s.cfg.ExchangeLogin(ctx, login)
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	return &pb.RegistryLoginReply{Username: login.Username, Password: login.Password}, nil
}

// storedKey returns the AWS key for a registry, if the caller runs a build that may use it.
func (s *Server) storedKey(ctx context.Context, id api.ProcessID, server string) (login api.RegistryLogin, err error) {
	v := s.cfg.Store.View()
	p, ok := v.Process(id)
	if !ok || p.Node == "" || !getsLogins(v, p) {
		return login, api.Errorf(api.CodeDenied, "process %.100q is not a build that may use the rack's logins", id)
	}
	if err := s.cfg.Authorize(ctx, p.Node); err != nil {
		return login, err
	}
	if b, ok := v.Build(p.Build); !ok || b.Status.Ended() {
		return login, api.Errorf(api.CodeDenied, "build %s has ended", p.Build)
	}
	for _, r := range usableLogins(v, p) {
		if r.Server == server && (api.RegistryLogin{Server: r.Server, Username: r.Username}).IsAWSKey() {
			return s.cfg.Secrets.Registry(r)
		}
	}
	return login, api.Errorf(api.CodeConflict, "app %s no longer has an AWS key for registry %.200q; run the build again",
		p.App, server)
}
