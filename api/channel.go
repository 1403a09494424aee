package api

import "time"

// ChannelKind says in which form a channel gets its messages. Later versions may add kinds.
type ChannelKind string

// The kinds of channels.
const (
	ChannelWebhook    ChannelKind = "webhook" // a Message as JSON, signed
	ChannelSlack      ChannelKind = "slack"
	ChannelMattermost ChannelKind = "mattermost"
	ChannelDiscord    ChannelKind = "discord"
	ChannelTeams      ChannelKind = "teams"
	ChannelTelegram   ChannelKind = "telegram"
	ChannelNtfy       ChannelKind = "ntfy"
	ChannelPagerDuty  ChannelKind = "pagerduty"
	ChannelMail       ChannelKind = "mail"
	ChannelHeartbeat  ChannelKind = "heartbeat" // gets no messages, but a request each minute
)

// ChannelKinds returns all kinds of channels.
func ChannelKinds() []ChannelKind {
	return []ChannelKind{ChannelWebhook, ChannelSlack, ChannelMattermost, ChannelDiscord, ChannelTeams, ChannelTelegram,
		ChannelNtfy, ChannelPagerDuty, ChannelMail, ChannelHeartbeat}
}

// ChannelKey identifies a channel. It is that of an app, of a team, or with neither of the whole rack.
type ChannelKey struct {
	App  AppName  `json:"app,omitempty"`
	Name string   `json:"name"`
	Team TeamName `json:"team,omitempty" since:"13"`
}

// Owner returns the name of its app, or "team:" and that of its team; "" for the rack.
func (k ChannelKey) Owner() string {
	if k.Team != "" {
		return "team:" + string(k.Team)
	}
	return string(k.App)
}

// Object returns the object of its trouble. That of a team's channel is a trouble of the rack.
func (k ChannelKey) Object() string {
	if k.Team != "" {
		return k.Name + "@" + string(k.Team)
	}
	return k.Name
}

// Command returns the command line of slipway rack alerts that does something with the channel.
func (k ChannelKey) Command(verb string) string {
	line := "slipway rack alerts " + verb + " " + k.Name
	if k.App != "" {
		line += " -a " + string(k.App)
	}
	if k.Team != "" {
		line += " --team " + string(k.Team)
	}
	return line
}

// Channel is where the rack sends messages about the troubles of one app, of the apps of a team, or about all.
type Channel struct {
	ChannelKey
	Kind ChannelKind `json:"kind"`
	// To is the part of its URL that is no secret.
	To string `json:"to"`
	// Deployments is set if it also gets a message at the end of each deployment.
	Deployments bool `json:"deployments,omitempty"`
	// Trusted means that an admin has added it. Only then may it lead into the rack.
	Trusted bool      `json:"trusted,omitempty"`
	Created time.Time `json:"created"`
	// Sent counts the messages that it has taken, Waiting those in its outbox, and Dropped those that it will never get.
	Sent     int       `json:"sent"`
	Waiting  int       `json:"waiting"`
	Dropped  int       `json:"dropped"`
	LastSent time.Time `json:"last_sent,omitzero"`
	// Problem is why the last attempt has failed, and Failing since when all have; "" and zero if it has succeeded.
	Problem string    `json:"problem,omitempty"`
	Failing time.Time `json:"failing,omitzero"`
}

// StoredChannel is a channel that was just added or changed.
type StoredChannel struct {
	Channel
	// SecretKept means that the webhook still has the secret that it had before. Secret is that secret, if the caller has
	// given the same URL again.
	SecretKept bool   `json:"secret_kept,omitempty"`
	Secret     string `json:"secret,omitempty"`
}

// ChannelTarget is the secret part of a channel.
type ChannelTarget struct {
	URL string `json:"url"`
	// Kind is "" if the URL tells it.
	Kind ChannelKind `json:"kind,omitempty"`
	// Secret signs the requests of a webhook: "whsec_" and at least 24 bytes in base64.
	Secret string `json:"secret,omitempty"`
	// Roots are the CA certificates that verify the receiver, in PEM; "" for those of the server's system.
	Roots string `json:"roots,omitempty"`
}

// Silence holds back the messages about troubles that begin, until a time.
type Silence struct {
	// App is "" for all apps and the rack. Trouble is the key of one trouble, or a kind; "" for all.
	App     AppName   `json:"app,omitempty"`
	Trouble string    `json:"trouble,omitempty"`
	Until   time.Time `json:"until"`
	Author  string    `json:"author,omitempty"`
	Reason  string    `json:"reason,omitempty"`
}

// Covers reports whether the silence is about a trouble. The key of a service's failing requests covers all its routes.
func (s *Silence) Covers(t *Trouble) bool {
	named := s.Trouble == t.Key || s.Trouble == string(t.Kind) || s.Trouble+"/"+t.Route == t.Key
	return (s.App == "" || s.App == t.App) && (s.Trouble == "" || named)
}

// Channels is who is told about troubles, and what is held back.
type Channels struct {
	Channels []Channel `json:"channels"`
	Silences []Silence `json:"silences"`
}

// MessageType says what a message tells. Later versions may add types.
type MessageType string

// The types of messages.
const (
	MessageTrouble    MessageType = "trouble"
	MessageWorse      MessageType = "worse" // a trouble that was told has become urgent
	MessageOver       MessageType = "over"
	MessageDeployment MessageType = "deployment"
	MessageProposal   MessageType = "proposal" // it waits for a person, or has failed
	MessageTest       MessageType = "test"
)

// Message is what a channel is told. A webhook gets it as it is. No text in it has a line break.
type Message struct {
	// ID is the same each time that the message is sent.
	ID   string      `json:"id"`
	Type MessageType `json:"type"`
	At   time.Time   `json:"at"`
	// Incident is the same in the message that tells of troubles, and in those about what becomes of them.
	Incident string `json:"incident,omitempty"`
	Rack     string `json:"rack"`
	// App is "" if the message is about the rack, or about several apps.
	App     AppName `json:"app,omitempty"`
	Summary string  `json:"summary"`
	Urgent  bool    `json:"urgent,omitempty"`
	// Troubles has the keys of the first troubles that it is about, and Since is when the oldest began.
	Troubles []string  `json:"troubles,omitempty"`
	Since    time.Time `json:"since,omitzero"`
	// Deployment and Status are set in a message about a deployment.
	Deployment DeploymentID     `json:"deployment,omitempty"`
	Status     DeploymentStatus `json:"status,omitempty"`
	// Proposal is set in a message about one.
	Proposal ProposalID `json:"proposal,omitempty"`
	// Evidence, Advice and Next are as in a Trouble, without the values of variables.
	Evidence []string `json:"evidence,omitempty"`
	Advice   string   `json:"advice,omitempty"`
	Next     []string `json:"next,omitempty"`
	// Link leads to the console. It is set when the message is sent.
	Link string `json:"link,omitempty"`
}
