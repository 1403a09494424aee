package control

import (
	"context"
	"fmt"

	"slipway/api"
	"slipway/api/pb"
)

// GetVisitorLogin returns the user name and the generated password that open an app with a copy of real data.
func (s *Server) GetVisitorLogin(ctx context.Context, r *pb.AppRequest) (*api.VisitorLogin, error) {
	v, a, err := s.readApp(ctx, r.GetApp())
	switch {
	case err != nil:
		return nil, err
	case v.BehindLogin(a.Name) && v.Rack().Console != "":
		return nil, api.Errorf(api.CodeConflict, "app %s needs no password; its visitors sign in at %s", a.Name,
			v.Rack().URL(v.Rack().ConsoleHost()))
	case a.VisitorPassword == nil:
		return nil, api.Errorf(api.CodeNotFound, "app %s has no generated password; only a preview with a copy of real "+
			"data gets one, see: slipway git previews", a.Name)
	}
	password, err := s.secrets.VisitorPassword(a)
	if err != nil {
		return nil, fmt.Errorf("open the password of app %s: %w", a.Name, err)
	}
	if err := s.noteRead(ctx, a.Name, "password"); err != nil {
		return nil, err
	}
	return &api.VisitorLogin{User: api.VisitorUser, Password: password}, nil
}
