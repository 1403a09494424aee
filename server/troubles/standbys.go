package troubles

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
)

// standbys finds the databases that have fewer copies in step than they should, or that cannot fail over. It runs after
// volumes, whose trouble says what to do about a lost primary.
func (s *search) standbys(a *api.App) {
	for r := range s.v.Replicated(a.Name) {
		if f := s.v.ForgottenOf(r); f != nil {
			s.forgottenRoles(r, f)
			continue
		}
		info := s.v.CopiesOf(r)
		if info == nil || info.Wanted < 2 || len(r.Current.Used) == 0 {
			continue
		}
		info.Why = s.v.WhyUnsafe(r) // why a sick primary stays is in its own trouble
		info.Safe = info.Why == ""
		t := api.Trouble{Kind: api.TroubleStandby, App: a.Name, Object: r.Name(), Since: r.Current.Created,
			Next: []string{command(a.Name, "resources", "info", r.Name())}}
		for _, one := range info.Standbys {
			if one.Status == api.StandbySync && one.Problem == "" {
				continue
			}
			t.Evidence = append(t.Evidence,
				strings.TrimSuffix(fmt.Sprintf("the standby on node %s is %s: %s", one.Node, one.Status, one.Problem), ": "))
		}
		if x := r.Replication; x != nil {
			t.Since, t.Evidence = s.shortSince(r), append(t.Evidence, x.Problem)
		}
		if s.describeCopies(&t, r, info) {
			s.blameDisksOfStandbys(&t, r)
			t.Cause = cmp.Or(s.lostCopy(r), t.Cause)
			s.add(t)
		}
	}
}

// shortSince returns when the copies of a database last became fewer, as far as the state shows that.
func (s *search) shortSince(r *api.VolumeRecord) time.Time {
	since := r.Replication.Since
	for i := range r.Standbys {
		standby := &r.Standbys[i]
		p, up := s.v.StandbyProcess(standby)
		switch n, known := s.v.Node(standby.Node); {
		case known && isAway(n):
			since = latest(since, n.Since)
		case up || p == nil || standby.Failures > 0:
		case p.Observed.Probe != nil:
			since = latest(since, p.Observed.Probe.At)
		default:
			since = latest(since, ended(p))
		}
	}
	return since
}

// forgottenRoles adds the trouble of a database whose last switch the servers have forgotten.
func (s *search) forgottenRoles(r *api.VolumeRecord, f *state.Forgotten) {
	t := api.Trouble{
		Kind: api.TroubleStandby, App: r.App, Object: r.Name(), State: "forgotten", Urgent: true,
		Summary:  "the servers have an outdated record of which copy of " + r.Name() + " is the primary",
		Evidence: []string{f.Cause}, Next: f.Next,
		Advice: "Do not restore the database: its archive is missing the latest commits. " +
			"The revert keeps the other copies for a day.",
	}
	if f.Newest == nil {
		t.Advice = "Start the nodes that are down. If the newest primary is gone for good, the restore command tells " +
			"you what you would lose."
		t.Next = []string{"slipway nodes", command(r.App, "backups", "restore", s.v.BackupName(r), "--latest")}
	}
	for _, g := range r.All() {
		isCopy := g.Number == r.Current.Number || r.Standby(g.Number) != nil
		if n, ok := s.v.Node(g.Node); ok && isCopy && isAway(n) {
			t.Evidence = append(t.Evidence,
				fmt.Sprintf("node %s is not responding, and may have newer data: start it first", n.Name))
		}
	}
	if _, serves := s.v.Serving(r); serves && f.Newest != nil {
		t.Evidence = append(t.Evidence,
			fmt.Sprintf("clients are connecting to node %s, which has older data: "+
				"the revert will leave out what they write there", r.Current.NodeName))
	}
	s.add(t)
	s.explain(r, s.found[len(s.found)-1].Key)
}

// blameDisksOfStandbys adds the full disks of the standbys that are not in step. Their logs may not say it: on a full
// disk, a node cannot write them, or remove the container that the next one waits for.
func (s *search) blameDisksOfStandbys(t *api.Trouble, r *api.VolumeRecord) {
	for i := range r.Standbys {
		standby := &r.Standbys[i]
		if _, up := s.v.StandbyProcess(standby); !up || standby.Status != api.StandbySync {
			s.blameDisk(t, standby.Node)
		}
	}
}

// lostCopy returns the key of the trouble of a node that is away with a copy of a database; "" if there is none.
func (s *search) lostCopy(r *api.VolumeRecord) string {
	nodes := []api.NodeID{r.Current.Node}
	for i := range r.Standbys {
		nodes = append(nodes, r.Standbys[i].Node)
	}
	for _, id := range nodes {
		if n, ok := s.v.Node(id); ok && isAway(n) {
			return api.TroubleKey(api.TroubleNode, "", string(id))
		}
	}
	return ""
}

// describeCopies says what is wrong with the copies of a database, and whether anything is.
func (s *search) describeCopies(t *api.Trouble, r *api.VolumeRecord, info *api.CopiesInfo) bool {
	_, serves := s.v.Serving(r)
	joins := len(r.Standbys) > 0 && r.Standbys[0].Joining() && r.Standbys[0].Problem == ""
	switch {
	case len(r.Standbys) == 0 && !serves: // standbys are added when it is back
		return false
	case len(r.Standbys) > 0 && !serves && !info.Safe:
		t.State, t.Summary, t.Urgent = "waiting", "no standby of "+r.Name()+" can take over", true
		t.Advice = "If the node or copy that the failover is waiting for comes back, no data is lost."
	case len(r.Standbys) > 0 && !info.Safe && !joins:
		t.State, t.Summary, t.Urgent = "unsafe", r.Name()+" cannot fail over", true
	case (&api.CopiesInfo{Standbys: info.Standbys}).InStep() < info.Wanted || !info.Safe:
		t.State, t.Summary = "short", fmt.Sprintf("%s has %d of %d copies", r.Name(), info.InStep(), info.Wanted)
	default:
		return false
	}
	t.Evidence = append([]string{info.Why}, t.Evidence...)
	if len(r.Standbys)+1 < info.Wanted {
		t.Evidence = append(t.Evidence, "each copy needs its own node, with capacity for its cpu, mem and storage")
		t.Advice = "Add nodes, or lower the copies option."
	}
	return true
}
