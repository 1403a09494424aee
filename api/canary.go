package api

import (
	"slices"
	"time"
)

// Canary says how the clients of a service move to a new release: share by share, and back if it is worse.
type Canary struct {
	// Shares are the percentages of the clients that get the new release, one after the other. With 100, the old copies
	// run on for Pause, so that going back takes no time.
	Shares []int         `json:"shares,omitempty" since:"6"`
	Pause  time.Duration `json:"pause,omitempty" since:"6"` // how long each share lasts
	// Errors is how many more requests may fail than with the old release, in percentage points. Latency is how much
	// higher the p90 of their times may be, in percent.
	Errors  float64 `json:"errors,omitempty" since:"6"`
	Latency int     `json:"latency,omitempty" since:"6"`
	// Requests is how many requests the new release must have answered; 0 lets the rack calculate it from Errors.
	Requests int `json:"requests,omitempty" since:"6"`
	// ClientErrors is how many more requests may get a status from 400 to 499, in percentage points; 0 for the default.
	ClientErrors float64 `json:"client_errors,omitempty" since:"12"`
	// Queries are about the metrics of the app.
	Queries []CanaryQuery `json:"queries,omitempty" since:"12"`
}

// CanaryQuery is a query in PromQL, and the limits of its value. Of the copies of the service, it sees only those of
// the new release.
type CanaryQuery struct {
	Query string   `json:"query,omitempty" since:"12"`
	Min   *float64 `json:"min,omitempty" since:"12"`
	Max   *float64 `json:"max,omitempty" since:"12"`
}

// CanaryAnswer is the newest answer to a CanaryQuery.
type CanaryAnswer struct {
	At      time.Time `json:"at"`
	Value   float64   `json:"value"`
	Problem string    `json:"problem,omitempty"` // why there is no value
	// Outside is how many values in a row were outside of the limits.
	Outside int `json:"outside,omitempty"`
}

// CanarySteps are those of a deployment, one for a service. Deployments point to them, so that they can be compared.
type CanarySteps []CanaryStep

// All returns the steps, which may be nil.
func (c *CanarySteps) All() []CanaryStep {
	if c == nil {
		return nil
	}
	return *c
}

// CanaryStep is how far the clients of a service have moved in a deployment.
type CanaryStep struct {
	Service ServiceName `json:"service,omitempty" since:"6"`
	// Step is the place in Shares of the current share, or the next one if Since is zero. After the last share it is
	// their number.
	Step int `json:"step,omitempty" since:"6"`
	// Share is the percentage of the clients that get the new release now, and Since when that began. Since is zero while
	// copies for the next share start.
	Share int       `json:"share,omitempty" since:"6"`
	Since time.Time `json:"since,omitzero" since:"6"`
	// Manual means that there were too few requests to decide, so that a user must. Continue means that one has.
	Manual   bool `json:"manual,omitempty" since:"6"`
	Continue bool `json:"continue,omitempty" since:"6"`
	// Paused means that the app is paused. The time of the share starts again after that.
	Paused bool `json:"paused,omitempty" since:"6"`
	// Worse says why the new release is worse than the old one; "" if it is not.
	Worse   string         `json:"worse,omitempty" since:"6"`
	Results []CanaryResult `json:"results,omitempty" since:"6"`
}

// CanaryResult is what was measured of both releases during one share.
type CanaryResult struct {
	Share int           `json:"share,omitempty" since:"6"`
	New   CanaryFigures `json:"new,omitzero" since:"6"`
	Old   CanaryFigures `json:"old,omitzero" since:"6"`
}

// CanaryFigures sum up the requests to one release.
type CanaryFigures struct {
	Requests uint64 `json:"requests,omitempty" since:"6"`
	Errors   uint64 `json:"errors,omitempty" since:"6"` // answered with a status from 500, or not completely
	// Latency is the p90 of their times.
	Latency time.Duration `json:"latency,omitempty" since:"6"`
	// Abandoned are those whose client left before the response began. ClientErrors got a status from 400 to 499.
	Abandoned    uint64 `json:"abandoned,omitempty" since:"12"`
	ClientErrors uint64 `json:"client_errors,omitempty" since:"12"`
}

// CanaryStatus is a step that has not ended, with what it waits for.
type CanaryStatus struct {
	CanaryStep
	Waits string       `json:"waits"`
	Now   CanaryResult `json:"now,omitzero"`
}

// CanaryCount is what a router has counted during one share.
type CanaryCount struct {
	Split CanaryID    `json:"split"`
	New   CanaryTally `json:"new"`
	Old   CanaryTally `json:"old"`
	// Answers are those to the queries of the canary, in their order. The leader adds them.
	Answers []CanaryAnswer `json:"answers,omitempty"`
}

// CanaryID identifies a share of a deployment.
type CanaryID struct {
	Deployment DeploymentID `json:"deployment,omitempty" since:"6"`
	Service    ServiceName  `json:"service,omitempty" since:"6"`
	Step       int          `json:"step,omitempty" since:"6"`
}

// CanaryTally counts the requests to one release. Times counts them by how long they took at most.
type CanaryTally struct {
	Requests uint64                   `json:"requests"`
	Errors   uint64                   `json:"errors"`
	Times    map[time.Duration]uint64 `json:"times,omitempty"`
	// Abandoned and ClientErrors are parts of Requests, as in CanaryFigures. Open are others, which have not ended.
	Abandoned    uint64 `json:"abandoned,omitempty"`
	ClientErrors uint64 `json:"client_errors,omitempty"`
	Open         uint64 `json:"open,omitempty"`
	// Clients has the part of these counts that belongs to each of the few clients with the most failures, by a hash of
	// the client's cookie.
	Clients map[uint32]CanaryClient `json:"clients,omitempty"`
}

// CanaryClient counts the requests of one client to one release, as CanaryTally does those of all.
type CanaryClient struct {
	Requests     uint64 `json:"requests"`
	Errors       uint64 `json:"errors,omitempty"`
	Abandoned    uint64 `json:"abandoned,omitempty"`
	ClientErrors uint64 `json:"client_errors,omitempty"`
}

// Add returns the sum of two counts.
func (c CanaryClient) Add(o CanaryClient) CanaryClient {
	return CanaryClient{c.Requests + o.Requests, c.Errors + o.Errors, c.Abandoned + o.Abandoned,
		c.ClientErrors + o.ClientErrors}
}

// Failures returns how many of the requests went wrong in any way.
func (c CanaryClient) Failures() uint64 { return c.Errors + c.Abandoned + c.ClientErrors }

// RouteCanary divides the clients of a route between two releases. The same client always gets the same release, until
// the next step.
type RouteCanary struct {
	ID    CanaryID    `json:"id,omitzero" since:"6"`
	Share int         `json:"share,omitempty" since:"6"` // percentage of the clients for New
	New   []ProcessID `json:"new,omitempty" since:"6"`
}

// same reports whether two routes divide their clients in the same way.
func (c *RouteCanary) same(o *RouteCanary) bool {
	return c == o || c != nil && o != nil && c.ID == o.ID && c.Share == o.Share && slices.Equal(c.New, o.New)
}
