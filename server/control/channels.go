package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/alerts/channels"
)

// silenceMax is the longest silence. People forget them.
const silenceMax = 30 * 24 * time.Hour

// ListChannels lists the channels and silences that the caller may see: those of one app, or all. The channels of the
// rack are for admins.
func (s *Server) ListChannels(ctx context.Context, r *pb.AppRequest) (*api.Channels, error) {
	v, err := s.readFor(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	asked, out := api.AppName(r.GetApp()), api.Channels{Channels: []api.Channel{}, Silences: []api.Silence{}}
	shown := func(app api.AppName) bool { return (asked == "" || app == asked) && s.cfg.Callers.Visible(ctx, app) }
	for c := range v.Channels() {
		if c.Team != "" && asked == "" && s.checkMember(ctx, v, c.Team) == nil ||
			c.Team == "" && shown(c.App) && (c.App != "" || s.cfg.Callers.IsAdmin(ctx)) {
			out.Channels = append(out.Channels, c.Channel)
		}
	}
	for one := range v.Silences() {
		// A silence of all apps concerns everybody.
		if s.cfg.Now().Before(one.Until) && (shown(one.App) || one.App == "" && !strings.Contains(one.Trouble, "/")) {
			out.Silences = append(out.Silences, *one)
		}
	}
	return &out, nil
}

// readFor returns a view, after checking that an app exists in it. "" stands for the rack.
func (s *Server) readFor(ctx context.Context, app string) (*state.View, error) {
	v, err := s.read(ctx)
	if err == nil && app != "" {
		_, err = s.findApp(ctx, v, app)
	}
	return v, err
}

// PutChannel stores a channel. It sends nothing.
func (s *Server) PutChannel(ctx context.Context, r *pb.PutChannelRequest) (*api.StoredChannel, error) {
	v, err := s.readFor(ctx, r.GetApp())
	if err != nil {
		return nil, err
	}
	req := s.request(ctx, r.GetRequestId())
	change, err := s.channelToStore(ctx, v, r, req)
	if err != nil {
		return nil, err
	}
	record, err := s.newChannel(ctx, v, r, change.target)
	if err != nil {
		return nil, err
	}
	if old, ok := v.Channel(record.ChannelKey); ok && r.GetEdit() && change.sameURL {
		record.Trusted = old.Trusted // a URL that a deployer has chosen does not become that of an admin
	}
	res, err := s.propose(ctx, req, "channel", state.PutChannel{Channel: record})
	if err != nil {
		return nil, err
	}
	record.Name = res.Value // that of the first time, if the call is repeated
	if stored, ok := s.cfg.Store.View().Channel(record.ChannelKey); ok {
		record = *stored
	}
	out := api.StoredChannel{Channel: record.Channel, SecretKept: change.secretKept && record.Kind == api.ChannelWebhook}
	if out.SecretKept && change.sameURL && !r.GetEdit() { // a script that repeats itself reads the same answer
		out.Secret = change.target.Secret
	}
	return &out, nil
}

// newChannel checks what the caller says about a channel, and returns its record.
func (s *Server) newChannel(
	ctx context.Context, v *state.View, r *pb.PutChannelRequest, target api.ChannelTarget,
) (c state.Channel, err error) {
	to, err := channels.Parse(target)
	if err != nil {
		return c, err
	}
	c.ChannelKey = api.ChannelKey{App: api.AppName(r.GetApp()), Name: r.GetName(), Team: api.TeamName(r.GetTeam())}
	c.Kind, c.To, c.Deployments, c.Trusted = to.Kind, to.String(), r.GetDeployments(), s.cfg.Callers.IsAdmin(ctx)
	if c.Name == "" {
		c.Name = freeChannelName(v, c.ChannelKey, c.Kind)
	}
	switch {
	case c.Kind == api.ChannelHeartbeat && c.Owner() != "":
		return c, api.Errorf(api.CodeInvalid, "a heartbeat tells of the rack, not of an app; add it without -a or --team")
	case c.Deployments && (c.Kind == api.ChannelHeartbeat || c.Kind == api.ChannelPagerDuty):
		return c, api.Errorf(api.CodeInvalid,
			"a channel of the kind %s is not told of deployments; add another channel for them", c.Kind)
	}
	if err := cmp.Or(api.CheckName("channel", c.Name), s.mayChangeChannel(ctx, v, c.ChannelKey)); err != nil {
		return c, err
	}
	target.Kind = to.Kind // a later version may read its URL as another kind
	return c, s.secrets.SealChannel(&c, target)
}

// freeChannelName returns a name for a channel without one: its kind, with a number if that is taken.
func freeChannelName(v *state.View, k api.ChannelKey, kind api.ChannelKind) string {
	k.Name = string(kind)
	for n := 2; ; n++ {
		if _, taken := v.Channel(k); !taken {
			return k.Name
		}
		k.Name = fmt.Sprintf("%s-%d", kind, n)
	}
}

// checkOwner returns an error if a channel is that of a team, and the caller is no member. The guard checks apps.
func (s *Server) checkOwner(ctx context.Context, v *state.View, k api.ChannelKey) error {
	switch {
	case k.Team == "":
		return nil
	case k.App != "":
		return api.Errorf(api.CodeInvalid, "a channel is that of an app or of a team; name only one of them")
	}
	return s.checkMember(ctx, v, k.Team)
}

// mayChangeChannel returns an error if an admin has added a channel, and the caller is none.
func (s *Server) mayChangeChannel(ctx context.Context, v *state.View, k api.ChannelKey) error {
	if err := s.checkOwner(ctx, v, k); err != nil {
		return err
	}
	if c, ok := v.Channel(k); ok && c.Trusted && !s.cfg.Callers.IsAdmin(ctx) {
		return api.Errorf(api.CodeDenied,
			"an admin has added channel %s, so only an admin can change or remove it; add one under another name", k.Name)
	}
	return nil
}

func channelOf(r *pb.ChannelRequest) api.ChannelKey {
	return api.ChannelKey{App: api.AppName(r.GetApp()), Name: r.GetName(), Team: api.TeamName(r.GetTeam())}
}

// RemoveChannel removes a channel, with the messages that wait for it.
func (s *Server) RemoveChannel(ctx context.Context, r *pb.ChannelRequest) error {
	v, err := s.readFor(ctx, r.GetApp())
	if err == nil {
		err = s.mayChangeChannel(ctx, v, channelOf(r))
	}
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "channel", state.RemoveChannel{Channel: channelOf(r)})
	}
	return err
}

// TestChannel sends a message to a channel.
func (s *Server) TestChannel(ctx context.Context, r *pb.ChannelRequest) error {
	v, err := s.readFor(ctx, r.GetApp())
	if err == nil {
		err = s.checkOwner(ctx, v, channelOf(r))
	}
	if err != nil {
		return err
	}
	c, missing := v.FindChannel(channelOf(r))
	if missing != nil {
		return missing
	}
	err = s.cfg.TestChannel(ctx, c, s.cfg.Callers.Actor(ctx))
	if reached := channels.Reached(err); len(reached) > 0 {
		return api.Errorf(api.CodeConflict, "channel %s reached only %s; %s; if an address is wrong, add the channel "+
			"again without it", c.Name, strings.Join(reached, ", "), err.Error())
	}
	if err != nil {
		// Clients would repeat a call that is unavailable.
		return api.Errorf(api.CodeConflict, "channel %s has not taken the message: %s", c.Name, err.Error())
	}
	return nil
}

// Silence holds back messages about troubles for a while, or ends that.
func (s *Server) Silence(ctx context.Context, r *pb.SilenceRequest) (*api.Silence, error) {
	silence := api.Silence{App: api.AppName(r.GetApp()), Trouble: r.GetTrouble()}
	length := time.Duration(r.GetLength())
	if length < 0 || length > silenceMax {
		return nil, api.Errorf(api.CodeInvalid, "a silence can last 30 days at most; choose a shorter time")
	}
	if length > 0 {
		silence.Until = s.cfg.Now().Add(length).UTC()
	}
	v, err := s.readFor(ctx, r.GetApp())
	if err == nil {
		silence.Trouble, err = silencedTrouble(v, silence)
	}
	if err == nil {
		_, err = s.propose(ctx, s.request(ctx, r.GetRequestId()), "silence", state.SetSilence{Silence: silence})
	}
	return document(silence, err)
}

// silencedTrouble returns the key or kind of a silence, or an error if no trouble can have it. People know nodes by
// their names, and keys have their IDs.
func silencedTrouble(v *state.View, s api.Silence) (string, error) {
	const keyMax = 400
	kind, object, isKey := strings.Cut(s.Trouble, "/")
	switch {
	case s.Trouble == "":
		return "", nil
	case !slices.Contains(api.TroubleKinds(), api.TroubleKind(kind)) || isKey && object == "" ||
		len(s.Trouble) > keyMax || api.CheckReason(s.Trouble) != nil:
		return "", api.Errorf(api.CodeInvalid, "%.60q is neither the key of a trouble, such as service/shop/web, nor one "+
			"of the kinds %v; the keys are in: slipway status --json", s.Trouble, api.TroubleKinds())
	case isKey && s.App != "" && !strings.HasPrefix(object, string(s.App)+"/"):
		return "", api.Errorf(api.CodeInvalid, "%s is no trouble of app %s; its keys begin with %s/%s/", s.Trouble, s.App,
			kind, s.App)
	}
	if kind == string(api.TroubleNode) || kind == string(api.TroubleDisk) {
		for n := range v.Nodes() {
			if isKey && n.Name == object {
				return kind + "/" + string(n.ID), nil
			}
		}
	}
	return s.Trouble, nil
}
