package machines

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/cmd/slipway/shell"
)

// Rebooting has the flags of a round of reboots.
type Rebooting struct {
	Reach
	Machines []string      // none for all
	Run      string        // a command for each machine; "" for none
	Grace    time.Duration // for load balancers to notice that a node drains
	Downtime bool          // reboot a node also if some processes cannot leave it
	// Confirm is called with the names of the machines, before anything changes.
	Confirm func(names []string) error
}

// round is a round of reboots.
type round struct {
	*Operator
	Rebooting
	hosts map[string]Host // of its machines, by ID
}

// Reboot reboots machines one at a time, and spreads the copies of services again. It returns the names of those that
// it has rebooted.
func (o *Operator) Reboot(ctx context.Context, in Rebooting) (rebooted []string, err error) {
	r := &round{Operator: o, Rebooting: in}
	due, err := r.plan(ctx)
	if err != nil {
		return nil, err
	}
	for rebooted = []string{}; ; {
		all, err := o.current(ctx)
		if err != nil {
			return rebooted, err
		}
		m, ok := all.nextReboot(func(m member) bool { return due[m.id()] })
		if !ok {
			break
		}
		if err := r.reboot(ctx, all, m, len(rebooted) > 0); err != nil {
			return rebooted, err
		}
		rebooted, due[m.id()] = append(rebooted, m.name()), false
	}
	if _, err := o.spread(ctx); err != nil {
		return rebooted, err
	}
	return rebooted, r.forget(ctx)
}

// plan finds the machines that are due, checks them, and asks the user.
func (r *round) plan(ctx context.Context) (due map[string]bool, err error) {
	all, err := r.choose(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	var fresh fleet // one that the round has begun with may be rebooting now
	due = map[string]bool{}
	for _, m := range all {
		switch k := all.markOf(m); {
		case r.hosts[m.id()] == "":
		case k.boot == "" && k.counts(taskOf(r.Run), r.Now()):
			r.Say("%s was rebooted %s, before the interruption.", shell.OneLine(m.name()), r.Ago(k.at))
		default:
			names, due[m.id()] = append(names, m.name()), true
			if k.boot == "" {
				fresh = append(fresh, m)
			}
		}
	}
	if len(names) == 0 {
		return due, nil
	}
	if _, err := r.visit(ctx, fresh, r.hosts); err != nil {
		return nil, err
	}
	if len(fresh) == len(names) { // otherwise the room of a node is missing now; each is checked again in its turn
		for _, m := range fresh {
			if err := r.checkRoom(ctx, m); err != nil {
				return nil, err
			}
		}
	}
	if err := r.warnOfLeases(ctx, func(m member) bool { return due[m.id()] }); err != nil {
		return nil, err
	}
	return due, r.Confirm(names)
}

// choose finds the hosts of the machines that the user means, and returns all machines.
func (r *round) choose(ctx context.Context) (fleet, error) {
	if err := r.connect(ctx); err != nil {
		return nil, err
	}
	all, err := r.members(ctx)
	if err != nil {
		return nil, err
	}
	if r.hosts, err = r.hostsOf(ctx, r.Reach, all); err != nil {
		return nil, err
	}
	named := map[string]bool{}
	for _, word := range r.Machines {
		m, err := all.find(word)
		if err != nil {
			return nil, err
		}
		named[m.id()] = true
	}
	maps.DeleteFunc(r.hosts, func(id string, _ Host) bool { return len(named) > 0 && !named[id] })
	if len(r.hosts) == 0 {
		return nil, shell.Usage("--skip leaves no machine")
	}
	return all, nil
}

// checkRoom returns an error if processes cannot leave a machine, unless the user accepts that.
func (r *round) checkRoom(ctx context.Context, m member) error {
	if m.node == nil || r.Downtime {
		return nil
	}
	if err := r.checkTraffic(ctx, m); err != nil {
		return err
	}
	plan, err := r.rack.PlanDrain(ctx, m.id())
	if _, reasons := stuck(plan); err == nil && len(reasons) > 0 {
		return api.Errorf(api.CodeConflict, "these cannot leave %s, and would be down while it reboots:\n  %s\nAdd a node, or "+
			"accept that with --allow-downtime", m.name(), strings.Join(reasons, "\n  "))
	}
	return cmp.Or(err, CheckEvictions(m.name(), plan))
}

// reboot takes one machine through all steps that it has not been through. follows says that another one has just come
// back.
func (r *round) reboot(ctx context.Context, all fleet, m member, follows bool) error {
	k := all.markOf(m)
	f, err := r.look(ctx, m)
	if err != nil {
		return err
	}
	apps, before, err := r.baseline(ctx, m, k)
	if err != nil {
		return err
	}
	if k.boot == "" || !k.counts(taskOf(r.Run), r.Now()) {
		// Of two nodes, load balancers must have taken one back before the other leaves.
		if follows && m.node != nil && count(all, func(o member) bool { return o.node != nil }) == 2 {
			if err := sleep(ctx, r.Grace); err != nil {
				return err
			}
		}
		if k, err = r.begin(ctx, all, m, f.boot); err != nil {
			return err
		}
	}
	if f.boot == k.boot {
		if err := r.drain(ctx, m); err != nil {
			return err
		}
	}
	if err := r.restart(ctx, m, k.boot); err != nil {
		return err
	}
	return r.step("Taking "+m.name()+" back", func() error {
		return r.takeBack(ctx, all, m, k, func() error { return r.awaitWhole(ctx, apps, before) })
	})
}

// takeBack lets a node take processes again, waits until apps are whole, and marks the machine as done. It does so also
// if that wait is in vain, so that the user can go on by typing the command again.
func (r *round) takeBack(ctx context.Context, all fleet, m member, k mark, whole func() error) (err error) {
	if m.node != nil && !k.drained {
		if err := r.change(ctx, m.node.ID, client.NodeChange{Draining: new(false)}); err != nil {
			return late(err, m.name()+" is back, but still drained", "run the command again")
		}
		err = whole()
		if _, inVain := errors.AsType[*lateError](err); err != nil && !inVain {
			return err
		}
	}
	return cmp.Or(r.note(ctx, all, m, mark{task: k.task, at: r.Now()}),
		late(err, m.name()+" is back, but not all that ran there",
			"see: slipway status; to go on with the next machine, run the command again"))
}

// look returns the facts of a machine, and waits for it if it does not answer.
func (r *round) look(ctx context.Context, m member) (f facts, err error) {
	err = r.ask(ctx, func(ctx context.Context) (err error) {
		f, err = r.probe(ctx, r.hosts[m.id()], netip.Addr{})
		return err
	})
	if err != nil {
		return f, r.gone(m, err)
	}
	return f, checkSame(m, &f)
}

func (r *round) gone(m member, err error) error {
	return late(err, fmt.Sprintf("%s (%s) is not back from its reboot", m.name(), r.hosts[m.id()]), "no other machine is "+
		"rebooted, and it stays drained; look at its console, then run the command again, or add --skip "+m.id())
}

// begin runs the user's command while the machine still serves, and notes that.
func (r *round) begin(ctx context.Context, all fleet, m member, boot string) (mark, error) {
	old, host := all.markOf(m), r.hosts[m.id()]
	k := mark{task: taskOf(r.Run), boot: boot, drained: old.drained || old.boot == "" && m.node != nil && m.node.Draining}
	if err := all.mayStop(m); err != nil {
		return k, err
	}
	if err := r.checkRoom(ctx, m); err != nil {
		return k, err
	}
	if r.Run != "" {
		err := r.step("Running the command on "+m.name(), func() error {
			sum := fmt.Sprintf("%x", sha256.Sum256([]byte(r.Run)))
			_, err := r.ssh.run(ctx, host, sendScript.with("name", "command").with("sum", sum), strings.NewReader(r.Run))
			if err == nil {
				_, err = r.ssh.run(ctx, host, runScript.with("name", "command"), nil)
			}
			return err
		})
		if err != nil {
			return k, err
		}
	}
	k.at = r.Now()
	return k, r.note(ctx, all, m, k)
}

// note stores the mark of a machine in the rack.
func (r *round) note(ctx context.Context, all fleet, m member, k mark) error {
	n := all.holder(m)
	if n == nil {
		return nil
	}
	return r.change(ctx, n.ID, client.NodeChange{Label: map[string]string{labelOf(m): k.String()}})
}

// forget removes the marks of the round.
func (r *round) forget(ctx context.Context) error {
	all, err := r.current(ctx)
	for _, m := range all {
		if err == nil && r.hosts[m.id()] != "" && all.markOf(m) != (mark{}) {
			err = r.change(ctx, all.holder(m).ID, client.NodeChange{Unlabel: []string{labelOf(m)}})
		}
		if api.CodeOf(err) == api.CodeNotFound { // a call that was repeated
			err = nil
		}
	}
	return err
}

// drain moves everything off a node, and gives load balancers time to notice.
func (r *round) drain(ctx context.Context, m member) error {
	if m.node == nil {
		return nil
	}
	return r.step("Draining "+m.name(), func() error {
		if err := r.change(ctx, m.node.ID, client.NodeChange{Draining: new(true)}); err != nil {
			return err
		}
		end := time.Now().Add(r.Grace)
		err := r.await(ctx, func(ctx context.Context) (string, error) {
			plan, err := r.rack.PlanDrain(ctx, m.id())
			if what := leaving(plan, r.Downtime); what != "" || err != nil {
				return what, err
			}
			return r.traffic(ctx, m)
		})
		if err != nil {
			return late(err, m.name()+" is not drained", fmt.Sprintf("the drain goes on: run the command again to wait longer, "+
				"or cancel it: slipway nodes uncordon %s", m.id()))
		}
		return sleep(ctx, time.Until(end))
	})
}

// restart reboots a machine unless it has another boot ID already, and waits until it is back with one.
func (r *round) restart(ctx context.Context, m member, boot string) error {
	host, began := r.hosts[m.id()], r.Now()
	return r.Step(shell.OneLine("Rebooting "+m.name()), func() (string, error) {
		all, err := r.current(ctx) // a server may have failed during the drain
		if err != nil {
			return "", err
		}
		if m, err = all.find(m.id()); err != nil {
			return "", err
		}
		if err := all.mayStop(m); err != nil {
			return "", err
		}
		// A connection that breaks does not tell whether the reboot has begun. A machine that goes down may refuse anything.
		broke := false
		err = r.await(ctx, func(ctx context.Context) (string, error) {
			_, err := r.ssh.run(ctx, host, rebootScript.with("boot", boot), nil)
			if broke = broke || api.CodeOf(err) == api.CodeUnavailable; broke && err != nil {
				return "", api.Errorf(api.CodeUnavailable, "%w", err)
			}
			return "", err
		})
		if err == nil {
			err = r.awaitBack(ctx, m.id(), host, func(m member, f *facts) string {
				if f.boot == boot || m.node != nil && m.node.BootID != f.boot {
					return "it has the same boot ID as before"
				}
				return ""
			})
		}
		return shell.Elapsed(began, r.Now()), r.gone(m, err)
	})
}

// baseline returns the apps that have processes on a machine, and what they lack even before its reboot. If an
// earlier round has begun with the machine, neither is known any more: then all apps count, and must lack nothing.
func (r *round) baseline(
	ctx context.Context, m member, k mark,
) (apps []api.AppName, lacks map[string]string, err error) {
	if m.node == nil {
		return nil, nil, nil
	}
	err = r.ask(ctx, func(ctx context.Context) error {
		if k.boot != "" {
			all, err := r.rack.Apps(ctx)
			for _, a := range all {
				apps = append(apps, a.Name)
			}
			return err
		}
		info, err := r.rack.Node(ctx, m.id())
		if err != nil {
			return err
		}
		for _, p := range info.Processes {
			if !slices.Contains(apps, p.App) {
				apps = append(apps, p.App)
			}
		}
		lacks, err = r.lacks(ctx, apps)
		return err
	})
	return apps, lacks, err
}

func (o *Operator) lacks(ctx context.Context, apps []api.AppName) (map[string]string, error) {
	all := map[string]string{}
	for _, app := range apps {
		var resources []api.ResourceInfo
		services, err := o.rack.Services(ctx, app)
		if err == nil {
			resources, err = o.rack.Resources(ctx, app)
		}
		if err != nil && api.CodeOf(err) != api.CodeNotFound { // an app that was deleted lacks nothing
			return nil, err
		}
		maps.Copy(all, shortfalls(app, services, resources))
	}
	return all, nil
}

// awaitWhole waits until apps lack no more than before.
func (o *Operator) awaitWhole(ctx context.Context, apps []api.AppName, before map[string]string) error {
	return o.await(ctx, func(ctx context.Context) (string, error) {
		now, err := o.lacks(ctx, apps)
		for _, name := range slices.Sorted(maps.Keys(now)) {
			if before[name] == "" {
				return now[name], nil
			}
		}
		return "", err
	})
}
