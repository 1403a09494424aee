package api

import "time"

// Timer is a command that a release runs at set times, in a service's image and environment.
type Timer struct {
	Name    TimerName   `json:"name,omitzero" since:"3"`
	Service ServiceName `json:"service,omitzero" since:"3"`
	// Schedule has the five fields of cron, or is a keyword such as "@daily".
	Schedule string `json:"schedule,omitzero" since:"3"`
	// Timezone is a name of the tz database; empty is UTC.
	Timezone string `json:"timezone,omitzero" since:"3"`
	// Concurrency says what happens if a run is due before the last one has ended: "allow" starts it anyway, "forbid"
	// skips it, and "replace" stops the last one.
	Concurrency string `json:"concurrency,omitzero" since:"3"`
	// NoLease prefers availability: with "forbid", a run on a silent node goes on, and does not hold up the next one.
	NoLease bool `json:"no_lease,omitzero" since:"14"`
	// Parallel is how many processes each run has.
	Parallel int `json:"parallel,omitzero" since:"3"`
	// Job is the job that each run starts, in place of processes. Service is that of the job.
	Job JobName `json:"job,omitzero" since:"12"`
}

// TimerInfo describes a timer and its runs.
type TimerInfo struct {
	Timer
	// Next is when it is due next; zero while it is suspended.
	Next      time.Time `json:"next,omitzero"`
	Suspended bool      `json:"suspended,omitempty"`
	// Last is when it was last due. Note says why it did not run then; "" if it did.
	Last time.Time `json:"last,omitzero"`
	Note string    `json:"note,omitempty"`
	// Runs lists its latest processes, newest first.
	Runs []ProcessInfo `json:"runs,omitempty"`
	// Jobs lists the latest jobs that it has started, newest first.
	Jobs []JobInfo `json:"jobs,omitempty"`
}
