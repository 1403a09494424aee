package git

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/steps/git"
)

func TestFetchesTakeTurns(t *testing.T) {
	l := &loop{}
	ask := func(at *attempt, team api.TeamName, server string) *attempt {
		l.takeTurn(&app{lane: lane{team, server}}, at)
		return at
	}
	expect := func(at *attempt, waits string) {
		t.Helper()
		if at.turn.running != (waits == "") || !strings.Contains(at.waits, waits) {
			t.Errorf("the fetch says %q, want %q", at.waits, waits)
		}
	}
	var hanging []*attempt
	for range 20 {
		hanging = append(hanging, ask(&attempt{}, "slow", "one"))
	}
	expect(hanging[serverMax-1], "")
	expect(hanging[serverMax], "the apps of team slow are fetching 4 other commits from one")
	expect(ask(&attempt{}, "web", "one"), "")
	expect(ask(&attempt{}, "", "one"), "")
	expect(ask(&attempt{}, "slow", "two"), "")
	expect(ask(&attempt{}, "slow", "three"), "")
	expect(ask(&attempt{}, "slow", "four"), "are fetching 6 other commits")

	l.endTurn(hanging[0])
	expect(ask(hanging[19], "slow", "one"), "waits for its turn")
	expect(ask(hanging[serverMax], "slow", "one"), "")
}

func newLoop() *loop { return &loop{teams: map[api.TeamName]*host{}} }

func TestPollsThatHangHoldUpOnlyTheirTeam(t *testing.T) {
	l := newLoop()
	begins := func(team api.TeamName, server string) bool {
		r := &repo{lane: lane{team, server}}
		if l.hostOf(r).busy(r) {
			return false
		}
		l.hostOf(r).count(server, 1)
		return true
	}
	for n := range 20 {
		if begins("slow", "one") != (n < serverMax) {
			t.Errorf("poll %d at one server", n+1)
		}
	}
	for n := range 20 {
		if begins("slow", fmt.Sprint(n)) != (serverMax+n < looksMax) {
			t.Errorf("the poll at other server %d", n+1)
		}
	}
	if !begins("web", "one") || !begins("", "one") {
		t.Error("another team has to wait")
	}
}

func TestARefusalIsFollowedOnlyByTheUsualPoll(t *testing.T) {
	l, r, fetch := newLoop(), &repo{}, &attempt{}
	a := &app{repo: r}
	fetch.end(fmt.Errorf("connection reset"))
	fetch.again = time.Time{}
	for range 5 {
		before := time.Now()
		l.end(r, &host{record: &state.GitHost{}}, &git.Seen{Problem: "refused"}, true)
		if wait := r.due.Sub(before); wait < pollDefault || a.due(fetch) {
			t.Errorf("the next poll is in %s, and the fetch is due: %v", wait, a.due(fetch))
		}
	}
	if r.seen = (&git.Seen{At: fetch.failed.Add(-time.Second)}); a.due(fetch) {
		t.Error("a poll from before the failure lets the fetch go")
	}
	if r.seen = (&git.Seen{At: fetch.failed.Add(time.Second)}); !a.due(fetch) {
		t.Error("the fetch waits although the server answers again")
	}
}
