package control

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/term"
)

// storesEvery is how often the leader reads the values in secret stores again.
const storesEvery = 5 * time.Minute

// readStores reads the values that an environment is to get from secret stores, if the caller may use them.
func (s *Server) readStores(ctx context.Context, r *pb.SetEnvRequest, req request) error {
	for _, name := range slices.Sorted(maps.Keys(r.GetSet())) {
		reference := r.GetSet()[name]
		if !api.IsShared(reference) {
			continue
		}
		v, a, err := s.readApp(ctx, r.GetApp())
		if err == nil {
			err = needFormat(v, state.FormatHeld)
		}
		if err != nil {
			return err
		}
		if !strings.HasPrefix(reference, api.StorePrefix) {
			continue
		}
		err = s.checkStoreUse(ctx, v, a, reference)
		if err == nil {
			err = s.readStore(ctx, req, reference)
		}
		if err != nil {
			return about(name, err)
		}
	}
	return nil
}

// readStore reads a value from its store, and keeps it if it is new.
func (s *Server) readStore(ctx context.Context, req request, reference string) error {
	ref, err := api.ReadStoreReference(reference)
	if err != nil {
		return err
	}
	if s.cfg.ReadStore == nil {
		return api.Errorf(api.CodeConflict, "this server reads no secret stores")
	}
	value, err := s.cfg.ReadStore(ctx, ref)
	if err != nil {
		return err
	}
	k := state.SharedKey{Reference: reference}
	if old, ok := s.cfg.Store.View().Shared(k); ok {
		if was, err := s.secrets.Shared(old); err != nil || was == value {
			return cmp.Or(err, s.noteUnread(ctx, old, ""))
		}
	}
	cmd, err := s.secrets.putShared(k, value)
	if err == nil {
		_, err = s.propose(ctx, request{actor: req.actor, reason: req.reason}, "", cmd)
	}
	return err
}

// noteUnread records whether a store has told a value, if that is news.
func (s *Server) noteUnread(ctx context.Context, old *state.Shared, problem string) error {
	if (old.Unread == "") == (problem == "") {
		return nil
	}
	return term.Unrefused(term.Try(ctx, s.cfg.Store, s.cfg.Now, state.NoteShared{SharedKey: old.SharedKey,
		Version: old.Version, Unread: problem, RefusedBy: old.RefusedBy, Refusal: old.Refusal}))
}

// followStores reads the values that apps use again and again, until ctx ends. Apps keep the last value while a store
// does not answer.
func (s *Server) followStores(ctx context.Context) {
	for term.Sleep(ctx, storesEvery) {
		v := s.cfg.Store.View()
		for shared := range v.AllShared() {
			if !strings.HasPrefix(shared.Reference, api.StorePrefix) {
				continue
			}
			if err := s.followStore(ctx, v, shared); err != nil && ctx.Err() == nil {
				s.cfg.Log.Warn("value of a secret store not recorded", "err", err)
			}
		}
	}
}

func (s *Server) followStore(ctx context.Context, v *state.View, shared *state.Shared) error {
	if len(v.AppsSharing(shared.SharedKey)) == 0 {
		if s.cfg.Now().Sub(shared.Changed) < storesEvery || mayReturn(v, shared.Reference) { // its release may be on its way
			return nil
		}
		return term.Unrefused(term.Try(ctx, s.cfg.Store, s.cfg.Now, state.RemoveShared{SharedKey: shared.SharedKey}))
	}
	if err := s.readStore(ctx, request{actor: "rack"}, shared.Reference); err != nil && ctx.Err() == nil {
		return s.noteUnread(ctx, shared, clipped(err.Error()))
	}
	return nil
}

// mayReturn reports whether a rollback or an undelete could need a shared value.
func mayReturn(v *state.View, reference string) bool {
	for a := range v.Apps() {
		for r := range v.Releases(a.Name) {
			if r.Shared[reference] != 0 {
				return true
			}
		}
	}
	for d := range v.DeletedApps() {
		if slices.ContainsFunc(d.Releases, func(r api.Release) bool { return r.Shared[reference] != 0 }) {
			return true
		}
	}
	return false
}
