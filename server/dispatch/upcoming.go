package dispatch

import (
	digests "github.com/opencontainers/go-digest"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
)

// The next copies of a service mostly run where the last ones do. So these nodes are told of a new image as soon as a
// build has pushed it or its base, and again when a release has it. They pull it while the build and hooks run, while a
// gate is closed, and while copies on other nodes are replaced.

// upcoming is an image that the next copies of a service will probably need.
type upcoming struct {
	service api.ServiceKey
	image   api.Image
}

// upcomingMax is how many such messages wait for one node. Its processes pull the images of any others.
const upcomingMax = 8

// relay passes on what a node has pushed, if it builds for that app. No node can make others pull what it likes.
func (s *Server) relay(v *state.View, from api.NodeID, m *pb.Upcoming) {
	app := api.AppName(m.GetApp())
	image, err := pb.Unmarshal[api.Image](m.GetImage())
	if err != nil || image.Repository != string(app) || digests.Digest(image.Digest).Validate() != nil {
		return
	}
	for p := range v.TransientOn(from) {
		if p.Kind == api.KindBuild && p.App == app {
			select {
			case s.pushed <- upcoming{api.ServiceKey{App: app, Service: api.ServiceName(m.GetService())}, image}:
			default:
			}
			return
		}
	}
}

// announceImages tells nodes of the images that some apps have got between two states.
func (k *pacer) announceImages(before, now *state.View, apps map[api.AppName]bool) {
	for name := range apps {
		for _, r := range upcomingReleases(before, now, name) {
			build, ok := now.Build(r.Build)
			for i := 0; ok && i < len(r.Services); i++ {
				if spec := &r.Services[i]; spec.Resource == "" { // the version of a database belongs to its data
					k.announce(now, upcoming{api.ServiceKey{App: name, Service: spec.Name}, build.Images[spec.Name]})
				}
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

// announce tells the nodes with copies of a service of an image. Nobody waits for that, so they go to the backlog.
func (k *pacer) announce(v *state.View, u upcoming) {
	m := &pb.ServerMessage{Kind: &pb.ServerMessage_Upcoming{Upcoming: &pb.Upcoming{
		App: string(u.service.App), Service: string(u.service.Service), Image: pb.Marshal(u.image),
	}}}
	told := map[api.NodeID]bool{}
	for p := range v.LiveOf(u.service) {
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
