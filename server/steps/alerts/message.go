package alerts

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/plain"
	"slipway/raftstore/state"
)

// listedMax is how many troubles a message names.
const listedMax = 10

// send completes a message, and adds it to the command.
func (p *pass) send(m api.Message) {
	m.ID, m.At, m.Rack = p.newID("message"), p.w.now.UTC(), p.v.Rack().Name
	m.Summary, m.Advice, m.Evidence, m.Next = oneLine(m.Summary), oneLine(m.Advice), lines(m.Evidence), lines(m.Next)
	p.cmd.Messages = append(p.cmd.Messages, m)
}

// newID returns an ID for the next message, or its incident, that no other rack or channel has.
func (p *pass) newID(of string) string {
	sum := sha256.Sum256(fmt.Appendln(nil, of, p.v.Rack().ClusterID, p.channel.ChannelKey, p.channel.Turn,
		len(p.cmd.Messages), p.w.now.UnixNano()))
	return hex.EncodeToString(sum[:12])
}

// troubleMessage describes one trouble with its evidence and what it causes, or lists several.
func (p *pass) troubleMessage(tracks []*track) api.Message {
	first := tracks[0].trouble
	m := api.Message{Type: api.MessageTrouble, App: first.App, Summary: first.Summary, Since: first.Since}
	for i, t := range tracks {
		m.Urgent = m.Urgent || t.trouble.Urgent
		if t.trouble.App != m.App {
			m.App = ""
		}
		if t.trouble.Since.Before(m.Since) {
			m.Since = t.trouble.Since
		}
		if i < listedMax {
			m.Troubles = append(m.Troubles, t.trouble.Key)
		}
	}
	if len(tracks) >= flood {
		m.Summary, m.Evidence = fmt.Sprintf("%d troubles", len(tracks)), listed("", m.App, tracks)
		m.Next = []string{withApp("slipway status", m.App)}
		return m
	}
	if first.Kind != api.TroubleDrain { // what its target answers is for admins
		m.Evidence = p.hidden(first.App, first.Evidence)
	}
	m.Advice, m.Next = first.Advice, first.Next
	m.Evidence = append(m.Evidence, listed("also: ", m.App, slices.Concat(tracks[1:], p.effects(tracks)))...)
	return m
}

// effects returns the troubles that the channel does not hear of, because some others explain them.
func (p *pass) effects(of []*track) (list []*track) {
	for _, t := range p.visible {
		if t.root() == of[0].root() && p.w.explainedTo(p.channel.Owner(), t) && !slices.Contains(of, t) {
			list = append(list, t)
		}
	}
	return list
}

// listed has a line for each of the first troubles. It names their app, unless the message is about that.
func listed(prefix string, app api.AppName, tracks []*track) (list []string) {
	for _, t := range tracks[:min(len(tracks), listedMax)] {
		if other := t.trouble.App; other != app && other != "" {
			list = append(list, fmt.Sprintf("%s%s: %s", prefix, other, t.trouble.Summary))
		} else {
			list = append(list, prefix+t.trouble.Summary)
		}
	}
	if more := len(tracks) - listedMax; more > 0 {
		list = append(list, fmt.Sprintf("and %d more", more))
	}
	return list
}

// overMessage says that an incident is over. last is when one of its troubles was last seen.
func (p *pass) overMessage(i *state.Incident, last time.Time) api.Message {
	keys := slices.Sorted(maps.Keys(i.Troubles))
	m := api.Message{Type: api.MessageOver, Incident: i.ID, App: i.App, Summary: i.Summary, Since: i.Since,
		Troubles: keys[:min(len(keys), listedMax)]}
	m.Evidence = []string{"resolved as of " + last.Add(Every).UTC().Format("2006-01-02 15:04") + " UTC"}
	if left := len(p.visible); left > 0 {
		m.Evidence = append(m.Evidence, fmt.Sprintf("other troubles still open: %d", left))
		m.Next = []string{withApp("slipway status", p.channel.App)}
	}
	return m
}

// deploymentMessage says how a deployment has ended.
func (p *pass) deploymentMessage(d *api.Deployment) api.Message {
	release := "release " + string(d.Release)
	m := api.Message{Type: api.MessageDeployment, App: d.App, Deployment: d.ID, Status: d.Status}
	r, known := p.v.Release(d.Release)
	if known {
		release, m.Evidence = fmt.Sprintf("v%d", r.Number), p.origin(r.Build)
	}
	m.Evidence = append(m.Evidence, "deployed by "+d.Author)
	for _, one := range p.v.Proposals(d.App) {
		if one.Deployment == d.ID && one.Approver != "" {
			m.Evidence = append(m.Evidence, "approved by "+one.Approver)
		}
	}
	m.Summary = release + " is live"
	if before, ok := p.v.Release(d.Previous); ok && known && p.goesBack(before, r) {
		m.Summary += fmt.Sprintf(": a rollback from v%d", before.Number)
	}
	if d.Status == api.DeploySucceeded {
		return m
	}
	m.Summary = "the deployment of " + release + " has failed"
	if d.Status != api.DeployFailed {
		m.Summary = fmt.Sprintf("the deployment of %s was %s", release, d.Status)
	}
	m.Evidence = append(p.hidden(d.App, []string{d.Cause}), m.Evidence...)
	m.Next = []string{withApp("slipway why "+string(d.ID), d.App)}
	return m
}

// goesBack reports whether a release has an older build than the one before it.
func (p *pass) goesBack(before, r *api.Release) bool {
	left, ok1 := p.v.Build(before.Build)
	reached, ok2 := p.v.Build(r.Build)
	return ok1 && ok2 && reached.Precedes(left)
}

// origin names the commit of a build, and who has made it.
func (p *pass) origin(id api.BuildID) []string {
	if c := p.v.CommitOf(id); c.Hash != "" {
		return []string{c.String()}
	}
	return nil
}

// proposalMessage says that a proposal waits for a person, or has failed.
func (p *pass) proposalMessage(one *api.Proposal) api.Message {
	m := api.Message{Type: api.MessageProposal, App: one.App, Proposal: one.ID,
		Summary:  "a proposal is waiting for approval: " + one.Summary,
		Evidence: append(p.origin(one.Build), "proposed by "+one.Author, one.Reason),
		Next:     []string{withApp("slipway pipeline proposals info "+string(one.ID), one.App)}}
	if one.Status != api.ProposalWaiting {
		m.Summary = fmt.Sprintf("a proposal was not applied (%s): %s", one.Status, one.Summary)
		m.Evidence = append(p.hidden(one.App, []string{one.Cause}), m.Evidence...)
		return m
	}
	m.Next = append(m.Next, withApp("slipway pipeline proposals approve "+string(one.ID), one.App))
	return m
}

// hidden returns evidence about an app without the values of its variables.
func (p *pass) hidden(app api.AppName, evidence []string) (out []string) {
	values, known := p.values(app)
	if !known {
		return nil
	}
	for _, text := range lines(evidence) {
		out = append(out, Hide(text, values))
	}
	return out
}

func withApp(command string, app api.AppName) string {
	if app == "" {
		return command
	}
	return command + " -a " + string(app)
}

// oneLine returns a text without line breaks, and without what controls a terminal.
func oneLine(text string) string { return strings.Join(strings.Fields(plain.Text(text)), " ") }

// lines returns each text that is not empty on one line.
func lines(texts []string) (out []string) {
	for _, text := range texts {
		if text = oneLine(text); text != "" {
			out = append(out, text)
		}
	}
	return out
}
