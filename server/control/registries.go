package control

import (
	"context"
	"unicode/utf8"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// The limits of a login, in bytes. Some registries use a key file as the password.
const (
	usernameMax         = 255
	registryPasswordMax = 16 << 10
)

// ListRegistries lists the registries that builds pull from with a login, without the passwords.
func (s *Server) ListRegistries(ctx context.Context, _ *pb.ListRegistriesRequest) ([]api.Registry, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	list := []api.Registry{}
	for r := range v.Registries() {
		list = append(list, registryInfo(r))
	}
	return list, nil
}

// PutRegistry stores the login of a registry. It does not check the login; the next build does.
func (s *Server) PutRegistry(ctx context.Context, r *pb.PutRegistryRequest) (*api.Registry, error) {
	server, err := api.RegistryServer(r.GetServer())
	if err != nil {
		return nil, err
	}
	login := api.RegistryLogin{Server: server, Username: r.GetUsername(), Password: r.GetPassword()}
	if login.IsAWSRole() {
		login.Password = "" // the Convox CLIs always send one
	} else if err := checkLogin(server, login.Username, login.Password); err != nil {
		return nil, err
	}
	record := state.Registry{Server: server, Username: r.GetUsername(), Team: api.TeamName(r.GetTeam())}
	if err := s.secrets.SealRegistry(&record, login.Password); err != nil {
		return nil, err
	}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "registry", state.PutRegistry{Registry: record})
	if err != nil {
		return nil, err
	}
	if stored, ok := s.cfg.Store.View().Registry(server, record.Team); ok {
		record = *stored
	}
	return document(registryInfo(&record), nil)
}

func checkLogin(server, username, password string) error {
	for what, text := range map[string]string{"username": username, "password": password} {
		if text == "" || !utf8.ValidString(text) {
			return api.Errorf(api.CodeInvalid, "registry %s: the %s is empty or not text", server, what)
		}
	}
	if len(username) > usernameMax || len(password) > registryPasswordMax {
		return api.Errorf(api.CodeExhausted, "registry %s: a username has up to %d bytes, a password up to %d", server,
			usernameMax, registryPasswordMax)
	}
	return nil
}

// ShareRegistry sets which other teams may use the login of a registry.
func (s *Server) ShareRegistry(ctx context.Context, r *pb.ShareRegistryRequest) (*api.Registry, error) {
	server, err := api.RegistryServer(r.GetServer())
	if err != nil {
		return nil, err
	}
	cmd := state.ShareRegistry{Server: server, Team: api.TeamName(r.GetTeam())}
	cmd.Sharing.All = r.GetAll()
	for _, team := range r.GetTeams() {
		cmd.Sharing.Teams = append(cmd.Sharing.Teams, api.TeamName(team))
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "registry", cmd); err != nil {
		return nil, err
	}
	stored, ok := s.cfg.Store.View().Registry(server, cmd.Team)
	if !ok {
		return nil, api.NotFound("registry", server, nil)
	}
	return new(registryInfo(stored)), nil
}

// RemoveRegistry removes the login of a registry.
func (s *Server) RemoveRegistry(ctx context.Context, r *pb.RemoveRegistryRequest) error {
	server, err := api.RegistryServer(r.GetServer())
	if err != nil {
		return err
	}
	cmd := state.RemoveRegistry{Server: server, Team: api.TeamName(r.GetTeam())}
	_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "registry", cmd)
	return err
}

func registryInfo(r *state.Registry) api.Registry {
	return api.Registry{Server: r.Server, Username: r.Username, Changed: r.Changed, Team: r.Team, Sharing: r.Sharing}
}
