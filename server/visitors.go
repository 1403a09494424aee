package server

import (
	"context"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/secrets"
	"slipway/server/term"
)

// giveVisitorPasswords generates the password of each app that holds a copy of real data. Until an app has one, its
// routes already require the console's login.
func (s *Server) giveVisitorPasswords(ctx context.Context) error {
	box := secrets.New(s.keyring)
	term.Each(ctx, s.store, term.Work[api.AppName, *api.App]{
		Wanted: lackingVisitorPasswords, Rest: time.Second, Log: s.cfg.Log, Failed: "password for visitors not generated",
		Do: func(ctx context.Context, a *api.App) error {
			password, err := box.NewVisitorPassword(a)
			if err != nil {
				return err
			}
			return term.Do(ctx, s.store, time.Now, state.SetVisitorPassword{App: a.Name, Created: a.Created, Password: password})
		},
	})
	return nil
}

func lackingVisitorPasswords(v *state.View) map[api.AppName]*api.App {
	lacking := map[api.AppName]*api.App{}
	for a := range v.Apps() {
		if a.VisitorPassword == nil && !a.Deleting && v.HoldsCopiedData(a) {
			lacking[a.Name] = a
		}
	}
	return lacking
}
