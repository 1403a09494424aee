package troubles

import (
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/raftstore/state"
)

// Refusal is a call to another app that was refused lately, and would be refused again.
type Refusal struct {
	api.Call
	Cause string
	// Confined means that the calling app may call no other, and Isolated that the calling service may not.
	Confined, Isolated bool
	// Shared means that it has called a shared resource.
	Shared bool
	// Allow has the apps that an allow list of the service must name, so that their calls go on.
	Allow []api.AppName
}

// calleesShown limits the evidence of a service that calls many others, as a port scan does.
const calleesShown = 5

// refusedCalls finds the services of an app whose calls are refused. Each has one trouble, whatever it calls.
func (s *search) refusedCalls(a *api.App) {
	byService := map[api.ServiceName][]Refusal{}
	for _, r := range s.Refusals[a.Name] {
		if !r.Confined || a.Origin == "" { // a closed clone is meant to be refused
			byService[r.FromService] = append(byService[r.FromService], r)
		}
	}
	for service, refusals := range byService {
		s.add(s.refusalTrouble(a, service, refusals))
	}
}

func (s *search) refusalTrouble(a *api.App, service api.ServiceName, refusals []Refusal) api.Trouble {
	t := api.Trouble{Kind: api.TroubleNetwork, App: a.Name, Object: string(service), State: "refused",
		Summary: fmt.Sprintf("calls from %s to other apps are refused", service),
		Next:    []string{command(a.Name, "apps", "network")}}
	hidden := false
	for _, r := range refusals {
		if t.Since.IsZero() || r.LastRefused.Before(t.Since) {
			t.Since = r.LastRefused
		}
		if s.reveals(a, r.App) {
			t.Evidence = append(t.Evidence, fmt.Sprintf("%s: %s; %s", r.Callee(), r.Cause, s.remedy(a, &r)))
		} else {
			hidden = true
		}
	}
	if len(refusals) == 1 && !hidden {
		t.Summary = fmt.Sprintf("calls from %s to %s are refused", service, refusals[0].Callee())
	}
	if more := len(t.Evidence) - calleesShown; more > 0 {
		t.Evidence = append(t.Evidence[:calleesShown], fmt.Sprintf("and %s", counted(more, "more service")))
	}
	if hidden {
		t.Evidence = append(t.Evidence, fmt.Sprintf("an app that you cannot see: ask its owners to add `allow: [%s]` to "+
			"the service in their manifest, or ask an admin", a.Name))
	}
	return t
}

// reveals reports whether the trouble of an app may name another one.
func (s *search) reveals(a *api.App, other api.AppName) bool {
	if s.Visible != nil {
		return s.Visible(other)
	}
	return s.v.TeamOf(other) == s.v.TeamOf(a.Name)
}

// remedy says what would allow a call, and where it goes.
func (s *search) remedy(a *api.App, r *Refusal) string {
	switch {
	case r.Confined:
		return "an admin can change that: " + command("", "apps", "network", "open", string(a.Name), "--outgoing")
	case r.Isolated:
		return fmt.Sprintf("to allow the calls, add a network that is not internal to %s", r.FromService)
	case r.Shared && (s.v.TeamOf(r.App) == nil || s.v.TeamOf(r.App) == s.v.TeamOf(a.Name)):
		return "to allow the calls, link the resource: " + command(a.Name, "rack", "resources", "link", string(r.App))
	}
	var names []string
	all := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(r.Allow), a.Name))))
	for _, app := range all {
		if app == a.Name || s.reveals(a, app) {
			names = append(names, string(app))
		}
	}
	line := "`allow: [" + strings.Join(names, ", ") + "]`"
	if len(names) < len(all) {
		line += ", with its other callers,"
	}
	return fmt.Sprintf("to allow the calls, write %s under %s in the manifest of %s, and deploy it", line,
		s.manifestKey(r.Callee()), r.App)
}

// manifestKey returns where the manifest of an app has the keys of a service.
func (s *search) manifestKey(k api.ServiceKey) string {
	if a, ok := s.v.App(k.App); ok {
		if spec, ok := s.v.Spec(s.v.TargetRelease(a), k.Service); ok && spec.Docker != "" {
			return "services." + string(k.Service) + ".x-slipway"
		}
	}
	section, name := k.Service.InManifest()
	return section + "." + name
}

// unisolatedNodes finds the nodes that let every call through.
func (s *search) unisolatedNodes() {
	for n := range s.v.Nodes() {
		if why := n.NoIsolation(); why != "" && s.v.Format() >= state.FormatV07 && !isAway(n) {
			s.add(api.Trouble{Kind: api.TroubleNetwork, Object: string(n.ID), State: "unenforced",
				Summary:  fmt.Sprintf("node %s cannot keep apps apart", nodeName(n)),
				Evidence: []string{why},
				Advice:   "Apps on this node can reach each other's ports. To fix this, " + api.NoIsolationRemedy + ".",
				Next:     []string{command("", "nodes", "info", string(n.ID))}})
		}
	}
}

// closing finds an upgrade that cannot close the apps, because it does not know all calls between them.
func (s *search) closing() {
	if s.v.Rack().Closing != state.ClosingCollects {
		return
	}
	var nodes []string
	for n := range s.v.Nodes() {
		if why, missing := s.Unsurveyed[n.ID]; missing {
			nodes = append(nodes, fmt.Sprintf("%s (%s)", nodeName(n), why))
		}
	}
	if len(nodes) > 0 {
		s.add(api.Trouble{Kind: api.TroubleUpgrade, Object: "network", State: "waiting",
			Summary:  "apps are still open to each other",
			Evidence: []string{"the rack cannot learn which calls to keep from these nodes: " + some(nodes)},
			Advice:   "Start or upgrade these nodes. The rack waits ten minutes for them, and then closes its apps anyway.",
			Next:     []string{command("", "nodes")}})
	}
}
