package control

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"slipway/api"
	"slipway/api/pb"
	"slipway/raftstore/state"
	"slipway/server/migrate"
)

// PlanUpgrade returns the progress of an upgrade, and whether the next machine may be upgraded now.
func (s *Server) PlanUpgrade(ctx context.Context, _ *pb.PlanUpgradeRequest) (*api.Upgrade, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	return document(s.upgrade(v))
}

// FinishUpgrade raises the format of the rack to the newest one that all servers can read.
func (s *Server) FinishUpgrade(ctx context.Context, r *pb.FinishUpgradeRequest) (*api.Upgrade, error) {
	v, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	u, err := s.upgrade(v)
	if err != nil {
		return nil, err
	}
	if err := checkFinish(u); err != nil {
		return nil, err
	}
	if _, err := s.propose(ctx, s.request(ctx, r.GetRequestId()), "finish", state.RaiseFormat{To: u.Reads}); err != nil {
		return nil, err
	}
	if err := migrate.Run(ctx, s.migrations()); err != nil {
		return nil, err
	}
	s.awaitClosing(ctx)
	return document(s.upgrade(s.cfg.Store.View()))
}

func (s *Server) upgrade(v *state.View) (api.Upgrade, error) {
	servers, err := s.servers()
	if err != nil {
		return api.Upgrade{}, err
	}
	var nodes []api.Node
	for n := range v.Nodes() {
		nodes = append(nodes, *n)
	}
	return planUpgrade(v.Format(), servers, nodes), nil
}

// planUpgrade returns the state of an upgrade and its next step. It is pure. Servers are upgraded first, because they
// can read what the previous version wrote, and understand agents of the previous version.
func planUpgrade(format uint32, servers []api.Server, nodes []api.Node) api.Upgrade {
	u := api.Upgrade{Format: format, Reads: format, Servers: servers, Nodes: nodes, Wait: unready(servers)}
	if len(servers) > 0 {
		u.Reads = slices.MinFunc(servers, func(a, b api.Server) int {
			return int(a.Formats.Upto()) - int(b.Formats.Upto())
		}).Formats.Upto()
	}
	versions, newest := map[string][]string{}, uint32(0)
	for _, one := range servers {
		versions[one.Version] = append(versions[one.Version], one.Called())
		newest = max(newest, one.Formats.Upto())
	}
	var behind []string
	for _, one := range servers {
		if one.Formats.Upto() < newest {
			behind = append(behind, fmt.Sprintf("%s (%s)", one.Called(), one.Version))
		}
	}
	old := outdated(nodes, servers)
	refused := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Outdated() && n.Status != api.NodeDown })
	switch {
	case len(behind) > 0:
		u.Next = "upgrade the remaining servers, the leader last: " + strings.Join(behind, ", ")
	case len(versions) > 1:
		var each []string
		for _, version := range slices.Sorted(maps.Keys(versions)) {
			each = append(each, fmt.Sprintf("%s is on %s", version, strings.Join(versions[version], ", ")))
		}
		u.Next = "install the same version on all servers: " + strings.Join(each, "; ")
	case refused >= 0:
		u.Next = nodes[refused].WhyOutdated()
	case len(old) > 0:
		u.Next = "upgrade the remaining nodes to the version of the servers: " + strings.Join(old, ", ")
	case u.CanFinish():
		u.Next = fmt.Sprintf("finish: slipway rack upgrade --finish; until then the servers can go back to a version that "+
			"reads format %d", format)
	}
	return u
}

// outdated lists the nodes whose agents have a version that no server has.
func outdated(nodes []api.Node, servers []api.Server) (old []string) {
	for _, n := range nodes {
		if len(servers) > 0 && !slices.ContainsFunc(servers, func(s api.Server) bool { return s.Version == n.Version }) {
			old = append(old, fmt.Sprintf("%s (%s)", n.Name, n.Version))
		}
	}
	return old
}

// unready returns why no server may be stopped now.
func unready(servers []api.Server) (why []string) {
	for _, one := range servers {
		switch {
		case one.Status != "alive":
			why = append(why, fmt.Sprintf("server %s does not answer: start it, or remove it if it is gone for good",
				one.Called()))
		case !one.Voter:
			why = append(why, fmt.Sprintf("server %s is not a voter yet: it is still catching up", one.Called()))
		}
	}
	return why
}

// checkFinish returns an error if an upgrade cannot be finished. The nodes must be upgraded before, because an older
// agent does not know what only the new format has, such as where the volumes of an app are. Nodes that are down do
// not count: they may be gone for good.
func checkFinish(u api.Upgrade) error {
	here := slices.DeleteFunc(slices.Clone(u.Nodes), func(n api.Node) bool { return n.Status != api.NodeReady })
	switch {
	case len(u.Wait) > 0:
		return api.Errorf(api.CodeConflict, "the upgrade cannot be finished now: %s", strings.Join(u.Wait, "; "))
	case u.CanFinish() && len(outdated(here, u.Servers)) == 0:
		return nil
	case u.Next != "":
		return api.Errorf(api.CodeConflict, "the upgrade cannot be finished yet; %s", u.Next)
	}
	return api.Errorf(api.CodeConflict,
		"there is no upgrade to finish: the rack has format %d, the newest that its servers can read", u.Format)
}
