package visitors

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"slipway/e2e/rig"
)

// Each fault in this file lasts until the scene is repaired.

func numbers(machines []*machine) (all []int) {
	for _, m := range machines {
		all = append(all, m.number)
	}
	return all
}

// unplug takes a machine off the network, also for the load balancer.
func (s *scene) unplug(m *machine) {
	s.check(s.Cut(m.number))
	s.blame(s.HealAll, m)
}

// isolate cuts a machine off from all others. The load balancer still reaches it.
func (s *scene) isolate(m *machine) {
	s.seen.lostPeers = true
	s.seen.isolated = true
	s.check(s.Partition([]int{m.number}, numbers(except(s.machines, m))))
	s.blame(s.HealAll, m)
}

// mute drops what a machine sends to the others.
func (s *scene) mute(m *machine) {
	for _, other := range except(s.machines, m) {
		s.check(s.CutOneWay(m.number, other.number))
	}
	s.blame(s.HealAll, m)
}

// deafen drops what the others send to a machine.
func (s *scene) deafen(m *machine) {
	for _, other := range except(s.machines, m) {
		s.check(s.CutOneWay(other.number, m.number))
	}
	s.blame(s.HealAll, m)
}

// filter applies nftables rules to the packets that arrive at a machine, except those from the test and its load
// balancer. It separates servers from nodes where they share machines.
func (s *scene) filter(m *machine, rules string) {
	nft := func(script string) error {
		cmd := m.Command(context.Background(), "nft", "-f", "-")
		cmd.Stdin = strings.NewReader(script)
		out, err := cmd.CombinedOutput()
		return unless(err == nil, "nft: %v: %s", err, out)
	}
	s.check(nft(fmt.Sprintf(`table ip fault {
		chain arriving { type filter hook prerouting priority -400; ip saddr %s accept; %s; }
	}`, s.uplink, rules)))
	s.blame(func() error { return nft("delete table ip fault") }, m)
}

// cutServers cuts all nodes off from all servers. The nodes still reach each other.
func (s *scene) cutServers() {
	s.seen.lostServers = true
	if len(s.machines) > len(s.nodes()) {
		s.check(s.Partition(numbers(s.servers()), numbers(s.nodes())))
		s.blame(s.HealAll, s.machines...)
		return
	}
	for _, m := range s.machines {
		s.filter(m, "tcp dport 7420-7421 drop; tcp sport 7420-7421 drop")
	}
}

// cutPeers cuts a node off from the other nodes. It still reaches the servers.
func (s *scene) cutPeers(m *machine) {
	s.seen.lostPeers = true
	if m.server != nil {
		s.filter(m, "th dport 7420-7424 accept; th sport 7420-7424 accept; iifname eth0 drop")
		return
	}
	s.check(s.Partition([]int{m.number}, numbers(except(s.nodes(), m))))
	s.blame(s.HealAll, m)
}

// flap unplugs a machine four times, and plugs it in between for as long.
func (s *scene) flap(m *machine, each time.Duration) {
	for range 3 {
		s.unplug(m)
		s.wait(each)
		s.repair()
		s.wait(each)
		s.seen.repeats++
	}
	s.unplug(m)
	s.wait(each)
}

// pause stops all processes of a machine. Its kernel still acknowledges packets.
func (s *scene) pause(m *machine) {
	s.blame(func() error {
		s.seen.thaws = append(s.seen.thaws, time.Now())
		return m.Thaw()
	}, m)
	s.check(m.Freeze())
}

// suspend is like pause, but the kernel is silent too, as in a virtual machine that is being moved.
func (s *scene) suspend(m *machine) {
	s.pause(m)
	s.unplug(m)
}

func (m *machine) switchOff() (err error) {
	for _, p := range m.parts() {
		err = errors.Join(err, p.PowerOff())
	}
	return err
}

func (s *scene) powerOff(m *machine) {
	note(s, &s.seen.lostPower, m.Name())
	s.check(m.switchOff())
	s.blame(m.PowerOn, m)
}

func (s *scene) reboot(m *machine) {
	s.powerOff(m)
	s.check(m.PowerOn())
}

func (s *scene) machineOf(p *rig.Part) *machine { return s.machine(p.Host.Name()) }

// stop kills a server or an agent, and keeps it from being restarted.
func (s *scene) stop(p *rig.Part) {
	p.Kill()
	s.hold(p)
}

// hold keeps a server or an agent from being restarted.
func (s *scene) hold(p *rig.Part) {
	s.held[p] = true
	s.blame(func() error {
		delete(s.held, p)
		return nil
	}, s.machineOf(p))
}

func (s *scene) stopServers(machines ...*machine) {
	for _, m := range machines {
		s.stop(m.server)
	}
}

// hangPart makes a server or an agent hang.
func (s *scene) hangPart(p *rig.Part) {
	s.check(p.Signal(syscall.SIGSTOP))
	s.blame(func() error { return p.Signal(syscall.SIGCONT) }, s.machineOf(p))
}

// signal sends a signal to the programs with a role on a machine, and to their twins. It reports whether there was one.
func (s *scene) signal(m *machine, what role, sig syscall.Signal) (found bool) {
	all, err := m.Processes()
	s.check(err)
	for _, p := range all {
		if roleOf(p.Args) == what && syscall.Kill(p.PID, sig) == nil {
			found = true
		}
	}
	for _, t := range s.twins {
		if t.on == m && t.role == what {
			_ = t.cmd.Process.Signal(sig) // an earlier fault may have ended it
		}
	}
	return found
}

func (s *scene) crash(m *machine, what role) {
	s.check(unless(s.signal(m, what, syscall.SIGKILL), "%s does not run on %s", what, m.Name()))
}

func (s *scene) hang(m *machine, what role) {
	s.check(unless(s.signal(m, what, syscall.SIGSTOP), "%s does not run on %s", what, m.Name()))
	s.blame(func() error {
		s.signal(m, what, syscall.SIGCONT) // the agent may have replaced it
		return nil
	}, m)
}

func (s *scene) freezeDisk(p *rig.Part) {
	s.check(s.disks[p].freeze())
	s.blame(s.disks[p].thaw, s.machineOf(p))
}

func (s *scene) fillDisk(p *rig.Part) {
	s.check(s.disks[p].fill())
	s.blame(s.disks[p].free, s.machineOf(p))
}

// breakDisk makes a node's disk read-only. Its repair needs a reboot, which is a second fault for visitors.
func (s *scene) breakDisk(m *machine) {
	d := s.disks[m.agent]
	s.check(d.abort())
	s.seen.repeats++
	note(s, &s.seen.lostPower, m.Name())
	s.blame(func() error { return errors.Join(m.switchOff(), d.replace(), m.PowerOn()) }, m)
}
