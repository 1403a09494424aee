package state

import (
	"iter"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state/table"
)

// The most channels of the rack itself, and of each app and team.
const (
	RackChannelsMax = 20
	AppChannelsMax  = 5
)

// Channel is where messages about troubles go. Apply sets all but what users choose, and Sealed.
type Channel struct {
	api.Channel
	Sealed []byte // the api.ChannelTarget, encrypted with the servers' keyring
	// Version changes with Sealed. Turn changes with its incidents and with each new message.
	Version, Turn uint64
	// Untold are the deployments that have ended, and are not in its outbox yet.
	Untold []api.DeploymentID `json:",omitempty"`
	// Proposals are those that it has yet to be told of.
	Proposals []ProposalKey `json:",omitempty"`
	// InFile means that an applied rack file has listed it, so a rack file may prune it.
	InFile bool `json:",omitzero" since:"14"`
}

// Commands of users about channels.
type (
	// PutChannel stores a channel. It replaces the one with the same name, and keeps its outbox and incidents.
	PutChannel    struct{ Channel Channel }
	RemoveChannel struct{ Channel api.ChannelKey }
)

// Type names of the commands in the log.
func (PutChannel) Type() string    { return "put_channel" }
func (RemoveChannel) Type() string { return "remove_channel" }

// channelKey is also the prefix of the keys of its incidents and messages.
func channelKey(k api.ChannelKey) string { return k.Owner() + "/" + k.Name + "/" }

// Channel returns a channel.
func (v *View) Channel(k api.ChannelKey) (*Channel, bool) {
	return table.Get(v.channels, channelKey(k))
}

// Channels iterates over all channels, those of the rack first.
func (v *View) Channels() iter.Seq[*Channel] { return table.Values(v.channels, "") }

// HasChannels reports whether the rack or an app has a channel.
func (v *View) HasChannels() bool { return table.Len(v.channels) > 0 }

// ChannelsOf iterates over the channels of an app, or with "" over those of the rack.
func (v *View) ChannelsOf(app api.AppName) iter.Seq[*Channel] {
	return table.Values(v.channels, string(app)+"/")
}

// ChannelsBeside iterates over the channels with the owner of a key.
func (v *View) ChannelsBeside(k api.ChannelKey) iter.Seq[*Channel] {
	return table.Values(v.channels, k.Owner()+"/")
}

// channelsFor returns the channels that hear of an app: those of the rack, its own, and those of its team.
func (v *View) channelsFor(app api.AppName) []*Channel {
	all := slices.AppendSeq(slices.Collect(v.ChannelsOf("")), v.ChannelsOf(app))
	if t := v.TeamOf(app); t != nil {
		all = slices.AppendSeq(all, v.ChannelsBeside(api.ChannelKey{Team: t.Name}))
	}
	return all
}

// FindChannel is Channel with an error that names the others.
func (v *View) FindChannel(k api.ChannelKey) (*Channel, *api.Error) {
	if found, ok := v.Channel(k); ok {
		return found, nil
	}
	var known []string
	for other := range v.ChannelsBeside(k) {
		known = append(known, other.Name)
	}
	return nil, api.NotFoundSee("channel", k.Name, known, "slipway rack alerts")
}

func (c *change) saveChannel(r Channel) { put(c, &c.channels, channelKey(r.ChannelKey), &r) }

func (c *change) eraseChannel(k api.ChannelKey) {
	drop(c, &c.channels, channelKey(k))
	dropAll(c, &c.incidents, channelKey(k))
	dropAll(c, &c.outbox, channelKey(k))
}

func (cmd PutChannel) apply(c *change) *api.Error { return c.putChannel(cmd.Channel) }

func (c *change) putChannel(asked Channel) *api.Error {
	limit, owner := RackChannelsMax, appOrRack(asked.App)
	if asked.Owner() != "" {
		limit = AppChannelsMax
	}
	if asked.Team != "" {
		if _, err := c.team(asked.Team); err != nil {
			return err
		}
		owner = "team " + string(asked.Team)
	}
	old, known := c.Channel(asked.ChannelKey)
	a, exists := c.App(asked.App)
	switch {
	case asked.Name == "" || asked.Kind == "" || len(asked.Sealed) == 0:
		return api.Errorf(api.CodeInvalid, "a channel needs a name and a URL")
	case asked.App != "" && (!exists || a.Deleting):
		return api.NotFoundSee("app", string(asked.App), nil, "slipway apps")
	case !known && len(slices.Collect(c.ChannelsBeside(asked.ChannelKey))) >= limit:
		return api.Errorf(api.CodeExhausted, "%s has %d channels, the limit; remove one: slipway rack alerts remove NAME",
			owner, limit)
	case known && (old.Kind == api.ChannelHeartbeat) != (asked.Kind == api.ChannelHeartbeat):
		return api.Errorf(api.CodeConflict, "channel %s is of the kind %s, which cannot become %s; choose another name",
			old.Name, old.Kind, asked.Kind)
	}
	r, what := Channel{Channel: api.Channel{ChannelKey: asked.ChannelKey, Created: c.at}, Turn: c.Index()}, "added"
	if known {
		r, what = *old, "changed"
	}
	r.Kind, r.To, r.Deployments, r.Trusted = asked.Kind, asked.To, asked.Deployments, asked.Trusted
	r.Sealed, r.Version, r.Problem, r.Failing = asked.Sealed, max(c.Index(), r.Version+1), "", time.Time{}
	c.saveChannel(r)
	c.value = r.Name
	c.event("channel."+what, r.App, r.Object(), string(r.Kind)+" at "+r.To)
	return nil
}

func (cmd RemoveChannel) apply(c *change) *api.Error { return c.removeChannel(cmd.Channel) }

func (c *change) removeChannel(k api.ChannelKey) *api.Error {
	r, err := c.FindChannel(k)
	if err != nil {
		return err
	}
	c.eraseChannel(k)
	c.event("channel.removed", k.App, k.Object(), string(r.Kind)+" at "+r.To)
	return nil
}

// channelsToKeep returns the channels of a deleted app, as they are when it is restored.
func (c *change) channelsToKeep(app api.AppName) (kept []Channel) {
	for old := range c.ChannelsOf(app) {
		r := *old
		r.Dropped, r.Waiting, r.Untold, r.Proposals = r.Dropped+r.Waiting, 0, nil, nil
		kept = append(kept, r)
	}
	return kept
}
