package server

import (
	"slipway/server/capacity/sizing"
	"slipway/server/control"
)

// Planner answers questions about placement.
type Planner = sizing.Planner

var _ control.Scheduler = Planner{}
