package rollout

import (
	"fmt"
	"slices"

	"slipway/api"
	"slipway/server/steps"
)

// receipt collects the proof of a deployment from the records of its processes.
func (p *pass) receipt(d *api.Deployment) *api.Receipt {
	r := &api.Receipt{Verified: d.Status == api.DeploySucceeded, Took: p.in.Now.Sub(d.Created), Rehearsal: d.Rehearsal}
	routers := p.routers()
	names := p.services(d.Release)
	if old, ok := p.v.Release(d.Previous); ok {
		for i := range old.Services {
			names = append(names, old.Services[i].Name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	for _, name := range names {
		s := p.serviceReceipt(d, name, routers, listedOf(len(names)))
		r.Verified = r.Verified && s.Ready >= s.Count
		r.Services = append(r.Services, s)
	}
	return r
}

// listedOf returns how many processes each list of a receipt may have. All services get the same share, half of it for
// processes that started and half for those that stopped.
func listedOf(services int) int { return max(1, api.ReceiptMax/2/services) }

// serviceReceipt lists the first processes that started and that stopped, at most listed of each, and counts the rest.
func (p *pass) serviceReceipt(d *api.Deployment, name api.ServiceName, routers, listed int) api.ServiceReceipt {
	s := api.ServiceReceipt{Service: name, Canary: canaryResults(d, name)}
	key := api.ServiceKey{App: p.app.Name, Service: name}
	spec, ok := p.v.Spec(d.Release, name)
	if ok {
		svc, known := p.v.Service(key)
		if !known {
			svc = &api.Service{Key: key}
		}
		s.Count, s.Done = p.scale(svc, spec), svc.Done
		p.noteSeen(&s, d, spec)
		if !spec.Reached() {
			routers = 0
		}
	}
	of := p.sourceRelease(name, d.Release)
	for q := range p.v.ProcessesOf(key) {
		if q.Kind != api.KindService {
			continue
		}
		started := q.Release == of && !q.Created.Before(d.Created)
		stopped := !q.DrainSince.IsZero() && !q.DrainSince.Before(d.Created)
		switch {
		case started && len(s.Started) < listed:
			s.Started = append(s.Started, processReceipt(q, routers))
		case started:
			s.MoreStarted++
		case stopped && len(s.Stopped) < listed:
			s.Stopped = append(s.Stopped, processReceipt(q, 0))
		case stopped:
			s.MoreStopped++
		}
		if q.HoldsSlot() && q.Ready && q.Release == of {
			s.Ready++
			if q.Created.Before(d.Created) {
				s.Kept++
			}
		}
	}
	return s
}

func processReceipt(q *api.Process, routers int) api.ProcessReceipt {
	o := q.Observed
	pr := api.ProcessReceipt{
		Process: q.ID, Node: q.Node, Created: q.Created, Started: o.Started, Healthy: o.Healthy,
		Ready: q.ReadyAt, Drained: q.DrainedAt, Finished: o.Finished, Forced: q.Forced,
	}
	if q.Ready {
		pr.Routers = routers
	}
	return pr
}

// routers returns how many routers have acknowledged a ready process.
func (p *pass) routers() int {
	n := 0
	for node := range p.v.Nodes() {
		if node.Router && node.Status == api.NodeReady && node.Conditions.Of(api.NodeRouter) == nil {
			n++
		}
	}
	return n
}

// noteSeen adds what nodes have noticed about the copies of a service: the files of those that the deployment has
// stopped, and the port and the conflicting files of a new one.
func (p *pass) noteSeen(s *api.ServiceReceipt, d *api.Deployment, spec *api.ServiceSpec) {
	const most = 5
	for q := range p.v.ProcessesOf(api.ServiceKey{App: d.App, Service: spec.Name}) {
		seen := p.v.Seen(q)
		if seen == nil || len(s.Warnings) >= most {
			continue
		}
		if q.Live() && q.Desired == api.DesiredRun {
			for _, text := range append([]string{p.portWarning(d, spec, seen)}, seen.Conflicts...) {
				if text != "" && !slices.Contains(s.Warnings, text) {
					s.Warnings = append(s.Warnings, text)
				}
			}
			if seen.NotHTTP && spec.Routed() {
				s.NotHTTP = spec.Port.Number
			}
		} else if !q.Live() && len(seen.Strays) > 0 && !q.DrainSince.Before(d.Created) {
			s.Warnings = append(s.Warnings, steps.StrayWarning(p.v, q, spec, steps.HoldsManifest(p.v, d.Release)))
		}
	}
}

// portWarning says what is wrong with the port of a copy; "" for nothing. One that is not in the manifest is worth
// telling once, if the app has no URL at all.
func (p *pass) portWarning(d *api.Deployment, spec *api.ServiceSpec, seen *api.Seen) string {
	if wrong, advice := steps.PortAdvice(seen, spec, steps.HoldsManifest(p.v, d.Release)); wrong != "" {
		return wrong + ". " + advice
	}
	r, _ := p.v.Release(d.Release) // it has the spec
	if seen.Web == 0 || d.Previous != "" || !steps.Portless(r) {
		return ""
	}
	return fmt.Sprintf("%s speaks HTTP on port %d, and the app has no URL. If it should have one, %s",
		spec.Name, seen.Web, howToPublish(spec, seen.Web, steps.HoldsManifest(p.v, d.Release)))
}

// howToPublish says what gives a service a URL for a port. held means that the rack holds the manifest.
func howToPublish(spec *api.ServiceSpec, port int, held bool) string {
	if spec.Docker == "" || held {
		return "give it that port"
	}
	return fmt.Sprintf("write `{target: %d, published: 80, app_protocol: http}` under its ports", port)
}
