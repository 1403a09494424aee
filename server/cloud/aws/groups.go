package aws

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling"
	"github.com/aws/aws-sdk-go-v2/service/autoscaling/types"

	"slipway/api"
	phases "slipway/api/pools"
	"slipway/raftstore/state"
	"slipway/server/capacity/pools"
)

// Groups gets the machines of pools from Auto Scaling groups. It is for one server, and makes one call after the other:
// a new size depends on what the last call has done.
type Groups struct {
	Config

	turn   chan struct{} // capacity 1: full while a call is made; guards the others
	opened *account      // nil at first
	scale  *autoscaling.Client
}

// NewGroups returns the groups of a rack.
func NewGroups(cfg Config) *Groups { return &Groups{Config: cfg, turn: make(chan struct{}, 1)} }

// Open returns the Auto Scaling group of a pool.
func (g *Groups) Open(f *state.Fleet) (pools.Provider, error) { return group{g, f}, nil }

// group is the Auto Scaling group of a pool. AWS chooses the IDs of its machines, and a node has that of its machine.
type group struct {
	*Groups
	fleet *state.Fleet
}

// use opens the account when its settings are new. The caller has its turn.
func (g *Groups) use(ctx context.Context) error {
	a, err := g.reopen(ctx, g.opened)
	if err == nil && a != g.opened {
		g.opened, g.scale = a, autoscaling.NewFromConfig(a.config)
	}
	return err
}

// reopen returns the account of the rack: the one that is open, unless its settings are new.
func (c Config) reopen(ctx context.Context, opened *account) (*account, error) {
	v := c.Store.View()
	now, ok := v.Cloud()
	if !ok {
		return nil, api.Errorf(api.CodeConflict, "the rack has no account at AWS; set it: slipway rack aws set")
	}
	if opened != nil && opened.Changed.Equal(now.Changed) {
		return opened, nil
	}
	secret, err := c.Secrets.Cloud(now)
	if err != nil {
		return nil, err
	}
	return open(ctx, now.Account, v.Rack().ClusterID, secret, c.Client)
}

// plain explains an error without the ID of the request, so that the same problem has the same words.
func (c Config) plain(err error, a *account) error {
	text, _, _ := strings.Cut(explain(err, a.Account).Error(), " (request ")
	return api.Errorf(api.CodeConflict, "%s", text)
}

// read waits for its turn, which end gives back, and asks AWS for the group.
func (g group) read(ctx context.Context) (*types.AutoScalingGroup, error) {
	select {
	case g.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	now, err := g.describe(ctx)
	if err != nil {
		g.end()
	}
	return now, err
}

func (g group) end() { <-g.turn }

func (g group) describe(ctx context.Context) (*types.AutoScalingGroup, error) {
	if err := g.use(ctx); err != nil {
		return nil, err
	}
	all := autoscaling.NewDescribeAutoScalingGroupsPaginator(g.scale,
		&autoscaling.DescribeAutoScalingGroupsInput{AutoScalingGroupNames: []string{g.fleet.Group}})
	for all.HasMorePages() { // a page may be empty
		some, err := all.NextPage(ctx)
		if err != nil {
			return nil, g.plain(err, g.opened)
		}
		if len(some.AutoScalingGroups) > 0 {
			return &some.AutoScalingGroups[0], nil
		}
	}
	return nil, api.Errorf(api.CodeNotFound,
		"AWS has no Auto Scaling group %s in %s; create it there, or name another one: slipway rack pools set %s --group NAME",
		g.fleet.Group, g.opened.Region, g.fleet.Pool)
}

// counts reports whether AWS counts a machine in the size of its group.
func counts(one types.Instance) bool {
	return strings.HasPrefix(string(one.LifecycleState), "Pending") || one.LifecycleState == types.LifecycleStateInService
}

// List implements pools.Provider. A machine that ends is only of interest to the rack if it has a record.
func (g group) List(ctx context.Context, _ api.PoolName) (ids []api.NodeID, err error) {
	now, err := g.read(ctx)
	if err != nil {
		return nil, err
	}
	defer g.end()
	for _, one := range now.Instances {
		id := api.NodeID(aws.ToString(one.InstanceId))
		if _, known := g.fleet.Machine(id); counts(one) || known && one.LifecycleState != types.LifecycleStateTerminated {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

// Add implements pools.Provider. It does not add one to the size of the group, but makes the size what the records
// say: the machines on record that the group has, and those that were asked for. So a repeated call changes nothing.
func (g group) Add(ctx context.Context, m pools.Machine) error {
	now, err := g.read(ctx)
	if err != nil {
		return err
	}
	defer g.end()
	v, want := g.Store.View(), 0
	f, _ := v.Fleet(m.Pool)
	other := map[string]bool{} // machines whose nodes have joined with another ID
	for n := range v.Nodes() {
		id := n.Attributes[api.AttributeInstance]
		other[id] = id != string(n.ID)
	}
	for _, one := range now.Instances {
		id := aws.ToString(one.InstanceId)
		if _, known := f.Machine(api.NodeID(id)); counts(one) && (known || other[id]) {
			want++
		}
	}
	i, _ := f.Machine(m.ID)
	if i == len(f.Machines) || f.Machines[i].ID != m.ID || f.Machines[i].Phase != phases.Asked {
		return nil // it has got its ID in the meantime
	}
	for _, other := range f.Machines[:i+1] {
		if other.Phase == phases.Asked {
			want++
		}
	}
	switch most := int(aws.ToInt32(now.MaxSize)); {
	case want <= int(aws.ToInt32(now.DesiredCapacity)):
		return g.lastFailure(ctx, now)
	case want > most:
		return api.Errorf(api.CodeExhausted, "the Auto Scaling group %s has at most %s, and pool %s needs %d; raise the maximum "+
			"of the group at AWS, or lower that of the pool: slipway rack pools set %s --max N", f.Group, machines(most), m.Pool, want, m.Pool)
	}
	_, err = g.scale.SetDesiredCapacity(ctx, &autoscaling.SetDesiredCapacityInput{AutoScalingGroupName: &f.Group,
		DesiredCapacity: aws.Int32(int32(want))})
	if err != nil {
		return g.plain(err, g.opened)
	}
	return nil
}

// lastFailure returns why a group has fewer machines than it should; nil if AWS does not say. Keys with the policy of
// an older version may not ask.
func (g group) lastFailure(ctx context.Context, now *types.AutoScalingGroup) error {
	has := len(slices.DeleteFunc(slices.Clone(now.Instances), func(one types.Instance) bool { return !counts(one) }))
	if has >= int(aws.ToInt32(now.DesiredCapacity)) {
		return nil
	}
	last, err := g.scale.DescribeScalingActivities(ctx,
		&autoscaling.DescribeScalingActivitiesInput{AutoScalingGroupName: &g.fleet.Group, MaxRecords: aws.Int32(5)})
	if err != nil {
		return nil
	}
	for _, a := range last.Activities { // the newest first; AWS may be trying again
		switch a.StatusCode {
		case types.ScalingActivityStatusCodeSuccessful:
			return nil
		case types.ScalingActivityStatusCodeFailed, types.ScalingActivityStatusCodeCancelled:
			return api.Errorf(api.CodeUnavailable, "the Auto Scaling group %s starts no machine: %s; correct that at AWS, "+
				"which tries again", g.fleet.Group, strings.TrimRight(aws.ToString(a.StatusMessage), ". "))
		}
	}
	return nil
}

// Check implements an optional method of providers. Machines that are no nodes would be ended as failed ones, and a
// group that is rebalanced loses machines before they are drained.
func (g group) Check(ctx context.Context) error {
	now, err := g.read(ctx)
	if err != nil {
		return err
	}
	defer g.end()
	f, joined := g.fleet, map[string]bool{}
	for n := range g.Store.View().Nodes() {
		joined[string(n.ID)] = true
	}
	old, managed := g.Store.View().Fleet(f.Pool)
	managed = managed && old.Group == f.Group // then it starts machines, which join later
	suspended := func(p types.SuspendedProcess) bool { return aws.ToString(p.ProcessName) == "AZRebalance" }
	switch name := f.Group; {
	case weighs(now):
		return api.Errorf(api.CodeInvalid, "the Auto Scaling group %s counts processors, memory or weights; use one that counts "+
			"machines", name)
	case f.Min < int(aws.ToInt32(now.MinSize)):
		return api.Errorf(api.CodeInvalid, "the Auto Scaling group %s keeps at least %s, and pool %s may have %d; lower the "+
			"minimum of the group at AWS, or use --min", name, machines(int(aws.ToInt32(now.MinSize))), f.Pool, f.Min)
	case len(now.AvailabilityZones) > 1 && !slices.ContainsFunc(now.SuspendedProcesses, suspended):
		return api.Errorf(api.CodeInvalid, "AWS moves machines of the Auto Scaling group %s between zones, without a drain; "+
			"stop that: aws autoscaling suspend-processes --auto-scaling-group-name %s --scaling-processes AZRebalance", name, name)
	}
	for _, one := range now.Instances {
		if id := aws.ToString(one.InstanceId); counts(one) && !joined[id] && !managed {
			return api.Errorf(api.CodeConflict, "machine %s of the Auto Scaling group %s is not a node; the rack would end it. "+
				"Wait until it has joined with slipwayd agent --ec2, or end it first", id, f.Group)
		}
	}
	return nil
}

// weighs reports whether the size of a group is not the number of its machines.
func weighs(g *types.AutoScalingGroup) bool {
	weight := func(o types.LaunchTemplateOverrides) bool { return aws.ToString(o.WeightedCapacity) != "" }
	mixed := g.MixedInstancesPolicy
	return mixed != nil && mixed.LaunchTemplate != nil && slices.ContainsFunc(mixed.LaunchTemplate.Overrides, weight) ||
		!slices.Contains([]string{"", "units"}, aws.ToString(g.DesiredCapacityType))
}

func machines(n int) string {
	if n == 1 {
		return "1 machine"
	}
	return fmt.Sprintf("%d machines", n)
}

// Remove implements pools.Provider. It ends this machine and no other, and makes the group smaller in the same call.
func (g group) Remove(ctx context.Context, m pools.Machine) error {
	now, err := g.read(ctx)
	if err != nil {
		return err
	}
	defer g.end()
	i := slices.IndexFunc(now.Instances, func(one types.Instance) bool {
		return aws.ToString(one.InstanceId) == string(m.ID)
	})
	switch {
	case i < 0:
		return nil // it has ended
	case now.Instances[i].LifecycleState == types.LifecycleStateTerminatingWait:
		return g.release(ctx, m.ID)
	case !counts(now.Instances[i]):
		return nil // it is about to end
	}
	if least := aws.ToInt32(now.MinSize); aws.ToInt32(now.DesiredCapacity) <= least {
		return api.Errorf(api.CodeConflict, "the Auto Scaling group %s keeps at least %s, so %s goes on; lower the minimum of "+
			"the group at AWS", g.fleet.Group, machines(int(least)), m.ID)
	}
	_, err = g.scale.TerminateInstanceInAutoScalingGroup(ctx, &autoscaling.TerminateInstanceInAutoScalingGroupInput{
		InstanceId: aws.String(string(m.ID)), ShouldDecrementDesiredCapacity: aws.Bool(true),
	}, func(o *autoscaling.Options) { o.Retryer = aws.NopRetryer{} }) // a second one might lower the size again
	if err != nil {
		return g.plain(err, g.opened)
	}
	return nil
}

// release lets AWS end a machine that waits for the rack. It runs nothing any more.
func (g group) release(ctx context.Context, id api.NodeID) error {
	hooks, err := g.scale.DescribeLifecycleHooks(ctx,
		&autoscaling.DescribeLifecycleHooksInput{AutoScalingGroupName: &g.fleet.Group})
	if err != nil {
		return g.plain(err, g.opened)
	}
	for _, h := range hooks.LifecycleHooks {
		if aws.ToString(h.LifecycleTransition) != "autoscaling:EC2_INSTANCE_TERMINATING" {
			continue
		}
		_, err := g.scale.CompleteLifecycleAction(ctx, &autoscaling.CompleteLifecycleActionInput{
			AutoScalingGroupName: &g.fleet.Group, LifecycleHookName: h.LifecycleHookName, InstanceId: aws.String(string(id)),
			LifecycleActionResult: aws.String("CONTINUE"),
		})
		if err != nil {
			return g.plain(err, g.opened)
		}
	}
	return nil
}
