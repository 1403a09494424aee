package control

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"slipway/api"
	"slipway/api/managed"
	"slipway/api/pb"
	"slipway/internal/panics"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// Shared opens a shared value.
func (s *Secrets) Shared(r *state.Shared) (string, error) {
	return open[string](s.keyring, r.Sealed, "shared/"+r.String())
}

// putShared returns the command that stores a value.
func (s *Secrets) putShared(k state.SharedKey, value string) (cmd state.PutShared, err error) {
	cmd.SharedKey = k
	cmd.Sealed, err = seal(s.keyring, value, "shared/"+k.String())
	return cmd, err
}

// sharedEnv is an environment with shared values in the place of their references.
type sharedEnv struct {
	env        map[string]string
	references map[string]string // by variable
	versions   map[string]uint64 // by reference
}

// withShared puts the present shared values into an environment of an app.
func (s *Server) withShared(v *state.View, app api.AppName, env map[string]string) (out sharedEnv, err error) {
	out.env = env
	a, ok := v.App(app)
	if !ok || v.Format() < state.FormatHeld || !slices.ContainsFunc(slices.Collect(maps.Values(env)), api.IsShared) {
		return out, nil
	}
	newest, err := s.newestSecrets(app)
	if err != nil {
		return out, err
	}
	out = sharedEnv{maps.Clone(env), map[string]string{}, map[string]uint64{}}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		reference := env[name]
		if !api.IsShared(reference) || newest.Env[name] == reference { // it was a plain text before there were references
			continue
		}
		shared, err := sharedFor(v, a, name, reference)
		if err == nil {
			out.env[name], err = s.secrets.Shared(shared)
		}
		if err != nil {
			return out, err
		}
		out.references[name], out.versions[reference] = reference, shared.Version
	}
	return out, checkEnvSize(out.env)
}

// sharedFor returns the value that a variable of an app refers to. A pull request cannot ask for one itself.
func sharedFor(v *state.View, a *api.App, name, reference string) (*state.Shared, error) {
	if p := a.Preview; p != nil {
		g, ok := v.GitConnection(p.App)
		if p.Fork || !ok || g.Previews == nil || !slices.Contains(g.Previews.Variables, name) {
			return nil, api.Errorf(api.CodeDenied, "%s: a preview gets shared values only from the variables of previews, "+
				"and never for a fork; see: slipway previews enable --help", name)
		}
	}
	if shared, ok := v.SharedFor(a, reference); ok {
		return shared, nil
	}
	if own, ok := strings.CutPrefix(reference, api.SharedPrefix); ok {
		return nil, api.Errorf(api.CodeNotFound, "%s: neither the team of app %s nor the rack has a shared variable %.80q; "+
			"see: slipway env shared", name, a.Name, own)
	}
	return nil, api.Errorf(api.CodeNotFound, "%s: the rack has not read this value; let it: slipway env set %[1]s=%s -a %s",
		name, reference, a.Name)
}

// ListSharedVariables lists the shared values that the caller's apps can use, without telling them.
func (s *Server) ListSharedVariables(ctx context.Context, _ *pb.SharedVariableRequest) ([]api.SharedVariable, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	t, limited := s.limitedToken(ctx, v)
	all, failed := []api.SharedVariable{}, v.SharedTurn().Failed
	for shared := range v.AllShared() {
		info := api.SharedVariable{Reference: shared.Reference, Team: shared.Team, Author: shared.Author,
			Changed: shared.Changed, Apps: []api.AppName{}, Problem: shared.Unread}
		for _, a := range v.AppsSharing(shared.SharedKey) {
			if !s.cfg.Callers.Visible(ctx, a.Name) {
				continue
			}
			info.Apps = append(info.Apps, a.Name)
			if slices.Contains(v.AwaitedShared(a), shared) {
				info.Behind = append(info.Behind, a.Name)
			}
			if a.Pipeline != nil && slices.Contains(info.Behind, a.Name) {
				info.Gated = append(info.Gated, a.Name)
			}
		}
		if a := failed[shared.SharedKey]; a != nil && s.cfg.Callers.Visible(ctx, a.Name) {
			info.Problem = fmt.Sprintf("%s could not be deployed with it; see: slipway status -a %[1]s", a.Name)
		} else if a != nil {
			info.Problem = "an app of others could not be deployed with it"
		}
		offered := strings.HasPrefix(shared.Reference, api.SharedPrefix) && shared.Team == ""
		if !limited || offered || len(info.Apps) > 0 || slices.Contains(t.Teams, shared.Team) {
			all = append(all, info)
		}
	}
	return all, nil
}

// PutSharedVariable sets a shared variable. runShared brings it to the apps.
func (s *Server) PutSharedVariable(ctx context.Context, r *pb.SharedVariableRequest) error {
	k, err := s.sharedKey(ctx, r)
	if err == nil {
		_, err = changedEnv(nil, &pb.SetEnvRequest{Set: map[string]string{r.GetName(): r.GetValue()}})
	}
	if err == nil && (api.IsShared(r.GetValue()) || managed.IsReference(r.GetValue())) {
		err = api.Errorf(api.CodeInvalid, "%s: a shared variable cannot be a reference; give that to the apps", r.GetName())
	}
	if err != nil {
		return err
	}
	cmd, err := s.secrets.putShared(k, r.GetValue())
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "shared", cmd)
	}
	return err
}

// RemoveSharedVariable removes a shared variable that no app uses.
func (s *Server) RemoveSharedVariable(ctx context.Context, r *pb.SharedVariableRequest) error {
	k, err := s.sharedKey(ctx, r)
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "shared", state.RemoveShared{SharedKey: k})
	}
	return err
}

// sharedKey returns the variable that a request names, if the caller may change it.
func (s *Server) sharedKey(ctx context.Context, r *pb.SharedVariableRequest) (state.SharedKey, error) {
	k := state.SharedKey{Team: api.TeamName(r.GetTeam()), Reference: api.SharedPrefix + r.GetName()}
	v, err := s.read(ctx)
	if err != nil {
		return k, err
	}
	if k.Team == "" && !s.cfg.Callers.IsAdmin(ctx) {
		return k, api.Errorf(api.CodeDenied, "only an admin changes the variables of the whole rack; name your team with "+
			"--team, see: slipway teams")
	}
	return k, cmp.Or(s.checkMember(ctx, v, k.Team), needFormat(v, state.FormatHeld))
}

// runShared brings new shared values to their apps, and follows those in secret stores, until ctx ends.
func (s *Server) runShared(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { s.followStores(ctx) })
	term.Each(ctx, s.cfg.Store, term.Work[api.AppName, api.AppName]{
		Wanted: func(v *state.View) map[api.AppName]api.AppName {
			if a := v.SharedTurn().Next; a != nil {
				return map[api.AppName]api.AppName{a.Name: a.Name}
			}
			return nil
		},
		Rest: appsRest, Do: s.bringShared, Failed: "shared values not deployed", Log: s.cfg.Log,
	})
	return nil
}

// bringShared deploys an app with the present shared values, or records why that is refused.
func (s *Server) bringShared(ctx context.Context, app api.AppName) error {
	v := s.cfg.Store.View()
	a := v.SharedTurn().Next
	if a == nil || a.Name != app {
		return nil
	}
	newer := v.AwaitedShared(a)
	ctx = s.cfg.As(context.WithoutCancel(ctx), newer[0].Author, app) // its own deployment ends its turn
	refused := panics.Catch(ctx, func() error { return s.deployShared(ctx, v, a, newer) })
	if refused == nil || isTemporary(refused) || s.cfg.Store.View().SharedTurn().Next == nil {
		return refused
	}
	note := state.NoteShared{SharedKey: newer[0].SharedKey, Version: newer[0].Version, Unread: newer[0].Unread,
		RefusedBy: app, Refusal: clipped(refused.Error())}
	return term.Unrefused(term.Try(ctx, s.cfg.Store, s.cfg.Now, note))
}

func (s *Server) deployShared(ctx context.Context, v *state.View, a *api.App, newer []*state.Shared) error {
	call, names := "shared-"+string(a.Deployment), []string{}
	for _, shared := range newer {
		call, names = fmt.Sprint(call, "-", shared.Version), append(names, shared.Reference)
	}
	call = fmt.Sprintf("%x", sha256.Sum256([]byte(call)))[:32]
	req := s.request(ctx, call)
	active, _ := v.Release(a.Release) // it has the older values
	r, err := s.compileAgain(active, req, clipped("new value of "+strings.Join(names, ", ")))
	if err != nil {
		return err
	}
	if _, err := s.propose(ctx, req, "release", state.CreateRelease{Release: *r}); err != nil {
		return err
	}
	_, err = s.deploy(ctx, req, "deployment", state.CreateDeployment{Active: &active.ID, Deployment: api.Deployment{
		ID: req.ids.Deployment(), App: a.Name, Release: r.ID, Author: req.actor,
	}}, r)
	return cmp.Or(err, s.carryPending(ctx, req, active.ID, r.ID))
}
