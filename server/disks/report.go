package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/raftstore/state"
	"slipway/server/panics"
	"slipway/server/steps/reclaim"
	"slipway/server/troubles"
)

// cacheFor is how long a report serves those who accept an older one. Measuring walks every volume of the rack.
const cacheFor = 5 * time.Minute

// Report measures all disks. With cached, callers share one measurement, which goes on if they give up.
func (m *Manager) Report(ctx context.Context, cached bool) (*api.DiskReport, error) {
	if !cached {
		return m.measure(ctx, false), ctx.Err()
	}
	if last := m.lastReport(); last != nil && time.Since(last.Measured) < cacheFor {
		return last, nil
	}
	done := m.measuring.DoChan("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cacheFor)
		defer cancel()
		return nil, panics.Catch(ctx, func() error {
			m.measure(ctx, false)
			return ctx.Err()
		})
	})
	select {
	case result := <-done:
		return m.lastReport(), result.Err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (m *Manager) lastReport() *api.DiskReport {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.last
}

// measure asks all machines. With free, the nodes first delete what they can rebuild.
func (m *Manager) measure(ctx context.Context, free bool) *api.DiskReport {
	nodes, ofNodes := m.askNodes(ctx, free)
	vaultUses, ofVault := m.surveyVault(ctx)
	replies, ofServers := m.askServers(ctx, Request{Uses: true})
	var servers []api.MachineDisk
	for _, r := range replies {
		r.Uses = append(r.Uses, vaultUses...)
		servers = append(servers, r.machineDisk())
	}
	v := m.cfg.Store.View()
	report := &api.DiskReport{
		Measured: time.Now(), Disks: merge(v, servers, nodes), Problems: lines(ofServers, ofVault, ofNodes),
	}
	for _, r := range removals(v, api.NewIDs(0)) {
		report.Deleted = append(report.Deleted, r.DeletedData)
	}
	report.Deleted = append(report.Deleted, unwantedHistory(v, vaultUses)...)
	for _, r := range oldBackups(v, report.Measured) {
		report.OldBackups = append(report.OldBackups, r.DeletedData)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() == nil {
		m.last = report
	}
	return report
}

// lines returns the messages of some errors, which may be joined or nil.
func lines(errs ...error) []string {
	if err := errors.Join(errs...); err != nil {
		return strings.Split(err.Error(), "\n")
	}
	return nil
}

func (r serverReply) machineDisk() api.MachineDisk {
	return api.MachineDisk{Server: r.server.ID, DiskUsage: api.DiskUsage{
		Machine: r.server.Called(), Path: r.Path, ID: r.Disk.ID, Size: r.Disk.Size, Free: r.Disk.Free, Uses: r.Uses,
	}}
}

// askNodes returns the disks of the nodes that answer, and the errors of the others.
func (m *Manager) askNodes(ctx context.Context, free bool) ([]api.MachineDisk, error) {
	nodes := slices.Collect(m.cfg.Store.View().Nodes())
	all, err := askAll(ctx, nodes, func(n *api.Node) (disks []api.MachineDisk, err error) {
		if n.Status != api.NodeReady {
			return nil, fmt.Errorf("node %s is %s; see: slipway nodes info %s", n.Name, n.Status, n.ID)
		}
		ctx, cancel := context.WithTimeout(ctx, slowMax)
		defer cancel()
		usages, err := m.cfg.AskNode(ctx, n.ID, free)
		for _, u := range usages {
			disks = append(disks, api.MachineDisk{DiskUsage: u, Node: n.ID})
		}
		return disks, err
	})
	return slices.Concat(all...), err
}

// merge returns one entry for each file system of each machine. What neither its server nor its node has is "other".
func merge(v *state.View, servers, nodes []api.MachineDisk) []api.MachineDisk {
	reporters := map[string]int{}
	for _, d := range slices.Concat(servers, nodes) {
		reporters[d.ID]++
	}
	disks := append([]api.MachineDisk{}, nodes...)
	for _, s := range servers {
		// Hosts in containers share a kernel, and so the IDs of their disks.
		i := slices.IndexFunc(disks, func(n api.MachineDisk) bool {
			return n.ID == s.ID && n.Server == "" && (reporters[s.ID] == 2 || troubles.SameMachine(v, s.Server, n.Node))
		})
		if i < 0 {
			disks = append(disks, s)
			continue
		}
		disks[i].Server = s.Server
		disks[i].Free = s.Free // the later measurement
		disks[i].Uses = slices.Concat(disks[i].Uses, s.Uses)
	}
	for i, d := range disks {
		uses := slices.DeleteFunc(slices.Clone(d.Uses), func(u api.DiskUse) bool { return u.Kind == api.DiskOther })
		other := api.DiskUse{Kind: api.DiskOther, Size: d.Used()}
		for _, u := range uses {
			other.Size -= u.Size
		}
		disks[i].Uses = reclaim.Sum(append(uses, other))
	}
	slices.SortStableFunc(disks, func(a, b api.MachineDisk) int { return cmp.Compare(a.Machine, b.Machine) })
	return disks
}
