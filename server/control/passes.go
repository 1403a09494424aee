package control

import (
	"context"
	"encoding/hex"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// A link waits for somebody to click on it, and a pass is for a working day.
const (
	linkLife = 5 * time.Minute
	passLife = 12 * time.Hour
)

// GetCaller describes the token of the caller. If a browser asks, it ends with the pass.
func (s *Server) GetCaller(ctx context.Context, _ *pb.GetCallerRequest) (*api.Token, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	id, pass, _ := s.cfg.Callers.Pass(ctx)
	t, ok := v.Token(id)
	if !ok {
		return nil, api.Errorf(api.CodeDenied, "the token was deleted")
	}
	info := tokenInfo(t)
	info.Deleted = v.LostApps(t)
	if p, ok := v.Pass(pass); ok && (info.Expires.IsZero() || p.Expires.Before(info.Expires)) {
		info.Expires = p.Expires
	}
	return &info, nil
}

// OpenConsole creates a link for the caller's browser.
func (s *Server) OpenConsole(ctx context.Context, _ *pb.OpenConsoleRequest) (*pb.PassReply, error) {
	return s.openPass(ctx, state.Pass{Link: true}, linkLife)
}

// SignIn creates a pass. If the caller has a link, it is used up.
func (s *Server) SignIn(ctx context.Context, _ *pb.SignInRequest) (*pb.PassReply, error) {
	return s.openPass(ctx, state.Pass{}, passLife)
}

// openPass creates a pass or a link. A browser cannot create others: it could otherwise live for ever. What a CLI
// that has logged in creates ends with its login.
func (s *Server) openPass(ctx context.Context, p state.Pass, life time.Duration) (*pb.PassReply, error) {
	token, with, link := s.cfg.Callers.Pass(ctx)
	v := s.cfg.Store.View()
	if t, ok := v.Token(token); ok && t.Job != nil {
		return nil, api.Errorf(api.CodeDenied, "a CI job cannot open the console; log in as a person")
	}
	switch own, ok := v.Pass(with); {
	case ok && own.Device != "":
		p.Parent, with = with, ""
	case with != "" && (!link || p.Link):
		return nil, api.Errorf(api.CodeDenied,
			"a browser cannot let others in; type on your computer: slipway console")
	case ok:
		p.Parent = own.Parent
	}
	secret, hash := s.cfg.Callers.NewToken()
	p.ID, p.Token, p.Created = hex.EncodeToString(hash), token, s.cfg.Now().UTC()
	p.Expires = p.Created.Add(life)
	reply, cmd := &pb.PassReply{Secret: secret, Expires: p.Expires.UnixNano()}, state.OpenPass{Pass: p, Link: with}
	if t, ok := v.Token(token); ok && !t.Invited.IsZero() {
		reply.Token, cmd.Hash = s.cfg.Callers.NewToken()
	}
	if _, err := s.propose(ctx, s.request(ctx, ""), "pass", cmd); err != nil {
		return nil, err
	}
	return reply, nil
}

// SignOut ends the pass of the caller.
func (s *Server) SignOut(ctx context.Context, _ *pb.SignOutRequest) error {
	_, pass, _ := s.cfg.Callers.Pass(ctx)
	if pass == "" {
		return api.Errorf(api.CodeInvalid,
			"a static token does not sign out; to forget a rack, run: slipway context remove NAME")
	}
	_, err := s.propose(ctx, s.request(ctx, ""), "pass", state.EndPass{ID: pass})
	return err
}
