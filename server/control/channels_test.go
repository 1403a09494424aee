package control_test

import (
	"context"
	"strings"
	"testing"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/alerts/channels"
	"slipway/server/control"
)

func TestATestOfAChannelSaysWhomItReached(t *testing.T) {
	r, s := newRacingStore(t, func(cfg *control.Config) {
		cfg.TestChannel = func(context.Context, *state.Channel, string) error {
			return &channels.Refusal{Text: "refused left@example.com", Reached: []string{"ops@example.com"}}
		}
	})
	mail := api.Channel{ChannelKey: api.ChannelKey{App: "shop", Name: "mail"}, Kind: api.ChannelMail}
	r.Must(state.PutChannel{Channel: state.Channel{Channel: mail, Sealed: []byte("sealed")}})
	err := s.TestChannel(t.Context(), &pb.ChannelRequest{App: "shop", Name: "mail"})
	if api.CodeOf(err) != api.CodeConflict ||
		!strings.Contains(err.Error(), "reached only ops@example.com; refused left@example.com") {
		t.Error(err)
	}
}
