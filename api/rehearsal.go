package api

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api/pattern"
)

// RehearsalStatus is the status of a rehearsal.
type RehearsalStatus string

// The statuses of a rehearsal.
const (
	RehearsalRunning RehearsalStatus = "running"
	RehearsalPassed  RehearsalStatus = "passed"  // each hook has exited with 0 on the copies
	RehearsalFailed  RehearsalStatus = "failed"  // Deployment.Failure says why
	RehearsalStopped RehearsalStatus = "stopped" // its deployment was cancelled or superseded
)

// Rehearsal is a run of the hooks before-promote of a deployment on copies of the databases. Nothing of the release
// starts before it has passed.
type Rehearsal struct {
	Status RehearsalStatus `json:"status,omitempty" since:"12"`
	// Attempt counts the leaders that have begun it. Doing says what it does now.
	Attempt int    `json:"attempt,omitzero" since:"12"`
	Doing   string `json:"doing,omitempty" since:"12"`
	// Took is how long the hooks have run, without the time for the copies.
	Took   time.Duration   `json:"took,omitzero" since:"12"`
	Copies []RehearsalCopy `json:"copies,omitempty" since:"12"`
	// Old has the services of the active release that use what the hooks use.
	Old []OldService `json:"old,omitempty" since:"12"`
}

// RehearsalCopy is the copy of a database in a rehearsal.
type RehearsalCopy struct {
	Resource ResourceName `json:"resource,omitempty" since:"12"`
	// Empty means that there were no data to copy. Took is how long the copy took to start and to fill.
	Empty bool          `json:"empty,omitzero" since:"12"`
	Took  time.Duration `json:"took,omitzero" since:"12"`
	// Watched means that its locks were looked at while the hooks ran; otherwise Problem says why not, if its type has
	// locks. Locks has the longest one for each thing that locks block, longest first.
	Watched bool   `json:"watched,omitzero" since:"12"`
	Problem string `json:"problem,omitempty" since:"12"`
	Locks   []Lock `json:"locks,omitempty" since:"12"`
}

// Lock is a lock on a table that a hook has held.
type Lock struct {
	Table string `json:"table,omitempty" since:"12"`
	// Mode is its name in the database. Blocks says what has to wait for it.
	Mode   string `json:"mode,omitempty" since:"12"`
	Blocks string `json:"blocks,omitempty" since:"12"`
	// Held is the time from the first look that saw it to the last.
	Held time.Duration `json:"held,omitzero" since:"12"`
}

// OldService says how a service of the active release does on the data that the hooks have changed.
type OldService struct {
	Service ServiceName `json:"service,omitempty" since:"12"`
	Health  HealthState `json:"health,omitempty" since:"12"`
	// Reason names the check that it has passed, says how it has failed, or why nobody knows.
	Reason string `json:"reason,omitempty" since:"12"`
}

// OldHealth returns the worst health of the services in Old; unknown if there is none.
func (r *Rehearsal) OldHealth() HealthState {
	has := func(h HealthState) bool {
		return slices.ContainsFunc(r.Old, func(s OldService) bool { return s.Health == h })
	}
	switch {
	case has(HealthUnhealthy):
		return HealthUnhealthy
	case has(HealthUnknown), len(r.Old) == 0:
		return HealthUnknown
	}
	return HealthHealthy
}

// Broken returns the services of the active release that fail on the new schema. r may be nil.
func (r *Rehearsal) Broken() (names []ServiceName) {
	if r == nil {
		return nil
	}
	for _, s := range r.Old {
		if s.Health == HealthUnhealthy {
			names = append(names, s.Service)
		}
	}
	return names
}

// Lines describes a rehearsal that has ended, for people. The first line is its result.
func (r *Rehearsal) Lines() []string {
	lines := []string{"Rehearsal: " + string(r.Status)}
	if r.Took > 0 {
		lines[0] += fmt.Sprintf(", %s ran for %s", HookBefore, tenths(r.Took))
	}
	for _, c := range r.Copies {
		lines = append(lines, c.lines()...)
	}
	if r.Status != RehearsalPassed && len(r.Broken()) == 0 {
		return lines
	}
	for _, s := range r.Old {
		lines = append(lines, fmt.Sprintf("old %s on the new schema: %s: %s", s.Service, s.Health, s.Reason))
	}
	return append(lines, "rollback: "+map[HealthState]string{
		HealthHealthy:   "safe as far as the health checks show; they prove only the queries that they make",
		HealthUnhealthy: "NOT SAFE: the old release fails on the new schema, also while it still serves",
		HealthUnknown:   "unknown",
	}[r.OldHealth()])
}

func (c *RehearsalCopy) lines() []string {
	line := fmt.Sprintf("%s: copied in %s", c.Resource, tenths(c.Took))
	if c.Empty {
		line = fmt.Sprintf("%s: it has no data, so its copy was empty", c.Resource)
	}
	switch {
	case c.Problem != "":
		line += "; its locks are unknown: " + c.Problem
	case c.Watched && len(c.Locks) == 0:
		line += "; no lock lasted long enough to be seen"
	}
	lines := []string{line}
	for _, l := range c.Locks {
		lines = append(lines, fmt.Sprintf("%s: %s on %s for %s; it blocks %s", c.Resource, l.Mode, l.Table,
			tenths(l.Held), l.Blocks))
	}
	return lines
}

func tenths(d time.Duration) string {
	if d < 100*time.Millisecond {
		return "less than 0.1s"
	}
	return d.Round(100 * time.Millisecond).String()
}

// RehearsalRole says what a process does in a rehearsal.
type RehearsalRole string

// The roles in a rehearsal.
const (
	RehearsesData RehearsalRole = "copy" // a separate database
	RehearsesHook RehearsalRole = "hook" // before-promote
	RehearsesOld  RehearsalRole = "old"  // a service of the active release, with its health check and without traffic
)

// RehearsalRun makes a one-off part of the rehearsal of RunSpec.Deployment. It does not get the passwords of the
// databases of its app, but the one in its variable RehearsalPassword.
type RehearsalRun struct {
	Role RehearsalRole `json:"role,omitempty" since:"12"`
	// Hosts has the addresses of the copies, by the service of their resource.
	Hosts map[ServiceName]string `json:"hosts,omitempty" since:"12"`
	// Files means that the server of a copy starts only when it was given its files.
	Files bool `json:"files,omitzero" since:"13"`
}

// RehearsalPassword is the variable in RunSpec.Env that has the password of the copies.
const RehearsalPassword = "SLIPWAY_REHEARSAL_PASSWORD"

// Rehearses returns the role of a process in a rehearsal; "" for none.
func (p *Process) Rehearses() RehearsalRole {
	if p.Run == nil || p.Run.Rehearsal == nil {
		return ""
	}
	return p.Run.Rehearsal.Role
}

// Describe says what a process with this role runs.
func (r RehearsalRole) Describe() string {
	switch r {
	case RehearsesHook:
		return "rehearsal of " + string(HookBefore)
	case RehearsesOld:
		return "rehearsal of a rollback"
	}
	return "rehearsal copy"
}

// resourceHost matches a host name that begins with the service of a resource, and the character before it.
var resourceHost = pattern.New(`(?i)(^|[^a-z0-9.-])(resource-[a-z0-9-]+)((?:\.[a-z0-9-]+)*)`)

// ReplaceResourceHosts replaces the host names of resources in a text for a process of app: resource-db, and
// resource-db.shop with or without more labels. It keeps those for which with returns "".
func ReplaceResourceHosts(text string, app AppName, with func(ServiceKey) string) string {
	return resourceHost.ReplaceAllStringFunc(text, func(match string) string {
		m := resourceHost.FindStringSubmatch(match)
		k := ServiceKey{App: app, Service: ServiceName(strings.ToLower(m[2]))}
		if m[3] != "" {
			owner, _, _ := strings.Cut(m[3][1:], ".")
			k.App = AppName(strings.ToLower(owner))
		}
		if host := with(k); host != "" {
			return m[1] + host
		}
		return match
	})
}
