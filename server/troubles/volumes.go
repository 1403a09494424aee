package troubles

import (
	"fmt"

	"slipway/api"
)

// lossWords says in a summary what each state of lost data means.
var lossWords = map[string]string{"lost": "lost", "missing": "missing", "away": "unavailable"}

// volumes finds the data that cannot be used: their node is away or was removed, or does not find them. It runs after
// services, whose troubles it explains.
func (s *search) volumes(a *api.App) {
	for _, r := range s.v.Volumes(a.Name) {
		s.returnedData(r)
		s.unsavedData(r)
		loss := s.v.LossOf(r)
		if loss == nil {
			continue
		}
		t := api.Trouble{
			Kind: api.TroubleVolume, App: a.Name, Object: r.Name(), Urgent: true, Since: loss.Since,
			Evidence: []string{loss.Cause, loss.Backup}, Next: loss.Next,
		}
		if len(s.v.VolumesOf(r.Key())) > 1 {
			t.Object += "/" + string(r.ID)
		}
		switch n, known := s.v.Node(r.Current.Node); {
		case !known:
			t.State = "lost"
		case isAway(n):
			t.State, t.Cause = "away", api.TroubleKey(api.TroubleNode, "", string(n.ID))
			t.Advice = "If the node comes back, nothing is lost. Run these commands only if it is gone for good."
		default:
			t.State = "missing"
			t.Advice = "If one of the node's disks is not mounted, mount it. " +
				"Run these commands only if the data is gone for good."
		}
		t.Summary = fmt.Sprintf("the data for %s is %s", r.Name(), lossWords[t.State])
		if last := r.Restore; last != nil && last.Upgrade != nil {
			t.Evidence = append(t.Evidence, "its upgrade to "+last.Upgrade.To.Image+" is "+string(last.Status))
		} else if last != nil && last.Import != nil && last.Status == api.RestoreFailed {
			t.Evidence = append(t.Evidence, "its last import has failed: "+last.Message)
		} else if r.Restoring() {
			t.Evidence = append(t.Evidence, last.Source()+" is being restored")
			t.Advice, t.Next = "", []string{command(a.Name, "volumes")}
		} else if last != nil && last.Status == api.RestoreFailed && last.Ended.After(loss.Since) {
			t.Evidence = append(t.Evidence, fmt.Sprintf("the restore of %s has failed: %s", last.Backup, last.Message))
		}
		s.announceRestore(&t, r)
		s.add(t)
		s.explain(r, s.found[len(s.found)-1].Key)
	}
}

// explain gives the trouble of the service of a volume its cause.
func (s *search) explain(r *api.VolumeRecord, cause string) {
	kind := api.TroubleService
	if r.Resource != "" {
		kind = api.TroubleDatabase
	}
	for i := range s.found {
		if t := &s.found[i]; t.Kind == kind && t.App == r.App && s.hasVolumesOf(t.Object, r) {
			t.Cause = cause
		}
	}
}

// hasVolumesOf reports whether the service or resource of a name has the volumes of a record.
func (s *search) hasVolumesOf(name string, r *api.VolumeRecord) bool {
	if r.Resource != "" {
		return name == r.Name()
	}
	return s.v.HomeOf(api.ServiceKey{App: r.App, Service: api.ServiceName(name)}) == r.Key()
}
