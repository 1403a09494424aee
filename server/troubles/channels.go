package troubles

import (
	"fmt"
	"time"

	"slipway/api"
)

// channelGrace is how long a channel may fail before that is a trouble. The rack tries again several times in it.
const channelGrace = time.Minute

// rackChannels finds the channels of the rack and of teams that do not take their messages.
func (s *search) rackChannels() {
	s.channelsOf(api.ChannelKey{})
	for t := range s.v.Teams() {
		s.channelsOf(api.ChannelKey{Team: t.Name})
	}
}

// channels does the same for the channels of an app.
func (s *search) channels(a *api.App) { s.channelsOf(api.ChannelKey{App: a.Name}) }

func (s *search) channelsOf(owner api.ChannelKey) {
	app := owner.App
	for c := range s.v.ChannelsBeside(owner) {
		if c.Problem == "" || s.Now.Sub(c.Failing) < channelGrace {
			continue
		}
		again := command(app, "rack", "alerts", "add", "URL", "--name", c.Name, "--kind", string(c.Kind))
		if c.Team != "" {
			again += " --team " + string(c.Team)
		}
		if c.Deployments {
			again += " --deployments"
		}
		t := api.Trouble{
			Kind: api.TroubleChannel, App: app, Object: c.Object(), State: "failed", Since: c.Failing,
			Summary:  "alerts cannot be delivered to channel " + c.Object(),
			Evidence: []string{c.Problem}, Next: []string{c.Command("test")},
			Advice: "The rack keeps retrying. If the URL has changed, add the channel again under the same name: " +
				again + " (with --ca and --secret-file, if it had them)",
		}
		if c.Kind == api.ChannelMail && c.Waiting == 0 { // there is nothing to retry
			t.Summary = "alerts do not reach all recipients of channel " + c.Object()
			t.Advice = "If an address is wrong, add the channel again without it: " + again + " (with --ca, if it had one)"
		}
		if c.Waiting+c.Dropped > 0 {
			t.Evidence = append(t.Evidence, fmt.Sprintf("messages waiting: %d, dropped: %d", c.Waiting, c.Dropped))
		}
		s.add(t)
	}
}
