package git

import (
	"fmt"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/git/githosts"
)

// Any deployer can connect a server that never answers. So teams share no limit, and one server cannot use up the
// limit of a team. Apps without a team count as one team.
const (
	// serverMax limits the fetches that a team has at one server, and its polls if that is not a git host.
	serverMax = 4
	// fetchesMax limits the fetches of a team.
	fetchesMax = 6
)

// lane is whose turn a poll or a fetch takes.
type lane struct {
	team api.TeamName
	// server is the name of a git host, or else the host and port of a URL.
	server string
}

func laneOf(v *state.View, g *state.GitConnection) lane {
	l := lane{server: g.Host}
	if a, ok := v.App(g.App); ok {
		l.team = a.Team
	}
	if g.Remote != nil {
		address, _ := githosts.ParseAddress(g.Repository) // it was checked, and a poll reports an error
		l.server = address.Server()
	}
	return l
}

// turn is the place of a fetch among those that run or wait.
type turn struct {
	lane
	running bool
}

// waits says what a fetch has to wait for; "" if it may start. queue has the fetches in the order in which they came.
// One that has to wait for its server lets those for other servers pass.
func (own *turn) waits(queue []*turn) string {
	total, at := 0, map[string]int{}
	for _, other := range queue {
		if other.team == own.team && other.running {
			total++
			at[other.server]++
		}
	}
	for _, other := range queue {
		if other == own {
			break
		}
		if other.team == own.team && !other.running && total < fetchesMax && at[other.server] < serverMax {
			total++
			at[other.server]++
		}
	}
	whose := "apps without a team"
	if own.team != "" {
		whose = "the apps of team " + string(own.team)
	}
	switch {
	case at[own.server] >= serverMax:
		return fmt.Sprintf("waits for its turn: %s are fetching %d other commits from %s", whose, serverMax, own.server)
	case total >= fetchesMax:
		return fmt.Sprintf("waits for its turn: %s are fetching %d other commits", whose, fetchesMax)
	}
	return ""
}
