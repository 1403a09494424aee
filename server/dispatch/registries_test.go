package dispatch

import (
	"strings"
	"testing"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/raftstore/state/statetest"
)

// teamRack is a rack in which each team has an app with the team's name, and the app "none" has no team.
type teamRack struct {
	*statetest.Rack
	t *testing.T
}

func newTeamRack(t *testing.T, o statetest.Options) teamRack {
	r := teamRack{statetest.NewWith(t, o), t}
	r.Must(state.CreateApp{App: api.App{Name: "none"}}, state.CreateBuild{Build: api.Build{ID: "none", App: "none"}})
	r.addTeam("red")
	r.addTeam("blue")
	return r
}

func (r teamRack) addTeam(name string) {
	r.Must(state.PutTeam{Team: api.Team{Name: api.TeamName(name)}, New: true},
		state.CreateApp{App: api.App{Name: api.AppName(name), Team: api.TeamName(name)}},
		state.CreateBuild{Build: api.Build{ID: api.BuildID(name), App: api.AppName(name)}})
}

func (r teamRack) addLogin(server, user string, team api.TeamName) {
	r.Must(state.PutRegistry{Registry: state.Registry{Server: server, Username: user, Sealed: []byte("x"), Team: team}})
}

func (r teamRack) build(app string) *api.BuildAssignment {
	r.t.Helper()
	a, err := assignment(r.View(), &api.Process{Kind: api.KindBuild, App: api.AppName(app), Build: api.BuildID(app)}, plain{})
	if err != nil {
		r.t.Fatal(err)
	}
	return a.Build
}

// expect compares the users of the logins that the build of each app gets.
func (r teamRack) expect(when string, want map[string]string) {
	r.t.Helper()
	for app, users := range want {
		var got []string
		for _, login := range r.build(app).Registries {
			got = append(got, login.Username)
		}
		if strings.Join(got, " ") != users {
			r.t.Errorf("%s, app %s gets the logins %q, want %q", when, app, got, users)
		}
	}
}

func TestLoginsBelongToTeams(t *testing.T) {
	r := newTeamRack(t, statetest.Options{})
	r.addLogin("a.test", "ann", "")
	r.addLogin("a.test", "rita", "red")
	r.addLogin("b.test", "rob", "red")
	r.expect("without sharing", map[string]string{"none": "ann", "red": "rita rob", "blue": ""})

	r.Must(state.ShareRegistry{Server: "a.test", Sharing: api.RegistrySharing{All: true}})
	r.expect("shared with all", map[string]string{"none": "ann", "red": "rita rob", "blue": "ann"})

	r.Must(state.ShareRegistry{Server: "a.test", Team: "red", Sharing: api.RegistrySharing{Teams: []api.TeamName{"blue"}}})
	r.addLogin("a.test", "rose", "red")
	r.expect("shared by name, and replaced", map[string]string{"none": "ann", "red": "rose rob", "blue": "rose"})

	r.Must(state.MoveApp{App: "red"}, state.MoveApp{App: "blue"})
	r.expect("after leaving their teams", map[string]string{"red": "ann", "blue": "ann"})

	r.Must(state.RemoveTeam{Team: "blue"}, state.PutTeam{Team: api.Team{Name: "blue"}, New: true},
		state.MoveApp{App: "blue", Team: "blue"})
	r.expect("in a new team with an old name", map[string]string{"blue": "ann"})
	r.Must(state.RemoveTeam{Team: "red"}, state.PutTeam{Team: api.Team{Name: "red"}, New: true},
		state.MoveApp{App: "red", Team: "red"})
	r.expect("in a new team with the owner's name", map[string]string{"red": "ann"})
}

func TestLoginsFromBeforeAnUpgradeKeepTheirTeams(t *testing.T) {
	r := newTeamRack(t, statetest.Options{PreviousFormat: true})
	r.addLogin("a.test", "ann", "")
	r.expect("before the upgrade is finished", map[string]string{"none": "ann", "red": "ann", "blue": "ann"})
	r.FinishUpgrade()
	r.addTeam("green")
	r.addLogin("b.test", "bob", "")
	r.expect("afterwards", map[string]string{"none": "ann bob", "red": "ann", "blue": "ann", "green": ""})
}

func TestAMovedAppLeavesPrivatePullsAndCachesBehind(t *testing.T) {
	r := newTeamRack(t, statetest.Options{})
	r.Must(state.CreateBuild{Build: api.Build{ID: "earlier", App: "red",
		Pulls: []api.Pull{{Name: "private"}, {Name: "public", Public: true}}}})
	before := r.build("red")
	r.Must(state.MoveApp{App: "red", Team: "blue"})
	after := r.build("red")
	if before.Team.Name != "red" || *after.Team != *r.build("blue").Team || *r.build("none").Team != (api.BuildTeam{}) {
		t.Errorf("the build's team is %v before the move, and %v after it", before.Team, after.Team)
	}
	if known := after.Pulls.Known; len(known) != 2 || !known[0].OfFormerTeam || known[1].OfFormerTeam ||
		before.Pulls.Known[0].OfFormerTeam {
		t.Errorf("the pulls are %+v before the move, and %+v after it", before.Pulls.Known, known)
	}
}
