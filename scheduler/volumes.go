package scheduler

import (
	"iter"
	"slices"

	"slipway/api"
)

// recordedNodes is volumeNodes for a service whose volumes have records. A generation gets its node only when a process
// has started on it, so the live processes count too. Those that have ended may be from a generation before.
func recordedNodes(
	s State, k api.ServiceKey, spec *api.ServiceSpec, records []*api.VolumeRecord,
) iter.Seq2[int, api.NodeID] {
	return func(yield func(int, api.NodeID) bool) {
		for _, r := range records {
			if r.Current.Node != "" && !yield(r.Slot, r.Current.Node) {
				return
			}
		}
		for _, k := range sharers(s, k, spec) {
			for p := range s.ProcessesOf(k) {
				if p.Live() && p.Node != "" && hasVolumesOf(s, p, spec) && !yield(max(1, p.Slot), p.Node) {
					return
				}
			}
		}
	}
}

// separate changes the request for a separate database, which tries or restores a backup, and returns the node with
// the data in use; "" for other processes. It needs none of these data, so any node will do. It prefers their node,
// which has the image, unless that node has lost them. A restore that reserves less than the database must stay there,
// because the database will follow it.
func separate(s State, p *api.Process, q *request) (home api.NodeID) {
	if p.Rehearses() == api.RehearsesData { // any node will do, but not one whose disk is nearly full
		q.volumeNode = ""
	}
	if p.Run == nil || p.Run.Backup == "" && p.Run.Restore == "" || q.volumeNode == "" {
		return ""
	}
	home, q.volumeNode = q.volumeNode, ""
	scale := q.spec.Scale
	if svc, ok := s.Service(p.Key()); ok {
		scale = svc.Scaled(scale)
	}
	if p.Run.Restore != "" && p.Ask.Disk < scale.Ask.Disk {
		there := api.Constraint{Attribute: "node.id", Operator: "=", Value: string(home)}
		q.spec.Constraints = append(slices.Clip(q.spec.Constraints), there)
		q.bound = true
		return home
	}
	near := api.Affinity{Attribute: "node.id", Operator: "=", Value: string(home), Weight: 100}
	if records := s.RecordedVolumes(p.Key()); len(records) > 0 && !records[0].Current.Missing.IsZero() {
		near.Weight = -100
	}
	q.spec.Affinities = append(slices.Clip(q.spec.Affinities), near)
	return home
}

// paused returns why no process may start on the volumes of a service now; "" if one may.
func paused(s State, k api.ServiceKey, spec *api.ServiceSpec, slot int) string {
	if !keepsData(spec) {
		return ""
	}
	for _, r := range s.RecordedVolumes(spec.HomeIn(k.App)) {
		if why := r.Paused(); why != "" && (!spec.Stateful() || r.Slot == slot) {
			return why
		}
	}
	return ""
}

// suitsButForDrain reports whether a node that is cordoned or drains could take a copy otherwise.
func (s *search) suitsButForDrain(i int32) bool {
	m := &s.c.table[i]
	if m.status != draining && m.status != cordoned || s.sh.classResultOf(s.c, i).why != candidate {
		return false
	}
	return short(m.free, s.sh.ask) == "" && !s.sh.lacksAddress(s.c, i) && s.sh.checkGrant(s.c, i) == refusal{}
}

// switching reports whether a standby is about to become the copy of a service.
func switching(s State, k api.ServiceKey) bool {
	return slices.ContainsFunc(s.RecordedVolumes(k), (*api.VolumeRecord).Switching)
}
