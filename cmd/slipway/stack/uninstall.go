package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"slipway/api"
	"slipway/cmd/slipway/shell"
	"slipway/internal/awsjson"
)

// Removal says what an uninstallation deletes, and what stays.
type Removal struct {
	Stack   string   `json:"stack"`
	Deletes []string `json:"deletes"`
	Keeps   []string `json:"keeps"`
	// Snapshots are those that it has made of the disks.
	Snapshots []string `json:"snapshots,omitempty"`
}

// machine is an instance of EC2.
type machine struct {
	ID    string   `xml:"instanceId"`
	State string   `xml:"instanceState>name"`
	Addr  string   `xml:"privateIpAddress"`
	Disks []string `xml:"blockDeviceMapping>item>ebs>volumeId"`
}

// snapshot is one of a disk.
type snapshot struct {
	ID    string `xml:"snapshotId"`
	State string `xml:"status"`
}

// inventory is what AWS has of a rack.
type inventory struct {
	status
	machines  []machine
	snapshots []snapshot
	buckets   []bucket
	users     []string // what is in the group for databases
}

// Uninstall deletes the machines of a rack, and with deleteData all the rest. It changes nothing before confirm has
// returned nil.
func (s *Stack) Uninstall(ctx context.Context, deleteData bool, confirm func(Removal) error) (Removal, error) {
	has, err := s.inventory(ctx)
	if err != nil {
		return Removal{}, err
	}
	if deleteData && len(has.users) > 0 {
		return Removal{}, api.Errorf(api.CodeConflict, "the network of rack %s still has databases, caches or file systems "+
			"(%s), which this command never deletes; remove them with slipway resources remove or at AWS, or leave out "+
			"--delete-data", s.Name, shell.OneLine(strings.Join(has.users, "; ")))
	}
	if !deleteData && !has.runs() && !has.stillborn() && len(has.machines) > 0 {
		return Removal{}, api.Errorf(api.CodeConflict, "the stack %s has no machines any more, but AWS still has %s of rack "+
			"%s; end it in the console of EC2", s.id(), has.machines[0].ID, s.Name)
	}
	r := s.removal(has, deleteData)
	if len(r.Deletes) == 0 {
		return r, nil
	}
	if err := confirm(r); err != nil {
		return r, err
	}
	if has.runs() {
		if err := s.step("Stopping the machines", func() error { return s.stop(ctx) }); err != nil {
			return r, err
		}
	}
	if deleteData {
		return r, s.deleteAll(ctx, has)
	}
	r.Snapshots, err = s.keepData(ctx, has)
	return r, err
}

func (s *Stack) inventory(ctx context.Context) (has inventory, err error) {
	if has.status, err = s.settle(ctx); err != nil {
		return has, err
	}
	if has.machines, err = s.machines(ctx); err != nil {
		return has, err
	}
	if has.snapshots, err = s.snapshots(ctx); err != nil {
		return has, err
	}
	for _, b := range []bucket{s.files(), s.backups()} {
		_, exists, err := b.list(ctx, packageFile)
		if err != nil {
			return has, err
		}
		if exists {
			has.buckets = append(has.buckets, b)
		}
	}
	if !has.exists() && len(has.snapshots)+len(has.buckets) == 0 {
		return has, api.Errorf(api.CodeNotFound, "account %s has no rack %s in %s; name it with --name and --region",
			s.number, s.Name, s.Region)
	}
	if group := has.output("DataGroup"); group != "" {
		var out struct {
			Users []string `xml:"networkInterfaceSet>item>description"`
		}
		err = s.ask(ctx, "ec2:DescribeNetworkInterfaces", awsjson.Form{}.Where("group-id", group), &out)
		has.users = out.Users
	}
	return has, err
}

// removal sorts what a rack has into what goes and what stays.
func (s *Stack) removal(has inventory, deleteData bool) Removal {
	r := Removal{Stack: s.id(), Deletes: []string{}, Keeps: []string{}}
	data := &r.Keeps
	if deleteData {
		data = &r.Deletes
	}
	if has.runs() {
		r.Deletes = append(r.Deletes, shell.Count(len(has.machines), "machine")+", with all apps that run on them",
			"the balancer "+has.output("Balancer")+", the Auto Scaling group and the roles")
		*data = append(*data, "what is on their disks: the state of the rack, and its databases and volumes")
		if !deleteData {
			r.Keeps[0] += ", as snapshots"
		}
	}
	if has.stillborn() {
		r.Deletes = append(r.Deletes, "the stack "+s.id()+", whose creation has failed")
	} else if has.exists() {
		*data = append(*data, "the network "+has.output("Network")+", in the stack "+s.id())
	}
	if len(has.snapshots) > 0 {
		*data = append(*data, shell.Count(len(has.snapshots), "earlier snapshot")+" of its disks")
	}
	for _, b := range has.buckets {
		*data = append(*data, "the bucket "+b.name+", with all files in it")
	}
	r.Keeps = append(r.Keeps, "the resources of apps at AWS, such as databases, buckets and queues, and their snapshots")
	return r
}

// machines returns those of the rack that have not ended.
func (s *Stack) machines(ctx context.Context) ([]machine, error) {
	var out struct {
		All []machine `xml:"reservationSet>item>instancesSet>item"`
	}
	err := s.ask(ctx, "ec2:DescribeInstances", awsjson.Form{}.Where("tag:"+tagStack, s.Name).
		Where("instance-state-name", "pending", "running", "stopping", "stopped"), &out)
	return out.All, err
}

// snapshots returns those that an uninstallation has made of the disks of the rack.
func (s *Stack) snapshots(ctx context.Context) ([]snapshot, error) {
	var out struct {
		All []snapshot `xml:"snapshotSet>item"`
	}
	err := s.ask(ctx, "ec2:DescribeSnapshots", awsjson.Form{"Owner.1": "self"}.Where("tag:"+tagKept, s.Name), &out)
	return out.All, err
}

// tagKept marks these snapshots. Backup services copy the tags of a disk to their own snapshots, so no disk has it.
const tagKept = "slipway:uninstalled"

// stop stops all machines, so that nothing writes to their disks any more, and keeps the group from replacing them.
func (s *Stack) stop(ctx context.Context) error {
	err := s.suspend(ctx, "Launch", "HealthCheck", "ReplaceUnhealthy")
	if err != nil && !refusedAs(err, "ValidationError") { // an earlier attempt has deleted the group
		return err
	}
	return s.await(ctx, func() (string, error) {
		all, err := s.machines(ctx)
		all = slices.DeleteFunc(all, func(m machine) bool { return m.State == "stopped" })
		if err != nil || len(all) == 0 {
			return "", err
		}
		var running []string
		for _, m := range all {
			if m.State == "running" {
				running = append(running, m.ID)
			}
		}
		if len(running) > 0 {
			err = s.ask(ctx, "ec2:StopInstances", awsjson.Form{}.With("InstanceId", running...), nil)
		}
		return "machine " + all[0].ID + " to stop", err
	})
}

// unhook deletes the hook of the group, which no rack is there to complete. A node that waits for it ends at once, with
// its disk.
func (s *Stack) unhook(ctx context.Context) error {
	err := s.ask(ctx, "autoscaling:DeleteLifecycleHook",
		awsjson.Form{"AutoScalingGroupName": s.id(), "LifecycleHookName": "drain"}, nil)
	if refusedAs(err, "ValidationError") { // an earlier attempt has deleted the group or the hook
		return nil
	}
	return err
}

// keepData makes snapshots of all disks, and then takes everything but the network out of the stack.
func (s *Stack) keepData(ctx context.Context, has inventory) (made []string, err error) {
	if has.stillborn() {
		return nil, s.delete(ctx)
	}
	err = s.shell.Step("Making snapshots of their disks", func() (string, error) {
		made, err = s.snapshotDisks(ctx)
		if err == nil {
			err = s.unhook(ctx)
		}
		return strings.Join(made, ", "), err
	})
	if err != nil {
		return made, err
	}
	s.shell.Say("Deleting all of the stack %s but its network:", s.id())
	if _, err = s.apply(ctx, "UpdateStack", layout{stack: s, Zones: strings.Split(has.output("Zones"), ",")}); err != nil {
		return made, err
	}
	return made, s.files().remove(ctx, "servers/", agentFile)
}

// snapshotDisks returns when AWS has completed a snapshot of each disk.
func (s *Stack) snapshotDisks(ctx context.Context) (made []string, err error) {
	all, err := s.machines(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range all {
		if len(m.Disks) == 0 {
			return made, api.Errorf(api.CodeConflict, "AWS names no disk of machine %s, so nothing was deleted, and the "+
				"machines are stopped; save its data and end it in the console of EC2, then run the command again", m.ID)
		}
		for _, disk := range m.Disks {
			var one snapshot
			if err := s.ask(ctx, "ec2:CreateSnapshot", awsjson.Form{
				"VolumeId": disk, "Description": fmt.Sprintf("Slipway rack %s, machine %s at %s", s.Name, m.ID, m.Addr),
				"TagSpecification.1.ResourceType": "snapshot",
				"TagSpecification.1.Tag.1.Key":    tagKept, "TagSpecification.1.Tag.1.Value": s.Name,
			}, &one); err != nil {
				return made, err
			}
			made = append(made, one.ID)
		}
	}
	return made, s.await(ctx, func() (string, error) {
		all, err := s.snapshots(ctx)
		for _, id := range made {
			if slices.Contains(all, snapshot{id, "error"}) {
				return "", api.Errorf(api.CodeConflict, "the snapshot %s has failed, so nothing was deleted, and the machines "+
					"are stopped; run the command again", id)
			}
			if !slices.Contains(all, snapshot{id, "completed"}) {
				return "the snapshot " + id, err
			}
		}
		return "", err
	})
}

// deleteAll deletes the stack, and then the data.
func (s *Stack) deleteAll(ctx context.Context, has inventory) error {
	if has.runs() {
		if err := s.step("Releasing the nodes", func() error { return s.unhook(ctx) }); err != nil {
			return err
		}
	}
	if has.exists() {
		s.shell.Say("Deleting the stack %s:", s.id())
		if err := s.delete(ctx); err != nil {
			return err
		}
	}
	return s.step("Deleting the snapshots and the buckets", func() error {
		for _, one := range has.snapshots {
			if err := s.ask(ctx, "ec2:DeleteSnapshot", awsjson.Form{"SnapshotId": one.ID}, nil); err != nil {
				return err
			}
		}
		for _, b := range has.buckets {
			if err := b.destroy(ctx); err != nil {
				return err
			}
		}
		return nil
	})
}
