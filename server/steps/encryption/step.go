// Package encryption switches on the encryption between the nodes of an upgraded rack, once that is known to work.
package encryption

import (
	"time"

	"slipway/raftstore/state"
	"slipway/server/steps"
)

// Step moves a rack whose admin has made no choice toward encryption. Only nodes and the ports of apps can hold it up.
func Step(v *state.View, ch state.Changes, _ steps.Input) ([]state.Command, time.Time) {
	next := state.DefaultEncryption{}
	if (ch.All || len(ch.Nodes) > 0 || len(ch.Apps) > 0) && next.IsNews(v) {
		return []state.Command{next}, time.Time{}
	}
	return nil, time.Time{}
}
