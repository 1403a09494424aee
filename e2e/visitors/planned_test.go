package visitors

import (
	"context"
	"path/filepath"
	"time"

	"slipway/api"
	"slipway/internal/lease"
)

// This file has the planned maintenance. It may cost only what the rack has announced.

// workLeft is how long tasks and timer runs still need when their node begins to drain.
const workLeft = 20 * time.Second

var maintenance = terms{planned: true, harmless: true}

func drained(of role) faultCase {
	return faultCase{name: "drained-" + string(of), terms: maintenance, fault: func(s *scene) { s.drain(s.nodeOf(of)) }}
}

func rebooted(of role) faultCase {
	return faultCase{name: "rebooted-" + string(of), terms: maintenance, fault: func(s *scene) {
		s.shutDown(s.nodeOf(of))
		s.wait(calm)
	}}
}

// planned returns the maintenance of nodes.
func planned() []faultCase {
	return []faultCase{
		drained(lone).duringDeployment(), drained(files), drained(timer),
		rebooted(task), rebooted(database), rebooted(lone).duringDeployment(),
	}
}

// onlyServerStops stops a rack's only server as systemd does, for so long that a usual lease would end.
func onlyServerStops() faultCase {
	return faultCase{
		name: "server-stops", terms: terms{planned: true, harmless: true, keeps: true, noLeader: true},
		fault: func(s *scene) {
			p := s.leader().server
			p.Stop()
			s.hold(p)
			s.wait(lease.Wait)
		},
	}
}

// preview notes the streams for which the preview of a drain announces downtime.
func (s *scene) preview(m *machine) {
	plan, err := s.PlanDrain(s.briefly(), m.Name())
	s.check(err)
	needs := map[api.ServiceName]stream{"files": uploads, "resource-database": orders}
	for _, move := range plan.Moves {
		if kind, ok := needs[move.Service]; ok && move.Downtime {
			note(s, &s.seen.announced, kind)
		}
	}
}

// emptyNode runs a command that drains a node. Meanwhile, the node's tasks and timer runs come to their end.
func (s *scene) emptyNode(m *machine, command func(context.Context) ([]byte, error)) {
	s.preview(m)
	ctx, cancel := context.WithTimeout(s.T.Context(), deployMax)
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		out, err := command(ctx)
		ended <- unless(err == nil, "%v\n%s", err, out)
	}()
	there := where(s.sofar().work(), func(i instance) bool { return i.machine == m.Name() })
	if len(there) > 0 {
		s.wait(workLeft)
		s.finish(there)
	}
	if err := <-ended; err != nil {
		s.T.Errorf("BROKEN the drain of %s: %v", m.Name(), err)
	}
}

func (s *scene) drain(m *machine) {
	s.blame(func() error {
		out, err := s.command(time.Minute, "nodes uncordon "+m.Name())
		return unless(err == nil, "uncordon: %v: %s", err, out)
	}, m)
	s.emptyNode(m, func(ctx context.Context) ([]byte, error) {
		return s.CLI(ctx, "nodes", "drain", m.Name(), "--yes").CombinedOutput()
	})
}

// shutDown does what the package's units do when somebody types reboot. The repair switches the machine on again.
func (s *scene) shutDown(m *machine) {
	s.hold(m.agent)
	s.emptyNode(m, func(ctx context.Context) ([]byte, error) {
		return m.Command(ctx, filepath.Join(m.agent.Bin(), "slipwayd"), "drain", "--dir", m.agent.Data).CombinedOutput()
	})
	for _, p := range m.parts() {
		p.Stop()
	}
	s.blame(m.PowerOn, m)
	s.check(m.switchOff())
}
