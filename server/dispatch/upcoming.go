package dispatch

import (
	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// The next copies of a service mostly run where the last ones do. So these nodes are told of a new image as soon as a
// release has it. They pull it while hooks run, while a gate is closed, and while copies on other nodes are replaced.

// upcomingMax is how many such messages wait for one node. Its processes pull the images of any others.
const upcomingMax = 8

// announceImages tells nodes of the images that some apps have got between two states.
func (k *pacer) announceImages(before, now *state.View, apps map[api.AppName]bool) {
	for name := range apps {
		for _, r := range upcomingReleases(before, now, name) {
			for i := range r.Services {
				k.announce(now, r, &r.Services[i])
			}
		}
	}
}

// upcomingReleases returns the release that an app has got, and the one that it has begun to deploy, unless they have
// the build of the active one.
func upcomingReleases(before, now *state.View, name api.AppName) (all []*api.Release) {
	old, existed := before.App(name)
	a, exists := now.App(name)
	if !existed || !exists {
		return nil
	}
	active, deployed := now.Release(old.Release)
	add := func(id api.ReleaseID) {
		if r, ok := now.Release(id); ok && deployed && r.Build != active.Build && (all == nil || all[0] != r) {
			all = append(all, r)
		}
	}
	for newest := range now.Releases(name) {
		if _, known := before.Release(newest.ID); !known {
			add(newest.ID)
		}
		break
	}
	if d, ok := now.Deployment(a.Deployment); ok && a.Deployment != old.Deployment {
		add(d.Release)
	}
	return all
}

// announce tells the nodes with copies of a service of its image in a release. Nobody waits for that, so they go to the
// backlog.
func (k *pacer) announce(v *state.View, r *api.Release, spec *api.ServiceSpec) {
	build, ok := v.Build(r.Build)
	if !ok || spec.Resource != "" { // the version of a database belongs to its data
		return
	}
	m := &pb.ServerMessage{Kind: &pb.ServerMessage_Upcoming{Upcoming: &pb.Upcoming{
		App: string(r.App), Service: string(spec.Name), Image: pb.Marshal(build.Images[spec.Name]),
	}}}
	told := map[api.NodeID]bool{}
	for p := range v.LiveOf(api.ServiceKey{App: r.App, Service: spec.Name}) {
		if p.Kind == api.KindService && !told[p.Node] {
			told[p.Node] = true
			if k.server.queueUpcoming(p.Node, m) {
				k.backlog.add(p.Node)
			}
		}
	}
}

// queueUpcoming reports whether a node has a session with room for the message.
func (s *Server) queueUpcoming(node api.NodeID, m *pb.ServerMessage) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.sessions[node]
	if c == nil {
		return false
	}
	select {
	case c.upcoming <- m:
		return true
	default:
		return false
	}
}
