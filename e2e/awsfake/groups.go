package awsfake

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// How long machines take to start and to end, and how long a spot machine goes on after its notice.
const (
	startTakes = 40 * time.Second
	endTakes   = 30 * time.Second
	spotNotice = 2 * time.Minute
)

const machineType = "t3.large"

// Group is an Auto Scaling group.
type Group struct {
	Name             string
	Min, Max         int
	Desired          int
	Zones, Suspended []string
	// Hook makes machines wait for CompleteLifecycleAction before they end.
	Hook bool
	// Weight is that of the only type of its machines; "" counts them.
	Weight string
	// Full means that EC2 has no room for more machines.
	Full bool
}

// Machine is an instance of EC2 in a group.
type Machine struct {
	ID, Group string
	Started   time.Time
	// Notice is when a spot machine ends; Rebalance is when AWS has recommended to replace it. Zero for never.
	Notice, Rebalance time.Time
	// Work is when its maintenance begins, and WorkState is active, completed or canceled.
	Work      time.Time
	WorkState string
	// Ending is when it began to end, and Waits means that its hook is not complete.
	Ending time.Time
	Waits  bool
}

// counts reports whether a machine is part of the size of its group.
func (m *Machine) counts() bool { return m.Ending.IsZero() }

func (m *Machine) state(now time.Time) string {
	switch {
	case m.Waits:
		return "Terminating:Wait"
	case !m.Ending.IsZero():
		return "Terminating"
	case now.Before(m.Started.Add(startTakes)):
		return "Pending"
	}
	return "InService"
}

// SetGroup creates a group or changes it, as somebody does at AWS.
func (c *Cloud) SetGroup(g Group) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.groups[g.Name] = &g
	c.scale()
}

// Group returns a group.
func (c *Cloud) Group(name string) Group {
	c.mu.Lock()
	defer c.mu.Unlock()
	return *c.groups[name]
}

// Machines returns the machines that run, in the order of their IDs. A machine runs until it has ended.
func (c *Cloud) Machines() (out []Machine) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.scale()
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		out = append(out, *c.machines[id])
	}
	return out
}

// Launched returns how many machines were ever started.
func (c *Cloud) Launched() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.launched
}

// Interrupt announces the end of a spot machine.
func (c *Cloud) Interrupt(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines[id].Notice = c.Now().Add(spotNotice)
}

// Recommend recommends to replace a spot machine.
func (c *Cloud) Recommend(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines[id].Rebalance = c.Now()
}

// Maintain schedules the maintenance of a machine.
func (c *Cloud) Maintain(id string, at time.Time, state string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.machines[id].Work, c.machines[id].WorkState = at, state
}

// Terminate ends a machine and leaves the size of its group, as somebody does at EC2.
func (c *Cloud) Terminate(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end(c.machines[id])
}

func (c *Cloud) end(m *Machine) {
	if m.Ending.IsZero() {
		m.Ending, m.Waits = c.Now(), c.groups[m.Group].Hook
	}
}

// scale does what AWS does by itself: it ends machines whose time is over, and keeps the size of the groups.
func (c *Cloud) scale() {
	now := c.Now()
	for id, m := range c.machines {
		taken := !m.Notice.IsZero() && !now.Before(m.Notice)
		if taken || !m.Ending.IsZero() && !m.Waits && !now.Before(m.Ending.Add(endTakes)) {
			delete(c.machines, id)
			for _, g := range c.targets {
				delete(g.targets, id)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		g, running := c.groups[name], c.of(name)
		for ; len(running) > g.Desired; running = running[1:] { // it chooses the oldest
			c.end(running[0])
		}
		for n := len(running); n < g.Desired && !g.Full; n++ {
			c.launched++
			id := fmt.Sprintf("i-%017x", c.launched)
			c.machines[id] = &Machine{ID: id, Group: name, Started: now}
		}
	}
}

// of returns the machines that count for a group.
func (c *Cloud) of(group string) (out []*Machine) {
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		if m := c.machines[id]; m.Group == group && m.counts() {
			out = append(out, m)
		}
	}
	return out
}

func invalid(format string, args ...any) *refusal { return refuse("ValidationError", format, args...) }

func (c *Cloud) listGroups(in form) (node, *refusal) {
	c.scale()
	var names []string
	asked := in.list("AutoScalingGroupNames.member")
	for name := range c.groups {
		if len(asked) == 0 || slices.Contains(asked, name) {
			names = append(names, name)
		}
	}
	some, next := pageOf(names, in.text("NextToken"))
	var all node
	for _, name := range some {
		all = append(all, tag("member", c.describeGroup(c.groups[name])))
	}
	out := node{tag("AutoScalingGroups", all)}
	if next != "" {
		out = append(out, tag("NextToken", next))
	}
	return out, nil
}

func (c *Cloud) describeGroup(g *Group) node {
	var zones, suspended, machines node
	for _, zone := range g.Zones {
		zones = append(zones, tag("member", zone))
	}
	for _, name := range g.Suspended {
		suspended = append(suspended, tag("member", tag("ProcessName", name)))
	}
	for _, id := range slices.Sorted(maps.Keys(c.machines)) {
		if m := c.machines[id]; m.Group == g.Name {
			machines = append(machines, tag("member", node{tag("InstanceId", id), tag("LifecycleState", m.state(c.Now())),
				tag("HealthStatus", "Healthy"), tag("AvailabilityZone", Region+"a"), tag("ProtectedFromScaleIn", false)}))
		}
	}
	return node{tag("AutoScalingGroupName", g.Name), tag("MinSize", g.Min), tag("MaxSize", g.Max),
		tag("DesiredCapacity", g.Desired), tag("AvailabilityZones", zones), tag("SuspendedProcesses", suspended),
		tag("Instances", machines), tag("MixedInstancesPolicy", tag("LaunchTemplate", tag("Overrides",
			tag("member", node{tag("InstanceType", machineType), tag("WeightedCapacity", g.Weight)}))))}
}

func (c *Cloud) setDesired(in form) (node, *refusal) {
	name, n := in.text("AutoScalingGroupName"), in.number("DesiredCapacity")
	in.flag("HonorCooldown")
	g := c.groups[name]
	switch {
	case g == nil:
		return nil, invalid("AutoScalingGroup name not found - AutoScalingGroup '%s' not found", name)
	case n > g.Max:
		return nil, invalid("New SetDesiredCapacity value %d is above max value %d for the AutoScalingGroup.", n, g.Max)
	case n < g.Min:
		return nil, invalid("New SetDesiredCapacity value %d is below min value %d for the AutoScalingGroup.", n, g.Min)
	}
	g.Desired = n
	c.scale()
	return nil, nil
}

// terminate ends a machine of a group. A repeated call lowers the size again: the worst that AWS could do.
func (c *Cloud) terminate(in form) (node, *refusal) {
	c.scale()
	id := in.text("InstanceId")
	m := c.machines[id]
	if m == nil {
		return nil, invalid("Instance Id not found - No managed instance found for instance ID: %s", id)
	}
	if g := c.groups[m.Group]; in.flag("ShouldDecrementDesiredCapacity") {
		if g.Desired <= g.Min {
			return nil, invalid("Currently, desiredSize equals minSize (%d). Terminating instance without replacement will violate "+
				"group's min size constraint.", g.Min)
		}
		g.Desired--
	}
	c.cutOff(id)
	c.end(m)
	return node{tag("Activity", node{tag("ActivityId", strings.TrimPrefix(id, "i-")), tag("AutoScalingGroupName", m.Group),
		tag("StatusCode", "InProgress")})}, nil
}

// listActivities lists only why a group that is full starts no machine.
func (c *Cloud) listActivities(in form) (node, *refusal) {
	g := c.groups[in.text("AutoScalingGroupName")]
	in.number("MaxRecords")
	if g == nil || !g.Full {
		return nil, nil
	}
	return node{tag("Activities", tag("member", node{tag("StatusCode", "Failed"),
		tag("StatusMessage", "There is no Spot capacity for this request. Launching EC2 instance failed.")}))}, nil
}

func (c *Cloud) listHooks(in form) (node, *refusal) {
	g := c.groups[in.text("AutoScalingGroupName")]
	if g == nil {
		return nil, invalid("AutoScalingGroup name not found")
	}
	hooks := node{tag("member", node{tag("LifecycleHookName", "start"),
		tag("LifecycleTransition", "autoscaling:EC2_INSTANCE_LAUNCHING")})}
	if g.Hook {
		hooks = append(hooks, tag("member", node{tag("LifecycleHookName", "drain"),
			tag("LifecycleTransition", "autoscaling:EC2_INSTANCE_TERMINATING")}))
	}
	return node{tag("LifecycleHooks", hooks)}, nil
}

func (c *Cloud) complete(in form) (node, *refusal) {
	group, hook, result := in.text("AutoScalingGroupName"), in.text("LifecycleHookName"), in.text("LifecycleActionResult")
	m := c.machines[in.text("InstanceId")]
	if m == nil || m.Group != group || !m.Waits || hook != "drain" || result != "CONTINUE" {
		return nil, invalid("No active Lifecycle Action found with instance ID %s", in.text("InstanceId"))
	}
	m.Waits, m.Ending = false, c.Now()
	return nil, nil
}
