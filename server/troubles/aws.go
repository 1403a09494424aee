package troubles

import (
	"fmt"
	"maps"
	"slices"

	"slipway/api"
	"slipway/api/managed"
	"slipway/raftstore/state"
)

// cloudIndex has the records of AWS that have a problem, by app. Those of deleted apps are under "".
type cloudIndex struct {
	resources map[api.AppName][]*state.ManagedResource
	values    map[api.AppName]*state.CloudValues
}

func (s *search) cloudIndex() *cloudIndex {
	if s.cloud != nil {
		return s.cloud
	}
	s.cloud = &cloudIndex{map[api.AppName][]*state.ManagedResource{}, map[api.AppName]*state.CloudValues{}}
	cloud, ok := s.v.Cloud()
	if !ok {
		return s.cloud
	}
	for i := range cloud.Resources {
		if r := &cloud.Resources[i]; atAWS(r) != "" {
			owner := r.App
			if a, ok := s.v.App(r.App); !ok || a.Deleting || !a.Created.Equal(r.Born) {
				owner = ""
			}
			s.cloud.resources[owner] = append(s.cloud.resources[owner], r)
		}
	}
	for i := range cloud.Values {
		if values := &cloud.Values[i]; values.Problem != "" {
			s.cloud.values[values.App] = values
		}
	}
	return s.cloud
}

// atAWS returns what is wrong with a resource; "" for nothing.
func atAWS(r *state.ManagedResource) string {
	if r.Problem == "" && r.State == state.ManagedLost {
		return "it was deleted at AWS, outside Slipway"
	}
	return r.Problem
}

// aws finds the resources of an app for which AWS refuses a call, or that it has lost, and variables that it withholds.
func (s *search) aws(a *api.App) {
	s.resourcesAtAWS(a.Name)
	s.backupsAtAWS(a)
	if values := s.cloudIndex().values[a.Name]; values != nil && values.Born.Equal(a.Created) {
		s.add(api.Trouble{
			Kind: api.TroubleAWS, App: a.Name, Object: "variables", State: "refused",
			Summary: "variables cannot be read from AWS", Evidence: []string{values.Problem},
			Next: []string{command(a.Name, "events", "--last", "20")},
		})
	}
}

// backupsAtAWS finds the resources of an app that AWS does not back up, although nobody has chosen that. They were
// imported, or created by an older version. The rack does not turn backups on by itself, because AWS charges for them,
// and restarts a database to begin.
func (s *search) backupsAtAWS(a *api.App) {
	cloud, account := s.v.Cloud()
	release, active := s.v.Release(a.Release)
	if !account || !active || s.v.Format() < state.FormatV07 { // an unfinished upgrade raises no alerts
		return
	}
	for _, name := range slices.Sorted(maps.Keys(release.Managed)) {
		r := cloud.Find(a, name)
		option, off := r.NoBackups(release.Managed[name])
		if option == "" || atAWS(r) != "" {
			continue
		}
		kind, _ := managed.KindOf(r.Type, "")
		s.add(api.Trouble{
			Kind: api.TroubleAWS, App: a.Name, Object: r.ID, State: "unprotected",
			Summary:  fmt.Sprintf("%s has no backups at AWS", name),
			Evidence: []string{fmt.Sprintf("%s %s does not have the option %s turned on", r.Type, r.ID, option)},
			Advice: fmt.Sprintf("Set %s: %s in its options and deploy, or set %s to do without backups.", option,
				kind.Default(option), off),
			Next: []string{command(a.Name, "resources")},
		})
	}
}

// orphansAtAWS finds the problems of the resources of deleted apps, which cost money until they are gone.
func (s *search) orphansAtAWS() { s.resourcesAtAWS("") }

func (s *search) resourcesAtAWS(app api.AppName) {
	for _, r := range s.cloudIndex().resources[app] {
		t := api.Trouble{
			Kind: api.TroubleAWS, App: app, Object: r.ID, State: "refused", Since: r.ProblemSince,
			Summary:  fmt.Sprintf("%s has a problem at AWS", r.Name),
			Evidence: []string{fmt.Sprintf("%s %s is %s: %s", r.Type, r.ID, r.Phase, atAWS(r))},
			Next:     []string{command(app, "resources")},
		}
		switch {
		case r.State == state.ManagedLost:
			t.State, t.Summary, t.Urgent = "gone", fmt.Sprintf("%s no longer exists at AWS", r.Name), true
			if app != "" {
				t.Advice = "Once a replacement is running, restart the services so that they get its address: " +
					command(app, "restart")
			}
		case r.State == state.ManagedFull:
			t.State, t.Summary, t.Urgent = "full", fmt.Sprintf("%s has run out of storage", r.Name), true
		case r.Refused():
			t.Summary = fmt.Sprintf("AWS rejected a change to %s", r.Name)
			t.Advice = "Fix the resource's options in the manifest, then deploy again."
		case r.Differs():
			t.State, t.Summary = "differs", fmt.Sprintf("%s does not match the manifest", r.Name)
		}
		if app == "" {
			t.Next = []string{command("", "rack", "aws")}
		}
		s.add(t)
	}
}
