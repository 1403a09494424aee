package control

import (
	"context"
	"encoding/hex"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slipway/api"
	"slipway/api/machine"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// The limits of a token.
const (
	expiresMin = time.Minute
	expiresMax = 10 * 365 * 24 * time.Hour
	appsMax    = 100 // of one token
	// joinMax is the longest life of a token that lets machines join, beside the one token of their role.
	joinMax = 24 * time.Hour
)

// ListTokens lists the tokens, without their secrets.
func (s *Server) ListTokens(ctx context.Context, _ *pb.ListTokensRequest) (*pb.Documents, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	tokens := []api.Token{}
	for t := range v.Tokens() {
		info := tokenInfo(t)
		info.Deleted = v.LostApps(t)
		tokens = append(tokens, info)
	}
	slices.SortFunc(tokens, func(a, b api.Token) int { return strings.Compare(a.Name, b.Name) })
	return documents(tokens, nil)
}

// CreateToken creates a token and returns its secret. The rack stores only a hash, so this answer is the only place
// where the secret is. A call that is repeated with its request ID is refused if it has already taken effect. A secret
// that is derived from the request could be returned again, but then everybody who reads the log and the keyring could
// derive it too.
func (s *Server) CreateToken(ctx context.Context, r *pb.CreateTokenRequest) (*pb.CreateTokenReply, error) {
	return s.createToken(ctx, s.request(ctx, r.GetRequestId()), r)
}

// CreateAdminToken creates an admin token for root on a server. The audit log names the server. No token can have this
// name, because it has spaces.
func (s *Server) CreateAdminToken(
	ctx context.Context, server string, r *pb.AdminTokenRequest,
) (*pb.CreateTokenReply, error) {
	if r.GetExpiresSeconds() == 0 {
		return nil, pb.Error(api.Errorf(api.CodeInvalid,
			"token %q must expire; log in with it to create one that does not: slipway tokens create NAME --role admin",
			r.GetName()))
	}
	req := s.request(ctx, "")
	req.actor = "root on server " + server
	if known, ok := s.cfg.Store.View().Server(server); ok && !strings.Contains(known.Name, "/") {
		req.actor = "root on " + known.Name + " (server " + server + ")"
	}
	reply, err := s.createToken(ctx, req,
		&pb.CreateTokenRequest{Name: r.GetName(), Role: api.RoleAdmin, ExpiresSeconds: r.GetExpiresSeconds()})
	if status.Code(err) == codes.Unavailable { // the other servers were lost while this one stored the token
		return nil, pb.Error(api.Errorf(api.CodeNotLeader, "this server has just lost its leadership"))
	}
	return reply, err
}

func (s *Server) createToken(
	ctx context.Context, req request, r *pb.CreateTokenRequest,
) (*pb.CreateTokenReply, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	t, err := s.newToken(ctx, v, req, r)
	if err != nil {
		return nil, pb.Error(err)
	}
	secret, hash := s.cfg.Callers.NewToken()
	t.Hash = hash
	if briefJoin(&t) {
		authority, ok := v.Authority()
		if !ok {
			return nil, pb.Error(api.Errorf(api.CodeUnavailable, "the rack has no CA yet; try again in a moment"))
		}
		t.Pins, secret = authority.Fingerprint, machine.JoinToken(secret, authority.Fingerprint)
	}
	res, err := s.propose(ctx, req, "token", state.PutToken{Token: t})
	if err != nil {
		return nil, pb.Error(err)
	}
	if res.Duplicate {
		return nil, pb.Error(api.Errorf(api.CodeConflict,
			"this request has already created token %q, and its secret is shown only once; delete it and create another: slipway tokens delete %s", t.Name, t.Name))
	}
	return &pb.CreateTokenReply{Token: pb.Marshal(tokenInfo(&t)), Secret: secret}, nil
}

// newToken returns the token that a request describes, without a secret.
func (s *Server) newToken(
	ctx context.Context, v *state.View, req request, r *pb.CreateTokenRequest,
) (state.Token, error) {
	t := state.Token{ID: req.ids.Token(), Name: r.GetName(), Role: r.GetRole(), Created: s.cfg.Now().UTC()}
	for _, name := range r.GetApps() {
		t.Apps = append(t.Apps, api.AppName(name))
	}
	slices.Sort(t.Apps)
	t.Apps = slices.Compact(t.Apps)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(r.GetTeams()))) {
		t.Teams = append(t.Teams, api.TeamName(name))
	}
	if life := time.Duration(r.GetExpiresSeconds()); life != 0 {
		if life < expiresMin/time.Second || life > expiresMax/time.Second {
			return t, api.Errorf(api.CodeInvalid, "token %q: cannot expire after %d seconds; choose %s to 10 years",
				t.Name, life, expiresMin)
		}
		t.Expires = t.Created.Add(life * time.Second)
	}
	return t, s.checkToken(ctx, v, &t)
}

// invitationLife is how long an invitation waits for its person.
const invitationLife = 7 * 24 * time.Hour

// Invite creates a token whose secret nobody knows, and returns a link that gives it one.
func (s *Server) Invite(ctx context.Context, r *pb.CreateTokenRequest) (*pb.PassReply, error) {
	v, err := s.read(ctx)
	if err == nil {
		err = needFormat(v, state.FormatHeld)
	}
	if err == nil && strings.HasPrefix(r.GetRole(), "join-") {
		err = api.Errorf(api.CodeInvalid, "invitations are for people; a machine joins with: slipway nodes add")
	}
	if err != nil {
		return nil, pb.Error(err)
	}
	req := s.request(ctx, "") // one that is repeated replaces the first
	t, err := s.newToken(ctx, v, req, r)
	if err != nil {
		return nil, pb.Error(err)
	}
	_, t.Hash = s.cfg.Callers.NewToken()
	if t.Invited = t.Created.Add(invitationLife); !t.Expires.IsZero() && t.Expires.Before(t.Invited) {
		t.Invited = t.Expires
	}
	link, hash := s.cfg.Callers.NewToken()
	if _, err := s.propose(ctx, req, "token", state.PutToken{Token: t, Invitation: hex.EncodeToString(hash)}); err != nil {
		return nil, pb.Error(err)
	}
	return &pb.PassReply{Secret: link, Expires: t.Invited.UnixNano()}, nil
}

// briefJoin reports whether a token lets machines join for a short time, as those of `slipway nodes add` do.
func briefJoin(t *state.Token) bool {
	return (t.Role == "join-"+machine.RoleAgent || t.Role == "join-"+machine.RoleServer) && !t.Limited() &&
		!t.Expires.IsZero() && t.Expires.Sub(t.Created) <= joinMax
}

// DeleteToken revokes a token that CreateToken has made. Streams that it opened end within seconds.
func (s *Server) DeleteToken(ctx context.Context, r *pb.TokenRequest) (*pb.Empty, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, pb.Error(err)
	}
	req := s.request(ctx, r.GetRequestId())
	t, err := findToken(v, r.GetToken())
	if err != nil {
		return done(s.repeated(req, "token", err))
	}
	if !api.UserRole(t.Role) && !briefJoin(t) {
		return nil, pb.Error(api.Errorf(api.CodeConflict,
			"token %q has the role %s and belongs to machines; replace it: slipway rack join-token", t.Name, t.Role))
	}
	_, err = s.propose(ctx, req, "token", state.DeleteToken{ID: t.ID})
	return done(err)
}

var tokenName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@+-]{0,62}$`)

// checkToken returns an error if a new token is not valid. Its name becomes the actor of changes, so it must not look
// like the rack or a machine.
func (s *Server) checkToken(ctx context.Context, v *state.View, t *state.Token) error {
	switch {
	case !tokenName.MatchString(t.Name):
		return api.Errorf(api.CodeInvalid,
			"token name %.80q is not 1 to 63 letters, digits and . _ @ + -, beginning with a letter or digit", t.Name)
	case strings.EqualFold(t.Name, "rack"):
		return api.Errorf(api.CodeInvalid, "a token cannot have the name %q, because the rack uses it for itself", t.Name)
	case !api.UserRole(t.Role) && !briefJoin(t):
		roles := []string{api.RoleAdmin, api.RoleDeployer, api.RoleProposer, api.RoleViewer}
		hint := ""
		if near := api.Nearest(t.Role, roles); near != "" {
			hint = "; did you mean " + near + "?"
		}
		return api.Errorf(api.CodeInvalid, "token %q: role %.80q is not one of %s%s", t.Name, t.Role,
			strings.Join(roles, ", "), hint)
	case t.Role == api.RoleProposer && v.Format() < state.FormatGates:
		return needGates(v)
	case t.Role == api.RoleAdmin && t.Limited():
		return api.Errorf(api.CodeInvalid,
			"token %q: the role admin is for the whole rack and cannot be limited to apps; use the role deployer", t.Name)
	case len(t.Apps) > appsMax:
		return api.Errorf(api.CodeInvalid, "token %q: %d apps are too many, the limit is %d", t.Name, len(t.Apps), appsMax)
	}
	for _, team := range t.Teams {
		if _, err := findTeam(v, team); err != nil {
			return err
		}
	}
	for _, app := range t.Apps {
		if _, err := s.findApp(ctx, v, string(app)); err != nil {
			return err
		}
	}
	return nil
}

// findToken finds a token by its ID or by its name. The names of users' tokens are unique.
func findToken(v *state.View, ref string) (*state.Token, error) {
	if t, ok := v.Token(ref); ok {
		return t, nil
	}
	var named []*state.Token
	var known []string
	for t := range v.Tokens() {
		if t.Name == ref {
			named = append(named, t)
		}
		known = append(known, t.Name)
	}
	switch {
	case ref == "":
		return nil, api.Errorf(api.CodeInvalid, "no token is named")
	case len(named) == 1:
		return named[0], nil
	case len(named) > 1:
		return nil, api.Errorf(api.CodeConflict, "%d tokens have the name %q; name one by its ID, see: slipway tokens --all",
			len(named), ref)
	}
	return nil, api.NotFoundSee("token", ref, known, "slipway tokens")
}

func tokenInfo(t *state.Token) api.Token {
	return api.Token{ID: t.ID, Name: t.Name, Role: t.Role, Apps: t.Apps, Teams: t.Teams, Created: t.Created,
		Expires: t.Expires, Person: t.Person, Job: t.Job, Invited: t.Invited}
}

// limitedToken returns the token of the caller if it is for some apps only. Callers.Visible says whether it reaches
// the app that has a name now. Deleted apps, and what carries only a name, need the token itself.
func (s *Server) limitedToken(ctx context.Context, v *state.View) (*state.Token, bool) {
	id, _, _ := s.cfg.Callers.Pass(ctx)
	t, ok := v.Token(id)
	if !ok && id != "" && v.HasTeams() && !s.cfg.Callers.Visible(ctx, "") { // it was limited, and has just been revoked
		return &state.Token{Name: s.cfg.Callers.Actor(ctx), Teams: []api.TeamName{"(none)"}}, true
	}
	return t, ok && t.Limited()
}

// reaches reports whether the caller may know about an app, which may be a deleted one.
func (s *Server) reaches(ctx context.Context, v *state.View, a *api.App) bool {
	if t, limited := s.limitedToken(ctx, v); limited {
		return v.Reaches(t, a)
	}
	return s.cfg.Callers.Visible(ctx, a.Name)
}

// spans returns the times of which the caller may see the events and metrics that carry the name of an app.
func (s *Server) spans(ctx context.Context, v *state.View, name api.AppName) state.Spans {
	if t, limited := s.limitedToken(ctx, v); limited {
		return v.SpansOf(t, name)
	}
	if s.cfg.Callers.Visible(ctx, name) {
		return state.Spans{{}}
	}
	return nil
}
