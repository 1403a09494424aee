package server

import (
	"slipway/server/control"
	"slipway/server/sizing"
)

// Planner answers questions about placement.
type Planner = sizing.Planner

var _ control.Scheduler = Planner{}
