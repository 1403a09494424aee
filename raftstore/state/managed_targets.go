package state

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/pools"
)

// TargetGroups are the target groups of load balancers at AWS in which the rack registers the nodes of a pool.
type TargetGroups struct {
	Pool   api.PoolName
	Groups []string // their ARNs
	// Problem is why AWS could not register or remove a node the last time; "" if it could.
	Problem string `json:",omitempty"`
	// Addresses are those of its nodes, and of earlier ones that are still targets. Sorted.
	Addresses []string `json:",omitzero" since:"12"`
}

// SetTargets sets the target groups of a pool. Without any, the rack leaves the nodes registered as they are.
type SetTargets struct {
	Pool   api.PoolName
	Groups []string `json:",omitempty"`
}

// NoteTargets records why AWS did not register or remove a node. An empty Problem means that it did.
type NoteTargets struct {
	Pool      api.PoolName
	Problem   string   `json:",omitempty"`
	Addresses []string `json:",omitzero" since:"12"` // all, as in TargetGroups
}

// Type names of the commands in the log.
func (SetTargets) Type() string  { return "set_targets" }
func (NoteTargets) Type() string { return "note_targets" }

// TargetsOf returns the target groups of a pool; nil if it has none.
func (c *Cloud) TargetsOf(pool api.PoolName) *TargetGroups {
	i := slices.IndexFunc(c.Targets, func(t TargetGroups) bool { return t.Pool == pool })
	if i < 0 {
		return nil
	}
	return &c.Targets[i]
}

func (cmd SetTargets) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (s SetTargets) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	if err := api.CheckName("pool", string(s.Pool)); err != nil {
		return cloudEvent{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	if c.Region == "" {
		return cloudEvent{}, api.Errorf(api.CodeConflict, "the rack has no account at AWS; set it: slipway rack aws set")
	}
	if err := pools.CheckTargetGroups(s.Groups, c.Region); err != nil {
		return cloudEvent{}, err
	}
	for _, t := range c.Targets {
		for _, group := range s.Groups {
			if t.Pool != s.Pool && slices.Contains(t.Groups, group) {
				return cloudEvent{}, api.Errorf(api.CodeConflict, "the target group %s is for pool %s already; use another one for pool %s",
					pools.TargetGroupName(group), t.Pool, s.Pool)
			}
		}
	}
	rest := slices.DeleteFunc(slices.Clone(c.Targets), func(t TargetGroups) bool { return t.Pool == s.Pool })
	message := "AWS leaves its nodes registered as they are"
	if len(s.Groups) > 0 {
		next := TargetGroups{Pool: s.Pool, Groups: s.Groups}
		if old := c.TargetsOf(s.Pool); old != nil {
			next.Addresses = old.Addresses
		}
		rest = append(rest, next)
		slices.SortFunc(rest, func(a, b TargetGroups) int { return strings.Compare(string(a.Pool), string(b.Pool)) })
		message = fmt.Sprintf("its nodes are targets of %s", pools.TargetGroupNames(s.Groups))
	}
	c.Targets = rest
	return cloudEvent{Type: "pool.changed", Object: string(s.Pool), Message: message}, nil
}

func (cmd NoteTargets) apply(c *change) *api.Error { return c.changeCloud(cmd) }

// Apply implements Command.
func (n NoteTargets) Apply(c *Cloud, _ time.Time) (cloudEvent, *api.Error) {
	old := c.TargetsOf(n.Pool)
	if old == nil {
		return cloudEvent{}, api.NotFound("target groups of pool", string(n.Pool), nil)
	}
	e := cloudEvent{}
	if n.Problem != "" && !sameProblem(n.Problem, old.Problem) {
		e = cloudEvent{Type: "targets.problem", Object: string(n.Pool), Message: n.Problem}
	}
	c.Targets = slices.Clone(c.Targets)
	now := c.TargetsOf(n.Pool)
	now.Problem, now.Addresses = n.Problem, n.Addresses
	return e, nil
}
