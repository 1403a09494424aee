package alerts

import (
	"maps"
	"slices"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// flood is from how many troubles on a channel gets one summary of them.
const flood = 6

// Values returns what no message about an app may show. If that is unknown, its messages have no evidence.
type Values func(app api.AppName) (values []Value, known bool)

// Step returns what each channel must be told now.
func Step(v *state.View, w *Watch, values Values) (cmds []state.Command) {
	byOwner := map[string][]*track{}
	for i := range w.troubles {
		t := w.tracks[w.troubles[i].Key]
		owners := []string{""}
		if app := t.trouble.App; app != "" {
			owners = append(owners, string(app))
		}
		if team := v.TeamOf(t.trouble.App); team != nil {
			owners = append(owners, api.ChannelKey{Team: team.Name}.Owner())
		}
		for _, owner := range owners {
			byOwner[owner] = append(byOwner[owner], t)
		}
	}
	for c := range v.Channels() {
		if c.Kind == api.ChannelHeartbeat {
			continue
		}
		p := &pass{v: v, w: w, values: values, channel: c, visible: byOwner[c.Owner()],
			cmd: state.TellChannel{Channel: c.ChannelKey, Turn: c.Turn}}
		p.deployments()
		p.proposals()
		p.begin(p.follow())
		if len(p.cmd.Messages)+len(p.cmd.Incidents)+len(p.cmd.Told)+len(p.cmd.Proposals) > 0 {
			cmds = append(cmds, p.cmd)
		}
	}
	return cmds
}

// pass decides for one channel.
type pass struct {
	v       *state.View
	w       *Watch
	values  Values
	channel *state.Channel
	visible []*track // the troubles of its app, of its team, or all
	cmd     state.TellChannel
}

// follow tells what has become of the incidents of the channel, and returns the keys of their troubles.
func (p *pass) follow() (told map[string]bool) {
	for before := range p.v.Incidents(p.channel.ChannelKey) {
		if told == nil {
			told = map[string]bool{}
		}
		next, ended, worse := *before, time.Time{}, []*track(nil)
		next.Troubles = map[string]bool{}
		for _, key := range slices.Sorted(maps.Keys(before.Troubles)) {
			told[key] = true
			if last, over := p.w.over(key); over {
				ended = slices.MaxFunc([]time.Time{ended, last}, time.Time.Compare)
				continue
			}
			next.Troubles[key] = before.Troubles[key]
			if t := p.w.tracks[key]; !next.Troubles[key] && p.worsened(t) {
				next.Troubles[key], worse = true, append(worse, t)
			}
		}
		switch {
		case len(next.Troubles) == 0:
			p.send(p.overMessage(before, ended))
		case len(worse) > 0:
			m := p.troubleMessage(worse)
			m.Type, m.Incident = api.MessageWorse, next.ID
			if len(next.Troubles) == 1 {
				next.App, next.Summary = m.App, m.Summary
			}
			p.send(m)
		case len(next.Troubles) == len(before.Troubles):
			continue
		}
		p.cmd.Incidents = append(p.cmd.Incidents, next)
	}
	return told
}

// worsened reports whether a trouble has been urgent for long enough to tell that. t may be nil.
func (p *pass) worsened(t *track) bool {
	return t != nil && t.trouble != nil && t.urgent >= Lasts && p.wanted(t)
}

// begin tells of the troubles that have lasted. Those with one cause share a message, and so do all if they are many.
func (p *pass) begin(told map[string]bool) {
	var untold []*track
	for _, t := range p.visible {
		if !told[t.trouble.Key] && p.wanted(t) {
			untold = append(untold, t)
		}
	}
	if len(untold) >= flood {
		p.open(untold)
		return
	}
	for len(untold) > 0 {
		root := untold[0].root()
		p.open(slices.DeleteFunc(slices.Clone(untold), func(t *track) bool { return t.root() != root }))
		untold = slices.DeleteFunc(untold, func(t *track) bool { return t.root() == root })
	}
}

// wanted reports whether the channel should hear of a trouble.
func (p *pass) wanted(t *track) bool {
	own := t.trouble.Key == api.TroubleKey(api.TroubleChannel, p.channel.App, p.channel.Object())
	return !own && !p.w.explainedTo(p.channel.Owner(), t) && !p.silenced(t) &&
		!(p.channel.Deployments && isFailedDeployment(p.v, t.trouble, p.channel.Created))
}

// silenced reports whether a trouble, or one that explains it, is held back.
func (p *pass) silenced(t *track) bool {
	for depth := 0; t != nil && depth < depthMax; t, depth = t.cause, depth+1 {
		if p.v.Silenced(t.trouble, p.w.now) {
			return true
		}
	}
	return false
}

// open tells of some troubles in one message, if one of them has lasted.
func (p *pass) open(together []*track) {
	if !slices.ContainsFunc(together, (*track).due) {
		return
	}
	m := p.troubleMessage(together)
	m.Incident = p.newID("incident")
	incident := state.Incident{ID: m.Incident, App: m.App, Summary: m.Summary, Since: m.Since, Troubles: map[string]bool{}}
	for _, t := range together {
		incident.Troubles[t.trouble.Key] = t.trouble.Urgent
	}
	p.cmd.Incidents = append(p.cmd.Incidents, incident)
	p.send(m)
}

// deployments tells of the deployments that have ended.
func (p *pass) deployments() {
	for _, id := range p.channel.Untold {
		if d, ok := p.v.Deployment(id); ok {
			p.send(p.deploymentMessage(d))
		}
	}
	p.cmd.Told = p.channel.Untold
}

// proposals tells of the proposals that wait for a person, or have failed. Nobody is asked before the evidence is
// there.
func (p *pass) proposals() {
	for _, key := range p.channel.Proposals {
		one, ok := p.v.Proposal(key)
		asks := ok && one.Status == api.ProposalWaiting && one.Approver == ""
		if asks && lacksEvidence(p.v.Gates(one, p.w.now)) {
			continue
		}
		if asks || ok && (one.Status == api.ProposalFailed || one.Status == api.ProposalStale && one.Author == "rack") {
			p.send(p.proposalMessage(&one.Proposal))
		}
		p.cmd.Proposals = append(p.cmd.Proposals, key)
	}
}

func lacksEvidence(gates []api.Gate) bool {
	return slices.ContainsFunc(gates, func(g api.Gate) bool {
		return !g.Open && (g.Name == api.GateReceipt || g.Name == api.GateWait || g.Name == api.GateTests)
	})
}

// isFailedDeployment reports whether a trouble is about a deployment that has failed after a time, and not about a hook
// that ran after one.
func isFailedDeployment(v *state.View, t *api.Trouble, after time.Time) bool {
	if t.Kind != api.TroubleDeployment {
		return false
	}
	for d := range v.Deployments(t.App) {
		if d.Status == api.DeployFailed || d.Status == api.DeploySucceeded {
			return d.Status == api.DeployFailed && d.Ended.After(after)
		}
	}
	return false
}
