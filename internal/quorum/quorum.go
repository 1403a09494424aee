// Package quorum decides whether the servers keep their majority without one of them. The leader asks before it removes
// a server, and the CLI before it stops one.
package quorum

import (
	"strings"

	"slipway/api"
)

// MayStop returns an error if the servers would lose their majority while one of them is off. One or two voters always
// do, so they may stop while all of them respond.
func MayStop(servers []api.Server, one *api.Server) error {
	if !one.Voter || one.Status != "alive" {
		return nil
	}
	return check(servers, one, 1)
}

// MayRemove returns an error if the servers that remain after a removal would have no majority.
func MayRemove(servers []api.Server, one *api.Server) error { return check(servers, one, 0) }

// check counts the servers other than one. absent is 1 if that server keeps its vote, and 0 if it does not.
func check(servers []api.Server, one *api.Server, absent int) error {
	responding := 0
	var silent []string
	for _, s := range servers {
		switch {
		case s.ID == one.ID || !s.Voter:
		case s.Status == "alive":
			responding++
		default:
			silent = append(silent, s.Called())
		}
	}
	if len(silent) == 0 || responding > len(silent)+absent {
		return nil
	}
	return api.Errorf(api.CodeConflict, "without %s, the servers would lose their majority, because there is no "+
		"answer from %s; start what is off, or first remove what is gone for good: slipway rack servers remove %s",
		one.Called(), strings.Join(silent, " and "), silent[0])
}
