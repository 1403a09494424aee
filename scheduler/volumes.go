package scheduler

import (
	"iter"
	"slices"

	"slipway/api"
)

// recordedNodes is volumeNodes for a service whose volumes have records. A generation gets its node only when a process
// has started on it, so the live processes count too. Those that have ended may be from a generation before.
func recordedNodes(s State, k api.ServiceKey, records []*api.VolumeRecord) iter.Seq2[int, api.NodeID] {
	return func(yield func(int, api.NodeID) bool) {
		for _, r := range records {
			if r.Current.Node != "" && !yield(r.Slot, r.Current.Node) {
				return
			}
		}
		for p := range s.ProcessesOf(k) {
			if !p.Live() || p.Node == "" {
				continue
			}
			spec, ok := s.Spec(p.Release, k.Service)
			if ok && keepsData(spec) && (p.Kind == api.KindService || spec.Resource == "") && !yield(max(1, p.Slot), p.Node) {
				return
			}
		}
	}
}

// separate changes the request for a separate database, which tries or restores a backup. It needs none of the data in
// use, so any node will do. It prefers their node, which has the image, unless that node has lost them.
func separate(s State, p *api.Process, q *request) {
	if p.Run == nil || p.Run.Backup == "" && p.Run.Restore == "" || q.volumeNode == "" {
		return
	}
	near := api.Affinity{Attribute: "node.id", Operator: "=", Value: string(q.volumeNode), Weight: 100}
	if records := s.RecordedVolumes(p.Key()); len(records) > 0 && !records[0].Current.Missing.IsZero() {
		near.Weight = -100
	}
	q.volumeNode, q.spec.Affinities = "", append(slices.Clip(q.spec.Affinities), near)
}
