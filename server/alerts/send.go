package alerts

import (
	"context"
	"crypto/rand"
	"errors"
	"net/url"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/alerts/channels"
	"slipway/server/netguard"
	"slipway/server/steps/alerts"
	"slipway/server/term"
)

// Test sends a message past the outbox. If it arrives, the channel has no problem any more. If it reaches only
// some recipients, the others become the problem.
func (r *Runner) Test(ctx context.Context, c *state.Channel, author string) error {
	v, id := r.Store.View(), strings.ToLower(rand.Text())
	m := api.Message{ID: id, Type: api.MessageTest, At: r.Now().UTC(), Rack: v.Rack().Name, App: c.App,
		Summary: "test message for channel " + c.Name, Evidence: []string{"sent by " + author + "; nothing is wrong"}}
	if c.Kind == api.ChannelPagerDuty {
		m.Incident = id
	}
	err := r.send(ctx, v, c, m, nil)
	if err == nil && c.Kind == api.ChannelPagerDuty { // or the alert stays open there
		m.Type = api.MessageOver
		err = r.send(ctx, v, c, m, nil)
	}
	note := state.NoteDelivery{Channel: c.ChannelKey, Version: c.Version}
	if len(channels.Reached(err)) > 0 {
		note.Problem = err.Error()
	} else if err != nil {
		return err
	}
	if note.Problem == c.Problem {
		return err
	}
	return errors.Join(err, term.Try(ctx, r.Store, r.Now, note))
}

// send makes one attempt, which leaves out the recipients who were reached before. Its error has nothing secret.
func (r *Runner) send(ctx context.Context, v *state.View, c *state.Channel, m api.Message, reached []string) error {
	target, err := r.Secrets.Channel(c)
	if err != nil {
		return err
	}
	to, err := channels.Parse(target)
	if err != nil {
		return err
	}
	sender := channels.Sender{Dial: r.Dial, Now: r.Now, Reached: reached}
	if !c.Trusted {
		if sender.Guard, err = netguard.For(v); err != nil {
			return err
		}
	}
	m.Link = link(r.Console(v), &m)
	err = sender.Send(ctx, to, &m)
	refusal, ok := errors.AsType[*channels.Refusal](err)
	if !ok {
		return err
	}
	var secrets []alerts.Value
	for _, text := range to.Secrets() {
		secrets = append(secrets, alerts.Value{Text: text})
	}
	if status, answer, quotes := strings.Cut(refusal.Text, ": "); quotes {
		refusal.Text = status + ": " + alerts.Hide(answer, secrets)
	}
	return refusal
}

// link returns the page of the console that a message is about.
func link(console string, m *api.Message) string {
	switch {
	case m.Deployment != "":
		return console + "apps/" + url.PathEscape(string(m.App)) + "/deployments/" + url.PathEscape(string(m.Deployment))
	case m.App != "":
		return console + "apps/" + url.PathEscape(string(m.App))
	}
	return console
}
