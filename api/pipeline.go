package api

import "time"

// Pipeline says where an app gets its images, and which gates its deployments must pass.
type Pipeline struct {
	// From is the app that must run a build, with a verified receipt, before this one may. "" allows all builds.
	From AppName `json:"from,omitempty" since:"12"`
	// Automatic proposes each new build of From.
	Automatic bool `json:"automatic,omitzero" since:"12"`
	// Wait is how long From must have run the build without a crash.
	Wait time.Duration `json:"wait,omitzero" since:"12"`
	// Tests must pass in From, one after the other.
	Tests []GateTest `json:"tests,omitempty" since:"12"`
	// Approval requires a second person. With Approvers, the token of that person must have one of these names.
	Approval  bool     `json:"approval,omitzero" since:"12"`
	Approvers []string `json:"approvers,omitempty" since:"12"`

	// The rack sets the rest. FromCreated tells From from a later app with its name. Automatic has dealt with the
	// builds of From that were created until Seen.
	Freeze      *Freeze   `json:"freeze,omitempty" since:"12"`
	FromCreated time.Time `json:"from_created,omitzero" since:"12"`
	Seen        time.Time `json:"seen,omitzero" since:"12"`
}

// GateTest is a command for a shell, which runs as a one-off of a service.
type GateTest struct {
	Service ServiceName `json:"service,omitempty" since:"12"`
	Command string      `json:"command,omitempty" since:"12"`
}

// Freeze holds back the deployments of an app.
type Freeze struct {
	Author string    `json:"author,omitempty" since:"12"`
	Reason string    `json:"reason,omitempty" since:"12"`
	Until  time.Time `json:"until,omitzero" since:"12"` // zero until somebody ends it
}

// Holds reports whether the freeze is in force. f may be nil.
func (f *Freeze) Holds(now time.Time) bool {
	return f != nil && (f.Until.IsZero() || now.Before(f.Until))
}

// AppPipeline is a pipeline with its app.
type AppPipeline struct {
	App AppName `json:"app"`
	Pipeline
}
