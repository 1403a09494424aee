package control

import (
	"cmp"
	"context"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// channelChange is the target that a request stands for, given the channel that has its name.
type channelChange struct {
	target api.ChannelTarget
	// secretKept means that the target has the stored secret, and sameURL that it has the stored URL.
	secretKept, sameURL bool
}

func (s *Server) channelToStore(
	ctx context.Context, v *state.View, r *pb.PutChannelRequest, req request,
) (c channelChange, err error) {
	key := api.ChannelKey{App: api.AppName(r.GetApp()), Name: r.GetName(), Team: api.TeamName(r.GetTeam())}
	if c.target, err = pb.Unmarshal[api.ChannelTarget](r.GetTarget()); err != nil {
		return c, err
	}
	if err := s.mayChangeChannel(ctx, v, key); err != nil {
		return c, err
	}
	old, missing := v.FindChannel(key)
	switch {
	case missing != nil && r.GetEdit():
		return c, missing
	case missing != nil:
		return c, checkNotWider(v, key)
	case r.GetOnlyNew() && !v.Succeeded(req.commandID("channel")):
		return c, api.Errorf(api.CodeConflict, "channel %s already exists; edit it, or choose another name", key.Name)
	}
	stored, err := s.secrets.Channel(old)
	if r.GetEdit() {
		c.target.URL, c.target.Roots = cmp.Or(c.target.URL, stored.URL), cmp.Or(c.target.Roots, stored.Roots)
	}
	from, to := strings.TrimSpace(stored.URL), strings.TrimSpace(c.target.URL)
	c.sameURL = from == to
	if old.Kind == api.ChannelWebhook && sameReceiver(from, to) && (r.GetKeepSecret() || c.target.Secret == "") {
		c.secretKept, c.target.Secret = c.target.Secret != stored.Secret, stored.Secret
	}
	return c, err
}

// checkNotWider refuses a new channel for the rack or a team if a channel for a part of it has the name. The caller has
// probably meant that one, and the new one would get the alerts of other apps.
func checkNotWider(v *state.View, key api.ChannelKey) error {
	for c := range v.Channels() {
		a, ofApp := v.App(c.App)
		within := key.Owner() == "" || key.Team != "" && ofApp && a.Team == key.Team
		if c.Name != key.Name || !within {
			continue
		}
		owner, flag := "app "+string(c.App), "-a "+string(c.App)
		if c.Team != "" {
			owner, flag = "team "+string(c.Team), "--team "+string(c.Team)
		}
		return api.Errorf(api.CodeConflict, "channel %s exists for %s only, and this one would get other apps' alerts "+
			"too; choose another name, or to change that channel, edit it or add it again with %s", c.Name, owner, flag)
	}
	return nil
}
