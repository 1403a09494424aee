package control

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/internal/engines"
	"slipway/internal/engines/engine"
	"slipway/raftstore/state"
	"slipway/server/data/helper"
)

// A database that gets other data files leaves some things behind, such as replication slots and the rows of unlogged
// tables. Only the database knows whether it has any, so it is asked before a change that somebody has requested, and
// the change then needs consent. A failover asks nothing.

// lossesMax limits the wait for a database to say what it would lose.
const lossesMax = 5 * time.Second

// askLosses runs a script of engine.Tools.Losses in the primary of a database, and returns its sentences. It returns
// none for a database that does not run.
func (s *Server) askLosses(ctx context.Context, v *state.View, r *api.VolumeRecord, script string) ([]string, error) {
	primary, serves := v.Serving(r)
	if !serves || script == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lossesMax)
	defer cancel()
	var said strings.Builder
	if err := helper.Shell(ctx, s.cfg.Agents, primary, script, nil, &said); err != nil {
		return nil, err
	}
	return strings.FieldsFunc(said.String(), func(r rune) bool { return r == '\n' }), nil
}

// switchLosses returns what a database would lose if a standby took over now; nothing if it has no standby.
func (s *Server) switchLosses(ctx context.Context, v *state.View, database api.ServiceKey) []string {
	for r := range v.Replicated(database.App) {
		if r.Service != database.Service || len(r.Standbys) == 0 {
			continue
		}
		losses, err := s.askLosses(ctx, v, r, engines.Of(r.Resource).Tools().Losses)
		if err != nil {
			return []string{"any unlogged tables and replication slots may be lost: the database did not say which it has"}
		}
		return losses
	}
	return nil
}

// confirmSwitch refuses a request without consent if it makes a database switch to a standby, and lose something.
func (s *Server) confirmSwitch(ctx context.Context, req request, database api.ServiceKey) error {
	v := s.cfg.Store.View()
	if acceptsLosses(v, req, database.App) {
		return nil
	}
	var losses []string
	for _, loss := range s.switchLosses(ctx, v, database) {
		losses = append(losses, fmt.Sprintf("%s switches to a standby, so %s", database.Service.Resource(), loss))
	}
	return needConsent(req, losses)
}

// confirmChange refuses a request without consent if databases leave something behind in a change. step names the
// request's command. A database that does not answer is passed over, because the change may be its repair.
func (s *Server) confirmChange(
	ctx context.Context, req request, step string, change engine.Change, databases ...api.ServiceKey,
) error {
	v := s.cfg.Store.View()
	var losses []string
	for _, key := range databases {
		records := v.VolumesOf(key)
		if len(records) == 0 || records[0].Resource == "" || acceptsLosses(v, req, key.App) ||
			v.Succeeded(req.commandID(step)) {
			continue
		}
		said, _ := s.askLosses(ctx, v, records[0], engines.Of(records[0].Resource).Tools().LastingLossesOf(change))
		for _, loss := range said {
			losses = append(losses, fmt.Sprintf("in %s, %s", key.Service.Resource(), loss))
		}
	}
	return needConsent(req, losses)
}

// confirmRestore is confirmChange for the databases that a restore replaces.
func (s *Server) confirmRestore(ctx context.Context, req request, v *state.View, cmd *state.BeginOwnedRestore) error {
	var databases []api.ServiceKey
	if cmd.Database != nil {
		databases = append(databases, cmd.Database.Key)
	}
	if whole := cmd.Whole; whole != nil {
		b, err := findAppBackup(v, whole.From, string(whole.Backup))
		if err != nil {
			return err
		}
		for _, part := range b.Members {
			databases = append(databases, api.ServiceKey{App: whole.App, Service: part.Service})
		}
	}
	return s.confirmChange(ctx, req, "restore", engine.ToBackup, databases...)
}

func acceptsLosses(v *state.View, req request, app api.AppName) bool {
	a, ok := v.App(app)
	return req.consent == api.ConsentAll || ok && a.Disposable()
}

// needConsent returns an error with api.ReasonNeedsConsent, unless there are no losses or the request accepts them.
func needConsent(req request, losses []string) error {
	text := strings.Join(losses, "; ")
	consent := api.Consent(fmt.Sprintf("%.12x", sha256.Sum256([]byte(text))))
	if len(losses) == 0 || req.consent == consent {
		return nil
	}
	if req.consent != api.ConsentAsk { // a client that sends it asks its user
		text += "; nothing was changed; to confirm, pass --yes, or send the HTTP header Slipway-Consent: " + string(consent)
	}
	err := api.Errorf(api.CodeConflict, "%s", text).Because(api.ReasonNeedsConsent)
	err.Object = string(consent)
	return err
}
