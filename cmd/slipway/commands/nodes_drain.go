package commands

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/machines"
	"slipway/cmd/slipway/shell"
)

// The timing of a drain.
const (
	drainEvery       = 300 * time.Millisecond // polling interval
	drainReasonDelay = 3 * time.Second        // without a change, before the reason is printed
)

// drainFlags has the flags of a drain.
type drainFlags struct {
	yes, wait, noWait, downtime bool
	deadline                    *time.Duration // nil for none
}

func (s CLI) drainCommand() *cobra.Command {
	var f drainFlags
	var deadline time.Duration
	var c *cobra.Command
	c = s.NewCommand(shell.Command{
		Use: "drain NODE", Aliases: []string{"terminate"}, Names: shell.NodeNames,
		Short: "Move a node's processes to other nodes", Args: shell.Between(1, 1),
		Long: "Move a node's processes to other nodes, for example before maintenance. The\n" +
			"command shows what will happen to each process and asks for confirmation.\n\n" +
			"Services move within the limits of deployment.minimum and deployment.maximum,\n" +
			"even while they are being deployed. Services that run on every node stop last.\n" +
			"If copies on other nodes would be evicted to make room, the command lists them\n" +
			"and requires --allow-downtime.\n\n" +
			"One-off processes and builds are allowed to finish. Databases and volumes are\n" +
			"copied while they run, and pause only while the last changes are copied. If no\n" +
			"other node has capacity for them, they keep running where they are.\n\n" +
			"With --deadline, the rack stops whatever has not left by then, even if it has no\n" +
			"replacement. Databases and services with volumes are never stopped this way.\n\n" +
			"The command exits when everything else has moved, and floating addresses and\n" +
			"DNS records point to other nodes. The drain continues even if you press Ctrl-C.\n" +
			"The node fails load balancers' health checks and gets no new processes until\n" +
			"you run `slipway nodes uncordon`.",
		Example: "  slipway nodes drain n3\n  slipway nodes drain n3 --yes --no-wait --deadline 1h --reason \"new disk\"",
		Run: s.OnRack(func(ctx context.Context, call shell.Call) error {
			if c.Flags().Changed("deadline") {
				f.deadline = &deadline
			}
			return s.drain(ctx, call, call.Args[0], f)
		}),
	})
	c.Flags().BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
	c.Flags().BoolVarP(&f.wait, "wait", "w", true, "wait until the processes have moved")
	c.Flags().BoolVar(&f.noWait, "no-wait", false, "do not wait")
	c.Flags().BoolVar(&f.downtime, "allow-downtime", false, "drain even if that evicts copies from other nodes")
	shell.DurationVar(c.Flags(), &deadline, "deadline", 0, "stop the processes that have not left after this long")
	return c
}

// drained is the JSON output of a drain.
type drained struct {
	Node    api.NodeID    `json:"node"`
	Plan    api.DrainPlan `json:"plan"`
	Drained bool          `json:"drained"` // the node is empty
}

func (s CLI) drain(ctx context.Context, c shell.Call, node string, f drainFlags) error {
	info, err := c.Rack.Node(ctx, node)
	if err != nil {
		return err
	}
	n := info.Node
	doc := drained{Node: n.ID, Drained: len(info.Processes)+len(movable(info))+len(info.Traffic) == 0}
	if doc.Plan, err = c.Rack.PlanDrain(ctx, string(n.ID)); err != nil {
		return err
	}
	if err := s.printDrainPlan(ctx, c.Rack, n, doc.Plan); err != nil {
		return err
	}
	for _, line := range trafficLines(info.Traffic, true) {
		s.Say("Clients will keep coming to node %s, by %s", n.Name, line)
	}
	s.sayLossesOn(ctx, c.Rack, &info)
	if err := s.confirmDrain(ctx, n, doc.Plan, f); err != nil {
		return err
	}
	began := s.Now()
	err = s.Step("Draining node "+n.Name, func() (string, error) {
		_, err := c.Rack.UpdateNode(ctx, string(n.ID), client.NodeChange{Draining: new(true), Deadline: f.deadline})
		return "", err
	})
	if err == nil && f.wait && !f.noWait {
		w := &drainWatch{s: s, rack: c.Rack, info: info, plan: doc.Plan, printed: map[string]bool{}, changed: s.Now()}
		if err = w.await(ctx); err == nil {
			doc.Drained = len(stayingOf(w.plan))+len(movable(w.info))+len(w.info.Traffic) == 0
			s.sayDrained(w.info, w.plan, s.Now().Sub(began))
		}
	}
	if err != nil {
		return err
	}
	return s.Print(doc, shell.Nothing)
}

// confirmDrain says what a drain would stop without a replacement, and returns an error unless the user accepts that.
func (s CLI) confirmDrain(ctx context.Context, n api.Node, plan api.DrainPlan, f drainFlags) error {
	if err := machines.CheckEvictions(n.Name, plan); err != nil && !f.downtime && !n.Draining {
		return err
	}
	for _, e := range plan.Evictions {
		s.Say("Eviction: %s.", shell.OneLine(e.String()))
	}
	if f.deadline != nil {
		s.Say("What has not left after %s will be stopped, except for databases and services with volumes.",
			shell.FormatDuration(*f.deadline))
	}
	if f.yes || n.Draining && f.deadline == nil || len(plan.Moves)+len(plan.Volumes) == 0 {
		return nil
	}
	return s.Confirm(ctx, fmt.Sprintf("Drain node %s?", n.Name))
}

// drainStatus describes what the drain of a node is waiting for, one reason a line; "" if the node does not drain.
func drainStatus(ctx context.Context, rack *client.Client, info api.NodeInfo) (string, error) {
	if !info.Node.Draining {
		return "", nil
	}
	plan, err := rack.PlanDrain(ctx, string(info.Node.ID))
	return strings.Join(awaitedBy(info, plan), "\n"), err
}

// stayingOf returns the services whose copies stay on a node.
func stayingOf(plan api.DrainPlan) map[api.ServiceKey]bool {
	staying := map[api.ServiceKey]bool{}
	for _, m := range plan.Moves {
		if m.Stays {
			staying[api.ServiceKey{App: m.App, Service: m.Service}] = true
		}
	}
	return staying
}

// movable returns the data on a node, without those that each node has for itself.
func movable(info api.NodeInfo) []api.VolumeRecord {
	return slices.DeleteFunc(slices.Clone(info.Volumes), func(r api.VolumeRecord) bool { return r.PerNode })
}

// volumeIn returns what a drain does to a record. It stays if the rack does not say.
func volumeIn(plan api.DrainPlan, id api.VolumeID) api.DrainVolume {
	if i := slices.IndexFunc(plan.Volumes, func(v api.DrainVolume) bool { return v.Volume == id }); i >= 0 {
		return plan.Volumes[i]
	}
	return api.DrainVolume{Stays: true}
}

// sayDrained prints the end of a drain. It advises to remove the node only if no data would be lost.
func (s CLI) sayDrained(info api.NodeInfo, plan api.DrainPlan, took time.Duration) {
	n, data, staying := info.Node, movable(info), stayingOf(plan)
	if len(data)+len(staying)+len(info.Traffic) == 0 {
		s.Say("Node %s is drained (%s); to remove it: slipway nodes remove %s --clean; to use it again: slipway nodes uncordon %s",
			n.Name, shell.FormatDuration(took), n.ID, n.ID)
		return
	}
	s.Say("Node %s is drained (%s), except for what cannot move:", n.Name, shell.FormatDuration(took))
	for _, line := range trafficLines(info.Traffic, true) {
		s.Say("  the clients of %s", line)
	}
	if len(data)+len(staying) == 0 {
		s.Say("They fail while the node is off. To use it again: slipway nodes uncordon %s", n.ID)
		return
	}
	for i := range data {
		if name := dataOf(&data[i]); staying[data[i].Key()] {
			s.Say("  %s, which keeps running", name)
		} else {
			s.Say("  %s", name)
		}
		if why := volumeIn(plan, data[i].ID).Reason; why != "" {
			s.Say("    %s", shell.OneLine(why))
		}
	}
	s.Say("Do not remove the node: this data would be lost. To use it again: slipway nodes uncordon %s", n.ID)
}

// printDrainPlan prints what a drain would do, as progress.
func (s CLI) printDrainPlan(ctx context.Context, rack *client.Client, n api.Node, plan api.DrainPlan) error {
	if len(plan.Moves) == 0 {
		s.Say("Node %s runs nothing.", n.Name)
		return nil
	}
	nodes, err := rack.Nodes(ctx)
	if err != nil {
		return err
	}
	names := map[api.NodeID]string{}
	for _, other := range nodes {
		names[other.ID] = other.Name
	}
	gone, stuck := map[string]bool{}, 0
	var rows [][]string
	for _, m := range plan.Moves {
		service, downtime, note := string(m.App)+"/"+string(m.Service), "none", m.Reason
		if m.Wait != "" {
			stuck++
			note = strings.TrimPrefix(note+"; "+m.Wait, "; ")
		}
		if m.Downtime {
			gone[service] = true
			downtime = "until there is room"
			if m.To != "" {
				downtime = "up to " + shell.FormatDuration(m.Expected)
			}
		}
		to := cmp.Or(names[m.To], string(m.To))
		rows = append(rows, []string{string(m.Process), service, string(m.Kind), cmp.Or(to, "-"), downtime, note})
	}
	told := *s.Shell
	told.Out = s.Progress()
	if err := told.Table([]string{"PROCESS", "SERVICE", "KIND", "SUCCESSOR ON", "DOWNTIME", "NOTE"}, rows); err != nil {
		return err
	}
	if len(gone) > 0 {
		s.Say("%s will be down for a while.", shell.Count(len(gone), "service"))
	}
	if stuck > 0 {
		s.Say("%s no room elsewhere; to see why, run: slipway rack what-if node drain %s", copiesHave(stuck), n.ID)
	}
	return nil
}

func copiesHave(copies int) string {
	if copies == 1 {
		return "1 copy has"
	}
	return fmt.Sprintf("%d copies have", copies)
}

// await waits until a node has only the copies and data that stay, and prints what has left. It continues when the rack
// was unavailable for a while.
func (w *drainWatch) await(ctx context.Context) error {
	s, n := w.s, w.info.Node
	w.running = w.leaving(w.info.Processes)
	work := &shell.Work{
		What: "the drain of node " + n.Name, Then: shell.Continues("drain", "nodes drain "+string(n.ID)),
		Cancel: "nodes uncordon " + string(n.ID), Blocked: w.blocked,
	}
	return s.Await(ctx, work, drainEvery, func() (bool, error) { return w.poll(ctx) })
}

// blocked says why the drain cannot finish, once only copies are left that fit on no other node.
func (w *drainWatch) blocked() string {
	i := slices.IndexFunc(w.plan.Moves, func(m api.DrainMove) bool { return m.Wait != "" && !m.Stays })
	if i < 0 || !w.info.Node.DrainDeadline.IsZero() || w.plan.Leaving() != "" || w.s.Now().Sub(w.left) < drainReasonDelay {
		return ""
	}
	m := w.plan.Moves[i]
	return fmt.Sprintf("%s/%s cannot leave node %s: %s", m.App, m.Service, w.info.Node.Name, m.Wait)
}

// drainWatch prints the progress of a drain.
type drainWatch struct {
	s       CLI
	rack    *client.Client
	info    api.NodeInfo  // as of the last poll
	plan    api.DrainPlan // as of the last explain
	running map[api.ProcessID]api.ProcessInfo
	printed map[string]bool // reasons already printed
	changed time.Time       // time of the last change, or the last explain
	left    time.Time       // when a process last left
}

// poll checks the node once, and reports whether all have left that can.
func (w *drainWatch) poll(ctx context.Context) (bool, error) {
	info, err := w.rack.Node(ctx, string(w.info.Node.ID))
	if err != nil {
		return false, err
	}
	if !info.Node.Draining {
		return false, api.Errorf(api.CodeConflict, "the drain of node %s was cancelled", info.Node.Name)
	}
	if len(info.Processes) < len(w.info.Processes) && len(stayingOf(w.plan)) > 0 { // what stayed may be free to go now
		plan, err := w.rack.PlanDrain(ctx, string(info.Node.ID))
		if err != nil {
			return false, err
		}
		w.plan = plan
	}
	there := w.leaving(info.Processes)
	for _, id := range slices.Sorted(maps.Keys(w.running)) {
		if p := w.running[id]; there[id].ID == "" {
			w.changed, w.left = w.s.Now(), w.s.Now()
			if p.Kind != api.KindPurge {
				w.s.Say("%s/%s %s has left, %d to go", p.App, p.Service, id, len(there))
			}
		}
	}
	w.running = there
	if err := w.sayMoved(ctx, info); err != nil {
		return false, err
	}
	w.info = info
	done := len(there) == 0 && !info.AwaitsTraffic() &&
		!slices.ContainsFunc(movable(info), func(r api.VolumeRecord) bool { return !volumeIn(w.plan, r.ID).Stays })
	if done || w.s.Now().Sub(w.changed) < drainReasonDelay {
		return done, nil
	}
	w.changed = w.s.Now()
	return false, w.explain(ctx)
}

// sayMoved waits until the services whose data have left since the last poll are ready again, and prints their pauses.
func (w *drainWatch) sayMoved(ctx context.Context, now api.NodeInfo) error {
	for _, r := range movable(w.info) {
		there := slices.ContainsFunc(now.Volumes, func(v api.VolumeRecord) bool { return v.ID == r.ID })
		if there || w.printed[string(r.ID)] {
			continue
		}
		moved := false
		v, err := w.s.awaitVolume(ctx, w.rack, &r, func(v *api.VolumeStatus) (bool, error) {
			if moved = v.Move != nil && v.Move.Into.Number == v.Current.Number; !moved {
				return false, nil // a restore has replaced them
			}
			return v.AwaitMove(v.Current.Number, v.Ready || v.Idle, w.s.Now())
		})
		if err != nil && api.CodeOf(err) != api.CodeNotFound {
			return err
		}
		w.printed[string(r.ID)] = true
		if err == nil && moved {
			w.s.Say("%s has moved: %s", dataOf(&r), moveLine(v.Move))
		}
	}
	return nil
}

// leaving returns the processes that the drain waits for, by ID.
func (w *drainWatch) leaving(processes []api.ProcessInfo) map[api.ProcessID]api.ProcessInfo {
	m, staying := map[api.ProcessID]api.ProcessInfo{}, stayingOf(w.plan)
	for _, p := range processes {
		if p.Kind != api.KindService || !staying[api.ServiceKey{App: p.App, Service: p.Service}] {
			m[p.ID] = p
		}
	}
	return m
}

// explain prints what the drain is waiting for, each reason once.
func (w *drainWatch) explain(ctx context.Context) error {
	plan, err := w.rack.PlanDrain(ctx, string(w.info.Node.ID))
	if err != nil {
		return err
	}
	w.plan = plan
	for _, text := range awaitedBy(w.info, plan) {
		if !w.printed[text] {
			w.printed[text] = true
			w.s.Say("Waiting: %s", text)
		}
	}
	return nil
}

// awaitedBy returns what the drain of a node is waiting for.
func awaitedBy(info api.NodeInfo, plan api.DrainPlan) []string {
	lines := trafficLines(info.Traffic, false)
	for _, r := range movable(info) {
		if v := volumeIn(plan, r.ID); v.Reason != "" && !v.Stays {
			lines = append(lines, shell.OneLine(dataOf(&r)+": "+v.Reason))
		}
	}
	for _, m := range plan.Moves {
		if !m.Stays {
			why := cmp.Or(m.Wait, m.Reason, "it has not been replaced yet")
			lines = append(lines, shell.OneLine(fmt.Sprintf("%s/%s %s: %s", m.App, m.Service, m.Process, why)))
		}
	}
	return lines
}
